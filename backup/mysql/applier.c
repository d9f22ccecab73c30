/* A server reads only the relay log files that its own index names. So while the applier is stopped, the server is
 * made to begin and close a file, and the batch takes the place of that one. */
#include "backup/mysql/applier.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/base/task.h"
#include "backup/mysql/gtid.h"
#include "backup/mysql/numbers.h"
#include "backup/mysql/stop.h"
#include "common/base/clock.h"
#include "common/base/file.h"

#define CHANNEL "mha4rdb_restore"
#define INDEX SCRATCH_RELAY "-" CHANNEL ".index"
#define POSITION_TEXT_BYTES (QUERY_TEXT_BYTES / 2)
#define POLL_US 50000u
#define IDLE_US 30000000u

struct dialect_words {
    const char *attach, *rotate, *start, *status, *running, *stop, *forget, *exec_mode;
};

/* The receiver is never started, so the host is never dialled. Without MASTER_LOG_FILE, MariaDB's parallel applier
 * crashes. */
static const struct dialect_words mariadb_words = {
    .attach = "CHANGE MASTER '" CHANNEL "' TO MASTER_HOST = 'localhost', MASTER_USE_GTID = no, "
              "MASTER_LOG_FILE = 'archive.000001', MASTER_LOG_POS = 4",
    .rotate = "FLUSH RELAY LOGS '" CHANNEL "'",
    .start = "START SLAVE '" CHANNEL "' SQL_THREAD",
    .status = "SHOW SLAVE '" CHANNEL "' STATUS",
    .running = "Slave_SQL_Running",
    .stop = "STOP SLAVE '" CHANNEL "'",
    .forget = "RESET SLAVE '" CHANNEL "' ALL",
    .exec_mode = "slave_exec_mode",
};

static const struct dialect_words mysql_words = {
    .attach = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'localhost' FOR CHANNEL '" CHANNEL "'",
    .rotate = "FLUSH RELAY LOGS FOR CHANNEL '" CHANNEL "'",
    .start = "START REPLICA SQL_THREAD FOR CHANNEL '" CHANNEL "'",
    .status = "SHOW REPLICA STATUS FOR CHANNEL '" CHANNEL "'",
    .running = "Replica_SQL_Running",
    .stop = "STOP REPLICA",
    .forget = "RESET REPLICA ALL",
    .exec_mode = "replica_exec_mode",
};

static const struct dialect_words *words_of(const struct applier *applier)
{
    return applier->scratch->mariadb ? &mariadb_words : &mysql_words;
}

/* ---- giving it a batch ---- */

/* No copy has the rows of MEMORY tables, and the log may change them. */
static enum error_code allow_for_memory_tables(const struct applier *applier, struct error *err)
{
    struct query *sql = &applier->scratch->sql;
    char found[8];

    TRY(query_text(sql, found, sizeof found, err,
                   "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN ('information_schema', "
                   "'performance_schema', 'sys') AND ENGINE = 'MEMORY' LIMIT 1"));
    return found[0] ? query_run(sql, err, "SET GLOBAL %s = IDEMPOTENT", words_of(applier)->exec_mode)
                    : ERR_OK;
}

static enum error_code name_newest_file(struct applier *applier, struct error *err)
{
    struct text index = {0};
    enum error_code code = file_read(INDEX, &index, err);

    if (code == ERR_OK) {
        const char *name = basename(index.data);

        snprintf(applier->file, sizeof applier->file, "%.*s", (int)strcspn(name, "\n"), name);
    }
    text_free(&index);
    return code;
}

enum error_code applier_give(struct applier *applier, const char *path, uint64_t bytes,
                             const struct position *goal, struct error *err)
{
    const struct dialect_words *words = words_of(applier);
    struct scratch *scratch = applier->scratch;

    if (!applier->attached)
        TRY(allow_for_memory_tables(applier, err));
    TRY(query_run(&scratch->sql, err, "%s", applier->attached ? words->stop : words->attach));
    TRY(query_run(&scratch->sql, err, "%s", words->rotate));
    TRY(name_newest_file(applier, err));
    TRY(query_run(&scratch->sql, err, "%s", words->rotate));
    if (!file_rename(path, SPRINTF(SCRATCH_FOLDER "/%s", applier->file)))
        return error_set(err, ERR_IO, "cannot write to %s: %s", scratch->order->directory, strerror(errno));
    applier->attached = applier->busy = true;
    applier->goal = *goal;
    applier->bytes = bytes;
    applier->done_bytes = applier->idle_since_us = 0;
    scratch_forget_messages(scratch);
    return query_run(&scratch->sql, err, "%s", words->start);
}

/* ---- watching it ---- */

