/* How a server becomes a Galera node under an agent. */
#include <string.h>

#include "client/setup/carry/carry.h"
#include "client/setup/galera/galera.h"
#include "client/setup/mysql/mysql.h"
#include "client/setup/notice.h"
#include "client/setup/tls/tls.h"
#include "client/setup/vip/vips.h"
#include "common/base/config.h"
#include "common/base/distribution.h"
#include "common/base/edit.h"
#include "common/base/quote.h"
#include "db/accounts.h"

#define PEM GALERA_CERTIFICATE_FILE
#define NODE_NAME_MAX 31                /* a view cuts longer ones, and a joiner is known only by its name */
#define NO_HISTORY "mha4rdb.no-history" /* mha4rdb-galera(8) */

static bool gets_our_options(const struct setup_host *host)
{
    return !host->galera.runs && host->galera.options != GALERA_OPTIONS_THEIRS;
}

/* ---- reasons to refuse ---- */

static enum error_code check_node(const struct rendering *rendering, struct error *err)
{
    const struct setup_galera_host *here = &rendering->host->galera;
    const struct setup_spec *spec = rendering->spec;

    if (!here->ready)
        return error_set(
            err, ERR_REFUSED,
            "this server runs Galera, but is not ready in a Primary component: bring it back into "
            "its cluster first; see SHOW STATUS LIKE 'wsrep%%'");
    if (spec->role != SETUP_FIRST && strcmp(here->uuid, spec->galera.uuid) != 0)
        return error_set(
            err, ERR_REFUSED,
            "this server is a node of another Galera cluster: its wsrep_cluster_state_uuid is %s, "
            "and that of \"%s\" is %s",
            here->uuid, spec->cluster, spec->galera.uuid);
    /* Two groups of agents would each choose a writer, and each bootstrap. */
    if (spec->role == SETUP_FIRST && !here->member && server_has_account(rendering->facts, "mha4rdb"))
        return error_set(
            err, ERR_REFUSED,
            "this Galera cluster has the account mha4rdb, so another node is set up already: run "
            "`mhactl invite` there, and `mhactl join` here. If no node has an agent any more: "
            "DROP USER mha4rdb@localhost");
    if (!rendering->facts->listens_everywhere)
        return error_set(
            err, ERR_REFUSED,
            "this server does not listen on all addresses, so clients and other nodes may not reach it: "
            "set bind_address = * in its options, and restart it while the other nodes run");
    return ERR_OK;
}

static enum error_code check_plain(const struct rendering *rendering, struct error *err)
{
    const struct setup_host *host = rendering->host;
    bool first = rendering->spec->role == SETUP_FIRST;

    if (first && host->galera.options && !(host->galera.member && gets_our_options(host)))
        return error_set(
            err, ERR_REFUSED,
            "this server's options turn Galera on, but Galera is not running: start that cluster "
            "first; or, for a new one, remove wsrep_on from the options and restart the server");
    if (!host->galera.options && !rendering->spec->galera.created)
        return error_set(err, ERR_REFUSED,
                         "the cluster has its operator's own Galera settings, and this server has none: copy "
                         "them from another node, with this host's name and address, and run this again");
    if (gets_our_options(host) && host->galera.missing[0])
        return error_set(err, ERR_REFUSED, "Galera needs packages that this host lacks: %s",
                         INSTALL_COMMAND(host->galera.missing));
    if (!host->runs && !host->galera.options)
        return error_set(err, ERR_REFUSED,
                         "%s is not running, so its contents cannot be checked; start it: systemctl start %s",
                         host->unit, host->unit);
    if (rendering->facts->replicates)
        return error_set(err, ERR_REFUSED,
                         "this server is a replica; stop its replication first: STOP SLAVE; RESET SLAVE ALL");
    if (!first && rendering->facts->databases)
        return error_set(
            err, ERR_REFUSED,
            "this server has data of its own, which a copy of the cluster's would overwrite. Dump "
            "what you need, and drop its databases (SHOW DATABASES), including any tables in `test`");
    return ERR_OK;
}

enum error_code galera_check_host(const struct rendering *rendering, struct error *err)
{
    const struct setup_host *host = rendering->host;

    if (host->galera.managed)
        return ERR_OK;
    if (strcmp(host->unit, "mariadb.service") != 0)
        return error_set(
            err, ERR_REFUSED,
            "Galera needs the unit mariadb.service, but this server's is %s: set this host up by "
            "hand, see mha4rdb-galera(8)",
            host->unit);
    if (host->galera.own_start[0])
        return error_set(
            err, ERR_REFUSED,
            "%s sets ExecStart, but mha4rdb-galera must start the server: move its options to an "
            "option file or MYSQLD_OPTS, and run: systemctl daemon-reload",
            host->galera.own_start);
    if (strlen(rendering->spec->node) > NODE_NAME_MAX)
        return error_set(err, ERR_REFUSED,
                         "a Galera node's name has at most %d characters: choose a shorter one with --node",
                         NODE_NAME_MAX);
    if (server_check_threads(rendering->facts, err) != ERR_OK)
        return ERR_REFUSED;
    return host->galera.runs ? check_node(rendering, err) : check_plain(rendering, err);
}

