#include "db/settings.h"

#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "db/host_name.h"
#include "db/password.h"
#include "db/peer_tls.h"
#include "db/pooler_list.h"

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

/* ---- the keys ---- */

static void take_kind(const struct setting_reading *at)
{
    struct db_settings *out = at->record;
    char known[96];

    out->kind = db_kind_find(at->text);
    if (out->kind) {
        out->port = out->kind->port;
        return;
    }
    db_kind_names(known, sizeof known);
    setting_fail(at, "\"kind\" is \"%s\"; the supported kinds are: %s", at->text, known);
}

static const struct db_kind *kind_of(const void *record)
{
    return ((const struct db_settings *)record)->kind;
}

static void print_kind(const void *record, struct text *out)
{
    text_add(out, "\"%s\"", kind_of(record)->name);
}

static void check_socket(const struct setting_reading *at)
{
    const char *prefix = kind_of(at->record)->socket_prefix, *name = strrchr(at->text, '/');

    if (at->text[0] != '/' || strlen(at->text) > 107) /* sun_path of unix(7) */
        setting_fail(
            at,
            "\"socket\" must be an absolute path of at most 107 characters; take it from SELECT @@socket");
    else if (prefix && (strncmp(name + 1, prefix, strlen(prefix)) != 0 || !name[1 + strlen(prefix)] ||
                        name[1 + strlen(prefix) + strspn(name + 1 + strlen(prefix), "0123456789")]))
        setting_fail(
            at, "\"socket\" must name the socket's file, not only its folder, as in \"/run/postgresql/%s%u\"",
            prefix, kind_of(at->record)->port);
}

static void resolve_host(const struct setting_reading *at)
{
    const char *host = at->field, *colon, *last;
    struct ip_address number;
    bool numeric;

    /* The operator's pods have all members' names in /etc/hosts, and certificates for no address. */
    if (remedy_is_for_pod() && text_ends_with(host, ".svc"))
        return;
    db_resolve_host(at->file, at->given, at->field);
    colon = strchr(host, ':');
    last = strrchr(host, ':');
    numeric = ip_address_parse(host, &number);
    if (colon && (strstr(colon, "]:") || !strchr(colon + 1, ':')))
        setting_fail(
            at, "\"host\" is \"%s\"; write the port as a setting of its own: host = \"%.*s\"; port = %s;",
            host, (int)(last - host), host, last + 1);
    else if (numeric && ip_address_is_any(&number))
        setting_fail(at,
                     "\"host\" is \"%s\", which a server can listen on but clients cannot connect to; give "
                     "the address at which the other nodes reach its server",
                     host);
    else if (numeric ? ip_address_needs_zone(&number) : colon && strchr(colon, '%'))
        setting_fail(
            at,
            "\"host\" is \"%s\", a link-local address, which other hosts cannot use as it is; give a "
            "global or unique local one",
            host);
    else if (!numeric)
        setting_fail(at, "\"host\" is \"%s\"; use an IP address or this host's name", host);
}

/* Without a file the password stays "", for unix_socket authentication. */
static void read_password(const struct setting_reading *at)
{
    struct db_settings *out = at->record;
    char *password = at->field == out->password_file ? out->password : out->replication_password;
    struct error err;

    if (at->text[0] && password_read(at->text, password, DB_TEXT_BYTES, &err) != ERR_OK)
        setting_fail(at, "%s", err.text);
}

/* "%n" at most once, and no other "%": the accounts of two nodes must differ and be told apart. */
static void check_replication_user(const struct setting_reading *at)
{
    const struct db_settings *out = at->record;
    const char *percent = strchr(at->text, '%');

    if (percent && (percent[1] != 'n' || strchr(percent + 1, '%')))
        setting_fail(at,
                     "\"replication_user\" is \"%s\"; \"%%n\" stands for the node's name, may appear once, "
                     "and no other %% is allowed, as in \"mha4rdb_%%n\"",
                     at->text);
    else if (strcmp(at->text, "%n") == 0)
        setting_fail(at, "\"replication_user\" is \"%%n\" alone, and accounts of other programs could be "
                         "mistaken for those of nodes; write something before it, as in \"mha4rdb_%%n\"");
    else if (strcmp(out->user, at->text) == 0)
        setting_fail(at, "\"replication_user\" and \"user\" are the same account; replication needs one of "
                         "its own, with nothing but REPLICATION SLAVE");
    else if (strlen(at->text) > out->kind->user_bytes_max)
        setting_fail(at, "\"replication_user\" has %zu characters; the server accepts at most %u",
                     strlen(at->text), out->kind->user_bytes_max);
}

