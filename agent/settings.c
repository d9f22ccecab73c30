#include "agent/settings.h"

#include <stdio.h>
#include <string.h>

#include "agent/cluster/brake.h"
#include "agent/settings_warnings.h"
#include "common/status/no_database.h"
#include "db/server_place.h"

#define GALERA_NODE_NAME_MAX 31

/* Where a problem of one key of the database group stands. */
static const config_setting_t *database_member(const config_setting_t *root, const char *key)
{
    return config_place(config_setting_get_member(root, "database"), key);
}

/* With a third data node beside the sync set, an acknowledgement of its could be taken for a member's: the
 * primary tells them apart by their accounts. */
static void check_nodes(struct config_file *file, const config_setting_t *root,
                        const struct agent_settings *out)
{
    unsigned data = 0;

    for (unsigned i = 0; i < out->group.node_count; i++) {
        data += !out->group.nodes[i].arbiter;
        if (strcmp(out->group.nodes[i].name, DB_STANDBY_NAME) == 0)
            config_fail(file, config_setting_get_member(root, "nodes"),
                        "no node may be named \"%s\": that name is reserved for the replication account of "
                        "replicas that do not acknowledge",
                        DB_STANDBY_NAME);
    }
    if (out->database.kind->data_nodes_max && data > out->database.kind->data_nodes_max)
        config_fail(file, config_setting_get_member(root, "nodes"),
                    "a cluster of %s has %u data nodes at most, not %u", out->database.kind->words.product,
                    out->database.kind->data_nodes_max, data);
    if (data > 2 && !db_distinguishes_nodes(&out->database))
        config_fail(file, database_member(root, "replication_user"),
                    "with %u data nodes each needs a replication account of its own; write %%n for the "
                    "node's name, as in replication_user = \"mha4rdb_%%n\"",
                    data);
}

/* One node's replication account: not the agent's own, and of a length that the server takes. */
static void check_account(struct config_file *file, const config_setting_t *root,
                          const struct db_settings *database, const char *node)
{
    char account[DB_TEXT_BYTES + DB_NODE_BYTES];

    db_replication_user(database, node, account, sizeof account);
    if (strcmp(account, database->user) == 0)
        config_fail(
            file, database_member(root, "replication_user"),
            "the replication account of \"%s\" would be \"%s\", which is the agent's own (user); give "
            "one of them another name",
            node, account);
    else if (strlen(account) > database->kind->user_bytes_max)
        config_fail(file, database_member(root, "replication_user"),
                    "the replication account of \"%s\" would be \"%s\", %zu characters long; the server "
                    "allows %u: shorten the node's name or the text around %%n",
                    node, account, strlen(account), database->kind->user_bytes_max);
}

static void check_accounts(struct config_file *file, const config_setting_t *root,
                           const struct agent_settings *out)
{
    if (!db_accounts_per_node(&out->database))
        return;
    for (unsigned i = 0; i < out->group.node_count; i++)
        if (!out->group.nodes[i].arbiter)
            check_account(file, root, &out->database, out->group.nodes[i].name);
    check_account(file, root, &out->database, DB_STANDBY_NAME);
}

/* MySQL copies itself (CLONE), PostgreSQL by one command, MariaDB by two and a port of the program
 * mha4rdb-rebuild. */
