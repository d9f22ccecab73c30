/* mysql.h - setup, join and leave for MariaDB and MySQL, as kind.h describes them. Galera shares a part. */
#ifndef MHA_CLIENT_SETUP_MYSQL_H
#define MHA_CLIENT_SETUP_MYSQL_H

#include "client/setup/plan.h"
#include "client/setup/render.h"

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
