#include "gate/settings.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

#include "common/base/config.h"
#include "common/base/ip_address.h"
#include "common/net/own_name.h"
#include "gate/health.h"

/* ":8008" is every address of the host. */
static void read_address(struct config_file *file, const config_setting_t *group,
                         struct gate_listener_settings *out)
{
    char text[sizeof out->listen + 1], number[OWN_NAME_BYTES];
    bool good, all;

    config_get_string(file, group, "listen", NULL, out->listen, sizeof out->listen);
    if (file->failed)
        return;
    all = out->listen[0] == ':';
    snprintf(text, sizeof text, "%s%s", all ? "*" : "", out->listen);
    good = config_parse_address(text, out->host, sizeof out->host, &out->port) && out->port != 0;
    if (good && out->host[strspn(out->host, "*0123456789.")] &&
        own_name_resolve(out->host, number, NULL) == ERR_OK)
        snprintf(out->host, sizeof out->host, "%s", number);
    all = all || strcmp(out->host, OWN_NAME_ANY) == 0;
    good = good && (all || ip_address_parse(out->host, &(struct ip_address){0}));
    if (all)
        out->host[0] = '\0';
    if (!good)
        config_fail(file, config_place(group, "listen"),
                    "\"%s\" is not a listen address; write \":8008\" for all addresses of this host, a name "
                    "that resolves to one of them, or a "
                    "numeric address, such as \"192.0.2.11:8008\" or \"[2001:db8::11]:8008\"",
                    out->listen);
}

static void read_routes(struct config_file *file, const config_setting_t *group,
                        struct gate_listener_settings *out)
{
    char routes[16] = "";

    config_get_string(file, group, "routes", "health", routes, sizeof routes);
    out->codes_only = strcmp(routes, "all") != 0;
    if (!file->failed && out->codes_only && strcmp(routes, "health") != 0)
        config_fail(file, config_place(group, "routes"),
                    "\"routes\" is \"%s\"; write \"health\" for status codes only, or \"all\" for "
                    "information and metrics as well",
                    routes);
}

static bool is_health_route(const char *route)
{
    static const struct status_view nothing = {0};
    struct health health;
    struct query query;

    if (query_parse(route, &query))
        return false;
    health_judge(&nothing, &query, &health);
    return health.code != 400 && health.code != 404;
}

static void check_route(struct config_file *file, const config_setting_t *group, const char *route)
{
    if (!file->failed && !is_health_route(route))
        config_fail(file, config_place(group, "route"),
                    "\"%s\" is not a route; write \"/primary\" or \"/replica\"", route);
}

static void read_listener(struct config_file *file, const config_setting_t *group,
                          struct gate_listener_settings *out)
{
    static const char *const keys[] = {"listen", "routes", "route", "certificate", "key", "client_ca", NULL};

    read_address(file, group, out);
    read_routes(file, group, out);
    config_get_string(file, group, "route", "", out->route, sizeof out->route);
    if (out->route[0])
        check_route(file, group, out->route);
    config_get_string(file, group, "certificate", "", out->tls.certificate, sizeof out->tls.certificate);
    config_get_string(file, group, "key", "", out->tls.key, sizeof out->tls.key);
    config_get_string(file, group, "client_ca", "", out->tls.client_ca, sizeof out->tls.client_ca);
    config_finish_group(file, group, keys);
    if (!file->failed && (out->tls.certificate[0] == '\0') != (out->tls.key[0] == '\0'))
        config_fail(file, group, "\"%s\" is set without \"%s\"; HTTPS needs both, HTTP neither",
                    out->tls.key[0] ? "key" : "certificate", out->tls.key[0] ? "certificate" : "key");
    else if (!file->failed && out->tls.client_ca[0] && !out->tls.certificate[0])
        config_fail(
            file, config_place(group, "client_ca"),
            "\"client_ca\" asks clients for a certificate, which needs HTTPS; add \"certificate\" and "
            "\"key\"");
}

static void read_agent_check(struct config_file *file, const config_setting_t *group,
                             struct gate_listener_settings *out)
{
    static const char *const keys[] = {"listen", "route", NULL};

    read_address(file, group, out);
    config_get_string(file, group, "route", "/primary", out->agent_check, sizeof out->agent_check);
    config_finish_group(file, group, keys);
    check_route(file, group, out->agent_check);
}

static void read_list(struct config_file *file, const config_setting_t *root, const char *name,
                      void (*read)(struct config_file *, const config_setting_t *,
                                   struct gate_listener_settings *),
                      struct gate_settings *out)
{
    const config_setting_t *list = config_get_list(file, root, name, false);

    for (int i = 0; list && i < config_setting_length(list) && !file->failed; i++) {
        const config_setting_t *group = config_setting_get_elem(list, (unsigned)i);
        struct gate_listener_settings *listener = &out->listeners[out->listener_count];

        if (!config_setting_is_group(group)) {
            config_fail(file, group, "each entry of \"%s\" must be a group; write { listen = \":8008\"; }",
                        name);
            return;
        }
        if (out->listener_count == GATE_LISTENERS_MAX) {
            config_fail(file, group, "there are more than %d listeners; remove some", GATE_LISTENERS_MAX);
            return;
        }
        read(file, group, listener);
        for (unsigned j = 0; j < out->listener_count && !file->failed; j++)
            if (strcmp(out->listeners[j].listen, listener->listen) == 0)
                config_fail(file, config_place(group, "listen"), "\"%s\" is listed twice; remove one",
                            listener->listen);
        out->listener_count++;
    }
}