static void check_rebuild(struct config_file *file, const config_setting_t *root,
                          const struct agent_settings *out)
{
    const config_setting_t *group = config_setting_get_member(root, "rebuild");
    const config_setting_t *at = group ? group : config_setting_get_member(root, "rejoin");
    const struct rebuild_settings *rebuild = &out->rebuild;
    char host[GROUP_ADDRESS_BYTES];
    unsigned port = 0;

    if (out->database.kind->queue_only) {
        if (group || out->rejoin_auto)
            config_fail(file, at, NO_DATABASE ", which catches up by itself; remove \"%s\"",
                        group ? "rebuild" : "rejoin");
        return;
    }
    if (out->database.kind->words.rebuild_by_hand) {
        if (group || out->rejoin_auto)
            config_fail(file, at,
                        "a node of %s is rebuilt by hand; remove \"rebuild\", and write rejoin = \"manual\"",
                        out->database.kind->words.product);
        return;
    }
    if (out->database.kind->galera) {
        if (group)
            config_fail(file, at, "Galera copies a node itself, by wsrep_sst_method; remove \"rebuild\"");
        return;
    }
    if (out->database.kind->copies_itself) {
        if (rebuild->donate[0] || rebuild->receive[0])
            config_fail(file, at,
                        "%s copies itself with %s; remove \"donate\" and \"receive\": they are for MariaDB",
                        out->database.kind->words.product, out->database.kind->words.copying);
        return;
    }
    if (!out->database.kind->streams_copy) {
        if (rebuild->donate[0])
            config_fail(file, at,
                        "%s is copied from the donor's running server; remove \"donate\": it is for MariaDB",
                        out->database.kind->words.product);
        else if (out->rejoin_auto && !rebuild->receive[0])
            config_fail(
                file, config_setting_get_member(root, "rejoin"),
                "rejoin = \"auto\" rebuilds a node automatically, and for %s that needs the command "
                "\"receive\" of the group \"rebuild\"; see mha4rdb.conf(5), or write rejoin = \"manual\"",
                out->database.kind->words.product);
        return;
    }
    if ((rebuild->donate[0] == '\0') != (rebuild->receive[0] == '\0'))
        config_fail(
            file, at,
            "\"rebuild\" has \"%s\" without \"%s\"; any node can be rebuilt or be the donor: set both",
            rebuild->donate[0] ? "donate" : "receive", rebuild->donate[0] ? "receive" : "donate");
    else if (out->rejoin_auto && !rebuild->donate[0])
        config_fail(file, config_setting_get_member(root, "rejoin"),
                    "rejoin = \"auto\" rebuilds a node automatically, and for MariaDB that needs the "
                    "commands \"donate\" and \"receive\" of the group \"rebuild\"; see mha4rdb.conf(5), or "
                    "write rejoin = \"manual\"");
    else if (rebuild->donate[0] && config_parse_address(out->listen, host, sizeof host, &port) &&
             port == rebuild->port)
        config_fail(file, at,
                    "\"rebuild\" listens on port %u, which this agent uses too; choose another \"port\"",
                    rebuild->port);
    else if (rebuild->donate[0] && out->database.port == rebuild->port)
        config_fail(file, at,
                    "\"rebuild\" listens on port %u, which the database uses; choose another \"port\"",
                    rebuild->port);
}

/* Only the file: mhactl check compares the server addresses that the other nodes report. */
static void check_server_place(struct config_file *file, const config_setting_t *root,
                               struct agent_settings *out)
{
    struct server_place places[GROUP_NODES_MAX];
    struct server_place_trouble trouble;
    struct error *first = file->err, found = {.text = ""};
    unsigned self = 0;

    for (unsigned i = 0; i < out->group.node_count; i++) {
        bool own = strcmp(out->group.nodes[i].name, out->group.node) == 0;
        places[i] = (struct server_place){.node = out->group.nodes[i].name,
                                          .address = out->group.nodes[i].address,
                                          .host = own ? out->database.host : "",
                                          .port = own ? out->database.port : 0};
        if (own)
            self = i;
    }
    if (file->failed ||
        !server_place_is_wrong(places, out->group.node_count, self, out->vip_address, &trouble))
        return;
    file->err = &found;
    config_fail(file, database_member(root, "host"), "%s; write host = \"%s\"", trouble.problem,
                trouble.host[0] ? trouble.host : "the address of this host");
    file->err = first;
    file->failed = false;
    snprintf(out->trouble, sizeof out->trouble, "%s", found.text);
}

