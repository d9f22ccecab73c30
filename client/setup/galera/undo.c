/* How a Galera node gets along without its agent. */
#include "client/setup/galera/galera.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/notice.h"
#include "common/base/edit.h"

/* Crash recovery needs the binary log, which our options name. */
static void plan_recovery(struct setup_plan *plan)
{
    struct text options = {0};

    plan_read(plan, plan->host.options_file, &options, NULL);
    if (option_set(&options, "wsrep_on", "OFF"))
        plan_write(plan, "without Galera", plan->host.options_file, &options);
    text_free(&options);
    plan_add_command(plan, STEP_COMMAND, "let the server recover", "systemctl start %s", plan->host.unit);
}

enum error_code galera_plan_close(struct setup_plan *plan, struct server_facts *facts, struct error *err)
{
    (void)facts;
    return plan->host.runs ? galera_ask(&plan->host, err) : ERR_OK;
}

enum error_code galera_plan_release(struct setup_plan *plan, const char *agent_conf, struct error *err)
{
    const struct setup_host *host = &plan->host;

    (void)agent_conf, (void)err;
    if (host->galera.options != GALERA_OPTIONS_THEIRS || !host->runs)
        plan_add_command(plan, STEP_COMMAND, "stop the server", "systemctl stop %s", host->unit);
    /* It would end by itself, but perhaps only after the server's next start. */
    plan_add_command(plan, STEP_COMMAND, "give the server's unit its own start command again",
                     "systemctl stop mha4rdb-member.service");
    if (host->galera.options == GALERA_OPTIONS_OURS && !host->runs)
        plan_recovery(plan);
    return ERR_OK;
}

bool galera_plan_return(struct setup_plan *plan)
{
    const struct setup_host *host = &plan->host;
    struct text open = {0};

    if (host->galera.options != GALERA_OPTIONS_THEIRS) {
        plan_add_command(plan, STEP_COMMAND, "start the server without Galera", "systemctl restart %s",
                         host->unit);
        galera_plan_forget_copy(plan);
        return true;
    }
    if (host->runs) {
        text_add(&open, "SET GLOBAL read_only = 0;\n");
        plan_add(plan, STEP_STATEMENTS, "make the server writable; it stays a Galera node", "", &open);
    } else { /* only its operator can tell whether it is to join or to bootstrap */
        plan_notice(plan, "The server stays stopped. If other nodes run, start it: systemctl start %s",
                    host->unit);
    }
    plan_notice(plan, "The server stays a writable node of its Galera cluster. While it runs, agents on the "
                      "other hosts do not bootstrap by themselves after a full stop.");
    plan_notice(plan, "All nodes share the agents' account. Once the last host has left: DROP USER "
                      "mha4rdb@localhost");
    return false;
}

void galera_plan_open(struct setup_plan *plan, const struct server_facts *facts)
{
    if (galera_plan_return(plan))
        setup_mysql_plan_standalone(plan, facts);
}
