#include "db/settings.h"

#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "db/host_name.h"
#include "db/password.h"

/* The first line of the file that `key` names; an absent key leaves "" (unix_socket authentication). */
static void read_password(struct config_file *file, const config_setting_t *group, const char *key,
                          bool required, char path[DB_PATH_BYTES], char *out, size_t size)
{
    struct error err;

    path[0] = out[0] = '\0';
    config_get_string(file, group, key, required ? NULL : "", path, DB_PATH_BYTES);
    if (!file->failed && path[0] && password_read(path, out, size, &err) != ERR_OK)
        config_fail(file, config_setting_get_member(group, key), "%s", err.text);
}

bool db_accounts_per_node(const struct db_settings *settings)
{
    return strstr(settings->replication_user, "%n") != NULL;
}

void db_record_author(const struct db_settings *settings, const char *node, char *out, size_t size)
{
    snprintf(out, size, "%s%s%s", node, settings->cluster[0] ? "@" : "", settings->cluster);
}

bool db_author_is_foreign(const struct db_settings *settings, const char *author)
{
    const char *at = strchr(author, '@');

    return at && settings->cluster[0] && strcmp(at + 1, settings->cluster) != 0;
}

void db_replication_user(const struct db_settings *settings, const char *node, char *out, size_t size)
{
    const char *place = strstr(settings->replication_user, "%n");

    if (place)
        snprintf(out, size, "%.*s%s%s", (int)(place - settings->replication_user), settings->replication_user,
                 node, place + 2);
    else
        snprintf(out, size, "%s", settings->replication_user);
}

void db_replication_prefix(const struct db_settings *settings, char *out, size_t size)
{
    const char *place = strstr(settings->replication_user, "%n");

    snprintf(out, size, "%s", settings->replication_user);
    if (place && (size_t)(place - settings->replication_user) < size)
        out[place - settings->replication_user] = '\0';
}

bool db_replication_node(const struct db_settings *settings, const char *user, char *out, size_t size)
{
    const char *place = strstr(settings->replication_user, "%n");
    size_t before = place ? (size_t)(place - settings->replication_user) : 0;
    size_t after = place ? strlen(place + 2) : 0, length = strlen(user);

    if (!place || length <= before + after || length - before - after >= size ||
        strncmp(user, settings->replication_user, before) != 0 ||
        strcmp(user + length - after, place + 2) != 0)
        return false;
    memcpy(out, user + before, length - before - after);
    out[length - before - after] = '\0';
    return true;
}

/* "%n" at most once, and no other "%": the accounts of two nodes must differ and be told apart. */
static void check_replication_user(struct config_file *file, const config_setting_t *group,
                                   const struct db_settings *out)
{
    const config_setting_t *at = config_setting_get_member(group, "replication_user");
    const char *percent = strchr(out->replication_user, '%');

    if (file->failed)
        return;
    if (percent && (percent[1] != 'n' || strchr(percent + 1, '%')))
        config_fail(file, at,
                    "\"replication_user\" is \"%s\"; \"%%n\" stands for the node's name, may appear once, "
                    "and no other %% is allowed, as in \"mha4rdb_%%n\"",
                    out->replication_user);
    else if (strcmp(out->replication_user, "%n") == 0)
        config_fail(file, at,
                    "\"replication_user\" is \"%%n\" alone, and accounts of other programs could be mistaken "
                    "for those of nodes; write something before it, as in \"mha4rdb_%%n\"");
    else if (strcmp(out->user, out->replication_user) == 0)
        config_fail(file, at,
                    "\"replication_user\" and \"user\" are the same account; replication needs one of its "
                    "own, with nothing but "
                    "REPLICATION SLAVE");
    else if (strlen(out->replication_user) > out->kind->user_bytes_max)
        config_fail(file, at, "\"replication_user\" has %zu characters; the server accepts at most %u",
                    strlen(out->replication_user), out->kind->user_bytes_max);
}

static void check_host(struct config_file *file, const config_setting_t *group, const struct db_settings *out)
{
    const config_setting_t *at = config_setting_get_member(group, "host");
    const char *colon = strchr(out->host, ':'), *last = strrchr(out->host, ':');
    struct ip_address number;
    bool numeric = ip_address_parse(out->host, &number);

    if (file->failed)
        return;
    if (colon && (strstr(colon, "]:") || !strchr(colon + 1, ':')))
        config_fail(file, at,
                    "\"host\" is \"%s\"; write the port as a setting of its own: host = \"%.*s\"; port = %s;",
                    out->host, (int)(last - out->host), out->host, last + 1);
    else if (numeric && ip_address_is_any(&number))
        config_fail(file, at,
                    "\"host\" is \"%s\", which a server can listen on but clients cannot connect to; give "
                    "the address at which the other nodes reach its server",
                    out->host);
    else if (numeric ? ip_address_needs_zone(&number) : colon && strchr(colon, '%'))
        config_fail(file, at,
                    "\"host\" is \"%s\", a link-local address, which other hosts cannot use as it is; give a "
                    "global or unique local one",
                    out->host);
    else if (!numeric)
        config_fail(file, at, "\"host\" is \"%s\"; use an IP address or this host's name", out->host);
}

/* A file that names only the one timeout says how long every server is waited for. */
static void read_timeouts(struct config_file *file, const config_setting_t *group, struct db_settings *out)
{
    bool named = group && config_setting_get_member(group, "probe_timeout_ms");

    out->probe_timeout_ms =
        config_get_unsigned(file, group, "probe_timeout_ms", 2000, DB_TIMEOUT_MIN_MS, DB_TIMEOUT_MAX_MS);
    out->standstill_timeout_ms =
        config_get_unsigned(file, group, "standstill_timeout_ms", named ? out->probe_timeout_ms : 1000,
                            DB_TIMEOUT_MIN_MS, DB_TIMEOUT_MAX_MS);
    if (out->standstill_timeout_ms > out->probe_timeout_ms)
        out->standstill_timeout_ms = out->probe_timeout_ms;
}

