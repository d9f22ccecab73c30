#include "agent/settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/cluster/brake.h"
#include "agent/settings_doubts.h"
#include "db/server_place.h"

#define GALERA_NODE_NAME_MAX 31

static void read_vip(struct config_file *file, const config_setting_t *root, struct agent_settings *out)
{
    static const char *const keys[] = {"address", "socket", "change_socket", VIP_SETTINGS_KEYS, NULL};
    const config_setting_t *vip = config_get_group(file, root, "vip", false);

    if (!vip)
        return;
    vip_settings_read(file, vip, out->vip_address, &out->vips);
    config_get_string(file, vip, "socket", "/run/mha4rdb-vipd/vipd.sock", out->vip_socket,
                      sizeof out->vip_socket);
    config_get_string(file, vip, "change_socket", "/run/mha4rdb-vip.sock", out->vip_change_socket,
                      sizeof out->vip_change_socket);
    config_finish_group(file, vip, keys);
}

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

static bool read_choice(struct config_file *file, const config_setting_t *root, const char *key,
                        const char *usual, const char *other)
{
    char text[32] = "";

    config_get_string(file, root, key, usual, text, sizeof text);
    if (!file->failed && strcmp(text, usual) != 0 && strcmp(text, other) != 0)
        config_fail(file, config_setting_get_member(root, key), "\"%s\" is \"%s\"; write \"%s\" or \"%s\"",
                    key, text, usual, other);
    return strcmp(text, other) == 0;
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
    struct server_mistake mistake;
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
        !server_place_is_wrong(places, out->group.node_count, self, out->vip_address, &mistake))
        return;
    file->err = &found;
    config_fail(file, database_member(root, "host"), "%s; write host = \"%s\"", mistake.problem,
                mistake.host[0] ? mistake.host : "the address of this host");
    file->err = first;
    file->failed = false;
    snprintf(out->mistake, sizeof out->mistake, "%s", found.text);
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

static void read_all(struct config_file *file, struct agent_settings *out)
{
    static const char *const keys[] = {GROUP_SETTINGS_KEYS,
                                       "data_dir",
                                       "control_socket",
                                       "operate_socket",
                                       "observe_socket",
                                       "hooks_socket",
                                       "remote_socket",
                                       "remote_admin",
                                       "listen",
                                       "log_level",
                                       "vip",
                                       "database",
                                       "switchover_timeout_ms",
                                       "pause_length_ms",
                                       "takeover_most_ms",
                                       "durability",
                                       "lag_most_ms",
                                       "rejoin",
                                       "rebuild",
                                       TRACE_SETTINGS_KEYS,
                                       NULL};
    const config_setting_t *root = config_root_setting(&file->config);
    const config_setting_t *database;

    config_finish_group(file, root, keys);
    group_settings_read(file, root, &out->group);
    config_get_string(file, root, "data_dir", AGENT_DATA_DIR, out->data_dir, sizeof out->data_dir);
    config_get_string(file, root, "control_socket", "/run/mha4rdb/agent.sock", out->control_socket,
                      sizeof out->control_socket);
    config_get_string(file, root, "operate_socket", "/run/mha4rdb-operate/operate.sock", out->operate_socket,
                      sizeof out->operate_socket);
    config_get_string(file, root, "remote_socket", "/run/mha4rdb-remote/remote.sock", out->remote_socket,
                      sizeof out->remote_socket);
    config_get_bool(file, root, "remote_admin", false, &out->remote_admin);
    config_get_string(file, root, "observe_socket", "/run/mha4rdb-observe/observe.sock", out->observe_socket,
                      sizeof out->observe_socket);
    config_get_string(file, root, "hooks_socket", "/run/mha4rdb-hooks/hooks.sock", out->hooks_socket,
                      sizeof out->hooks_socket);
    config_get_string(file, root, "listen", "", out->listen, sizeof out->listen);
    config_get_log_level(file, root, &out->log_level);
    trace_settings_read(file, root, &out->trace);
    read_vip(file, root, out);
    out->switchover_timeout_ms = config_get_unsigned(file, root, "switchover_timeout_ms", 10000, 100, 600000);
    out->pause_length_ms = config_get_unsigned(file, root, "pause_length_ms", 60000, 1000, 600000);
    out->takeover_most_ms = config_get_unsigned(file, root, "takeover_most_ms", 0, 0, BRAKE_BOUND_MAX_MS);
    out->durability_available = read_choice(file, root, "durability", "quorum", "available");
    out->lag_most_ms = config_get_unsigned(file, root, "lag_most_ms", 10000, 0, 3600000);
    out->rejoin_auto = read_choice(file, root, "rejoin", "manual", "auto");
    rebuild_settings_read(file, root, &out->rebuild);
    database = config_get_group(file, root, "database", true);
    if (database)
        db_settings_read(file, database, &out->database);
    snprintf(out->database.node, sizeof out->database.node, "%s", out->group.node);
    if (file->failed)
        return;
    if (out->durability_available && out->database.kind->galera)
        config_fail(file, config_place(root, "durability"),
                    "durability = \"available\" has no meaning for Galera; remove it");
    if (out->database.kind->galera && strlen(out->group.node) > GALERA_NODE_NAME_MAX)
        config_fail(file, config_place(root, "node"),
                    "Galera cuts a node's name after %d characters; choose a shorter one",
                    GALERA_NODE_NAME_MAX);
    check_takeover_bound(file, root, out);
    check_nodes(file, root, out);
    check_accounts(file, root, out);
    for (unsigned i = 0; i < out->group.node_count; i++) {
        const struct group_node *node = &out->group.nodes[i];
        if (strcmp(node->name, out->group.node) != 0)
            continue;
        if (node->arbiter)
            config_fail(
                file, config_setting_get_member(root, "node"),
                "\"%s\" is the arbiter; it runs mha4rdb-arbiter, an agent needs the name of a data node",
                node->name);
        if (out->listen[0] == '\0')
            memcpy(out->listen, node->address, sizeof out->listen);
    }
    config_show_default(file, root, "listen", out->listen);
    check_rebuild(file, root, out);
    check_vip(file, root, out);
    check_server_place(file, root, out);
    agent_settings_doubt(file, out);
}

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

