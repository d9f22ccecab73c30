/* carry.h - a joining host takes over the primary's server settings and access rules.
 *
 * They arrive as spec->configuration (db/configuration.h), and db/catalogue.h says what to do with each
 * setting. Those that differ here go into one file, which the server reads after the operator's files and
 * before ours. `mhactl leave` keeps that file and the rules, as it keeps the data that depends on them. */
#ifndef MHA_CLIENT_SETUP_CARRY_CARRY_H
#define MHA_CLIENT_SETUP_CARRY_CARRY_H

#include "client/setup/plan.h"
#include "db/configuration.h"

/* The file is named as host->options_file, with this before the extension. */
#define CARRY_SUFFIX "-carried"

/* ---- deciding (settings.c; pure) ---- */

struct carry_host {
    enum catalogue_server server;
    /* "name\tvalue" lines, of which the first of a name counts; "": the server does not run. "auto NAME" says
     * that ALTER SYSTEM or SET PERSIST has set it. */
    const char *variables;
    const char *earlier; /* the file of an earlier join, or "" */
    const char *ours;    /* the sample of our option file, whose settings carry_render_options sets; or "" */
    uint64_t memory_mb;
    bool galera;
};

/* Zeroed at first. No secret is in `carried`, `scaled` or `left`, which are lists for people. */
struct carry {
    struct text file; /* its lines; empty: none */
    struct text
        hidden; /* MariaDB, MySQL: lines that may hold secrets; the agent must be able to read `file` */
    struct text variables; /* both, as "name\tvalue" lines */
    struct text resets;    /* statements that remove what would override the file */
    struct text carried, scaled, left;
    struct text libraries, locales; /* that this host must have, separated by commas */
    bool secret;                    /* the file may hold one */
};

/* ERR_REFUSED: the server here cannot become like the primary; ERR_NO_MEMORY. */
enum error_code carry_decide(const struct words *primary, const struct carry_host *host, struct carry *out,
                             struct error *err);
void carry_free(struct carry *carry);
/* Gives the settings in our option file for MariaDB or MySQL the primary's values, where those are carried. */
void carry_render_options(const struct setup_spec *spec, struct text *options);
/* The server's port once the plan has been carried out. */
unsigned carry_port(const struct setup_spec *spec, const struct setup_host *host);

/* ---- planning (carry.c) ---- */

/* Adds the steps and the notices, before any other step on the server's files; nothing without a
 * spec->configuration. It sets plan->carries if the server must restart. `after` (NULL: not wanted) becomes the caller's copy of
 * PostgreSQL's `facts`, with the new values. ERR_REFUSED: this host lacks something, and the text says what. */
enum error_code carry_plan(struct setup_plan *plan, const struct setup_spec *spec,
                           const struct server_facts *facts, struct server_facts *after, struct error *err);
/* After PostgreSQL's restart. An empty server restarts without archiving, or its own WAL would overwrite the
 * cluster's in the archive; this lets it archive from its next start, as a standby. */
void carry_plan_archiving(struct setup_plan *plan);

#endif