static enum error_code read_applied(struct scratch *scratch, char text[POSITION_TEXT_BYTES],
                                    struct error *err)
{
    return query_text(&scratch->sql, text, POSITION_TEXT_BYTES, err,
                      "SELECT LEFT(REPLACE(@@global.%s, '\\n', ''), %zu)",
                      scratch->mariadb ? "gtid_slave_pos" : "gtid_executed", (size_t)POSITION_TEXT_BYTES - 1);
}

static enum error_code position_error(const struct applier *applier, const char *applied, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "the replay ended at %.200s instead of %s", applied,
                     gtid_format(applier->until).text);
}

enum error_code applier_check_position(const struct applier *applier, struct error *err)
{
    char text[POSITION_TEXT_BYTES];
    struct position now;

    TRY(read_applied(applier->scratch, text, err));
    if (position_parse(text, &now) &&
        (applier->scratch->mariadb ? position_is_level(&now, applier->until)
                                   : position_compare(&now, applier->until) == POSITION_EQUAL))
        return ERR_OK;
    return position_error(applier, text, err);
}

static const char *column_value(MYSQL_RES *result, MYSQL_ROW row, const char *name)
{
    for (unsigned i = 0; row && i < mysql_num_fields(result); i++)
        if (row[i] && strcmp(mysql_fetch_field_direct(result, i)->name, name) == 0)
            return row[i];
    return "";
}

static void show_progress(struct applier *applier, uint64_t done_bytes)
{
    if (done_bytes > applier->done_bytes) {
        task_advance(done_bytes - applier->done_bytes);
        applier->done_bytes = done_bytes;
        applier->idle_since_us = 0;
    }
}

static enum error_code explain_stop(struct scratch *scratch, MYSQL_RES *result, MYSQL_ROW row,
                                    struct error *err)
{
    char text[POSITION_TEXT_BYTES];
    struct position applied;

    TRY(read_applied(scratch, text, err));
    if (!position_parse(text, &applied)) /* it has too many holes */
        applied = scratch->order->manifest->from;
    return stop_explain(scratch, &applied, column_value(result, row, "Last_SQL_Errno"),
                        column_value(result, row, "Last_SQL_Error"), err);
}

static enum error_code check_running(struct applier *applier, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(query_ask(&applier->scratch->sql, false, &result, err, "%s", words_of(applier)->status));
    row = mysql_fetch_row(result);
    if (strcmp(column_value(result, row, words_of(applier)->running), "Yes") != 0)
        code = explain_stop(applier->scratch, result, row, err);
    if (strcmp(basename(column_value(result, row, "Relay_Log_File")), applier->file) == 0)
        show_progress(applier, strtoull(column_value(result, row, "Relay_Log_Pos"), NULL, 10));
    mysql_free_result(result);
    return code;
}

/* One statement can take hours, so there is no timeout while any thread works. */
static enum error_code note_work(struct applier *applier, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = query_ask(&applier->scratch->sql, false, &result, err, "SHOW PROCESSLIST");

    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        const char *state = column_value(result, row, "State");

        if (strcmp(column_value(result, row, "User"), "system user") == 0 &&
            !strstr(state, "has read all relay log") && !strstr(state, "Waiting for work from") &&
            !strstr(state, "Waiting for an event from"))
            applier->idle_since_us = 0;
    }
    mysql_free_result(result);
    return code;
}

enum error_code applier_look(struct applier *applier, struct error *err)
{
    char text[POSITION_TEXT_BYTES];
    struct position now;

    if (!applier->busy)
        return ERR_OK;
    TRY(read_applied(applier->scratch, text, err));
    /* MySQL's copy can be ahead of the first batches. */
    if (position_parse(text, &now) && (applier->scratch->mariadb ? position_is_level(&now, &applier->goal)
                                                                 : position_contains(&now, &applier->goal))) {
        show_progress(applier, applier->bytes);
        applier->busy = false;
        return ERR_OK;
    }
    if (!applier->idle_since_us)
        applier->idle_since_us = clock_now_us();
    TRY(check_running(applier, err));
    TRY(note_work(applier, err));
    if (applier->idle_since_us && clock_now_us() >= applier->idle_since_us + IDLE_US)
        return position_error(applier, text, err);
    return ERR_OK;
}

enum error_code applier_wait(struct applier *applier, struct error *err)
{
    for (uint64_t pause_us = 0; applier->busy; pause_us = POLL_US) {
        TRY(scratch_pause(applier->scratch, pause_us, err));
        TRY(applier_look(applier, err));
    }
    return ERR_OK;
}

enum error_code applier_finish(struct applier *applier, struct error *err)
{
    if (!applier->attached)
        return ERR_OK;
    applier->goal = *applier->until;
    applier->busy = true;
    TRY(applier_wait(applier, err));
    TRY(query_run(&applier->scratch->sql, err, "%s", words_of(applier)->stop));
    return query_run(&applier->scratch->sql, err, "%s", words_of(applier)->forget);
}
