/* What has to be done on this host. All that can be found out is checked here, and nothing is changed. */
#include "client/setup/plan.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/arbiter.h"
#include "client/setup/carry.h"
#include "client/setup/encryption.h"
#include "client/setup/find.h"
#include "client/setup/galera.h"
#include "client/setup/notice.h"
#include "client/setup/postgresql.h"
#include "client/setup/render.h"
#include "client/setup/settings.h"
#include "client/setup/units.h"
#include "common/base/text.h"

/* ---- files ---- */

static void render_vipd_file(const struct rendering *rendering, bool sample, struct text *text)
{
    if (sample)
        render_vipd(rendering, text);
}

static void render_options_file(const struct rendering *rendering, bool sample, struct text *text)
{
    if (sample)
        render_options(rendering, text);
    encryption_render(rendering, text);
}

enum error_code plan_file(struct setup_plan *plan, const struct rendering *rendering, const char *path,
                          const char *sample, renderer render, const char *why, struct text *content,
                          struct error *err)
{
    bool there = access(path, F_OK) == 0;
    struct text text = {0}, old = {0};
    enum error_code code = there ? file_read(path, &text, err) : file_read_sample(sample, &text, err);

    if (code == ERR_OK) {
        if (there)
            text_add(&old, "%s", text.data);
        render(rendering, !there, &text);
        if (content && !text.failed)
            text_add(content, "%s", text.data);
        if (text.failed || !there || strcmp(old.data, text.data) != 0)
            plan_add(plan, STEP_FILE, why, path, &text);
    }
    text_free(&text);
    text_free(&old);
    return code;
}

/* One that lies there and is another one belongs to another cluster: with it the agent would not get in. */
static enum error_code plan_secret(struct setup_plan *plan, const char *path, const char *secret,
                                   const char *why, struct error *err)
{
    char old[SETUP_SECRET_BYTES];
    struct text text = {0};
    enum error_code code = ERR_OK;

    if (access(path, F_OK) == 0) {
        code = file_read_line(path, old, sizeof old, err);
        if (code == ERR_OK && strcmp(old, secret) != 0)
            code = error_set(err, ERR_REFUSED,
                             "%s exists but belongs to another cluster; remove it if that cluster is gone",
                             path);
        explicit_bzero(old, sizeof old);
        return code;
    }
    text_add(&text, "%s\n", secret);
    plan_add(plan, STEP_FILE, why, path, &text);
    if (!plan->failed)
        plan->steps[plan->count - 1].manner = FILE_SECRET;
    return ERR_OK;
}

static enum error_code plan_secrets(struct setup_plan *plan, const struct setup_spec *spec, struct error *err)
{
    char path[SETUP_PATH_BYTES];
    enum error_code code;

    if (plan->host.agent_configured)
        return ERR_OK; /* they are where agent.conf says, and were read there */
    snprintf(path, sizeof path, FILES_CONFIGURATION "/%s.key", spec->cluster);
    code = plan_secret(plan, path, spec->key, "the cluster's key, the same on all members", err);
    if (code == ERR_OK)
        code = plan_secret(plan, FILES_PASSWORD, spec->agent_password, "the password of the agent's account",
                           err);
    if (code == ERR_OK && !spec->galera.on)
        code = plan_secret(plan, FILES_REPLICATION_PASSWORD, spec->replication_password,
                           "the password of the replication accounts", err);
    return code;
}

/* ---- the server ---- */

static enum error_code check_server(const struct setup_spec *spec, const struct setup_host *host,
                                    const struct server_facts *facts, struct error *err)
{
    char value[256];

    if (spec->role == SETUP_FIRST && facts->replicates && !host->agent_configured)
        return error_set(err, ERR_REFUSED,
                         "this server is a replica, and would become writable alongside its primary: run "
                         "`mhactl setup` on the primary's host, and then `mhactl join` here. If this one is "
                         "now the primary, stop its replication first: %s",
                         host->server == &db_mariadb ? "STOP SLAVE; RESET SLAVE ALL"
                                                     : "STOP REPLICA; RESET REPLICA ALL");
    server_variable(facts, "wsrep_on", value, sizeof value);
    if (strcasecmp(value, "ON") == 0)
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

static void plan_accounts(struct setup_plan *plan, const struct rendering *rendering, struct error *err,
                          enum error_code *code)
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
    if (*code != ERR_OK || (all && rendering->host->agent_configured))
        return;
    *code = file_read_sample(plan->profile->accounts_sample, &text, err);
    if (*code == ERR_OK) {
        render_accounts(rendering, &text);
        plan_add(plan, STEP_STATEMENTS, "create the accounts for the agent and for replication", "", &text);
    }
    text_free(&text);
}

