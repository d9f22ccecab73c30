/* The live server is reached as `mhactl setup` reaches it: by its own client, with root's option files.
 * In a pod, `mha4rdb-kube sql` logs that client in. */
#include <errmsg.h>
#include <mysqld_error.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/base/task.h"
#include "backup/mysql/table.h"
#include "backup/pod.h"
#include "common/base/clock.h"
#include "common/base/distribution.h"
#include "common/base/program_path.h"
#include "db/profile.h"

#define LOCKS_US 60000000u
#define BETWEEN_TRIES_US 1000000u
#define CONNECTION_KILLED 1927

/* Whatever the server's defaults are, the rows and definitions that it once took must go in as they are. */
static const char session[] =
    LOAD_GUARD "SET NAMES utf8mb4;\n"
               "SET SESSION sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES,NO_ENGINE_SUBSTITUTION', "
               "time_zone = '+00:00', autocommit = 1, foreign_key_checks = 0, innodb_strict_mode = 0, "
               "explicit_defaults_for_timestamp = 1, sql_safe_updates = 0, sql_big_selects = 1, "
               "sql_select_limit = 18446744073709551615, wait_timeout = 31536000, lock_wait_timeout = 1;\n";

enum error_code load_open(struct load *load, struct table_job *job, struct error *err)
{
    const struct backup_settings *settings = &job->command->settings;
    const char *name = settings->database.kind->mariadb ? "mariadb" : "mysql";

    *load = (struct load){.job = job,
                          .from = &job->outcome->from,
                          .to = &job->outcome->to,
                          .mariadb = settings->database.kind->mariadb,
                          .galera = settings->database.kind->galera};
    if ((settings->server_programs[0] && program_path_find(settings->server_programs, name, load->client)) ||
        program_path_find(NULL, name, load->client))
        return ERR_OK;
    return error_set(err, ERR_IO, "the client program %s is not installed; run: %s", name,
                     INSTALL_COMMAND(load->mariadb ? "mariadb-client" : "mysql-client"));
}

/* --binary-mode also keeps the client from taking anything in a definition for a command of its own. */
static enum error_code start_client(struct load *load, struct table_client *client, bool in_database,
                                    struct error *err)
{
    const char *argv[] = {POD_PROGRAMS "/bin/mha4rdb-kube",
                          pod_is_here() ? "sql" : load->client,
                          "--host=localhost",
                          "--protocol=socket",
                          SPRINTF("--socket=%s", load->job->command->settings.database.socket),
                          "--batch",
                          "--skip-table",
                          "--skip-column-names",
                          "--binary-mode",
                          "--comments",
                          "--skip-force",
                          "--skip-reconnect",
                          "--connect-timeout=5",
                          "--local-infile=0",
                          "--max-allowed-packet=1G",
                          "--default-character-set=utf8mb4",
                          load->mariadb ? "--" MARIADB_TRUST_SOCKET : "--skip-binary-as-hex",
                          NULL};
    const char *env[TOOL_VARIABLES_MAX + 1] = {SPRINTF("HOME=%s", getenv("HOME") ?: "/root")};
    struct text text = {0};
    enum error_code code;

    if (pod_is_here())
        tool_pick_variables(ARGV("MHA4RDB_"), env);
    TRY(table_client_start(client, pod_is_here() ? argv : argv + 1, env, err));
    /* With its annotations, MariaDB's log would have each row twice. */
    text_add(&text, "%sSET SESSION %s;\n", session,
             load->mariadb
                 ? "max_statement_time = 0, binlog_annotate_row_events = 0"
                 : "max_execution_time = 0, information_schema_stats_expiry = 0, "
                   "sql_require_primary_key = 0 /*!80030 , sql_generate_invisible_primary_key = 0 */");
    if (in_database)
        text_add(&text, "USE %s;\n", QUOTED(MYSQL_NAME, load->to->database));
    code = table_client_send(client, &text, err);
    text_free(&text);
    return code;
}

enum error_code load_begin_session(struct load *load, struct table_client *client, struct error *err)
{
    return start_client(load, client, true, err);
}