/* ---- files and accounts ---- */

static void render_addresses(const struct setup_spec *spec, struct text *options)
{
    char list[SETUP_NODES_MAX * SETUP_ADDRESS_BYTES] = "gcomm://", host[SETUP_ADDRESS_BYTES];
    unsigned port, count = 0;

    for (unsigned i = 0; i < spec->node_count; i++) {
        if (spec->nodes[i].arbiter || !config_parse_address(spec->nodes[i].address, host, sizeof host, &port))
            continue;
        if (strchr(host, ':')) /* in its brackets */
            snprintf(host, sizeof host, "%.*s", (int)strcspn(spec->nodes[i].address, "]") + 1,
                     spec->nodes[i].address);
        text_append(list, sizeof list, "%s%s", count++ ? "," : "", host);
        if (strcmp(spec->nodes[i].name, spec->node) == 0)
            option_set(options, "wsrep_node_address", host);
    }
    option_set(options, "wsrep_cluster_address", list);
}

static void render_encryption(struct text *options)
{
    char value[1024] = "";

    option_get(options->data, "wsrep_provider_options", value, sizeof value);
    value[1 + strcspn(value + 1, "\"")] = '\0';
    text_append(value, sizeof value,
                ";socket.ssl_cert=" PEM ";socket.ssl_key=" PEM ";socket.ssl_ca=" PEM "\"");
    option_set(options, "wsrep_provider_options", value);
    text_add(options,
             "\n# Whole copies are encrypted too, and go only to a host whose certificate is from tca.\n"
             "[sst]\nencrypt = 4\ntca = " PEM "\ntcert = " PEM "\ntkey = " PEM "\n");
}

static void render_our_options(const struct rendering *rendering, struct text *options)
{
    const struct setup_spec *spec = rendering->spec;
    char login[SETUP_NAME_BYTES + 1];

    render_options(rendering, options);
    snprintf(login, sizeof login, "%s:", rendering->host->tls.user);
    option_set(options, "wsrep_sst_auth", login);
    option_set(options, "wsrep_provider", rendering->host->galera.provider);
    option_set(options, "wsrep_cluster_name", spec->galera.name);
    option_set(options, "wsrep_node_name", spec->node);
    render_addresses(spec, options);
    if (spec->galera.encrypted && !options->failed)
        render_encryption(options);
    if (spec->tls.ca[0] && !options->failed)
        galera_render_certificate(&spec->tls.paths, TLS_CA_FILE, options);
    if (spec->tls.server[0])
        tls_render_options(rendering->host, TLS_CA_FILE, options);
}

static void plan_options(struct setup_plan *plan, const struct rendering *rendering, const char *sample)
{
    struct text options = {0};

    if (rendering->host->galera.options == GALERA_OPTIONS_OURS)
        return;
    if (gets_our_options(rendering->host)) {
        text_add(&options, "%s", sample);
        render_our_options(rendering, &options);
        if (rendering->spec->role == SETUP_FIRST && !options.failed)
            notice_options(plan, options.data, rendering->facts);
    } else {
        text_add(&options, "# From mhactl. Galera's settings stay in your own files.\n[mariadb]\n"
                           "# A server boots closed; the agent alone opens it.\nread_only = 1\n");
    }
    plan_write(plan, "the server's options", rendering->host->options_file, &options);
}

static void plan_handover(struct setup_plan *plan, const struct rendering *rendering)
{
    static const char why[] = "a key that Galera admits, the same on all members";
    const struct setup_galera *galera = &rendering->spec->galera;
    struct text text = {0};

    galera_write_description(galera, &text);
    plan_write(plan, "what joining hosts learn about Galera", GALERA_DESCRIPTION_FILE, &text);
    if (!galera->created || !galera->encrypted)
        return;
    if (!galera->certificate[0]) {
        text_add(&text, "%s", plan->host.tls.user);
        plan_add(plan, STEP_CERTIFICATE, why, PEM, &text);
    } else {
        text_add(&text, "%s", galera->certificate);
        plan_add(plan, STEP_FILE, why, PEM, &text);
        if (!plan->failed)
            plan->steps[plan->count - 1].reader = plan->host.tls.user;
    }
    plan_add_command(plan, STEP_COMMAND, "give that key to the server", "chown %s:mha4rdb " PEM,
                     plan->host.tls.user);
    plan_add_command(plan, STEP_COMMAND, "let the agent pass it on", "chmod 0640 " PEM);
}

void galera_plan_forget_copy(struct setup_plan *plan)
{
    plan_add_command(plan, STEP_COMMAND, "remove any traces of an unfinished copy",
                     "runuser -u %s -- env --chdir=%s rm -rf mha4rdb.sst .sst sst_in_progress",
                     plan->host.tls.user, QUOTED(SHELL, plan->host.galera.datadir));
}

