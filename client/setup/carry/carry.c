/* What this host needs for the primary's settings and access rules, and the steps that put them in place. */
#include "client/setup/carry/carry.h"

#include <inttypes.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/setup/find.h"
#include "client/setup/notice.h"
#include "client/setup/postgres/postgresql.h"
#include "common/base/distribution.h"
#include "common/base/edit.h"
#include "common/base/quote.h"
#include "common/base/run.h"
#include "db/access_rules.h"

#define AGAIN ", and run this command again"
#define NO_ARCHIVING "archive_mode = off # until mhactl join has restarted the server\n"
#define PRIVATE "-private"
#define OLD_RULES ".before-join"

/* ---- what the server has now ---- */

#define PLUGINS                                                                           \
    "SELECT 'plugin_load_add', COALESCE(GROUP_CONCAT(DISTINCT PLUGIN_LIBRARY), '') FROM " \
    "information_schema.PLUGINS;\n"

/* Beyond its facts, and in the spelling of the primary's values. */
static const char *const questions[] = {
    [CATALOGUE_MARIADB] = PLUGINS,
    [CATALOGUE_MYSQL] = PLUGINS
    "SELECT PLUGIN_NAME, IF(PLUGIN_STATUS = 'ACTIVE', 'ON', 'OFF') FROM information_schema.PLUGINS"
    " WHERE PLUGIN_NAME = 'mysql_native_password';\n"
    "SELECT CONCAT('auto ', VARIABLE_NAME), '' FROM performance_schema.persisted_variables;\n",
    [CATALOGUE_POSTGRESQL] =
        "SELECT 'plugin_dir', setting FROM pg_config WHERE name = 'PKGLIBDIR';\n"
        "SELECT name, translate(CASE WHEN source = 'client' OR setting = '(disabled)' THEN boot_val"
        " ELSE current_setting(name) END, E'\\n', ' ') FROM pg_settings s WHERE NOT EXISTS"
        " (SELECT FROM pg_file_settings f WHERE lower(f.name) = lower(s.name)"
        "  AND (lower(f.setting) <> lower(s.setting) OR source = 'client'));\n",
};

static enum error_code ask_own_server(const struct setup_host *host, const struct server_facts *facts,
                                      struct server_facts *own, struct error *err)
{
    if (facts->asked)
        TRY(server_ask(host, questions[host->server->catalogue], &own->variables, err));
    text_add(&own->variables, "%s", facts->variables.data ? facts->variables.data : "");
    return own->variables.failed ? error_set(err, ERR_NO_MEMORY, "no memory for the server's settings")
                                 : ERR_OK;
}

/* ---- what it needs ---- */

static bool is_library_in(const char *folder, const char *library, const char *libdir)
{
    char path[4 * SETUP_PATH_BYTES] = "", full[6 * SETUP_PATH_BYTES];
    bool in_libdir;

    text_append(path, sizeof path, "%s%s%s", strchr(library, '/') ? "" : folder,
                strchr(library, '/') ? "" : "/", library);
    in_libdir = strncmp(path, "$libdir", strlen("$libdir")) == 0;
    snprintf(full, sizeof full, "%s%s", in_libdir ? libdir : "", path + (in_libdir ? strlen("$libdir") : 0));
    if (access(full, F_OK) == 0)
        return true;
    text_append(full, sizeof full, ".so");
    return access(full, F_OK) == 0;
}

/* A stopped server cannot say where it looks; `mhactl check` then names a plugin that did not load. */
static bool has_library(const struct server_facts *own, const char *library)
{
    char libdir[SETUP_PATH_BYTES], folders[2 * SETUP_PATH_BYTES], *rest;

    server_variable(own, "plugin_dir", libdir, sizeof libdir);
    server_variable(own, "dynamic_library_path", folders, sizeof folders);
    text_append(folders, sizeof folders, ":$libdir:$libdir/plugins");
    for (char *folder = strtok_r(folders, ":", &rest); folder; folder = strtok_r(NULL, ":", &rest))
        if (is_library_in(folder, library, libdir))
            return true;
    return !libdir[0];
}