static void plan_disable(struct setup_plan *plan, const char *unit, const char *options, const char *why)
{
    plan_add_command(plan, STEP_DISABLE, why, "systemctl disable%s %s", options, unit);
    if (!plan->failed)
        snprintf(plan->steps[plan->count - 1].path, SETUP_PATH_BYTES, "%s", unit);
}

/* Systemd starts the server no more at boot: the agent does. One that runs goes on, and keeps the sockets
 * that it has from systemd. */
static void plan_units(struct setup_plan *plan, const struct setup_host *host)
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

    plan_units(plan, host);
    if (rendering->facts->asked)
        settings_compare(options, host->server, rendering->facts, &now, &restart);
    encryption_compare(plan, rendering, &restart);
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

static void plan_includer(struct setup_plan *plan, const struct setup_host *host, struct error *err,
                          enum error_code *code)
{
    struct text text = {0};
    char folder[SETUP_PATH_BYTES];

    if (*code == ERR_OK)
        *code = find_check_includer("", host, err);
    if (!host->options_includer[0] || *code != ERR_OK)
        return;
    if (strncmp(host->options_includer, "/etc/mysql/", 11) == 0) {
        plan_add_command(plan, STEP_COMMAND, "point my.cnf at MySQL's option files instead of MariaDB's",
                         "update-alternatives --set my.cnf /etc/mysql/mysql.cnf");
        return;
    }
    snprintf(folder, sizeof folder, "%.*s", (int)(strrchr(host->options_file, '/') - host->options_file),
             host->options_file);
    *code = file_read(host->options_includer, &text, err);
    if (*code == ERR_OK) {
        text_add(&text, "%s!includedir %s\n", text.size && text.data[text.size - 1] != '\n' ? "\n" : "",
                 folder);
        plan_add(plan, STEP_FILE, "the server reads that folder, too", host->options_includer, &text);
    }
    text_free(&text);
}

/* ---- the programs ---- */

void plan_enable(struct setup_plan *plan, const char *const *units, const char *why)
{
    char list[512] = "";

    for (; *units; units++)
        if (!unit_is(*units, "UnitFileState", "enabled") || !unit_is(*units, "ActiveState", "active"))
            text_append(list, sizeof list, " %s", *units);
    if (list[0])
        plan_add_command(plan, STEP_COMMAND, why, "systemctl enable --now%s", list);
}

static enum error_code plan_mysql(struct setup_plan *plan, const struct rendering *rendering,
                                  struct error *err)
{
    static const char *const rebuilds[] = {"mha4rdb-donate.socket", "mha4rdb-receive.socket", NULL};
    const struct setup_host *host = rendering->host;
    bool mariadb = host->server == &db_mariadb;
    struct text options = {0};
    enum error_code code = ERR_OK;

    if (rendering->facts->asked)
        plan_accounts(plan, rendering, err, &code);
    if (code == ERR_OK)
        code = carry_plan(plan, rendering->spec, rendering->facts, NULL, err);
    if (code == ERR_OK)
        code = encryption_plan(plan, rendering, err);
    if (code == ERR_OK)
        code = plan_file(plan, rendering, host->options_file, plan->profile->settings_sample,
                         render_options_file, "the server's options", &options, err);
    plan_includer(plan, host, err, &code); /* a server that is to read a folder does not start without it */
    if (code == ERR_OK && !unit_is("mha4rdb-agent.service", "ActiveState", "active")) {
        plan_settings(plan, rendering, options.data);
        if (!rendering->facts->asked)
            plan_accounts(plan, rendering, err, &code);
    }
    if (code == ERR_OK && mariadb)
        plan_enable(plan, rebuilds, "enable the sockets that rebuilds use");
    text_free(&options);
    return code;
}

