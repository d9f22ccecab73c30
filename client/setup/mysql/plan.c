/* What makes a MariaDB or MySQL server ready for its agent. */
#include <string.h>

#include "client/setup/carry/carry.h"
#include "client/setup/encryption.h"
#include "client/setup/find.h"
#include "client/setup/host/units.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/mysql/settings.h"
#include "client/setup/notice.h"

static void render_options_file(const struct rendering *rendering, bool sample, struct text *text)
{
    if (sample)
        render_options(rendering, text);
    encryption_render(rendering, text);
}

enum error_code setup_mysql_check(const struct rendering *rendering, struct error *err)
{
    const struct setup_host *host = rendering->host;
    const struct server_facts *facts = rendering->facts;
    char value[256];

    if (!facts->asked)
        return ERR_OK;
    if (rendering->spec->role == SETUP_FIRST && facts->replicates && !host->agent_configured)
        return error_set(err, ERR_REFUSED,
                         "this server is a replica, and would become writable alongside its primary: run "
                         "`mhactl setup` on the primary's host, and then `mhactl join` here. If this one is "
                         "now the primary, stop its replication first: %s",
                         host->server == &db_mariadb ? "STOP SLAVE; RESET SLAVE ALL"
                                                     : "STOP REPLICA; RESET REPLICA ALL");
    if (server_variable_is(facts, "wsrep_on", "ON"))
        return error_set(err, ERR_REFUSED,
                         "Galera replicates this server (wsrep_on), but this is no Galera cluster; "
                         "remove it from the server's options first");
    if (server_check_threads(facts, err) != ERR_OK)
        return ERR_REFUSED;
    server_variable(facts, "gtid_mode", value, sizeof value);
    if (value[0] && strcasecmp(value, "ON") != 0 && (facts->replicas || facts->replicates))
        return error_set(err, ERR_REFUSED,
                         "this server replicates with gtid_mode = %s: first enable GTIDs on all servers in "
                         "that topology (MySQL's manual, \"Enabling GTID Transactions Online\")",
                         value);
    return settings_check_plugins(host->server, facts, err);
}

static enum error_code plan_accounts(struct setup_plan *plan, const struct rendering *rendering,
                                     struct error *err)
{
    const struct setup_spec *spec = rendering->spec;
    bool all = rendering->facts->asked && server_has_account(rendering->facts, "mha4rdb") &&
               server_has_account(rendering->facts, "mha4rdb_standby");
    struct text text = {0};
    char account[SETUP_NAME_BYTES + 16];

    for (unsigned i = 0; i < spec->node_count; i++) {
        snprintf(account, sizeof account, "mha4rdb_%s", spec->nodes[i].name);
        all = all && (spec->nodes[i].arbiter || server_has_account(rendering->facts, account));
    }
    if (all && rendering->host->agent_configured)
        return ERR_OK;
    TRY(file_read_sample(plan->profile->accounts_sample, &text, err));
    render_accounts(rendering, &text);
    plan_add(plan, STEP_STATEMENTS, "create the accounts for the agent and for replication", "", &text);
    return ERR_OK;
}

static void plan_disable(struct setup_plan *plan, const char *unit, const char *options, const char *why)
{
    plan_add_command(plan, STEP_DISABLE, why, "systemctl disable%s %s", options, unit);
    if (!plan->failed)
        snprintf(plan->steps[plan->count - 1].path, SETUP_PATH_BYTES, "%s", unit);
}

/* One that runs goes on, and keeps the sockets that it has from systemd. */
void setup_mysql_plan_units(struct setup_plan *plan, const struct setup_host *host)
{
    static const char *const sockets[] = {"mariadb.socket", "mariadb-extra.socket", NULL};

    if (unit_is(host->unit, "UnitFileState", "enabled"))
        plan_disable(plan, host->unit, "", "the agent starts the server from now on");
    for (const char *const *socket = sockets; host->server == &db_mariadb && *socket; socket++)
        if (unit_is_in_use(*socket))
            plan_disable(plan, *socket, " --now",
                         "otherwise any client could start a server that the agent has stopped");
}

static void plan_settings(struct setup_plan *plan, const struct rendering *rendering, const char *options)
{
    const struct setup_host *host = rendering->host;
    struct text now = {0}, restart = {0};
    char why[512];

    setup_mysql_plan_units(plan, host);
    if (rendering->facts->asked)
        settings_compare(options, host->server, rendering->facts, &now, &restart);
    encryption_compare(plan, rendering, &now, &restart);
    if (plan->carries)
        text_add(&restart, "%sit gets the primary's settings", restart.size ? ", " : "");
    if (plan->holds_data || rendering->spec->role == SETUP_FIRST)
        notice_options(plan, options, rendering->facts);
    if (!rendering->facts->asked) {
        plan_add_command(plan, STEP_RESTART, "start the server with its new options", "systemctl start %s",
                         host->unit);
    } else if (restart.size) {
        snprintf(why, sizeof why, "restart the server: %.400s", restart.data);
        plan_add_command(plan, STEP_RESTART, why, "systemctl restart %s", host->unit);
    } else if (now.size) {
        plan_add(plan, STEP_STATEMENTS, "apply the options that need no restart", "", &now);
    }
    text_free(&now);
    text_free(&restart);
}

enum error_code setup_mysql_plan_includer(struct setup_plan *plan, const struct setup_host *host,
                                          struct error *err)
{
    struct text text = {0};
    char folder[SETUP_PATH_BYTES];
    enum error_code code;

    TRY(find_check_includer("", host, err));
    if (!host->options_includer[0])
        return ERR_OK;
    if (strncmp(host->options_includer, "/etc/mysql/", 11) == 0) {
        plan_add_command(plan, STEP_COMMAND, "point my.cnf at MySQL's option files instead of MariaDB's",
                         "update-alternatives --set my.cnf /etc/mysql/mysql.cnf");
        return ERR_OK;
    }
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(host->options_file, '/') - host->options_file),
             host->options_file);
    code = foreign_read(host->options_includer, 0, &text, err);
    if (code == ERR_OK) {
        text_add(&text, "%s!includedir %s\n", text.size && text.data[text.size - 1] != '\n' ? "\n" : "",
                 folder);
        plan_add(plan, STEP_FILE, "the server reads that folder, too", host->options_includer, &text);
    }
    text_free(&text);
    return code;
}

enum error_code setup_mysql_plan(struct setup_plan *plan, const struct rendering *rendering,
                                 struct error *err)
{
    static const char *const rebuilds[] = {"mha4rdb-donate.socket", "mha4rdb-receive.socket", NULL};
    const struct setup_host *host = rendering->host;
    struct text options = {0};
    enum error_code code;

    if (rendering->facts->asked)
        TRY(plan_accounts(plan, rendering, err));
    TRY(carry_plan(plan, rendering->spec, rendering->facts, NULL, err));
    TRY(encryption_plan(plan, rendering, err));
    code = plan_file(plan, rendering, host->options_file, plan->profile->settings_sample, render_options_file,
                     "the server's options", &options, err);
    if (code == ERR_OK) /* a server that is to read a folder does not start without it */
        code = setup_mysql_plan_includer(plan, host, err);
    if (code == ERR_OK && !unit_is("mha4rdb-agent.service", "ActiveState", "active")) {
        plan_settings(plan, rendering, options.data);
        if (!rendering->facts->asked)
            code = plan_accounts(plan, rendering, err);
    }
    if (code == ERR_OK && host->server == &db_mariadb)
        plan_enable(plan, rebuilds, "enable the sockets that rebuilds use");
    text_free(&options);
    return code;
}
