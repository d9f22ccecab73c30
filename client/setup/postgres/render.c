/* PostgreSQL's files and statements for one host. */
#include <stdlib.h>
#include <string.h>

#include "client/setup/encryption.h"
#include "client/setup/postgres/postgresql.h"
#include "client/setup/vip/vips.h"
#include "common/base/edit.h"
#include "common/base/quote.h"
#include "common/base/secret.h"
#include "db/accounts.h"

#define VALUE_BYTES 4096
#define LIBRARIES "shared_preload_libraries"
#define SENDERS_MIN 8 /* `mhactl check` warns below this, and likewise for slots */

static const char *next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

static void replace_text(struct text *text, struct text *with)
{
    text_add(with, "%s", "");
    with->failed = with->failed || text->failed;
    text_free(text);
    *text = *with;
}

/* ---- mha4rdb.conf ---- */

/* false: a comment, or an empty line. */
static bool read_setting(const char *line, char name[SETUP_NAME_BYTES], char value[VALUE_BYTES])
{
    size_t used = 0;
    int start = 0;
    bool quoted;

    if (sscanf(line, "%63[a-z0-9_] = %n", name, &start) != 1 || !start)
        return false;
    line += start;
    quoted = *line == '\'';
    for (line += quoted; !strchr(quoted ? "\n" : " #\n", *line) && used < VALUE_BYTES - 1; line++) {
        if (strchr("'\\", *line) && line[1] == *line)
            line++;
        else if (*line == '\'')
            break;
        value[used++] = *line;
    }
    value[used] = '\0';
    return true;
}

static void add_setting(struct text *text, const char *name, const char *value)
{
    text_add(text, "%s = ", name);
    quote_add(text, QUOTE_PG_SETTING, value);
    text_add(text, "\n");
}

static double parse_megabytes(const char *value)
{
    char *unit;
    double number = strtod(value, &unit);

    if (strchr(unit, 'T'))
        return number * 1024 * 1024;
    if (strchr(unit, 'G'))
        return number * 1024;
    if (strchr(unit, 'k'))
        return number / 1024;
    return strchr(unit, 'B') && !strchr(unit, 'M') ? number / 1024 / 1024 : number;
}

/* Whether the server's own value serves at least as well as the sample's. */
static bool may_stay(const char *name, const char *own, const char *sample)
{
    if (strcmp(name, "wal_keep_size") == 0 || strcmp(name, "max_slot_wal_keep_size") == 0)
        return parse_megabytes(own) > parse_megabytes(sample);
    return strcmp(name, "synchronous_commit") == 0 && strcasecmp(own, "remote_apply") == 0;
}

static long number_of(const struct server_facts *facts, const char *name)
{
    char value[32];

    server_variable(facts, name, value, sizeof value);
    return value[0] ? strtol(value, NULL, 0) : -1;
}

/* Settings whose defaults are fine, and which the sample therefore lacks. */
static void add_corrections(const struct server_facts *facts, struct text *text)
{
    static const char *const unset[] = {"restore_command", "promote_trigger_file"};

    if (server_variable_is(facts, "wal_level", "minimal"))
        add_setting(text, "wal_level", "replica");
    /* A standby stops replaying when its primary gets more senders than it has itself. */
    if (number_of(facts, "max_wal_senders") < SENDERS_MIN && !facts->replicas && !facts->replicates)
        add_setting(text, "max_wal_senders", "10");
    if (number_of(facts, "max_replication_slots") < SENDERS_MIN)
        add_setting(text, "max_replication_slots", "10");
    /* From version 16 on. They are taken from the clients, and a small server cannot spare them. */
    if (number_of(facts, "reserved_connections") == 0 && number_of(facts, "max_connections") >= 50)
        add_setting(text, "reserved_connections", "10");
    for (unsigned i = 0; i < sizeof unset / sizeof unset[0]; i++)
        if (server_has_value(facts, unset[i]))
            add_setting(text, unset[i], "");
}

void postgresql_render_settings(const struct rendering *rendering, const char *certificate, struct text *text)
{
    char name[SETUP_NAME_BYTES], sample[VALUE_BYTES], own[VALUE_BYTES];
    struct text out = {0};

    for (const char *line = text->data; line && *line; line = next_line(line)) {
        bool is_setting = read_setting(line, name, sample);
        if (is_setting)
            server_variable(rendering->facts, name, own, sizeof own);
        if (is_setting && may_stay(name, own, sample))
            add_setting(&out, name, own);
        else
            text_add_bytes(&out, line, (size_t)(next_line(line) - line));
    }
    text_add(&out,
             "\n# From mhactl setup. This file overrides postgresql.conf, so add further libraries here.\n");
    server_variable(rendering->facts, LIBRARIES, own, sizeof own);
    if (!strstr(own, POSTGRESQL_GUARD))
        text_append(own, sizeof own, "%s" POSTGRESQL_GUARD, own[strspn(own, " ")] ? ", " : "");
    add_setting(&out, LIBRARIES, own);
    add_corrections(rendering->facts, &out);
    if (certificate) {
        add_setting(&out, "ssl", "on");
        add_setting(&out, "ssl_cert_file", certificate);
        add_setting(&out, "ssl_key_file", certificate);
    }
    replace_text(text, &out);
}

static bool variable_differs(const struct server_facts *facts, const char *kind, const char *name,
                             const char *wanted)
{
    char key[2 * SETUP_NAME_BYTES], value[VALUE_BYTES];

    snprintf(key, sizeof key, "%s %s", kind, name);
    return server_variable(facts, key, value, sizeof value) && strcmp(value, wanted) != 0;
}