/* The address would be taken away from its host. */
static void check_vip(struct config_file *file, const config_setting_t *root,
                      const struct agent_settings *out)
{
    const config_setting_t *vip = config_setting_get_member(root, "vip");
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    for (unsigned i = 0; vip && i < out->group.node_count; i++) {
        const struct group_node *node = &out->group.nodes[i];
        const char *key;

        if (!config_parse_address(node->address, host, sizeof host, &port))
            continue;
        key = ip_host_equal(host, out->vip_address) ? "address" : vip_settings_key_of(&out->vips, host);
        if (key)
            config_fail(file, config_setting_get_member(vip, key),
                        "%s is the address of %s's own host; choose one that no host uses", host, node->name);
    }
    if (vip_settings_key_of(&out->vips, out->database.host))
        config_fail(file, database_member(root, "host"),
                    "%s is a virtual IP, which moves between hosts; write this host's own address",
                    out->database.host);
}

static void check_takeover_bound(struct config_file *file, const config_setting_t *root,
                                 const struct agent_settings *out)
{
    const config_setting_t *at = config_place(root, "takeover_most_ms");
    const struct db_kind *kind = out->database.kind;

    if (out->takeover_most_ms && kind->no_brake)
        config_fail(file, at, "\"takeover_most_ms\" is not for %s: %s; remove it", kind->words.product,
                    kind->no_brake);
    else if (out->takeover_most_ms && out->takeover_most_ms < BRAKE_BOUND_MIN_MS)
        config_fail(file, at,
                    "\"takeover_most_ms\" is %u, too short to be held; write %d or more, or 0 for no bound",
                    out->takeover_most_ms, BRAKE_BOUND_MIN_MS);
}

static bool has_commit_rule(const void *record)
{
    const struct db_kind *kind = ((const struct agent_settings *)record)->database.kind;

    return !kind->galera && !kind->queue_only;
}

static void check_across_keys(const struct setting_reading *at)
{
    struct agent_settings *out = at->record;

    snprintf(out->database.node, sizeof out->database.node, "%s", out->group.node);
    if (out->durability_available && !has_commit_rule(out))
        setting_fail_at(at, "durability", "durability = \"available\" has no meaning for %s; remove it",
                        out->database.kind->queue_only ? out->database.kind->words.product : "Galera");
    if (out->group.site.distant && !has_commit_rule(out))
        setting_fail_at(at, "distant",
                        "with %s commits wait for other hosts wherever they are, so no site can be distant; "
                        "remove \"distant\"",
                        out->database.kind->queue_only ? out->database.kind->words.product : "Galera");
    if (out->vips.readers.count && out->database.kind->queue_only)
        setting_fail_at(at, "vip", NO_DATABASE ", and so no readers; remove \"readers\"");
    if (out->database.kind->galera && strlen(out->group.node) > GALERA_NODE_NAME_MAX)
        setting_fail_at(at, "node", "Galera cuts a node's name after %d characters; choose a shorter one",
                        GALERA_NODE_NAME_MAX);
    check_takeover_bound(at->file, at->group, out);
    check_nodes(at->file, at->group, out);
    check_accounts(at->file, at->group, out);
    if (group_settings_self(&out->group)->arbiter)
        setting_fail_at(
            at, "node",
            "\"%s\" is the arbiter; it runs mha4rdb-arbiter, an agent needs the name of a data node",
            out->group.node);
    check_rebuild(at->file, at->group, out);
    check_vip(at->file, at->group, out);
    check_server_place(at->file, at->group, out);
    agent_settings_warn(at->file, out);
}

/* Before "listen" is read, as its default, and afterwards, for a file that has "". */
static void listen_at_own_address(const struct setting_reading *at)
{
    struct agent_settings *out = at->record;

    if (!out->listen[0])
        memcpy(out->listen, group_settings_self(&out->group)->address, sizeof out->listen);
}

static bool may_lose_writes(const void *record)
{
    return ((const struct agent_settings *)record)->durability_available;
}