static bool has_locale(const char *name)
{
    locale_t locale = newlocale(LC_ALL_MASK, name, NULL);

    if (locale)
        freelocale(locale);
    return locale != NULL;
}

/* It uses up the two lists. */
static enum error_code check_needs(struct carry *carry, const struct server_facts *own, struct error *err)
{
    for (char *rest = carry->libraries.data, *one; (one = strsep(&rest, ", \""));)
        if (one[0] && !has_library(own, one))
            return error_set(err, ERR_REFUSED,
                             "the primary's server loads the library %.100s, which this host lacks: install "
                             "its package" AGAIN,
                             one);
    for (char *rest = carry->locales.data, *one; (one = strsep(&rest, ","));)
        if (one[0] && !has_locale(one))
            return error_set(
                err, ERR_REFUSED,
                "the primary's server uses the locale %.100s, which this host lacks: add it with `%s`" AGAIN,
                one, distribution_word_locales(distribution_own()));
    return ERR_OK;
}

/* MariaDB and MySQL do not start with a named time zone that their tables lack, and the primary's tables
 * arrive only after that start. */
static enum error_code plan_time_zone(struct setup_plan *plan, const struct carry *carry, struct error *err)
{
    static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789/_+-";
    bool mariadb = plan->host.server == &db_mariadb;
    char zone[80], file[128], question[160];
    struct text text = {0};

    server_variable(&(struct server_facts){.variables = carry->variables}, "time_zone", zone, sizeof zone);
    if (strchr("+-", zone[0]) || zone[strspn(zone, letters)] || strcmp(zone, "SYSTEM") == 0)
        return ERR_OK;
    if (!plan->host.runs)
        return error_set(err, ERR_REFUSED,
                         "the primary's time zone, %s, can be loaded only into a running server: run "
                         "`systemctl start %s`" AGAIN,
                         zone, plan->host.unit);
    snprintf(question, sizeof question, "SET time_zone = %s;", QUOTED(MYSQL_STRING, zone));
    if (server_ask(&plan->host, question, NULL, &(struct error){0}) == ERR_OK)
        return ERR_OK;
    snprintf(file, sizeof file, "/usr/share/zoneinfo/%s", zone);
    text_add(&text, "USE mysql;\nSET SESSION sql_log_bin = 0;\n%s",
             mariadb ? "" : "SET @closed = @@GLOBAL.super_read_only;\nSET GLOBAL super_read_only = OFF;\n");
    if (run_capture(ARGV(mariadb ? "mariadb-tzinfo-to-sql" : "mysql_tzinfo_to_sql", file, zone), NULL,
                    RUN_QUERY_MS, &text, err) != ERR_OK) {
        text_free(&text);
        return error_prefix(err, "the primary's time zone, %s, cannot be loaded; is tzdata installed?", zone);
    }
    text_add(&text, "%s", mariadb ? "" : "SET GLOBAL super_read_only = @closed;\n");
    plan_add(plan, STEP_STATEMENTS, "load the primary's time zone", "", &text);
    return ERR_OK;
}

/* ---- files ---- */

static void name_file(const struct setup_host *host, const char *part, char path[SETUP_PATH_BYTES])
{
    const char *ours = host->options_file, *extension = strrchr(ours, '.');

    snprintf(path, SETUP_PATH_BYTES, "%.*s%s" CARRY_SUFFIX "%s", (int)(extension - ours), ours, part,
             extension);
}

/* A restart that fails empties a new file again. */
static void plan_carried(struct setup_plan *plan, const char *why, const char *path, struct text *text,
                         bool secret)
{
    struct step *step = &plan->steps[plan->count];
    unsigned before = plan->count;

    plan_write(plan, why, path, text);
    if (plan->count == before)
        return;
    if (!step->before)
        step->before = strdup("");
    if (secret)
        step->reader = plan->host.server == &db_postgresql ? plan->host.postgresql.owner : "mysql";
}

static enum error_code plan_include(struct setup_plan *plan, const char *path, struct error *err)
{
    const char *config_file = plan->host.postgresql.config_file;
    char line[SETUP_PATH_BYTES + 32];
    struct text text = {0};

