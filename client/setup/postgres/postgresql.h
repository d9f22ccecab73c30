/* postgresql.h - what setup, join and leave do differently for PostgreSQL.
 *
 * Our settings are one file, mha4rdb.conf beside postgresql.conf, whose last line includes it. That line and
 * our rules in pg_hba.conf end with POSTGRESQL_MARK. Leaving removes the marked lines instead of restoring
 * old copies, so that later edits survive. */
#ifndef MHA_CLIENT_SETUP_POSTGRES_POSTGRESQL_H
#define MHA_CLIENT_SETUP_POSTGRES_POSTGRESQL_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

#define POSTGRESQL_MARK "# added by mhactl setup"
#define POSTGRESQL_GUARD "mha4rdb_guard"
#define POSTGRESQL_REPLICATION_USER "mha4rdb_replication"
#define POSTGRESQL_RECEIVE_SOCKET "mha4rdb-postgresql-receive.socket"

/* ---- finding servers (find.c) ---- */

/* Adds the unit of each server on this host to `units`, one a line. */
void postgresql_list(struct text *units);
/* Fills in what `host` says about the server of `unit`. ERR_REFUSED: the text names the remedy. */
enum error_code postgresql_find(const char *unit, struct setup_host *host, struct error *err);
/* Whether that failed because there is no such server, or it has no database. */
bool postgresql_is_gone(const struct setup_host *host);
/* Whether the server's settings, which its user can change, have chosen `path` or its beginning. */
bool postgresql_has_named(const struct setup_host *host, const char *path);

/* ---- texts (render.c; pure) ---- */

/* mha4rdb.conf, from the sample postgresql.conf. `certificate`: the file to turn TLS on with, or NULL. */
void postgresql_render_settings(const struct rendering *rendering, const char *certificate,
                                struct text *text);
/* Compares that file with the server. `statements` gets an ALTER SYSTEM for each setting that
 * postgresql.auto.conf would override, and `restart` the names of those that need a restart. */
void postgresql_compare(const char *settings, const struct server_facts *facts, struct text *statements,
                        struct text *restart);
/* These three change the file that is there; doing so again changes nothing. */
void postgresql_render_include(struct text *text);
void postgresql_render_hba(const struct rendering *rendering, struct text *text);
void postgresql_render_start(const char *mode, struct text *text); /* Debian's start.conf */
void postgresql_remove_marked(struct text *text);
/* From accounts-postgresql.sql: one transaction, which replaces what an earlier cluster has left. */
void postgresql_render_accounts(const struct setup_spec *spec, struct text *text);
/* The drop-in of mha4rdb-postgresql-receive@.service. `folders`: what it may write to, one a line. */
void postgresql_render_receive(const struct setup_host *host, const char *folders, struct text *text);

/* ---- plans (plan.c, undo.c) ---- */

/* Asks the running server. In `facts->variables`, NAME is a setting's value after the next start,
 * "auto NAME" its value in postgresql.auto.conf, and "fixed NAME" the value in force of one that only a
 * restart changes. */
enum error_code postgresql_probe(const struct setup_host *host, struct server_facts *facts,
                                 struct error *err);
/* ERR_REFUSED: the running server has a user's data. */
enum error_code postgresql_check_empty(const struct setup_spec *spec, const struct setup_host *host,
                                       struct error *err);
/* The steps that prepare the server for its agent. ERR_REFUSED: it cannot become a member as it is. */
enum error_code postgresql_plan(struct setup_plan *plan, const struct rendering *rendering,
                                struct error *err);
/* A step that drops `slot` at plan->primary, if it is there, as soon as it is unused. */
void postgresql_plan_drop_slot(struct setup_plan *plan, const char *slot);
/* The steps of leaving that come before the services are disabled, and those that come after. */
enum error_code postgresql_plan_close(struct setup_plan *plan, struct server_facts *facts, struct error *err);
enum error_code postgresql_plan_open(struct setup_plan *plan, const char *agent_conf, struct error *err);

#endif
