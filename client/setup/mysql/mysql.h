/* mysql.h - setup, join and leave for MariaDB and MySQL, as kind.h describes them. Galera shares a part. */
#ifndef MHA_CLIENT_SETUP_MYSQL_MYSQL_H
#define MHA_CLIENT_SETUP_MYSQL_MYSQL_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

/* ---- what is there (find.c) ---- */

/* Fills in what `host` says about the server. ERR_REFUSED: the text names the remedy. */
enum error_code find_mysql(struct setup_host *host, struct error *err);
/* The mariadbd or mysqld that a unit starts, through whatever wrapper: the one that its ExecStart names, else
 * its main process, else the one in a usual folder. `unit`: its properties Id, ExecStart and MainPID, as
 * `systemctl show` prints them. Files are looked for below `root` ("" but in tests). false: there is none. */
bool find_program(const char *root, const char *unit, char *program, size_t size);
/* The first word of an option's value in the output of --verbose --help. false: no such option. */
bool find_setting(const char *help, const char *name, char *value, size_t size);
/* host->options_file and ->options_includer, from what stands below `root` ("" but in tests). ERR_REFUSED:
 * there is no folder for option files, as far as can be seen. */
enum error_code find_options_folder(const char *root, struct setup_host *host, struct error *err);
/* ERR_REFUSED: Debian's my.cnf was rewritten and does not read that folder. Setup does not add it, because the
 * distribution's files there would override the operator's settings. */
enum error_code find_check_includer(const char *root, const struct setup_host *host, struct error *err);

/* ---- texts (render.c; pure, as client/setup/render.h) ---- */

void render_options(const struct rendering *rendering, struct text *text);
/* From the accounts_sample of MariaDB, Galera or MySQL. Accounts that are there get the spec's passwords. */
void render_accounts(const struct rendering *rendering, struct text *text);

/* ---- plans (plan.c, undo.c) ---- */

enum error_code setup_mysql_check(const struct rendering *rendering, struct error *err);
enum error_code setup_mysql_plan(struct setup_plan *plan, const struct rendering *rendering,
                                 struct error *err);
/* So that the agent starts the server, and systemd no longer does. */
void setup_mysql_plan_units(struct setup_plan *plan, const struct setup_host *host);
/* So that the server reads the folder of our option file. ERR_REFUSED, ERR_IO. */
enum error_code setup_mysql_plan_includer(struct setup_plan *plan, const struct setup_host *host,
                                          struct error *err);

enum error_code setup_mysql_close(struct setup_plan *plan, struct server_facts *facts, struct error *err);
enum error_code setup_mysql_release(struct setup_plan *plan, const char *agent_conf, struct error *err);
void setup_mysql_open(struct setup_plan *plan, const struct server_facts *facts);
/* For a server that runs with its own options: it stops replicating, loses our accounts and becomes writable. */
void setup_mysql_plan_standalone(struct setup_plan *plan, const struct server_facts *facts);

#endif