    TRY(plan_read(plan, config_file, &text, err));
    snprintf(line, sizeof line, "\ninclude_if_exists = %s\n", QUOTED(PG_SETTING, strrchr(path, '/') + 1));
    if (!text.failed && !strstr(text.data, line))
        text_add(&text, "%s", line);
    plan_write(plan, "include the primary's settings", config_file, &text);
    return ERR_OK;
}

static void plan_hidden(struct setup_plan *plan, const struct text *lines)
{
    char path[SETUP_PATH_BYTES];
    struct text text = {0};

    name_file(&plan->host, PRIVATE, path);
    if (!lines->size && access(path, F_OK) != 0)
        return;
    text_add(&text, "# From mhactl join: settings of the primary that may hold passwords.\n[mysqld]\n%s",
             lines->size ? lines->data : "");
    plan_carried(plan, "the primary's settings that may hold passwords", path, &text, true);
}

static enum error_code plan_settings(struct setup_plan *plan, struct carry *carry, const char *path,
                                     struct error *err)
{
    bool postgresql = plan->host.server == &db_postgresql;
    struct text text = {0};

    plan_hidden(plan, &carry->hidden);
    if (!carry->variables.size && !carry->file.size && access(path, F_OK) != 0)
        return ERR_OK;
    text_add(
        &text,
        "# The primary's settings when this host joined, from mhactl join. They override those in the files\n"
        "# that the server reads earlier. This file is yours to edit, and mhactl leave keeps it.\n%s%s",
        postgresql ? "" : "[mysqld]\n", carry->file.size ? carry->file.data : "");
    plan_carried(plan, "the primary's settings", path, &text, carry->secret);
    if (carry->resets.size)
        plan_persist(plan, "reset the values that would override the primary's", &carry->resets);
    return postgresql ? plan_include(plan, path, err) : ERR_OK;
}

/* The first rule that matches counts, so two files cannot be merged: the primary's replaces this host's. */
static void plan_rules(struct setup_plan *plan, const char *theirs, const char *path)
{
    static const char *const own_roles[] = {"mha4rdb", POSTGRESQL_REPLICATION_USER, NULL};
    struct text file = {0}, own = {0}, wanted = {0};

    if (!theirs) {
        plan_notice(plan,
                    "Not carried: %s, which the primary's agent cannot read. Copy it by hand, and see "
                    "`mhactl check`.",
                    path);
        return;
    }
    plan_read(plan, path, &file, NULL);
    access_rules_read(file.data ? file.data : "", own_roles, &own);
    access_rules_read(theirs, own_roles, &wanted);
    plan->failed |= own.failed || wanted.failed;
    if (!plan->failed && strcmp(own.data, wanted.data) != 0) {
        const char *lost = access_rules_missing(own.data, wanted.data);
        char copy[SETUP_PATH_BYTES + sizeof OLD_RULES];
        snprintf(copy, sizeof copy, "%s" OLD_RULES, path);
        plan_notice(plan, "Carried from the primary: the rules in %s.", path);
        if (lost) {
            plan_notice(plan, "Rules that only this host has stop applying, and are saved in %s:", copy);
            plan_carried(plan, "this host's own rules", copy, &file, true);
        }
        for (; lost; lost = access_rules_missing(text_next_line(lost), wanted.data))
            plan_notice(plan, "  %.*s", access_rules_shown(lost), lost);
        text_clear(&file);
        text_add(&file, "%s", theirs);
        plan_carried(plan, "the primary's rules", path, &file, true);
    }
    text_free(&file);
    text_free(&own);
    text_free(&wanted);
}

/* ---- all of it ---- */

/* The lists can be longer than plan_notice takes. */
static void announce_settings(struct setup_plan *plan, const struct carry *carry, uint64_t own_mb,
                              uint64_t primary_mb)
{
    if (carry->carried.size)
        text_add(&plan->notices, "Carried from the primary: %s.\n", carry->carried.data);
    if (carry->scaled.size)
        plan_notice(plan,
                    "Scaled down, as this host has %" PRIu64 " MB of memory and the primary %" PRIu64
                    " MB: %s.",
                    own_mb, primary_mb, carry->scaled.data);
    if (carry->left.size)
        text_add(&plan->notices, "Different on the primary, but not carried, as each host has its own: %s.\n",
                 carry->left.data);
}

