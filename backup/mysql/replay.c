/* Pieces are cut into the next batch while the server starts, and then while it applies the batch before. Only the
 * end of the feed ends a replay, however long the applier has had nothing to do. */
#include "backup/mysql/replay.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/mysql/applier.h"
#include "backup/mysql/cut.h"
#include "backup/mysql/numbers.h"
#include "backup/mysql/plugins.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"

#define BATCH SCRATCH_FOLDER "/batch"
#define BATCH_BYTES (256u << 20) /* then the fetch waits for the applier */
#define BATCH_US 1000000u        /* between batches that are not full, since each restarts the applier */
#define POLL_US 50000u
#define CRASH_US 5000000u

struct replay {
    struct scratch *scratch;
    struct applier applier;
    struct cut cut;
    struct position until;    /* where the server ends */
    struct position gathered; /* where it is after the batch */
    int batch;                /* -1: none is begun */
    uint64_t batch_bytes;
    struct text plugins;
    size_t installed_bytes; /* of that list */
    uint64_t looked_us, given_us;
};

/* ---- preparing the server ---- */

enum error_code replay_set_applied(struct scratch *scratch, const struct position *state, struct error *err)
{
    char text[QUERY_TEXT_BYTES / 2];
    struct position newest;

    numbers_newest(state, &newest);
    position_format(&newest, text, sizeof text);
    return query_run(&scratch->sql, err, "SET GLOBAL gtid_slave_pos = '%s'", text);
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
static enum error_code fill_skipped(struct scratch *scratch, struct error *err)
{
    char id[ID_BYTES];

    for (const char *list = scratch->order->skip; ids_next(&list, id);) {
        TRY(query_run(&scratch->sql, err, "SET gtid_next = %s", QUOTED(MYSQL_STRING, id)));
        TRY(query_run(&scratch->sql, err, "COMMIT"));
        TRY(query_run(&scratch->sql, err, "SET gtid_next = AUTOMATIC"));
    }
    return ERR_OK;
}

static enum error_code prepare_server(struct scratch *scratch, struct error *err)
{
    if (scratch->mariadb) {
        TRY(replay_set_applied(scratch, &scratch->order->manifest->from, err));
        TRY(adopt_outside_tables(scratch, err));
    } else {
        TRY(query_run(&scratch->sql, err, "RESET REPLICA ALL")); /* a clone remembers its donor's source */
        TRY(fill_skipped(scratch, err));
    }
    task_phase("replaying the log", scratch->order->log_bytes);
    return ERR_OK;
}

/* ---- batches ---- */

static enum error_code add_piece(struct replay *replay, const struct piece_head *head, int plain,
                                 struct error *err)
{
    const struct restore_order *order = replay->scratch->order;

    if (replay->batch < 0 && (replay->batch = openat(replay->scratch->directory, BATCH,
                                                     O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600)) < 0)
        return error_set(err, ERR_IO, "cannot write to %s: %s", order->directory, strerror(errno));
    TRY(cut_piece(&replay->cut, head, plain, replay->batch, err));
    replay->batch_bytes = (uint64_t)lseek(replay->batch, 0, SEEK_END);
    plugins_collect(&replay->plugins, head);
    if (replay->scratch->mariadb)
        position_merge(&replay->gathered, &replay->cut.written);
    else
        replay->gathered = position_contains(&order->until, &head->to) ? head->to : order->until;
    return ERR_OK;
}

static enum error_code install_new_plugins(struct replay *replay, struct error *err)
{
    size_t from = replay->installed_bytes;

    if (from == replay->plugins.size)
        return ERR_OK;
    replay->installed_bytes = replay->plugins.size;
    return plugins_install(&replay->scratch->sql, &(struct text){.data = replay->plugins.data + from}, err);
}

/* Waits until the server can take it. */
static enum error_code give_batch(struct replay *replay, struct error *err)
{
    uint64_t bytes = replay->batch_bytes;