static void read_kind(struct config_file *file, const config_setting_t *group, struct db_settings *out)
{
    char name[32], known[64];

    config_get_string(file, group, "kind", NULL, name, sizeof name);
    out->kind = db_kind_find(name);
    if (out->kind)
        return;
    db_kind_names(known, sizeof known);
    config_fail(file, config_setting_get_member(group, "kind"),
                "\"kind\" is \"%s\"; the supported kinds are: %s", name, known);
    out->kind = db_kind_that_waits(DB_WAITS_ONE);
}

static void check_socket_name(struct config_file *file, const config_setting_t *group,
                              const struct db_settings *out)
{
    const char *prefix = out->kind->socket_prefix, *name = strrchr(out->socket, '/');

    if (file->failed || !prefix)
        return;
    if (strncmp(name + 1, prefix, strlen(prefix)) != 0 || !name[1 + strlen(prefix)] ||
        name[1 + strlen(prefix) + strspn(name + 1 + strlen(prefix), "0123456789")])
        config_fail(
            file, config_setting_get_member(group, "socket"),
            "\"socket\" must name the socket's file, not only its folder, as in \"/run/postgresql/%s%u\"",
            prefix, out->kind->port);
}

static void refuse_key(struct config_file *file, const config_setting_t *group, const struct db_settings *out,
                       const char *key)
{
    const config_setting_t *at = group ? config_setting_get_member(group, key) : NULL;

    if (at)
        config_fail(file, at, "\"%s\" has no meaning for %s; remove it", key, out->kind->words.product);
}

static void read_replication(struct config_file *file, const config_setting_t *group, struct db_settings *out)
{
    if (out->kind->replicates_without_account) {
        refuse_key(file, group, out, "replication_user");
        refuse_key(file, group, out, "replication_password_file");
        refuse_key(file, group, out, "replication_tls");
        return;
    }
    config_get_string(file, group, "replication_user", NULL, out->replication_user,
                      sizeof out->replication_user);
    check_replication_user(file, group, out);
    read_password(file, group, "replication_password_file", true, out->replication_password_file,
                  out->replication_password, sizeof out->replication_password);
    config_get_bool(file, group, "replication_tls", false, &out->replication_tls);
}

static void read_sync_received(struct config_file *file, const config_setting_t *group,
                               struct db_settings *out)
{
    const config_setting_t *at = group ? config_setting_get_member(group, "sync_received") : NULL;
    bool syncs = true;

    if (out->kind->syncs_each_event)
        config_get_bool(file, group, "sync_received", true, &syncs);
    else if (at)
        config_fail(file, at, "\"sync_received\" is for MySQL only, and has no meaning for %s; remove it",
                    out->kind->words.product);
    out->unsynced = !syncs;
}

void db_settings_read(struct config_file *file, const config_setting_t *group, struct db_settings *out)
{
    static const char *const known[] = {
        "kind",
        "socket",
        "host",
        "port",
        "user",
        "password_file",
        "replication_user",
        "replication_password_file",
        "replication_tls",
        "sync_received",
        "several_writers",
        "probe_interval_ms",
        "probe_timeout_ms",
        "standstill_timeout_ms",
        "start",
        "start_to_follow",
        "promote",
        "stop",
        "kill",
        "command_timeout_ms",
        NULL,
    };

    memset(out, 0, sizeof *out);
    read_kind(file, group, out);
    config_get_string(file, group, "socket", NULL, out->socket, sizeof out->socket);
    /* sun_path of unix(7) holds 107 characters */
    if (!file->failed && (out->socket[0] != '/' || strlen(out->socket) > 107))
        config_fail(
            file, config_setting_get_member(group, "socket"),
            "\"socket\" must be an absolute path of at most 107 characters; take it from SELECT @@socket");
    check_socket_name(file, group, out);
    config_get_string(file, group, "host", NULL, out->host, sizeof out->host);
    out->port = config_get_unsigned(file, group, "port", out->kind->port, 1, 65535);
    config_get_string(file, group, "user", NULL, out->user, sizeof out->user);
    read_password(file, group, "password_file", false, out->password_file, out->password,
                  sizeof out->password);
    db_resolve_host(file, config_place(group, "host"), out->host);
    check_host(file, group, out);
    read_replication(file, group, out);
    read_sync_received(file, group, out);
    if (out->kind->galera)
        config_get_bool(file, group, "several_writers", false, &out->several_writers);
    else
        refuse_key(file, group, out, "several_writers");
    out->probe_interval_ms = config_get_unsigned(file, group, "probe_interval_ms", 250, 10, 60000);
    read_timeouts(file, group, out);
    config_get_string(file, group, "start", NULL, out->start, sizeof out->start);
    /* The sample's command for that, left in by mistake, would start a server of another kind. */
    if (!out->kind->cuts_unacknowledged)
        snprintf(out->start_to_follow, sizeof out->start_to_follow, "%s", out->start);
    else
        config_get_string(file, group, "start_to_follow", NULL, out->start_to_follow,
                          sizeof out->start_to_follow);
    if (out->kind->promotes_by_command)
        config_get_string(file, group, "promote", NULL, out->promote, sizeof out->promote);
    else
        refuse_key(file, group, out, "promote");
    config_get_string(file, group, "stop", NULL, out->stop, sizeof out->stop);
    config_get_string(file, group, "kill", NULL, out->kill, sizeof out->kill);
    out->command_timeout_ms = config_get_unsigned(file, group, "command_timeout_ms", 60000, 1000, 600000);
    config_finish_group(file, group, known);
}