static enum error_code decide_settings(struct setup_plan *plan, const struct words *primary,
                                       const struct server_facts *facts, const char *path,
                                       struct carry *carry, struct error *err)
{
    struct server_facts own = {0};
    struct text earlier = {0}, ours = {0};
    enum error_code code = ask_own_server(&plan->host, facts, &own, err);
    char hidden[SETUP_PATH_BYTES];

    name_file(&plan->host, PRIVATE, hidden);
    plan_read(plan, path, &earlier, NULL);
    plan_read(plan, hidden, &earlier, NULL);
    if (code == ERR_OK && plan->profile != &db_postgresql)
        code = file_read_sample(plan->profile->settings_sample, &ours, err);
    const struct carry_host host = {.server = plan->profile->catalogue,
                                    .variables = own.variables.data,
                                    .earlier = earlier.data ? earlier.data : "",
                                    .ours = ours.data ? ours.data : "",
                                    .galera = plan->profile->galera,
                                    .memory_mb = configuration_memory_mb()};
    if (code == ERR_OK)
        code = carry_decide(primary, &host, carry, err);
    if (code == ERR_OK)
        code = check_needs(carry, &own, err);
    announce_settings(plan, carry, host.memory_mb, words_number(primary, CONFIGURATION_MEMORY));
    server_facts_free(&own);
    text_free(&earlier);
    text_free(&ours);
    return code;
}

static enum error_code plan_files(struct setup_plan *plan, const struct words *primary,
                                  const struct server_facts *facts, struct carry *carry, struct error *err)
{
    const struct setup_host *host = &plan->host;
    char path[SETUP_PATH_BYTES];

    name_file(host, "", path);
    TRY(decide_settings(plan, primary, facts, path, carry, err));
    if (!facts->replicates && words_find(primary, "archive_mode")) {
        text_add(&carry->file, NO_ARCHIVING);
        carry->secret = true; /* archive_command */
    }
    TRY(plan_time_zone(plan, carry, err));
    TRY(plan_settings(plan, carry, path, err));
    if (host->server == &db_postgresql) {
        plan_rules(plan, words_find(primary, CONFIGURATION_HBA), host->postgresql.hba_file);
        plan_rules(plan, words_find(primary, CONFIGURATION_IDENT), host->postgresql.ident_file);
    }
    plan->carries = carry->carried.size > 0;
    return ERR_OK;
}

enum error_code carry_plan(struct setup_plan *plan, const struct setup_spec *spec,
                           const struct server_facts *facts, struct server_facts *after, struct error *err)
{
    unsigned port = carry_port(spec, &plan->host);
    struct words primary = {0};
    struct carry carry = {0};
    enum error_code code = ERR_OK;

    if (port != plan->host.port && !find_port_is_free(port))
        return error_set(err, ERR_REFUSED,
                         "the primary's server has port %u, which is in use on this host: free it (`ss "
                         "-ltnp` shows what has it)" AGAIN,
                         port);
    plan->carried_port = port;
    if (spec->configuration && !words_read(&primary, spec->configuration))
        code = error_set(err, ERR_REFUSED,
                         "the primary's settings cannot be read; install the same version on both hosts");
    else if (spec->configuration)
        code = plan_files(plan, &primary, facts, &carry, err);
    if (after) {
        *after = (struct server_facts){.asked = facts->asked,
                                       .databases = facts->databases,
                                       .replicas = facts->replicas,
                                       .replicates = facts->replicates};
        text_add(&after->variables, "%s%s", carry.variables.size ? carry.variables.data : "",
                 facts->variables.data);
        plan->failed |= after->variables.failed;
    }
    carry_free(&carry);
    words_free(&primary);
    return code;
}

void carry_plan_archiving(struct setup_plan *plan)
{
    char path[SETUP_PATH_BYTES];
    struct text text = {0};

    name_file(&plan->host, "", path);
    if (plan_read(plan, path, &text, NULL) != ERR_OK)
        return;
    text_replace(&text, NO_ARCHIVING, "");
    plan_carried(plan, "archive WAL once the server has the cluster's data", path, &text, true);
}
