#include "backup/mysql/pump.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/tool.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/io.h"
#include "db/mysql/query.h"
#include "db/space.h"

#define BLOCK_BYTES (256u << 10)
#define SPOOL_BYTES (1u << 30)
#define LOOK_MS 200
#define LOOK_READ_S 2u
#define STANDSTILL_S 10u
#define RIVAL_S 3 /* longer than the agent's tests for a lock take */

struct pump {
    const struct backup_settings *settings;
    struct child producer;
    pthread_t thread;
    int in, out, spool;
    uint64_t capacity, head, tail; /* the spool is a ring; `head` and `tail` only grow */
    size_t sent, size;             /* of `block`, which comes before the spool */
    struct query sql;
    bool waiting, writable; /* a session waits for the lock; the server takes writes */
    uint64_t looked_us, moved_us;
    struct error err;
    char block[BLOCK_BYTES], spare[BLOCK_BYTES];
};

/* Under the backup's lock Galera is paused, and whoever waits for it shows no state that says so. */
static bool pauses_galera(struct pump *pump)
{
    struct error ignored;
    char paused[8];

    return pump->settings->database.kind->galera &&
           query_run(&pump->sql, &ignored, "SET wsrep_sync_wait = 0") == ERR_OK &&
           query_text(&pump->sql, paused, sizeof paused, &ignored,
                      "SELECT VARIABLE_VALUE > @@wsrep_desync FROM information_schema.GLOBAL_STATUS "
                      "WHERE VARIABLE_NAME = 'wsrep_desync_count'") == ERR_OK &&
           paused[0] == '1';
}

/* Without an answer, the last one stands. */
static void observe_server(struct pump *pump)
{
    enum { TIME = 5, STATE, INFO };
    MYSQL_RES *result;
    MYSQL_ROW row;
    struct error ignored;
    char closed[32];
    bool paused;

    if (!query_is_connected(&pump->sql) &&
        query_connect_own(&pump->sql, &pump->settings->database, LOOK_READ_S, &ignored) != ERR_OK)
        return;
    paused = pauses_galera(pump);
    if (query_ask(&pump->sql, false, &result, &ignored, "SHOW PROCESSLIST") != ERR_OK) {
        query_close(&pump->sql);
        return;
    }
    pump->waiting = paused;
    while ((row = mysql_fetch_row(result))) {
        if (!text_after(row[STATE], "Waiting for backup lock"))
            continue;
        pump->waiting |= !text_after(row[INFO], "BACKUP STAGE");
        if (text_after(row[INFO], "BACKUP STAGE START") && row[TIME] &&
            strtol(row[TIME], NULL, 10) >= RIVAL_S)
            error_set(&pump->err, ERR_REFUSED,
                      "the copy gave way: a rebuild, another backup or a long statement needs the server's "
                      "backup lock");
    }
    mysql_free_result(result);
    if (pump->waiting &&
        query_text(&pump->sql, closed, sizeof closed, &ignored, "SELECT @@global.read_only") == ERR_OK)
        pump->writable = strcmp(closed, "0") == 0 || strcmp(closed, "OFF") == 0;
}

static bool is_full(const struct pump *pump)
{
    return pump->tail - pump->head == pump->capacity;
}

static bool is_empty(const struct pump *pump)
{
    return pump->head == pump->tail && pump->sent == pump->size;
}

static void check_lock_wait(struct pump *pump)
{
    if (pump->in < 0 || clock_now_us() < pump->looked_us + MS_TO_US(LOOK_MS))
        return;
    observe_server(pump);
    pump->looked_us = clock_now_us();
    if (!pump->waiting)
        pump->moved_us = pump->looked_us;
    else if ((pump->writable && is_full(pump)) || pump->looked_us > pump->moved_us + STANDSTILL_S * 1000000u)
        error_set(&pump->err, ERR_TIMEOUT,
                  "the copy was stopped because writes were waiting for its lock, and %s",
                  is_full(pump) ? "the repository did not keep up" : "mariadb-backup sent nothing");
}

/* How much of `most` can be moved at once at that place of the ring. */
static size_t movable_bytes(const struct pump *pump, uint64_t at, uint64_t most)
{
    return MIN(MIN(most, BLOCK_BYTES), pump->capacity - at % pump->capacity);
}