/* ALTER SYSTEM takes a list as one literal for each element. */
static void add_list(struct text *text, char *list)
{
    for (char *element; (element = strsep(&list, ","));) {
        element += strspn(element, " \t\"");
        for (char *end = strchr(element, '\0'); end > element && strchr(" \t\"", end[-1]);)
            *--end = '\0';
        quote_add(text, QUOTE_PG_STRING, element);
        text_add(text, "%s", list ? ", " : "");
    }
}

void postgresql_compare(const char *settings, const struct server_facts *facts, struct text *statements,
                        struct text *restart)
{
    char name[SETUP_NAME_BYTES], value[VALUE_BYTES];

    for (const char *line = settings; line && *line; line = next_line(line)) {
        if (!read_setting(line, name, value))
            continue;
        if (variable_differs(facts, "fixed", name, value))
            text_add(restart, "%s%s", restart->size ? ", " : "", name);
        if (!variable_differs(facts, "auto", name, value))
            continue;
        text_add(statements, "ALTER SYSTEM SET %s = ", name);
        if (strcmp(name, LIBRARIES) == 0)
            add_list(statements, value);
        else
            quote_add(statements, QUOTE_PG_STRING, value);
        text_add(statements, ";\n");
    }
}

/* ---- lines in the server's own files ---- */

void postgresql_remove_marked(struct text *text)
{
    struct text out = {0};

    for (const char *line = text->data; line && *line; line = next_line(line)) {
        size_t length = (size_t)(next_line(line) - line);
        if (!memmem(line, length, POSTGRESQL_MARK, strlen(POSTGRESQL_MARK)))
            text_add_bytes(&out, line, length);
    }
    replace_text(text, &out);
}

/* Without the file the server starts as it did before, which is how a failed restart is undone. */
void postgresql_render_include(struct text *text)
{
    postgresql_remove_marked(text);
    text_add(text, "%sinclude_if_exists = 'mha4rdb.conf'  " POSTGRESQL_MARK "\n",
             text->size && text->data[text->size - 1] != '\n' ? "\n" : "");
}

static bool is_in_subnet(const struct setup_host *host, const struct setup_vip *vip)
{
    struct ip_address own, address;

    if (!ip_address_parse(host->address, &own) || !ip_address_parse(vip->address, &address) ||
        host->prefix == 0)
        return false;
    if (own.family != address.family)
        return vip->in_subnet && host->prefix < 8 * ip_address_size(&own);
    return ip_address_in_network(&address, &own, host->prefix);
}

/* Later hosts must get in without an edit. They will be in the virtual IP's subnet if this host is; otherwise
 * they may be anywhere. */
void postgresql_render_hba(const struct rendering *rendering, struct text *text)
{
    struct text out = {0};

    postgresql_remove_marked(text);
    text_add(
        &out,
        "local   all                   mha4rdb                       scram-sha-256  " POSTGRESQL_MARK "\n"
        "%-7s replication,postgres  " POSTGRESQL_REPLICATION_USER "  %-7s  scram-sha-256  " POSTGRESQL_MARK
        "\n%s",
        encryption_is_wanted(rendering->spec) ? "hostssl" : "host",
        !vips_allow_any_subnet(rendering->spec) && is_in_subnet(rendering->host, &rendering->spec->vips[0])
            ? "samenet"
            : "all",
        text->data ? text->data : "");
    replace_text(text, &out);
}

void postgresql_render_start(const char *mode, struct text *text)
{
    struct text out = {0};

    for (const char *line = text->data; line && *line; line = next_line(line))
        if (strchr("#\n", line[strspn(line, " \t")]))
            text_add(&out, "%.*s\n", (int)strcspn(line, "\n"), line);
    text_add(&out, "%s\n", mode);
    replace_text(text, &out);
}

/* ---- the roles, and the unit of rebuilds ---- */

void postgresql_render_accounts(const struct setup_spec *spec, struct text *text)
{
    const struct db_accounts accounts = {.quoting = QUOTE_PG_STRING,
                                         .agent_password = spec->agent_password,
                                         .replication_password = spec->replication_password};
    struct text out = {0};

    text_add(&out, "BEGIN;\n"
                   "SET synchronous_commit = local;\n"
                   "SET password_encryption = 'scram-sha-256';\n"
                   "DROP SCHEMA IF EXISTS mha4rdb CASCADE;\n"
                   "SELECT 'CREATE ROLE ' || name FROM unnest('{mha4rdb, " POSTGRESQL_REPLICATION_USER
                   "}'::text[]) name WHERE to_regrole(name) IS NULL \\gexec\n");
    db_accounts_render(&accounts, text->data ?: "", text->size, &out);
    text_add(&out, "COMMIT;\n");
    replace_text(text, &out);
}

static void add_unit_path(struct text *text, const char *key, const char *prefix, const char *path)
{
    text_add(text, "%s=", key);
    quote_add(text, QUOTE_UNIT, SPRINTF("%s%.*s", prefix, (int)strcspn(path, "\n"), path));
    text_add(text, "\n");
}

void postgresql_render_receive(const struct setup_host *host, const char *folders, struct text *text)
{
    text_add(text, "# From mhactl setup: the server that rebuilds work on.\n[Service]\n");
    if (strcmp(host->postgresql.owner, "postgres") != 0)
        text_add(text, "User=%s\nGroup=\n", host->postgresql.owner);
    add_unit_path(text, "Environment", "PGDATA=", host->postgresql.data);
    for (const char *line = folders; *line; line = next_line(line))
        add_unit_path(text, "ReadWritePaths", "-", line);
    if (strstr(folders, "/home/"))
        text_add(text, "ProtectHome=read-only\n");
}
