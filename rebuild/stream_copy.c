#include "rebuild/stream_copy.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/private.h"
#include "rebuild/chunks.h"
#include "rebuild/server.h"

#define SPARE_BYTES (64ull << 20)

static enum error_code wait_for_stream(void *context, int fd, short events, struct error *err)
{
    return rebuild_run_wait(context, fd, events, err);
}

/* While the cluster's key is being replaced, the donor may have dropped the old one already. */
static enum error_code dial_with_any_key(const char *address, const struct group_settings *group,
                                         const struct net_stream_waiter *waiter, struct net_stream **stream,
                                         struct error *err)
{
    enum error_code code = ERR_REFUSED;

    for (unsigned i = 0; i < group->keyring.count && code == ERR_REFUSED; i++)
        code = net_stream_dial(address, group->cluster, group->keyring.keys[i], waiter, stream, err);
    return code;
}

static enum error_code dial_donor(struct receive *receive, const struct net_stream_waiter *waiter,
                                  struct net_stream **stream, uint64_t *total_bytes, struct error *err)
{
    const struct group_settings *group = &receive->run->settings->group;
    struct rebuild_line want = {.verb = REBUILD_WANT}, offer;
    struct words words = {0};
    enum error_code code;

    rebuild_run_report(&want);
    code = rebuild_run_ask(receive->run, &offer, &words, err);
    if (code == ERR_OK && (offer.verb != REBUILD_OFFER || !offer.address[0]))
        code = error_set(err, ERR_REFUSED, "the donor's agent: %s",
                         offer.why && offer.why[0] ? offer.why : "no offer");
    if (code == ERR_OK)
        code = dial_with_any_key(offer.address, group, waiter, stream, err);
    if (code == ERR_OK && (code = chunks_ask(*stream, offer.token, total_bytes, err)) != ERR_OK) {
        net_stream_free(*stream);
        *stream = NULL;
    }
    words_free(&words);
    return code;
}

/* The new files lie beside the old ones for a while. */
static enum error_code check_space(const struct receive *receive, const char *directory, uint64_t total_bytes,
                                   struct error *err)
{
    struct statvfs space;
    uint64_t free_bytes, needed = total_bytes + total_bytes / 10 + SPARE_BYTES;

    /* What an earlier one has left there is removed first, and how much that is only the command can see. */
    if (!directory[0] || receive->unfinished)
        return ERR_OK;
    if (statvfs(directory, &space) != 0)
        return ERR_OK; /* the command itself sees it then */
    free_bytes = (uint64_t)space.f_bavail * space.f_frsize;
    if (free_bytes >= needed)
        return ERR_OK;
    return error_set(err, ERR_IO,
                     "%s has %llu MB free, and the copy needs about %llu MB in addition to the old data; "
                     "make room and try again",
                     directory, (unsigned long long)(free_bytes >> 20), (unsigned long long)(needed >> 20));
}

/* ---- the command ---- */

static void hear_line(void *context, const char *line)
{
    struct stream_taker *taker = context;

    rebuild_run_lives(taker->run);
    if (strcmp(line, "swapping") == 0)
        taker->swapping = true;
    else if (strncmp(line, "directory ", 10) == 0)
        snprintf(taker->directory, sizeof taker->directory, "%s", line + 10);
    else if (strncmp(line, "log ", 4) == 0)
        sscanf(line + 4, "%255[A-Za-z0-9._-] %llu", taker->log_file, &taker->log_offset);
    else if (strncmp(line, "position ", 9) == 0)
        snprintf(taker->position, sizeof taker->position, "%s", line + 9);
    else if (strncmp(line, "failed ", 7) == 0)
        snprintf(taker->why, sizeof taker->why, "%s", line + 7);
}

static enum error_code check_directory(const char *runs_in, const struct stream_taker *taker,
                                       struct error *err)
{
    struct error why;

    if (server_check_directory(runs_in, taker->directory, &why) == ERR_OK)
        return ERR_OK;
    return error_set(
        err, why.code,
        "%s; set datadir to its real path in the server's option files, or give mariadb-receive --datadir=",
        why.text);
}

static enum error_code feed_command(struct rebuild_run *run, struct stream_taker *taker, const char *data,
                                    size_t size, struct error *err)
{
    while (size > 0) {
        ssize_t n = write(taker->command.in, data, size);
        if (n > 0) {
            data += n;
            size -= (size_t)n;
        } else if (errno == EAGAIN) {
            TRY(rebuild_run_wait(run, taker->command.in, POLLOUT, err));
        } else if (errno != EINTR) {
            taker->stopped_reading = true;
            return error_set(err, ERR_IO, "rebuild.receive stopped reading the copy: %s", strerror(errno));
        }
    }
    return ERR_OK;
}

static enum error_code pump_copy(struct rebuild_run *run, struct net_stream *stream, uint64_t total_bytes,
                                 struct stream_taker *taker, struct error *err)
{
    char *chunk = malloc(CHUNK_BYTES_MAX);
    uint64_t done = 0;
    size_t got = 1;
    bool checked = false;
    enum error_code code = chunk ? ERR_OK : error_set(err, ERR_NO_MEMORY, "no memory for the copy");

