/* The relay log belongs to a channel of its own, whose index the server reads only when the channel is created. So
 * it can be written while the server starts, and one start is enough. */
#include "backup/mysql/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/mysql/cut.h"
#include "backup/mysql/gtid.h"
#include "backup/mysql/numbers.h"
#include "backup/mysql/plugins.h"
#include "backup/mysql/stop.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"

#define CHANNEL "mha4rdb_restore"
#define RELAY "./" SCRATCH_RELAY "-" CHANNEL
#define POSITION_TEXT_BYTES (QUERY_TEXT_BYTES / 2)
#define POLL_US 100000u
#define IDLE_US 30000000u
#define CRASH_US 5000000u

struct dialect_words {
    const char *attach, *start, *status, *stop, *forget, *exec_mode;
};

/* The receiver is never started, so the host is never dialled. Without MASTER_LOG_FILE, MariaDB's parallel applier
 * crashes. */
static const struct dialect_words mariadb_words = {
    .attach = "CHANGE MASTER '" CHANNEL
              "' TO MASTER_HOST = 'localhost', MASTER_USE_GTID = no, MASTER_LOG_FILE = 'archive.000001', "
              "MASTER_LOG_POS = 4, RELAY_LOG_FILE = '" RELAY ".000001', RELAY_LOG_POS = 4",
    .start = "START SLAVE '" CHANNEL "' SQL_THREAD",
    .status = "SHOW SLAVE '" CHANNEL "' STATUS",
    .stop = "STOP SLAVE '" CHANNEL "'",
    .forget = "RESET SLAVE '" CHANNEL "' ALL",
    .exec_mode = "slave_exec_mode",
};

static const struct dialect_words mysql_words = {
    .attach = "CHANGE REPLICATION SOURCE TO SOURCE_HOST = 'localhost', RELAY_LOG_FILE = '" RELAY
              ".000001', RELAY_LOG_POS = 4 "
              "FOR CHANNEL '" CHANNEL "'",
    .start = "START REPLICA SQL_THREAD FOR CHANNEL '" CHANNEL "'",
    .status = "SHOW REPLICA STATUS FOR CHANNEL '" CHANNEL "'",
    .stop = "STOP REPLICA",
    .forget = "RESET REPLICA ALL",
    .exec_mode = "replica_exec_mode",
};

struct replay {
    struct scratch *scratch;
    const struct dialect_words *words;
    struct cut cut;
    struct position until; /* where the server ends */
    int relay;             /* the file that is being written */
    uint64_t *starts;      /* for each file, the bytes of those before it */
    unsigned files;
    struct text index, plugins;
    uint64_t bytes, done_bytes;
};

/* ---- writing the relay log ---- */

static enum error_code next_file(struct replay *replay, struct error *err)
{
    uint64_t *starts = reallocarray(replay->starts, replay->files + 1, sizeof *starts);

    if (!starts)
        return error_set(err, ERR_NO_MEMORY, "no memory for the relay log");
    replay->starts = starts;
    starts[replay->files++] = replay->bytes;
    io_close(&replay->relay);
    replay->relay = openat(replay->scratch->directory, SPRINTF(RELAY ".%06u", replay->files),
                           O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (replay->relay < 0)
        return error_set(err, ERR_IO, "cannot write to %s: %s", replay->scratch->order->directory,
                         strerror(errno));
    return ERR_OK;
}

/* Pieces share files, for the server rewrites its index after each file. */
static enum error_code add_piece(struct replay *replay, const struct piece_head *head, int plain,
                                 struct error *err)
{
    uint64_t start, size;

    if (!replay->files || replay->bytes - replay->starts[replay->files - 1] >= PIECE_BYTES)
        TRY(next_file(replay, err));
    TRY(cut_piece(&replay->cut, head, plain, replay->relay, err));
    plugins_collect(&replay->plugins, head);
    start = replay->starts[replay->files - 1];
    size = (uint64_t)lseek(replay->relay, 0, SEEK_END);
    if (size && replay->bytes == start)
        text_add(&replay->index, RELAY ".%06u\n", replay->files);
    task_advance(start + size - replay->bytes);
    replay->bytes = start + size;
    return scratch_pause(replay->scratch, 0, err);
}

static enum error_code write_relay_log(struct replay *replay, struct feed *feed, struct error *err)
{
    struct piece_head head;
    enum error_code code;
    int plain;

    task_phase("fetching the log", replay->scratch->order->log_bytes);
    while ((code = feed_piece(feed, &head, &plain, err)) == ERR_OK && plain >= 0) {
        code = add_piece(replay, &head, plain, err);
        io_close(&plain);
        if (code != ERR_OK)
            break;
    }
    io_close(&replay->relay);
    return code == ERR_OK ? scratch_write(replay->scratch, RELAY ".index", &replay->index, err) : code;
}

/* ---- applying it ---- */

enum error_code replay_set_applied(struct scratch *scratch, const struct position *state, struct error *err)
{
    char text[POSITION_TEXT_BYTES];
    struct position newest;