/* All of it that must be the same on all data nodes, as group_settings_describe does; of the settings that can
 * be replicated, those `in_force`. */
static void agent_settings_describe(const struct agent_settings *settings,
                                    const struct policy_settings *in_force, struct text *out)
{
    group_settings_describe(&settings->group, out);
    if (settings->vip_address[0]) {
        text_add(out, "vip={ address = \"%s\";", settings->vip_address);
        vip_settings_describe(&settings->vips, out);
        text_add(out, " }\n");
    } else {
        text_add(out, "vip=none\n");
    }
    text_add(out, "kind=\"%s\"\nreplication_user=\"%s\"\nreplication_tls=%s\n", settings->database.kind->name,
             settings->database.replication_user, settings->database.replication_tls ? "true" : "false");
    if (settings->database.kind->syncs_each_event)
        text_add(out, "sync_received=%s\n", settings->database.unsynced ? "false" : "true");
    if (settings->database.kind->galera)
        text_add(out, "several_writers=%s\n", settings->database.several_writers ? "true" : "false");
    text_add(out, "durability=\"%s\"\nrejoin=\"%s\"\n",
             in_force->durability_available ? "available" : "quorum",
             in_force->rejoin_auto ? "auto" : "manual");
    if (in_force->durability_available)
        text_add(out, "lag_most_ms=%u\n", dynamic_value(in_force, DYNAMIC_LAG_MAX_MS));
    if (!settings->database.kind->no_brake)
        text_add(out, "takeover_most_ms=%u\n", settings->takeover_most_ms);
}

enum error_code agent_settings_read(const char *path, struct agent_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    if (config_file_open(&file, path, err) == ERR_OK)
        read_all(&file, out);
    return config_file_close(&file);
}

void agent_settings_describe_now(const struct agent_settings *settings,
                                 const struct policy_settings *in_force, const char *path, struct text *out)
{
    struct agent_settings *now = malloc(sizeof *now), *told = malloc(sizeof *told);
    struct error err;

    if (now && told && agent_settings_read(path, now, &err) == ERR_OK) {
        *told = *settings;
        told->group.node_count = now->group.node_count;
        memcpy(told->group.nodes, now->group.nodes, sizeof told->group.nodes);
        settings = told;
    }
    agent_settings_describe(settings, in_force, out);
    if (now)
        explicit_bzero(now, sizeof *now);
    if (told)
        explicit_bzero(told, sizeof *told);
    free(now);
    free(told);
}
