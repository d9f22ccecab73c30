#include "rebuild/rebuild_run.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"

#define REPORT_US 200000u

static enum error_code cancelled_error(struct error *err)
{
    return error_set(err, ERR_BUSY, "cancelled");
}

/* Takes what the agent has sent. */
static void take_input(struct rebuild_run *run)
{
    char bytes[4096];
    ssize_t got = read(STDIN_FILENO, bytes, sizeof bytes);

    if (got > 0)
        text_add_bytes(&run->input, bytes, (size_t)got);
    if (got == 0 || (got < 0 && errno != EINTR && errno != EAGAIN) || run->input.failed ||
        run->input.size > REBUILD_LINE_BYTES_MAX)
        run->cancelled = true;
}

enum error_code rebuild_run_wait_until(struct rebuild_run *run, int fd, short events, uint64_t until_us,
                                       bool *ready, struct error *err)
{
    uint64_t limit_us = (uint64_t)run->settings->rebuild.timeout_s * 1000000u;

    *ready = false;
    while (!run->cancelled || run->cleaning) {
        struct pollfd fds[2] = {{.fd = run->cleaning ? -1 : STDIN_FILENO, .events = POLLIN},
                                {.fd = fd, .events = events}};
        uint64_t now_us = clock_now_us(), end_us = run->progress_us + limit_us;
        uint64_t next_us = until_us < end_us ? until_us : end_us;
        int ms = now_us >= next_us ? 0 : (int)((next_us - now_us + 999) / 1000);

        if (poll(fds, 2, ms) < 0 && errno != EINTR)
            return error_set(err, ERR_IO, "poll: %s", strerror(errno));
        if (fds[0].revents)
            take_input(run);
        if (run->cancelled && !run->cleaning)
            break;
        if (fd >= 0 && fds[1].revents) {
            *ready = true;
            return ERR_OK;
        }
        now_us = clock_now_us();
        if (now_us >= end_us)
            return error_set(err, ERR_TIMEOUT, "no progress for %u s (rebuild.timeout_s)",
                             run->settings->rebuild.timeout_s);
        if (now_us >= until_us)
            return ERR_OK;
    }
    return cancelled_error(err);
}

enum error_code rebuild_run_wait(struct rebuild_run *run, int fd, short events, struct error *err)
{
    bool ready;

    return rebuild_run_wait_until(run, fd, events, UINT64_MAX, &ready, err);
}

enum error_code rebuild_run_wait_for_child(struct rebuild_run *run, struct run *child, uint64_t until_us,
                                           struct error *err)
{
    bool ready;

    TRY(rebuild_run_wait_until(run, child->child.pidfd, POLLIN, until_us, &ready, err));
    return ready && run_poll(child, 0) ? ERR_OK : error_set(err, ERR_TIMEOUT, "timed out");
}

enum error_code rebuild_run_pause(struct rebuild_run *run, uint64_t us, struct error *err)
{
    bool ready;

    return rebuild_run_wait_until(run, -1, 0, clock_now_us() + us, &ready, err);
}

enum error_code rebuild_run_check(struct rebuild_run *run, struct error *err)
{
    return rebuild_run_pause(run, 0, err);
}

enum error_code rebuild_run_ask(struct rebuild_run *run, struct rebuild_line *line, struct words *words,
                                struct error *err)
{
    char *end;

    while (!(end = run->input.size ? memchr(run->input.data, '\n', run->input.size) : NULL)) {
        bool ready;

        TRY(rebuild_run_wait_until(run, STDIN_FILENO, POLLIN, UINT64_MAX, &ready, err));
    }
    *end = '\0';
    rebuild_line_read(line, words, run->input.data);
    run->input.size -= (size_t)(end + 1 - run->input.data);
    memmove(run->input.data, end + 1, run->input.size + 1);
    rebuild_run_lives(run);
    return ERR_OK;
}

enum error_code rebuild_run_begin(struct rebuild_run *run, const struct rebuild_run_settings *settings,
                                  struct error *err)
{
    enum error_code code;

    *run = (struct rebuild_run){.settings = settings, .kind = run->kind, .progress_us = clock_now_us()};
    code = rebuild_run_ask(run, &run->order, &run->order_words, err);
    if (code == ERR_BUSY)
        error_set(err, ERR_BUSY, "no request on standard input; this program is started by mha4rdb-agent");
    run->rate_mb = run->order.rate_mb ? run->order.rate_mb : settings->rebuild.rate_mb;
    return code;
}

void rebuild_run_end(struct rebuild_run *run)
{
    words_free(&run->order_words);
    text_free(&run->input);
}

void rebuild_run_clean_up(struct rebuild_run *run)
{
    run->cleaning = true;
    rebuild_run_lives(run);
}

int rebuild_run_open_log(const struct rebuild_run *run, const char *name, struct error *err)
{
    char path[1024];
    int fd;

    snprintf(path, sizeof path, "%s/%s", run->settings->data_dir, name);
    fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
    return fd;
}

enum error_code rebuild_run_start_receive(const struct rebuild_run *run, struct run *command,
                                          void (*on_line)(void *context, const char *line), void *context,
                                          struct error *err)
{
    struct run_order order = {.argv = ARGV_SHELL(run->settings->rebuild.receive),
                              .in = RUN_PIPE,
                              .out = RUN_PIPE,
                              .err = RUN_KEPT,
                              .kept_file = rebuild_run_open_log(run, REBUILD_LOG_FILE, err),
                              .on_line = on_line,
                              .context = context};
    enum error_code code = order.kept_file < 0 ? ERR_IO : run_start(command, &order, err);

    io_close(&order.kept_file);
    return code;
}

void rebuild_run_report(const struct rebuild_line *line)
{
    struct text text = {0};
    size_t done = 0;

    rebuild_line_write(&text, line);
    while (!text.failed && done < text.size) {
        ssize_t n = write(STDOUT_FILENO, text.data + done, text.size - done);
        if (n < 0 && errno != EINTR)
            break; /* the agent has gone: standard input says so too */
        done += n > 0 ? (size_t)n : 0;
    }
    text_free(&text);
}

void rebuild_run_phase(struct rebuild_run *run, const char *name)
{
    struct rebuild_line line = {.verb = REBUILD_PHASE, .name = name};

    log_info("%s", name);
    run->done_bytes = 0;
    run->told_us = 0;
    rebuild_run_lives(run);
    rebuild_run_report(&line);
}

void rebuild_run_progress(struct rebuild_run *run, uint64_t done_bytes, uint64_t total_bytes)
{
    struct rebuild_line line = {
        .verb = REBUILD_PROGRESS, .done_bytes = done_bytes, .total_bytes = total_bytes};
    uint64_t now_us = clock_now_us();

    if (done_bytes == run->done_bytes)
        return;
    run->done_bytes = done_bytes;
    run->progress_us = now_us;
    if (now_us < run->told_us + REPORT_US)
        return;
    run->told_us = now_us;
    rebuild_run_report(&line);
}

void rebuild_run_lives(struct rebuild_run *run)
{
    run->progress_us = clock_now_us();
}
