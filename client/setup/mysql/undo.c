/* How a MariaDB or MySQL server becomes standalone again. */
#include <string.h>

#include "client/setup/mysql/mysql.h"
#include "client/setup/server.h"

/* For a server that was stopped when the plan was made, and could not list them. */
static const char drop_accounts[] =
    "SET SESSION group_concat_max_len = 1000000;\n"
    "SELECT GROUP_CONCAT(QUOTE(User), '@', QUOTE(Host)) INTO @accounts\n"
    "    FROM " SERVER_OUR_ACCOUNTS ";\n"
    "SET @statement = IF(@accounts IS NULL, 'DO 0', CONCAT('DROP USER ', @accounts));\n"
    "PREPARE drop_accounts FROM @statement;\n"
    "EXECUTE drop_accounts;\n";

/* The schema mha4rdb stays: its rows are part of the history that this server would bring back to a cluster.
 */
void setup_mysql_plan_standalone(struct setup_plan *plan, const struct server_facts *facts)
{
    static const char *const rules[] = {"rpl_semi_sync_master_enabled", "rpl_semi_sync_slave_enabled",
                                        "rpl_semi_sync_source_enabled", "rpl_semi_sync_replica_enabled"};
    bool mariadb = plan->host.server == &db_mariadb;
    struct text text = {0};

    text_add(&text, "%s",
             mariadb ? "STOP SLAVE;\nRESET SLAVE ALL;\n"
                     : "SET GLOBAL super_read_only = 0;\nSTOP REPLICA;\nRESET REPLICA ALL;\n");
    for (unsigned i = 0; i < sizeof rules / sizeof rules[0]; i++)
        if (server_has_value(facts, rules[i])) /* MySQL has it by a plugin */
            text_add(&text, "SET GLOBAL %s = 0;\n", rules[i]);
    if (plan->host.galera.member) /* should it still be a node, the other agents need their account */
        text_add(&text, "SET SESSION wsrep_on = OFF;\n");
    text_add(&text, "SET SESSION sql_log_bin = 0;\n%s", facts->asked ? "" : drop_accounts);
    for (const char *line = facts->accounts.data; line && *line; line += strcspn(line, "\n") + 1) {
        text_add(&text, "DROP USER IF EXISTS ");
        server_add_account(&text, line);
        text_add(&text, ";\n");
    }
    text_add(&text, "SET SESSION sql_log_bin = 1;\nSET GLOBAL read_only = 0;\n");
    plan_add(plan, STEP_STATEMENTS, "make the server standalone and writable; its data is kept", "", &text);
}

enum error_code setup_mysql_close(struct setup_plan *plan, struct server_facts *facts, struct error *err)
{
    return plan->host.runs ? setup_server_probe(&plan->host, facts, err) : ERR_OK;
}

enum error_code setup_mysql_release(struct setup_plan *plan, const char *agent_conf, struct error *err)
{
    (void)agent_conf, (void)err;
    if (!plan->host.runs) /* crash recovery needs the binary log, which our options name */
        plan_add_command(plan, STEP_COMMAND, "start the server", "systemctl start %s", plan->host.unit);
    return ERR_OK;
}

void setup_mysql_open(struct setup_plan *plan, const struct server_facts *facts)
{
    if (!plan->host.runs)
        plan_add_command(plan, STEP_COMMAND, "restart the server with its own options",
                         "systemctl restart %s", plan->host.unit);
    setup_mysql_plan_standalone(plan, facts);
}