static bool has_brake(const void *record)
{
    return !((const struct agent_settings *)record)->database.kind->no_brake;
}

#define AT(member) SETTING_FIELD(struct agent_settings, member)
const struct setting agent_setting_rows[] = {
    {NULL, SETTING_PART, AT(group), .rows = group_setting_rows, .check = listen_at_own_address},
    {"data_dir", SETTING_TEXT, AT(data_dir), .text = AGENT_DATA_DIR},
    {"control_socket", SETTING_TEXT, AT(control_socket), .text = "/run/mha4rdb/agent.sock"},
    {"operate_socket", SETTING_TEXT, AT(operate_socket), .text = "/run/mha4rdb-operate/operate.sock"},
    {"remote_socket", SETTING_TEXT, AT(remote_socket), .text = "/run/mha4rdb-remote/remote.sock"},
    {"remote_admin", SETTING_BOOL, AT(remote_admin)},
    {"observe_socket", SETTING_TEXT, AT(observe_socket), .text = "/run/mha4rdb-observe/observe.sock"},
    {"hooks_socket", SETTING_TEXT, AT(hooks_socket), .text = "/run/mha4rdb-hooks/hooks.sock"},
    {"listen", SETTING_TEXT, AT(listen), .check = listen_at_own_address},
    SETTING_LOG_LEVEL(struct agent_settings),
    {NULL, SETTING_PART, AT(trace), .rows = trace_setting_rows},
    {"vip", SETTING_GROUP, .rows = vip_setting_rows, .flags = SETTING_FATAL, .print = vip_settings_print,
     .differs = "the virtual IP would change with the primary"},
    {"switchover_timeout_ms", SETTING_NUMBER, AT(switchover_timeout_ms), .fallback = 10000, .min = 100,
     .max = 600000, .flags = SETTING_INHERITED},
    {"pause_length_ms", SETTING_NUMBER, AT(pause_length_ms), .fallback = 60000, .min = 1000, .max = 600000,
     .flags = SETTING_INHERITED},
    {"takeover_most_ms", SETTING_NUMBER, AT(takeover_most_ms), .max = BRAKE_BOUND_MAX_MS,
     .applies = has_brake, .flags = SETTING_INHERITED | SETTING_IF_CHANGED | SETTING_OTHER_IS_SAFER,
     .differs = "how long a takeover may take depends on which node is the primary"},
    {"durability", SETTING_CHOICE, AT(durability_available), .words = {"quorum", "available"},
     .applies = has_commit_rule, .flags = SETTING_INHERITED | SETTING_FATAL | SETTING_DEFAULT_IS_SAFER,
     .differs = "the durability of commits would change with the primary"},
    {"lag_most_ms", SETTING_NUMBER, AT(lag_most_ms), .fallback = 10000, .max = 3600000,
     .applies = may_lose_writes, .flags = SETTING_INHERITED,
     .differs = "what a failover may lose depends on which node is promoted"},
    {"rejoin", SETTING_CHOICE, AT(rejoin_auto), .words = {"manual", "auto"}, .flags = SETTING_INHERITED,
     .differs = "how a returning node rejoins depends on which node it is"},
    REBUILD_SETTINGS(offsetof(struct agent_settings, rebuild)),
    DB_SETTINGS(offsetof(struct agent_settings, database)),
    {.flags = SETTING_STRAYS_FIRST, .check = check_across_keys},
};

static bool is_packaged(const char *command, const char *script)
{
    return (strstr(command, script) || strstr(command, "mha4rdb-rebuild connect ")) &&
           !strstr(command, "PATH=");
}

bool agent_settings_copies(const struct agent_settings *settings)
{
    return is_packaged(settings->rebuild.donate, "mariadb-donate") &&
           is_packaged(settings->rebuild.receive, "mariadb-receive");
}

enum error_code agent_settings_read(const char *path, struct agent_settings *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    return settings_read_file(path, agent_setting_rows, out, err);
}