/* The client prints a tab, a newline and a backslash in a value with a backslash. */
static void split_values(char *output, struct name_list *values)
{
    char *value = output, *to = output;

    for (const char *at = output; at && *at; at++)
        if (*at == '\t' || *at == '\n') {
            *to++ = '\0';
            name_list_add(values, value);
            value = to;
        } else if (*at == '\\' && at[1]) {
            at++;
            *to++ = *at == 'n' ? '\n' : *at == 't' ? '\t' : *at;
        } else {
            *to++ = *at;
        }
}

static bool means_gone(unsigned number)
{
    return (number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) || number == CONNECTION_KILLED ||
           number == ER_SERVER_SHUTDOWN || number == ER_QUERY_INTERRUPTED ||
           number == ER_ERROR_DURING_COMMIT || number == ER_OPTION_PREVENTS_STATEMENT ||
           number == ER_UNKNOWN_COM_ERROR;
}

static enum error_code explain_refusal(struct load *load, const char *cause, struct error *err)
{
    const char *line = strstr(cause, "ERROR "), *words = line ? text_after(strstr(line, ": "), ": ") : NULL;

    if (!words || sscanf(line, "ERROR %u", &load->refusal) != 1)
        return ERR_IO;
    if (strstr(words, LOAD_CLOSED))
        return error_set(err, ERR_IO, "this server is " LOAD_CLOSED);
    if (!pod_is_here() &&
        (load->refusal == ER_ACCESS_DENIED_ERROR || load->refusal == ER_ACCESS_DENIED_NO_PASSWORD_ERROR))
        return error_set(
            err, ERR_IO,
            "the server denies access to its administrator (%s); run this as root, and if the "
            "server's root has a password, put it into ~/.my.cnf, as \"[client]\" and \"password = ...\"",
            words);
    return error_set(err, means_gone(load->refusal) ? ERR_IO : ERR_REFUSED, "this server: %s (%u)", words,
                     load->refusal);
}

enum error_code load_end_session(struct load *load, struct table_client *client, enum error_code code,
                                 struct name_list *values, struct error *err)
{
    struct text output = {0};

    load->refusal = 0;
    code = table_client_end(client, code, &output, err);
    if (code == ERR_IO && client->run.result.status > 0)
        code = explain_refusal(load, client->run.result.cause, err);
    if (code == ERR_OK && values)
        split_values(output.data, values);
    text_free(&output);
    return code == ERR_OK && values && values->failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : code;
}

static enum error_code run_script(struct load *load, bool in_database, const struct text *script,
                                  struct name_list *values, struct error *err)
{
    struct table_client client;
    enum error_code code = start_client(load, &client, in_database, err);

    if (code == ERR_OK)
        code = table_client_send(&client, script, err);
    return load_end_session(load, &client, code, values, err);
}

enum error_code load_ask_live(struct load *load, struct name_list *values, struct error *err,
                              const char *format, ...)
{
    struct text script = {0};
    enum error_code code;
    va_list arguments;
    char *statement;

    va_start(arguments, format);
    script.failed = vasprintf(&statement, format, arguments) < 0;
    va_end(arguments);
    if (!script.failed) {
        text_add(&script, "SET SESSION lock_wait_timeout = 60;\n%s;\n", statement);
        free(statement);
    }
    code = run_script(load, false, &script, values, err);
    text_free(&script);
    return code;
}

enum error_code load_change(struct load *load, const char *settings, const struct text *statement,
                            struct error *err)
{
    const char *random = load->job->work_name + strlen(TABLE_WORK_PREFIX); /* the client takes 15 bytes */
    uint64_t until_us = clock_now_us() + LOCKS_US;
    struct text script = {0};
    enum error_code code;

    if (settings)
        text_add(&script, "SET %s;\n", settings);
    /* The client and the server disagree on what a comment is, so a definition must not be able to hold the delimiter. */
    text_add(&script, "DELIMITER /%s/\n%s\n/%s/\n", random, statement->data ?: "", random);
    script.failed |= statement->failed;
    while ((code = run_script(load, true, &script, NULL, err)) == ERR_REFUSED &&
           (load->refusal == ER_LOCK_WAIT_TIMEOUT || load->refusal == ER_LOCK_DEADLOCK)) {
        code = clock_now_us() < until_us
                   ? task_pause(BETWEEN_TRIES_US, err)
                   : error_set(
                         err, ERR_TIMEOUT,
                         "other transactions have held a table for a minute; end them, and run this again");
        if (code != ERR_OK)
            break;
    }
    text_free(&script);
    return code;
}