static void spool_failed(struct pump *pump, ssize_t done)
{
    error_set(&pump->err, ERR_IO, "cannot buffer the copy in %s: %s", pump->settings->state_dir,
              strerror(done < 0 ? errno : ENOSPC));
}

static void read_input(struct pump *pump)
{
    bool direct = is_empty(pump);
    ssize_t done,
        got = direct ? read(pump->in, pump->block, BLOCK_BYTES)
                     : read(pump->in, pump->spare,
                            movable_bytes(pump, pump->tail, pump->capacity - (pump->tail - pump->head)));

    pump->moved_us = clock_now_us();
    if (got <= 0) {
        io_close(&pump->in);
    } else if (direct) {
        pump->sent = 0;
        pump->size = (size_t)got;
    } else if ((done = pwrite(pump->spool, pump->spare, (size_t)got, (off_t)(pump->tail % pump->capacity))) ==
               got) {
        pump->tail += (size_t)got;
    } else {
        spool_failed(pump, done);
    }
}

static void write_output(struct pump *pump)
{
    ssize_t done;

    if (pump->sent == pump->size) {
        done = pread(pump->spool, pump->block, movable_bytes(pump, pump->head, pump->tail - pump->head),
                     (off_t)(pump->head % pump->capacity));
        if (done <= 0) {
            spool_failed(pump, done);
            return;
        }
        pump->sent = 0;
        pump->size = (size_t)done;
        pump->head += pump->size;
    }
    done = write(pump->out, pump->block + pump->sent, pump->size - pump->sent);
    if (done > 0)
        pump->sent += (size_t)done;
}

static void *run_pump(void *context)
{
    struct pump *pump = context;
    sigset_t all;

    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL);
    while (pump->err.code == ERR_OK && (pump->in >= 0 || !is_empty(pump))) {
        bool takes = is_empty(pump) || (pump->waiting && !is_full(pump));
        struct pollfd fds[] = {{.fd = takes ? pump->in : -1, .events = POLLIN},
                               {.fd = pump->out, .events = is_empty(pump) ? 0 : POLLOUT}};

        poll(fds, 2, LOOK_MS);
        if (fds[1].revents & POLLERR)
            break;
        if (fds[1].revents)
            write_output(pump);
        if (fds[0].revents)
            read_input(pump);
        check_lock_wait(pump);
    }
    if (pump->in >= 0)
        child_kill(&pump->producer);
    io_close(&pump->in);
    io_close(&pump->out);
    query_close(&pump->sql);
    mysql_thread_end();
    return NULL;
}

enum error_code pump_start(const struct backup_settings *settings, const struct child *producer, int *stream,
                           struct pump **out, struct error *err)
{
    struct pump *pump = calloc(1, sizeof *pump);
    int ends[2] = {-1, -1};
    enum error_code code;

    if (!pump)
        return error_set(err, ERR_NO_MEMORY, "no memory for the copy");
    pump->settings = settings;
    pump->producer = *producer;
    pump->moved_us = clock_now_us();
    /* The agent's log is probably on the same disk. */
    pump->capacity = MIN(SPOOL_BYTES, space_free_bytes(settings->state_dir) / 4);
    pump->spool = file_open_scratch(settings->state_dir);
    if (pump->spool < 0)
        code = error_set(err, ERR_IO, "cannot write to %s: %s", settings->state_dir, strerror(errno));
    else
        code = tool_pipe(ends, err);
    pump->in = *stream;
    pump->out = ends[1];
    if (code == ERR_OK && (fcntl(pump->out, F_SETFL, O_NONBLOCK) != 0 ||
                           pthread_create(&pump->thread, NULL, run_pump, pump) != 0))
        code = error_set(err, ERR_NO_MEMORY, "no thread for the copy");
    if (code != ERR_OK) {
        io_close(&ends[0]);
        io_close(&ends[1]);
        io_close(&pump->spool);
        free(pump);
        return code;
    }
    *stream = ends[0];
    *out = pump;
    return ERR_OK;
}

enum error_code pump_finish(struct pump *pump, struct error *err)
{
    enum error_code code;

    if (!pump)
        return ERR_OK;
    pthread_join(pump->thread, NULL);
    code = pump->err.code;
    if (code != ERR_OK)
        *err = pump->err;
    io_close(&pump->spool);
    free(pump);
    return code;
}