/* The other nodes get them from Galera. */
static void plan_accounts(struct setup_plan *plan, const struct rendering *rendering, const char *sample)
{
    const char *copies = strstr(sample, ACCOUNTS_SYSTEM_USER), *rest = copies ? strstr(copies, "\n\n") : NULL;
    struct text text = {0};

    if (rest && !gets_our_options(rendering->host)) { /* its operator has an account for whole copies */
        while (copies > sample && strncmp(copies, "\n\n", 2) != 0)
            copies--;
        text_add(&text, "%.*s%s", (int)(copies - sample), sample, rest);
    } else {
        text_add(&text, "%s", sample);
    }
    render_accounts(rendering, &text);
    plan_add(plan, STEP_STATEMENTS, "create the agent's account", "", &text);
}

/* ---- notices ---- */

static bool has_several_writers(const struct setup_spec *spec)
{
    for (unsigned i = 0; i < spec->setting_count; i++)
        if (strcmp(spec->settings[i].name, "database.several_writers") == 0)
            return strcmp(spec->settings[i].value, "true") == 0;
    return false;
}

static void announce_takeover(struct setup_plan *plan, const struct setup_spec *spec)
{
    const char *vip = vips_name_entrance(spec);

    plan_notice(plan, "The server is not restarted, and keeps its Galera settings.");
    if (has_several_writers(spec))
        plan_notice(plan, "All nodes stay writable, and %s follows one of them.", vip);
    else if (spec->role == SETUP_FIRST)
        plan_notice(plan,
                    "Each other node becomes read-only when its host joins, so first point the applications "
                    "that write at %s. --several-writers keeps all nodes writable.",
                    vip);
    else
        plan_notice(plan, "This server becomes read-only: applications must write to %s.", vip);
    if (spec->role == SETUP_FIRST)
        plan_notice(plan,
                    "Until the hosts of all nodes have joined, the cluster does not come back by itself "
                    "after a full stop. galera_new_cluster no longer bootstraps a host that has joined.");
}

static void announce_creation(struct setup_plan *plan, const struct setup_spec *spec)
{
    plan_notice(plan, "The server will be restarted with Galera, which closes all connections.");
    plan_notice(plan,
                "Galera replicates only InnoDB tables, and each needs a primary key. `mhactl check` names "
                "the others.");
    plan_notice(plan, "Applications should connect to %s, which follows a writable node.",
                vips_name_entrance(spec));
    plan_notice(plan, "The hosts must reach each other on the TCP ports 4444, 4567 and 4568 too.");
}

static void add_notices(struct setup_plan *plan, const struct rendering *rendering)
{
    const struct setup_spec *spec = rendering->spec;

    if (rendering->host->galera.runs)
        announce_takeover(plan, spec);
    else if (spec->role == SETUP_FIRST)
        announce_creation(plan, spec);
    if (spec->role == SETUP_FIRST && !spec->galera.encrypted)
        plan_notice(plan, "Galera's traffic is NOT encrypted, and whoever reaches port %u can copy all data.",
                    spec->galera.port);
}

/* ---- all of it ---- */

void galera_plan_server(struct setup_plan *plan, const struct rendering *rendering,
                        const struct galera_samples *samples)
{
    const struct setup_host *host = rendering->host;

    add_notices(plan, rendering);
    plan_handover(plan, rendering);
    if (rendering->spec->role == SETUP_FIRST && host->runs)
        plan_accounts(plan, rendering, samples->accounts);
    /* InnoDB keeps the position of an earlier cluster, whatever has been written since. */
    if (host->runs && !host->galera.runs) {
        plan_add_command(plan, STEP_COMMAND, "note that these data belong to no Galera cluster yet",
                         "runuser -u %s -- env --chdir=%s touch " NO_HISTORY, host->tls.user,
                         QUOTED(SHELL, host->galera.datadir));
        galera_plan_forget_copy(plan);
    }
    plan_options(plan, rendering, samples->options);
    if (!host->galera.runs)
        plan_add_command(plan, STEP_COMMAND, "stop the server; the agent starts it with Galera",
                         "systemctl stop %s", host->unit);
}

static enum error_code plan_from_samples(struct setup_plan *plan, const struct rendering *rendering,
                                         struct error *err)
{
    struct text options = {0}, accounts = {0};
    enum error_code code = file_read_sample(db_galera.settings_sample, &options, err);

    if (code == ERR_OK)
        code = file_read_sample(db_galera.accounts_sample, &accounts, err);
    if (code == ERR_OK)
        galera_plan_server(plan, rendering, &(struct galera_samples){options.data, accounts.data});
    text_free(&options);
    text_free(&accounts);
    return code;
}

enum error_code galera_plan(struct setup_plan *plan, const struct rendering *rendering, struct error *err)
{
    TRY(carry_plan(plan, rendering->spec, rendering->facts, NULL, err));
    /* First: a boot must not start it with half of its options. */
    setup_mysql_plan_units(plan, rendering->host);
    if (!rendering->host->galera.managed)
        TRY(plan_from_samples(plan, rendering, err));
    return setup_mysql_plan_includer(plan, rendering->host, err);
}
