#include "gate/settings.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/un.h>

#include "common/base/ip_address.h"
#include "common/base/setting.h"
#include "common/net/own_name.h"
#include "gate/health.h"

#define REVOKED_WANTED "\"revoked\" must be a list of key names; write revoked = ( \"jane\" );"

/* ":8008" is every address of the host. */
static void take_address(const struct setting_reading *at)
{
    struct gate_listener_settings *out = at->record;
    char text[sizeof out->listen + 1], number[OWN_NAME_BYTES];
    bool good, all = out->listen[0] == ':';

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
        setting_fail(at,
                     "\"%s\" is not a listen address; write \":8008\" for all addresses of this host, a name "
                     "that resolves to one of them, or a numeric address, such as \"192.0.2.11:8008\" or "
                     "\"[2001:db8::11]:8008\"",
                     out->listen);
}

static void take_routes(const struct setting_reading *at)
{
    struct gate_listener_settings *out = at->record;

    out->codes_only = strcmp(at->text, "all") != 0;
    if (out->codes_only && strcmp(at->text, "health") != 0)
        setting_fail(at,
                     "\"routes\" is \"%s\"; write \"health\" for status codes only, or \"all\" for "
                     "information and metrics as well",
                     at->text);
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

/* It may be empty only where that is its default. */
static void check_route(const struct setting_reading *at)
{
    if ((at->text[0] || at->row->text) && !is_health_route(at->text))
        setting_fail(at, "\"%s\" is not a route; write \"/primary\" or \"/replica\"", at->text);
}

static void check_tls(const struct setting_reading *at)
{
    const struct certificate_files *tls = &((const struct gate_listener_settings *)at->record)->tls;

    if ((tls->certificate[0] == '\0') != (tls->key[0] == '\0'))
        setting_fail(at, "\"%s\" is set without \"%s\"; HTTPS needs both, HTTP neither",
                     tls->key[0] ? "key" : "certificate", tls->key[0] ? "certificate" : "key");
    else if (tls->client_ca[0] && !tls->certificate[0])
        setting_fail_at(
            at, "client_ca",
            "\"client_ca\" asks clients for a certificate, which needs HTTPS; add \"certificate\" "
            "and \"key\"");
}

#define LISTENER(member) SETTING_FIELD(struct gate_listener_settings, member)
static const struct setting address_rows[] = {
    {"listen", SETTING_TEXT, LISTENER(listen), .flags = SETTING_REQUIRED, .check = take_address},
    {0},
};

static const struct setting listener_rows[] = {
    {.type = SETTING_PART, .rows = address_rows},
    {"routes", SETTING_WORD, .size = 16, .text = "health", .check = take_routes},
    {"route", SETTING_TEXT, LISTENER(route), .check = check_route},
    {"certificate", SETTING_TEXT, LISTENER(tls.certificate)},
    {"key", SETTING_TEXT, LISTENER(tls.key)},
    {"client_ca", SETTING_TEXT, LISTENER(tls.client_ca)},
    {.check = check_tls},
};

static const struct setting agent_check_rows[] = {
    {.type = SETTING_PART, .rows = address_rows},
    {"route", SETTING_TEXT, LISTENER(agent_check), .text = "/primary", .check = check_route},
    {0},
};

/* Agent checks are kept among the listeners. */
static void read_listener(const struct setting_reading *at, const config_setting_t *group)
{
    struct gate_settings *out = at->record;
    struct gate_listener_settings *listener = &out->listeners[out->listener_count];

    if (!config_setting_is_group(group))
        config_fail(at->file, group, "each entry of \"%s\" must be a group; write { listen = \":8008\"; }",
                    at->row->key);
    else if (out->listener_count == GATE_LISTENERS_MAX)
        config_fail(at->file, group, "there are more than %d listeners; remove some", GATE_LISTENERS_MAX);
    if (at->file->failed)
        return;
    settings_read(at->file, group, strcmp(at->row->key, "listeners") == 0 ? listener_rows : agent_check_rows,
                  listener);
    for (unsigned i = 0; i < out->listener_count; i++)
        if (strcmp(out->listeners[i].listen, listener->listen) == 0)
            config_fail(at->file, config_place(group, "listen"), "\"%s\" is listed twice; remove one",
                        listener->listen);
    out->listener_count++;
}

/* A tag has any name and one of three types, so its row is made for it. */
static void read_tag(const struct setting_reading *at, const config_setting_t *tag)
{
    struct gate_settings *out = at->record;
    struct setting row = {config_setting_name(tag),  SETTING_TEXT,   .size = GATE_TAG_BYTES,
                          .flags = SETTING_REQUIRED, .min = INT_MIN, .max = INT_MAX};
    char text[GATE_TAG_BYTES] = "";
    int64_t number = 0;
    bool yes = false;
    int i = config_setting_index(tag);

    if (i == GATE_TAGS_MAX) {
        config_fail(at->file, tag, "there are more than %d tags; remove some", GATE_TAGS_MAX);
        return;
    }
    if (config_setting_type(tag) == CONFIG_TYPE_BOOL) {
        row.type = SETTING_BOOL;
        row.size = sizeof yes;
        setting_read(at->file, at->given, &row, &yes);
        snprintf(text, sizeof text, "%s", yes ? "true" : "false");
    } else if (config_setting_type(tag) == CONFIG_TYPE_INT) {
        row.type = SETTING_NUMBER;
        row.size = sizeof number;
        setting_read(at->file, at->given, &row, &number);
        snprintf(text, sizeof text, "%d", (int)number);
    } else {
        setting_read(at->file, at->given, &row, text);
    }
    if (snprintf(out->tag_texts[i], GATE_TAG_BYTES, "%s=%s", row.key, text) >= GATE_TAG_BYTES)
        config_fail(at->file, tag, "this tag is too long; shorten it to %d characters", GATE_TAG_BYTES - 1);
    out->tags[i] = out->tag_texts[i];
}

static void check_socket(const struct setting_reading *at)
{
    if (at->text[0] != '/' || strlen(at->text) >= sizeof((struct sockaddr_un *)NULL)->sun_path)
        setting_fail(at, "\"%s\" is not a valid socket path; use the \"%s\" of agent.conf", at->text,
                     strcmp(at->row->key, "socket") == 0 ? "remote_socket" : at->row->key);
}

static void read_revoked(const struct setting_reading *at, const config_setting_t *entry)
{
    struct gate_settings *out = at->record;
    const char *name = config_setting_get_string(entry);

    if (!name || !client_name_is_good(name))
        config_fail(at->file, entry, REVOKED_WANTED);
    else if (out->revoked_count == GATE_REVOKED_MAX)
        config_fail(at->file, entry,
                    "more than %d keys are revoked; create a new client key, which revokes them all, and "
                    "new keys for the remaining users",
                    GATE_REVOKED_MAX);
    else
        snprintf(out->revoked[out->revoked_count++], CLIENT_NAME_BYTES, "%s", name);
}

static void check_listens(const struct setting_reading *at)
{
    const struct gate_settings *out = at->record;

    if (out->listener_count == 0 && !out->remote.listen[0])
        setting_fail(at, "there is nothing to listen on; write listeners = ( { listen = \":8008\"; } ); or "
                         "stop this program: nothing needs it");
}

#define AT(member) SETTING_FIELD(struct gate_settings, member)
static const struct setting remote_rows[] = {
    {NULL, SETTING_PART, AT(remote), .rows = address_rows},
    {"client_key_file", SETTING_TEXT, AT(client_key_file), .text = "/etc/mha4rdb/client.key"},
    {"socket", SETTING_TEXT, AT(remote_socket), .text = "/run/mha4rdb-remote/remote.sock",
     .check = check_socket},
    {0},
};

static const struct setting rows[] = {
    {"observe_socket", SETTING_TEXT, AT(observe_socket), .text = "/run/mha4rdb-observe/observe.sock",
     .check = check_socket},
    {"hooks_state", SETTING_TEXT, AT(hooks_state), .text = HOOK_STATE_FILE},
    SETTING_LOG_LEVEL(struct gate_settings),
    {"listeners", SETTING_LIST, .each = read_listener},
    {"agent_checks", SETTING_LIST, .each = read_listener},
    {"tags", SETTING_GROUP, .each = read_tag},
    {"remote", SETTING_GROUP, .rows = remote_rows},
    {"revoked", SETTING_LIST, .text = REVOKED_WANTED, .each = read_revoked},
    {.flags = SETTING_STRAYS_FIRST, .check = check_listens},
};

enum error_code gate_settings_read(const char *path, struct gate_settings *out, struct error *err)
{
    memset(out, 0, sizeof *out);
    return settings_read_file(path, rows, out, err);
}