    if (!replay->scratch->sql.mysql) {
        TRY(scratch_connect(replay->scratch, err));
        TRY(prepare_server(replay->scratch, err));
    }
    TRY(applier_wait(&replay->applier, err));
    if (replay->cut.transactions)
        TRY(install_new_plugins(replay, err));
    if (!bytes)
        return ERR_OK;
    io_close(&replay->batch);
    replay->batch_bytes = 0;
    replay->given_us = clock_now_us();
    return applier_give(&replay->applier, BATCH, bytes, &replay->gathered, err);
}

/* Keeps the server at work, without waiting for it. */
static enum error_code tend_server(void *context, struct error *err)
{
    struct replay *replay = context;
    struct scratch *scratch = replay->scratch;

    if (clock_now_us() < replay->looked_us + POLL_US)
        return ERR_OK;
    TRY(scratch_pause(scratch, 0, err));
    if (!scratch->sql.mysql) {
        TRY(scratch_try_to_connect(scratch, err));
        if (scratch->sql.mysql)
            TRY(prepare_server(scratch, err));
    }
    TRY(applier_look(&replay->applier, err));
    replay->looked_us = clock_now_us();
    if (!scratch->sql.mysql || replay->applier.busy || replay->looked_us < replay->given_us + BATCH_US)
        return ERR_OK;
    return give_batch(replay, err);
}

static enum error_code take_pieces(struct replay *replay, struct feed *feed, struct error *err)
{
    for (;;) {
        struct piece_head head;
        enum error_code code;
        int plain;

        TRY(feed_piece(feed, &head, &plain, tend_server, replay, err));
        if (plain < 0)
            return ERR_OK;
        code = add_piece(replay, &head, plain, err);
        io_close(&plain);
        TRY(code);
        TRY(replay->batch_bytes < BATCH_BYTES ? tend_server(replay, err) : give_batch(replay, err));
    }
}

static enum error_code settle_skipped(struct replay *replay, struct error *err)
{
    const char *skip = replay->scratch->order->skip;
    char id[ID_BYTES];

    for (const char *list = skip; ids_next(&list, id);)
        if (!ids_have(replay->cut.skipped.data, id))
            return error_set(err, ERR_REFUSED, "the log between the copy and the target has no %s to skip",
                             id);
    if (skip && replay->scratch->mariadb)
        replay->until = replay->gathered;
    return ERR_OK;
}

static enum error_code replay_feed(struct replay *replay, struct feed *feed, struct error *err)
{
    task_phase("starting the server", 0);
    TRY(take_pieces(replay, feed, err));
    TRY(settle_skipped(replay, err));
    TRY(give_batch(replay, err));
    TRY(applier_finish(&replay->applier, err));
    if (replay->scratch->mariadb) /* those that were locked */
        TRY(adopt_outside_tables(replay->scratch, err));
    return applier_check_position(&replay->applier, err);
}

enum error_code replay_log(struct scratch *scratch, struct feed *feed, struct error *err)
{
    const struct restore_order *order = scratch->order;
    /* The cut notes what it has written only if it has a list to skip. */
    struct replay replay = {
        .scratch = scratch,
        .applier = {.scratch = scratch, .until = &replay.until},
        .cut = {.from = order->manifest->from, .until = &order->until, .skip = order->skip ?: ""},
        .until = order->until,
        .gathered = order->manifest->from,
        .batch = -1};
    enum error_code code;

    if (scratch->mariadb) /* MySQL itself skips what it has */
        numbers_held(&order->manifest->from, &order->until, &replay.cut.from);
    code = replay_feed(&replay, feed, err);
    if (code == ERR_IO && scratch->sql.last_errno) { /* if the server has died, it knows why */
        struct error why;

        if (scratch_pause(scratch, CRASH_US, &why) == ERR_IO)
            *err = why;
    }
    io_close(&replay.batch);
    text_free(&replay.plugins);
    text_free(&replay.cut.skipped);
    return code;
}