static enum error_code plan_galera(struct setup_plan *plan, const struct rendering *rendering,
                                   struct error *err)
{
    enum error_code code = carry_plan(plan, rendering->spec, rendering->facts, NULL, err);

    plan_units(plan, rendering->host); /* first: a boot must not start it with half of its options */
    if (code == ERR_OK && !rendering->host->galera.managed)
        code = galera_plan(plan, rendering, err);
    plan_includer(plan, rendering->host, err, &code);
    return code;
}

static enum error_code plan_database(struct setup_plan *plan, const struct rendering *rendering,
                                     struct error *err)
{
    static const char *const programs[] = {"mha4rdb-vipd.service", "mha4rdb-agent.service",
                                           "mha4rdb-nodes.path", NULL};
    static const char *const rebuilds[] = {POSTGRESQL_RECEIVE_SOCKET, NULL};
    bool postgresql = plan->host.server == &db_postgresql;
    bool galera = rendering->spec->galera.on;
    unsigned files = plan->count, changed;
    enum error_code code = plan_file(plan, rendering, FILES_AGENT, plan->profile->agent_sample, render_agent,
                                     "the agent's configuration", NULL, err);

    if (code == ERR_OK)
        code = plan_file(plan, rendering, FILES_VIPD, "vipd.conf", render_vipd_file,
                         "the addresses that vipd may touch, and no others", NULL, err);
    changed = plan->count - files;
    if (code == ERR_OK && changed) {
        plan_add_command(plan, STEP_COMMAND, "check the agent's configuration",
                         "runuser -u mha4rdb -- mha4rdb-agent -t");
        plan_add_command(plan, STEP_COMMAND, "check vipd's configuration", "mha4rdb-vipd -t");
    }
    if (code == ERR_OK && galera)
        code = plan_galera(plan, rendering, err);
    else if (code == ERR_OK)
        code = postgresql ? postgresql_plan(plan, rendering->spec, err) : plan_mysql(plan, rendering, err);
    if (code == ERR_OK && postgresql)
        plan_enable(plan, rebuilds, "enable the socket that rebuilds use");
    if (code == ERR_OK)
        plan_enable(plan, programs, "start the services, now and at each boot");
    return code;
}

enum error_code setup_plan(const struct setup_spec *spec, const struct setup_host *host,
                           struct setup_plan **out, struct error *err)
{
    struct setup_plan *plan = calloc(1, sizeof *plan);
    struct server_facts facts = {0};
    const struct rendering rendering = {spec, host, &facts};
    bool answers_nothing = spec->galera.on && host->galera.runs && !host->galera.ready;
    enum error_code code = ERR_OK;

    *out = NULL;
    if (!plan)
        return error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    plan->host = *host;
    plan->profile = setup_profile(spec, host);
    if (!host->agent_configured && access(SETUP_STORE "/identity", F_OK) == 0)
        code = error_set(err, ERR_REFUSED,
                         "this host was a member of a cluster (%s): run `mhactl leave` to clear that",
                         SETUP_STORE);
    else if (geteuid() != 0)
        code = error_set(err, ERR_REFUSED, "this changes the host's files and services: run this as root");
    else if (!host->agent_configured)
        code = setup_arbiter_check_beside(spec, err);
    if (code == ERR_OK && host->server != &db_postgresql && host->runs && !answers_nothing)
        code = setup_server_probe(host, &facts, err);
    settings_check_families(spec, &facts);
    plan->holds_data = !facts.asked || facts.databases > 0;
    if (code == ERR_OK && spec->galera.on)
        code = galera_check_host(&rendering, err);
    else if (code == ERR_OK && facts.asked)
        code = check_server(spec, host, &facts, err);
    if (code == ERR_OK)
        code = plan_secrets(plan, spec, err);
    if (code == ERR_OK)
        code = plan_database(plan, &rendering, err);
    if (code == ERR_OK && plan->failed)
        code = error_set(err, ERR_NO_MEMORY, "no memory for a plan");
    server_facts_free(&facts);
    if (code == ERR_OK)
        *out = plan;
    else
        setup_plan_free(plan);
    return code;
}