/* Whether it can be read is a finding: the agent must start, and fence, without it. */
static void check_ca_file(const struct setting_reading *at)
{
    const struct db_settings *out = at->record;

    if (!at->text[0])
        return;
    if (at->text[0] != '/' || strpbrk(at->text, "\"'\\\r\n"))
        setting_fail(at,
                     "\"replication_ca_file\" must be an absolute path without quotes or backslashes, as in "
                     "\"/etc/mha4rdb/ca.pem\"");
    else if (!out->kind->galera && !out->replication_tls)
        setting_fail(at, "\"replication_ca_file\" needs TLS; set replication_tls = true, or remove it");
}

static void check_poolers(const struct setting_reading *at)
{
    struct pooler_list list;
    struct error err;

    if (pooler_list_parse(at->text, &list, &err) != ERR_OK)
        setting_fail(at, "in \"poolers\", %s", err.text);
}

/* A file that names only the one timeout says how long every server is waited for. */
static void pass_on_probe_timeout(const struct setting_reading *at)
{
    struct db_settings *out = at->record;

    if (at->given)
        out->standstill_timeout_ms = out->probe_timeout_ms;
}

static void cap_standstill_timeout(const struct setting_reading *at)
{
    struct db_settings *out = at->record;

    if (out->standstill_timeout_ms > out->probe_timeout_ms)
        out->standstill_timeout_ms = out->probe_timeout_ms;
}

static bool has_accounts(const void *record)
{
    return !kind_of(record)->replicates_without_account;
}

static bool has_server(const void *record)
{
    return !kind_of(record)->queue_only;
}

static bool has_certificates(const void *record)
{
    return has_server(record) && peer_tls_can_verify(kind_of(record));
}

static bool syncs_each_event(const void *record)
{
    return kind_of(record)->syncs_each_event;
}

static bool is_galera(const void *record)
{
    return kind_of(record)->galera;
}

static bool pauses_poolers(const void *record)
{
    return strcmp(kind_of(record)->name, "postgresql") == 0;
}

static bool cuts_unacknowledged(const void *record)
{
    return kind_of(record)->cuts_unacknowledged;
}

static bool promotes_by_command(const void *record)
{
    return kind_of(record)->promotes_by_command;
}

static void refuse_key(const struct setting_reading *at)
{
    if (at->given)
        setting_fail(at, "\"%s\" %shas no meaning for %s; remove it", at->row->key,
                     at->row->applies == syncs_each_event ? "is for MySQL only, and " : "",
                     kind_of(at->record)->words.product);
}

/* The sample's own command for that, left in by mistake, would start a server of another kind. */
static void use_start_command(const struct setting_reading *at)
{
    struct db_settings *out = at->record;

    memcpy(out->start_to_follow, out->start, sizeof out->start_to_follow);
}