static void read_tag(struct config_file *file, const config_setting_t *group, const config_setting_t *tag,
                     char out[GATE_TAG_BYTES])
{
    const char *name = config_setting_name(tag);
    char text[GATE_TAG_BYTES] = "";
    long long number = 0;
    bool yes = false;

    switch (config_setting_type(tag)) {
    case CONFIG_TYPE_BOOL:
        config_get_bool(file, group, name, false, &yes);
        snprintf(text, sizeof text, "%s", yes ? "true" : "false");
        break;
    case CONFIG_TYPE_INT:
        config_get_int(file, group, name, true, 0, INT_MIN, INT_MAX, &number);
        snprintf(text, sizeof text, "%lld", number);
        break;
    default:
        config_get_string(file, group, name, NULL, text, sizeof text);
    }
    if (snprintf(out, GATE_TAG_BYTES, "%s=%s", name, text) >= GATE_TAG_BYTES)
        config_fail(file, tag, "this tag is too long; shorten it to %d characters", GATE_TAG_BYTES - 1);
}

static void read_tags(struct config_file *file, const config_setting_t *root, struct gate_settings *out)
{
    const config_setting_t *group = config_get_group(file, root, "tags", false);

    for (int i = 0; group && i < config_setting_length(group) && !file->failed; i++) {
        const config_setting_t *tag = config_setting_get_elem(group, (unsigned)i);

        if (i == GATE_TAGS_MAX) {
            config_fail(file, tag, "there are more than %d tags; remove some", GATE_TAGS_MAX);
            return;
        }
        read_tag(file, group, tag, out->tag_texts[i]);
        out->tags[i] = out->tag_texts[i];
    }
}

static void check_socket(struct config_file *file, const config_setting_t *group, const char *key,
                         const char *path)
{
    if (!file->failed && (path[0] != '/' || strlen(path) >= sizeof((struct sockaddr_un *)NULL)->sun_path))
        config_fail(file, config_place(group, key),
                    "\"%s\" is not a valid socket path; use the \"%s\" of agent.conf", path,
                    strcmp(key, "socket") == 0 ? "remote_socket" : key);
}

static void read_remote(struct config_file *file, const config_setting_t *root, struct gate_settings *out)
{
    static const char *const keys[] = {"listen", "client_key_file", "socket", NULL};
    const config_setting_t *group = config_get_group(file, root, "remote", false);

    if (!group)
        return;
    read_address(file, group, &out->remote);
    config_get_string(file, group, "client_key_file", "/etc/mha4rdb/client.key", out->client_key_file,
                      sizeof out->client_key_file);
    config_get_string(file, group, "socket", "/run/mha4rdb-remote/remote.sock", out->remote_socket,
                      sizeof out->remote_socket);
    check_socket(file, group, "socket", out->remote_socket);
    config_finish_group(file, group, keys);
}

static void read_revoked(struct config_file *file, const config_setting_t *root, struct gate_settings *out)
{
    static const char wanted[] = "\"revoked\" must be a list of key names; write revoked = ( \"jane\" );";
    const config_setting_t *list = config_setting_get_member(root, "revoked");

    if (list && !config_setting_is_list(list))
        config_fail(file, list, "%s", wanted);
    list = config_get_list(file, root, "revoked", false);
    for (int i = 0; list && i < config_setting_length(list) && !file->failed; i++) {
        const config_setting_t *entry = config_setting_get_elem(list, (unsigned)i);
        const char *name = config_setting_get_string(entry);

        if (!name || !client_name_is_good(name))
            config_fail(file, entry, "%s", wanted);
        else if (out->revoked_count == GATE_REVOKED_MAX)
            config_fail(file, entry,
                        "more than %d keys are revoked; create a new client key, which revokes them all, and "
                        "new keys for the remaining users",
                        GATE_REVOKED_MAX);
        else
            snprintf(out->revoked[out->revoked_count++], CLIENT_NAME_BYTES, "%s", name);
    }
}

static void read_all(struct config_file *file, struct gate_settings *out)
{
    static const char *const keys[] = {"observe_socket", "log_level",   "listeners",
                                       "agent_checks",   "tags",        "remote",
                                       "revoked",        "hooks_state", NULL};
    const config_setting_t *root = config_root_setting(&file->config);

    config_finish_group(file, root, keys);
    config_get_string(file, root, "observe_socket", "/run/mha4rdb-observe/observe.sock", out->observe_socket,
                      sizeof out->observe_socket);
    config_get_string(file, root, "hooks_state", HOOK_STATE_FILE, out->hooks_state, sizeof out->hooks_state);
    config_get_log_level(file, root, &out->log_level);
    read_list(file, root, "listeners", read_listener, out);
    read_list(file, root, "agent_checks", read_agent_check, out);
    read_tags(file, root, out);
    read_remote(file, root, out);
    read_revoked(file, root, out);
    check_socket(file, root, "observe_socket", out->observe_socket);
    if (!file->failed && out->listener_count == 0 && !out->remote.listen[0])
        config_fail(file, NULL,
                    "there is nothing to listen on; write listeners = ( { listen = \":8008\"; } ); or stop "
                    "this program: nothing needs it");
}

enum error_code gate_settings_read(const char *path, struct gate_settings *out, struct error *err)
{
    struct config_file file;

    memset(out, 0, sizeof *out);
    if (config_file_open(&file, path, err) == ERR_OK)
        read_all(&file, out);
    return config_file_close(&file);
}