    numbers_newest(state, &newest);
    position_format(&newest, text, sizeof text);
    return query_run(&scratch->sql, err, "SET GLOBAL gtid_slave_pos = '%s'", text);
}

static enum error_code read_applied(struct scratch *scratch, char text[POSITION_TEXT_BYTES],
                                    struct error *err)
{
    return query_text(&scratch->sql, text, POSITION_TEXT_BYTES, err,
                      "SELECT LEFT(REPLACE(@@global.%s, '\\n', ''), %zu)",
                      scratch->mariadb ? "gtid_slave_pos" : "gtid_executed", (size_t)POSITION_TEXT_BYTES - 1);
}

/* ERR_CORRUPT: the server holds more or less than the target. */
static enum error_code check_position(const struct replay *replay, struct error *err)
{
    struct scratch *scratch = replay->scratch;
    char text[POSITION_TEXT_BYTES];
    struct position now;

    TRY(read_applied(scratch, text, err));
    if (position_parse(text, &now) &&
        (scratch->mariadb ? numbers_level(&now, &replay->until)
                          : position_compare(&now, &replay->until) == POSITION_EQUAL))
        return ERR_OK;
    return error_set(err, ERR_CORRUPT, "the replay ended at %.200s instead of %s", text,
                     gtid_format(&replay->until).text);
}

static const char *column_value(MYSQL_RES *result, MYSQL_ROW row, const char *name)
{
    for (unsigned i = 0; row && i < mysql_num_fields(result); i++)
        if (row[i] && strcmp(mysql_fetch_field_direct(result, i)->name, name) == 0)
            return row[i];
    return "";
}

static void show_progress(struct replay *replay, const char *file, const char *offset)
{
    const char *dot = strrchr(file, '.');
    unsigned long number = dot ? strtoul(dot + 1, NULL, 10) : 0;
    uint64_t done =
        number >= 1 && number <= replay->files ? replay->starts[number - 1] + strtoull(offset, NULL, 10) : 0;

    if (done > replay->done_bytes) {
        task_advance(done - replay->done_bytes);
        replay->done_bytes = done;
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

static enum error_code check_applier(struct replay *replay, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(query_ask(&replay->scratch->sql, false, &result, err, "%s", replay->words->status));
    row = mysql_fetch_row(result);
    if (strcmp(
            column_value(result, row, replay->scratch->mariadb ? "Slave_SQL_Running" : "Replica_SQL_Running"),
            "Yes") != 0)
        code = explain_stop(replay->scratch, result, row, err);
    show_progress(replay, column_value(result, row, "Relay_Log_File"),
                  column_value(result, row, "Relay_Log_Pos"));
    mysql_free_result(result);
    return code;
}

/* One statement can take hours, so there is no timeout while any thread works. */
static enum error_code note_work(const struct replay *replay, uint64_t *busy_us, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = query_ask(&replay->scratch->sql, false, &result, err, "SHOW PROCESSLIST");

    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        const char *state = column_value(result, row, "State");

        if (strcmp(column_value(result, row, "User"), "system user") == 0 &&
            !strstr(state, "has read all relay log") && !strstr(state, "Waiting for work from") &&
            !strstr(state, "Waiting for an event from"))
            *busy_us = clock_now_us();
    }
    mysql_free_result(result);
    return code;
}

static enum error_code wait_for_target(struct replay *replay, struct error *err)
{
    uint64_t busy_us = clock_now_us();
    enum error_code code;

    while ((code = check_position(replay, err)) == ERR_CORRUPT && clock_now_us() < busy_us + IDLE_US) {
        code = scratch_pause(replay->scratch, POLL_US, err);
        if (code == ERR_OK)
            code = check_applier(replay, err);
        if (code == ERR_OK)
            code = note_work(replay, &busy_us, err);
        if (code != ERR_OK)
            break;
    }
    return code;
}

/* No copy has the rows of MEMORY tables, and the log may change them. */
static enum error_code allow_for_memory_tables(const struct replay *replay, struct error *err)
{
    struct query *sql = &replay->scratch->sql;
    char found[8];

    TRY(query_text(sql, found, sizeof found, err,
                   "SELECT 1 FROM information_schema.TABLES WHERE TABLE_SCHEMA NOT IN ('information_schema', "
                   "'performance_schema', 'sys') AND ENGINE = 'MEMORY' LIMIT 1"));
    return found[0] ? query_run(sql, err, "SET GLOBAL %s = IDEMPOTENT", replay->words->exec_mode) : ERR_OK;
}

/* A table that has lost its DATA DIRECTORY keeps a flag for it, and crashes MariaDB 10.11 when it is next rebuilt
 * in place. Copying it clears the flag. One that a prepared XA transaction has locked is skipped.
 * 11.8 would put a partition back into the live server's directory, whatever skip_symbolic_links says. */
static enum error_code adopt_outside_tables(struct scratch *scratch, struct error *err)
{
    static const char statement[] =
        "BEGIN NOT ATOMIC DECLARE CONTINUE HANDLER FOR 1205 DO 0; "
        "SET foreign_key_checks = 0, innodb_lock_wait_timeout = 1, system_versioning_alter_history = KEEP, "
        "sql_mode = 'NO_DIR_IN_CREATE'; "
        "FOR t IN (SELECT DISTINCT BINARY REPLACE(REPLACE(SUBSTRING_INDEX(NAME, '#', 1), "
        "'@0060', '@0060@0060'), '/', '@0060@002e@0060') AS name "
        "FROM information_schema.INNODB_SYS_TABLES WHERE FLAG & 64 AND NAME NOT RLIKE '/(#|FTS_0)') DO "
        "EXECUTE IMMEDIATE CONCAT('ALTER TABLE `', CONVERT(CONVERT(t.name USING filename) USING utf8mb4), "
        "'` FORCE, ALGORITHM = COPY'); "
        "END FOR; END";
    MYSQL *mysql = scratch->sql.mysql;
    enum error_code code = query_run(&scratch->sql, err, "SET NAMES utf8mb4");
    bool sent = code == ERR_OK && mysql_send_query(mysql, statement, strlen(statement)) == 0;

    while (sent && code == ERR_OK &&
           poll(&(struct pollfd){.fd = query_socket(&scratch->sql), .events = POLLIN}, 1, POLL_US / 1000) <=
               0)
        code = scratch_pause(scratch, 0, err);
    if (code == ERR_OK && (!sent || mysql_read_query_result(mysql)))
        return error_set(err, ERR_IO, "cannot rebuild the tables that had a DATA DIRECTORY: %s",
                         CONNECTION_ERROR(mysql));
    return code;
}

/* MySQL's position must have no holes, so empty transactions take their place. */
static enum error_code settle_skipped(struct replay *replay, struct error *err)
{
    struct scratch *scratch = replay->scratch;
    char id[ID_BYTES];

    for (const char *list = replay->cut.skip; ids_next(&list, id);) {
        if (!ids_have(replay->cut.skipped.data, id))
            return error_set(err, ERR_REFUSED, "the log between the copy and the target has no %s to skip",
                             id);
        if (!scratch->mariadb) {
            TRY(query_run(&scratch->sql, err, "SET gtid_next = %s", QUOTED(MYSQL_STRING, id)));
            TRY(query_run(&scratch->sql, err, "COMMIT"));
            TRY(query_run(&scratch->sql, err, "SET gtid_next = AUTOMATIC"));
        }
    }
    if (replay->cut.skip && scratch->mariadb) {
        replay->until = scratch->order->manifest->from;
        position_merge(&replay->until, &replay->cut.written);
    }
    return ERR_OK;
}

static enum error_code apply_relay_log(struct replay *replay, struct error *err)
{
    struct query *sql = &replay->scratch->sql;
    enum error_code code = plugins_install(sql, &replay->plugins, err);

    if (code == ERR_OK)
        code = allow_for_memory_tables(replay, err);
    task_phase("replaying the log", replay->bytes);
    if (code == ERR_OK)
        code = query_run(sql, err, "%s", replay->words->attach);
    if (code == ERR_OK)
        code = query_run(sql, err, "%s", replay->words->start);
    if (code == ERR_OK)
        code = wait_for_target(replay, err);
    if (code == ERR_OK)
        code = query_run(sql, err, "%s", replay->words->stop);
    return code == ERR_OK ? query_run(sql, err, "%s", replay->words->forget) : code;
}

enum error_code replay_log(struct scratch *scratch, struct feed *feed, struct error *err)
{
    const struct restore_order *order = scratch->order;
    struct replay replay = {
        .scratch = scratch,
        .words = scratch->mariadb ? &mariadb_words : &mysql_words,
        .cut = {.from = order->manifest->from, .until = &order->until, .skip = order->skip},
        .until = order->until,
        .relay = -1};
    enum error_code code;

    if (scratch->mariadb) /* MySQL itself skips what it has */
        numbers_held(&order->manifest->from, &order->until, &replay.cut.from);
    code = write_relay_log(&replay, feed, err);
    if (code == ERR_OK) {
        task_phase("starting the server", 0);
        code = scratch_connect(scratch, err);
    }
    if (code == ERR_OK) /* a clone remembers its donor's source */
        code = scratch->mariadb ? replay_set_applied(scratch, &order->manifest->from, err)
                                : query_run(&scratch->sql, err, "%s", mysql_words.forget);
    if (code == ERR_OK && scratch->mariadb)
        code = adopt_outside_tables(scratch, err);
    if (code == ERR_OK)
        code = settle_skipped(&replay, err);
    if (code == ERR_OK && replay.cut.transactions)
        code = apply_relay_log(&replay, err);
    if (code == ERR_OK && scratch->mariadb) /* those that were locked */
        code = adopt_outside_tables(scratch, err);
    if (code == ERR_OK)
        code = check_position(&replay, err);
    if (code == ERR_IO && scratch->sql.last_errno) { /* if the server has died, it knows why */
        struct error why;

        if (scratch_pause(scratch, CRASH_US, &why) == ERR_IO)
            *err = why;
    }
    free(replay.starts);
    text_free(&replay.index);
    text_free(&replay.plugins);
    text_free(&replay.cut.skipped);
    return code;
}