    while (code == ERR_OK && got > 0) {
        code = chunks_read(stream, chunk, CHUNK_BYTES_MAX, &got, err);
        if (code != ERR_OK || got == 0)
            break;
        code = feed_command(run, taker, chunk, got, err);
        done += got;
        rebuild_run_progress(run, done, total_bytes > done ? total_bytes : done);
        while (run_read(&taker->command))
            continue;
        if (code == ERR_OK && !checked && taker->directory[0]) {
            code = check_directory(taker->runs_in, taker, err);
            checked = true;
        }
    }
    free(chunk);
    return code;
}

/* First the end of its standard output, then its own. */
static enum error_code await_command(struct rebuild_run *run, struct run *command, struct error *err)
{
    while (!command->out_ended) {
        TRY(rebuild_run_wait(run, command->out, POLLIN, err));
        run_read(command);
    }
    return rebuild_run_wait_for_child(run, command, UINT64_MAX, err);
}

static enum error_code explain_failure(const struct stream_taker *taker, struct error *err)
{
    const struct run_result *result = &taker->command.result;

    if (taker->why[0])
        return error_set(err, ERR_IO, "the copy cannot be put in place: %s", taker->why);
    return error_set(err, ERR_IO, "the copy cannot be put in place: rebuild.receive %s: %s",
                     result->status != 0 ? result->how : "reported no position", PRIVATE(result->cause));
}

static enum error_code take_copy(struct receive *receive, struct net_stream *stream, uint64_t total_bytes,
                                 struct stream_taker *taker, struct error *err)
{
    struct rebuild_run *run = receive->run;
    enum error_code sent, code = rebuild_run_start_receive(run, &taker->command, hear_line, taker, err);

    if (code != ERR_OK)
        return code;
    code = chunks_go(stream, err);
    if (code == ERR_OK)
        code = pump_copy(run, stream, total_bytes, taker, err);
    sent = code;
    if (sent == ERR_OK) {
        chunks_read_unchecked(stream, receive->unchecked);
        io_close(&taker->command.in);
        rebuild_run_phase(run, "preparing");
    }
    /* the command's own explanation of why it stopped reading takes precedence */
    if (sent == ERR_OK || taker->stopped_reading) {
        code = await_command(run, &taker->command, err);
        if (code == ERR_OK && (taker->command.result.status != 0 || !taker->position[0] || sent != ERR_OK))
            code = explain_failure(taker, err);
        taker->unsettled = sent == ERR_OK && taker->command.child.pid > 0;
    }
    run_stop(&taker->command);
    return code;
}

/* ---- the course ---- */

static enum error_code finish_copy(struct receive *receive, const struct stream_copy_kind *kind,
                                   const struct stream_taker *taker, struct error *err)
{
    char runs_in[DB_PATH_BYTES];
    enum error_code code;

    rebuild_run_phase(receive->run, "starting");
    code = server_start(receive->run, receive->own, err);
    if (code == ERR_REFUSED)
        return error_prefix(err, "after the copy, the donor's accounts apply here too: give the agent's "
                                 "account the same password on all nodes");
    TRY(code);
    TRY(kind->data_folder(receive->own, runs_in, sizeof runs_in, err));
    TRY(check_directory(runs_in, taker, err));
    return kind->settle(receive, taker, err);
}

/* What was there is there again; only the marker may stay. But what an earlier rebuild has left half-made is
 * no database yet. */
static void restore_old_server(struct receive *receive, const struct stream_taker *taker)
{
    struct error err;

    rebuild_run_clean_up(receive->run);
    if (taker->swapping || taker->unsettled || receive->unfinished) {
        log_error("the copy %s being put in place when that failed; this node has no database until it is "
                  "rebuilt",
                  taker->swapping ? "was" : "may have been");
        return;
    }
    if (receive_unmark(receive, &err) != ERR_OK || server_start(receive->run, receive->own, &err) != ERR_OK)
        log_error("%s", err.text);
}

enum error_code stream_copy(struct receive *receive, const struct stream_copy_kind *kind, struct error *err)
{
    struct rebuild_run *run = receive->run;
    struct net_stream_waiter waiter = {.wait = wait_for_stream, .context = run};
    struct net_stream *stream = NULL;
    struct stream_taker taker = {.run = run, .began_us = clock_now_us()};
    uint64_t total_bytes = 0;
    bool stopped = false;
    enum error_code code;

    code = dial_donor(receive, &waiter, &stream, &total_bytes, err);
    if (code == ERR_OK && receive->kind->is_connected(receive->own))
        code = kind->data_folder(receive->own, taker.runs_in, sizeof taker.runs_in, err);
    if (code == ERR_OK)
        code = check_space(receive, taker.runs_in, total_bytes, err);
    if (code == ERR_OK)
        code = receive_recheck(receive, err);
    if (code == ERR_OK) {
        rebuild_run_phase(run, "copying");
        stopped = true;
        code = server_stop(run, receive->own, err);
    }
    if (code == ERR_OK)
        code = receive_mark(receive, err);
    if (code == ERR_OK)
        code = take_copy(receive, stream, total_bytes, &taker, err);
    net_stream_free(stream);
    if (code == ERR_OK)
        code = finish_copy(receive, kind, &taker, err);
    else if (stopped)
        restore_old_server(receive, &taker);
    return code;
}
