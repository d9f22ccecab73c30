/* The preflight: the settings and access rules that applications meet on this server, for the members to
 * compare or for a joining host to take over. */
#include <stdio.h>

#include "db/access_rules.h"
#include "db/configuration.h"
#include "db/postgres/check_parts.h"

/* Name, value, and whether somebody has set it. */
#define IN_FORCE                                                                                         \
    "SELECT name, CASE WHEN setting = '(disabled)' THEN '' ELSE current_setting(name) END,"              \
    " source IN ('configuration file', 'command line') FROM pg_settings WHERE context <> 'internal' AND" \
    " source IN ('default', 'override', 'environment variable', 'configuration file', 'command line')"

/* Where this session has a value of its own, only the files show what other sessions get. set_config() gives
 * that value in the server's usual spelling, and lasts until the end of this statement. Settings of
 * applications, and of extensions that are not loaded, are in the files alone. */
#define IN_FILES                                                                                          \
    "SELECT coalesce(s.name, f.name), CASE WHEN context = 'user' AND source IN ('client', "               \
    "'session') AND s.name <> 'client_encoding' THEN set_config(s.name, coalesce(f.setting, boot_val), "  \
    "true) ELSE f.setting END, f.name IS NOT NULL"                                                        \
    " FROM pg_settings s FULL JOIN f ON f.name = lower(s.name) WHERE EXISTS (SELECT FROM f) AND (s.name " \
    "IS NULL OR source IN ('client', 'session', 'global', 'database', 'user', 'database user')) AND "     \
    "coalesce(s.name, '') !~ '^transaction_(iso|read|def)'"

static enum error_code report_settings(struct pg_check *check)
{
    struct text *configuration = check->request->configuration;
    PGresult *rows;
    bool files;

    TRY(pg_has_function(check, "file_settings", &files));
    TRY(pg_query(check->session,
                 files ? "WITH f AS (SELECT * FROM mha4rdb.file_settings()) " IN_FORCE " UNION ALL " IN_FILES
                       : IN_FORCE,
                 NULL, &rows, check->err));
    for (int i = 0; i < PQntuples(rows); i++) {
        const char *name = PQgetvalue(rows, i, 0), *value = PQgetvalue(rows, i, 1);
        if (PQgetisnull(rows, i, 1))
            continue;
        if (configuration)
            configuration_add_setting(configuration, CATALOGUE_POSTGRESQL, name, value,
                                      PQgetvalue(rows, i, 2)[0] == 't');
        else
            catalogue_report(CATALOGUE_POSTGRESQL, name, value, check->request->facts->settings);
    }
    PQclear(rows);
    return ERR_OK;
}

static void report_file(struct pg_check *check, const char *key, const char *hex,
                        const char *const *own_roles)
{
    struct text file = {0}, rules = {0};
    struct text *out = check->request->configuration ? check->request->configuration : check->request->rules;

    text_add(&file, "%s", "");
    for (; hex[0] && hex[1]; hex += 2)
        text_add(&file, "%c", text_hex_digit(hex[0]) * 16 + text_hex_digit(hex[1]));
    if (!file.failed)
        access_rules_read(file.data, own_roles, &rules);
    out->failed |= file.failed || rules.failed;
    if (!out->failed)
        configuration_add(out, key, check->request->configuration ? file.data : rules.data);
    text_free(&file);
    text_free(&rules);
}

static void report_unreadable(struct pg_check *check, const char *name, const char *path)
{
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "make sure that the server's user can read %s and all that it includes",
             path);
    finding_add(check->out, FOUND(FINDING_ACCESS_RULES_UNREADABLE, .subject = name), remedy,
                "its rules were not compared with those of the other hosts: the file or one that it includes "
                "is missing, is unreadable or includes itself");
}

static enum error_code report_rules(struct pg_check *check)
{
    const struct db_settings *settings = check->session->settings;
    PGresult *row;
    bool can;

    TRY(pg_has_function(check, "access_rules", &can));
    if (!can)
        return ERR_OK;
    TRY(pg_query(check->session,
                 "SELECT encode(mha4rdb.access_rules('hba_file'), 'hex'), "
                 "encode(mha4rdb.access_rules('ident_file'), 'hex'), "
                 "coalesce((SELECT setting FROM pg_settings WHERE name = 'hba_file'), 'pg_hba.conf'), "
                 "coalesce((SELECT setting FROM pg_settings WHERE name = 'ident_file'), 'pg_ident.conf')",
                 NULL, &row, check->err));
    if (!PQgetisnull(row, 0, 0))
        report_file(check, CONFIGURATION_HBA, PQgetvalue(row, 0, 0),
                    PG_PARAMETERS(settings->user, settings->replication_user));
    else
        report_unreadable(check, "pg_hba.conf", PQgetvalue(row, 0, 2));
    if (!PQgetisnull(row, 0, 1))
        report_file(check, CONFIGURATION_IDENT, PQgetvalue(row, 0, 1), NULL);
    else
        report_unreadable(check, "pg_ident.conf", PQgetvalue(row, 0, 3));
    PQclear(row);
    return ERR_OK;
}

/* Reading the files has marked these in this session, even if nobody has reloaded the server. A recovery
 * target has a finding of its own, whose remedy is to remove it. */
static const char restart_pending[] =
    "SELECT 'new values in its files are waiting for a restart: ' || string_agg(name, ', ' ORDER BY name), "
    "$1::text FROM pg_settings WHERE pending_restart AND name !~ '^recovery_target' HAVING count(*) > 0";

enum error_code pg_check_alike(struct pg_check *check)
{
    TRY(report_settings(check));
    if (check->request->rules)
        TRY(report_rules(check));
    if (check->request->regular)
        return ERR_OK;
    return pg_find(check, FOUND(FINDING_RESTART_PENDING), restart_pending, PG_PARAMETERS(REMEDY_RESTART));
}

enum error_code pg_read_configuration(struct pg_check *check)
{
    char locales[1024];

    TRY(pg_value(check->session,
                 "SELECT string_agg(DISTINCT locale, ',') FROM pg_database, "
                 "unnest(ARRAY[datcollate, datctype]) locale",
                 NULL, locales, sizeof locales, check->err));
    configuration_add(check->request->configuration, CONFIGURATION_LOCALES, locales);
    TRY(report_settings(check));
    return report_rules(check);
}