#define AT(member) SETTING_FIELD(struct db_settings, member)
#define ONLY_IF(test) .applies = test, .instead = refuse_key
const struct setting db_setting_rows[] = {
    {"kind", SETTING_WORD, .size = 32, .flags = SETTING_REQUIRED | SETTING_FATAL, .check = take_kind,
     .print = print_kind, .differs = "they cannot replicate from each other"},
    {"socket", SETTING_TEXT, AT(socket), .flags = SETTING_REQUIRED, .check = check_socket},
    {"host", SETTING_TEXT, AT(host), .flags = SETTING_REQUIRED, .check = resolve_host},
    {"port", SETTING_NUMBER, AT(port), .min = 1, .max = 65535},
    {"user", SETTING_TEXT, AT(user), ONLY_IF(has_server), .flags = SETTING_REQUIRED},
    {"password_file", SETTING_TEXT, AT(password_file), ONLY_IF(has_server), .check = read_password},
    {"replication_user", SETTING_TEXT, AT(replication_user), ONLY_IF(has_accounts),
     .flags = SETTING_REQUIRED | SETTING_INHERITED | SETTING_FATAL, .check = check_replication_user,
     .differs = "a replica could not log in, or its acknowledgements would not be told apart"},
    {"replication_password_file", SETTING_TEXT, AT(replication_password_file), ONLY_IF(has_accounts),
     .flags = SETTING_REQUIRED, .check = read_password},
    {"replication_tls", SETTING_BOOL, AT(replication_tls), ONLY_IF(has_accounts), .flags = SETTING_INHERITED,
     .differs = "whether replication is encrypted depends on the node"},
    {"replication_ca_file", SETTING_TEXT, AT(replication_ca_file), ONLY_IF(has_certificates),
     .flags = SETTING_INHERITED | SETTING_IF_CHANGED, .check = check_ca_file},
    {"sync_received", SETTING_BOOL, AT(unsynced), ONLY_IF(syncs_each_event), .fallback = true,
     .flags = SETTING_NEGATED | SETTING_INHERITED | SETTING_IF_CHANGED | SETTING_DEFAULT_IS_SAFER,
     .differs = "the commit rate, and what survives a power cut, depend on which node is the replica"},
    {"several_writers", SETTING_BOOL, AT(several_writers), ONLY_IF(is_galera),
     .flags = SETTING_INHERITED | SETTING_FATAL,
     .differs = "a bootstrap might not wait for a node that has acknowledged writes"},
    {"poolers", SETTING_TEXT, AT(poolers), ONLY_IF(pauses_poolers),
     .flags = SETTING_INHERITED | SETTING_IF_CHANGED, .check = check_poolers,
     .differs = "whether a pooler's clients get errors in a switchover depends on the primary"},
    {"pooler_password_file", SETTING_TEXT, AT(pooler_password_file), ONLY_IF(pauses_poolers),
     .text = "/etc/mha4rdb/pooler.password", .flags = SETTING_INHERITED | SETTING_IF_CHANGED},
    {"pooler_pause_ms", SETTING_NUMBER, AT(pooler_pause_ms), ONLY_IF(pauses_poolers), .fallback = 2000,
     .min = 100, .max = 60000, .flags = SETTING_INHERITED | SETTING_IF_CHANGED},
    {"pooler_resume_ms", SETTING_NUMBER, AT(pooler_resume_ms), ONLY_IF(pauses_poolers), .fallback = 500,
     .min = 10, .max = 60000, .flags = SETTING_INHERITED | SETTING_IF_CHANGED},
    {"probe_interval_ms", SETTING_NUMBER, AT(probe_interval_ms), .fallback = 250, .min = 10, .max = 60000,
     .flags = SETTING_INHERITED},
    {"probe_timeout_ms", SETTING_NUMBER, AT(probe_timeout_ms), .fallback = 2000, .min = DB_TIMEOUT_MIN_MS,
     .max = DB_TIMEOUT_MAX_MS, .flags = SETTING_INHERITED, .check = pass_on_probe_timeout},
    {"standstill_timeout_ms", SETTING_NUMBER, AT(standstill_timeout_ms), .fallback = 1000,
     .min = DB_TIMEOUT_MIN_MS, .max = DB_TIMEOUT_MAX_MS, .flags = SETTING_INHERITED,
     .check = cap_standstill_timeout},
    {"start", SETTING_TEXT, AT(start), ONLY_IF(has_server), .flags = SETTING_REQUIRED},
    {"start_to_follow", SETTING_TEXT, AT(start_to_follow), .applies = cuts_unacknowledged,
     .instead = use_start_command, .flags = SETTING_REQUIRED},
    {"promote", SETTING_TEXT, AT(promote), ONLY_IF(promotes_by_command), .flags = SETTING_REQUIRED},
    {"stop", SETTING_TEXT, AT(stop), ONLY_IF(has_server), .flags = SETTING_REQUIRED},
    {"kill", SETTING_TEXT, AT(kill), ONLY_IF(has_server), .flags = SETTING_REQUIRED},
    {"command_timeout_ms", SETTING_NUMBER, AT(command_timeout_ms), .fallback = 60000, .min = 1000,
     .max = 600000},
    {0},
};
