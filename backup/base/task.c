#include "backup/base/task.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"

#define SHOW_EVERY_US 1000000u
#define PRINT_EVERY_US 10000000u /* where lines cannot be overwritten */

static const int ending_signals[] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t cancelled;

static struct {
    struct progress now;
    uint64_t began_us, shown_us;
    void (*show)(const struct progress *progress);
    void (*divert)(uint64_t bytes);
} phase;

static void cancel_task(int number)
{
    (void)number;
    cancelled = 1;
}

void task_begin(void)
{
    struct sigaction action = {.sa_handler = cancel_task}, before;

    cancelled = 0;
    phase.divert = NULL;
    for (unsigned i = 0; i < sizeof ending_signals / sizeof ending_signals[0]; i++) {
        sigaction(ending_signals[i], &action, &before);
        if (ending_signals[i] == SIGHUP && before.sa_handler == SIG_IGN) /* nohup */
            sigaction(SIGHUP, &before, NULL);
    }
    signal(SIGPIPE, SIG_IGN);
}

enum error_code task_check(struct error *err)
{
    return cancelled ? error_set(err, ERR_BUSY, "interrupted") : ERR_OK;
}

void task_clean_up(void)
{
    cancelled = 0;
}

enum error_code task_poll(struct pollfd *fds, unsigned count, uint64_t until_us, struct error *err)
{
    sigset_t ending, usual;
    int ready = -1, problem = EINTR;

    sigemptyset(&ending);
    for (unsigned i = 0; i < sizeof ending_signals / sizeof ending_signals[0]; i++)
        sigaddset(&ending, ending_signals[i]);
    sigprocmask(SIG_BLOCK, &ending, &usual); /* or one could arrive between the check and the wait */
    while (!cancelled && ready < 0 && problem == EINTR) {
        uint64_t now_us = clock_now_us(), left_us = until_us > now_us ? until_us - now_us : 0;
        struct timespec left = {(time_t)(left_us / 1000000), (long)(left_us % 1000000 * 1000)};

        ready = ppoll(fds, count, until_us == TASK_FOR_EVER ? NULL : &left, &usual);
        problem = errno;
    }
    sigprocmask(SIG_SETMASK, &usual, NULL);
    if (task_check(err) != ERR_OK)
        return ERR_BUSY;
    if (ready < 0)
        return error_set(err, ERR_IO, "poll: %s", strerror(problem));
    return ready ? ERR_OK : error_set(err, ERR_TIMEOUT, "timed out");
}

enum error_code task_wait(int fd, short events, uint64_t until_us, struct error *err)
{
    return task_poll(&(struct pollfd){.fd = fd, .events = events}, 1, until_us, err);
}

enum error_code task_pause(uint64_t us, struct error *err)
{
    task_poll(NULL, 0, clock_now_us() + us, NULL);
    return task_check(err);
}

/* After a read or write that failed. ERR_OK: try again. */
static enum error_code wait_to_retry_io(int fd, short events, struct error *err)
{
    if (errno != EINTR && errno != EAGAIN)
        return error_set(err, ERR_IO, "%s", strerror(errno));
    return task_wait(fd, events, TASK_FOR_EVER, err);
}

enum error_code task_write(int fd, const void *data, size_t size, struct error *err)
{
    enum error_code code = task_check(err);

    for (size_t done = 0; code == ERR_OK && done < size;) {
        ssize_t put = write(fd, (const char *)data + done, size - done);

        code = put < 0 ? wait_to_retry_io(fd, POLLOUT, err) : task_check(err);
        done += put > 0 ? (size_t)put : 0;
    }
    return code;
}

enum error_code task_read(int fd, void *data, size_t size, size_t *got, struct error *err)
{
    enum error_code code = task_check(err);

    for (*got = 0; code == ERR_OK && *got < size;) {
        ssize_t more = read(fd, (char *)data + *got, size - *got);

        if (more == 0)
            break;
        code = more < 0 ? wait_to_retry_io(fd, POLLIN, err) : task_check(err);
        *got += more > 0 ? (size_t)more : 0;
    }
    return code;
}

void task_show_progress(void (*show)(const struct progress *progress))
{
    phase.show = show;
}

void task_divert_progress(void (*divert)(uint64_t bytes))
{
    phase.divert = divert;
}

void task_print_progress(const struct progress *progress)
{
    static const char *printed;
    static uint64_t printed_us;
    uint64_t now_us = clock_now_us();

    if (printed == progress->phase) {
        if (isatty(STDERR_FILENO))
            fputs("\033[A\033[K", stderr);
        else if (now_us - printed_us < PRINT_EVERY_US)
            return;
    }
    printed = progress->phase;
    printed_us = now_us;
    fputs(progress->phase, stderr);
    if (progress->done_bytes && progress->total_bytes)
        fprintf(stderr, ": %.0f of %.0f MB", progress->done_bytes / 1e6, progress->total_bytes / 1e6);
    else if (progress->done_bytes)
        fprintf(stderr, ": %.0f MB", progress->done_bytes / 1e6);
    if (progress->left_s >= 120)
        fprintf(stderr, ", about %" PRIu64 " min left", progress->left_s / 60);
    else if (progress->left_s)
        fprintf(stderr, ", about %" PRIu64 " s left", progress->left_s);
    fputc('\n', stderr);
}

void task_phase(const char *name, uint64_t total_bytes)
{
    phase.now = (struct progress){.phase = name, .total_bytes = total_bytes};
    phase.began_us = phase.shown_us = clock_now_us();
    if (phase.show)
        phase.show(&phase.now);
}

void task_advance(uint64_t bytes)
{
    struct progress *now = &phase.now;
    uint64_t now_us = clock_now_us();

    if (phase.divert) {
        phase.divert(bytes);
        return;
    }
    now->done_bytes += bytes;
    if (!phase.show || !now->phase || now_us - phase.shown_us < SHOW_EVERY_US)
        return;
    if (now->done_bytes > now->total_bytes) /* it was an estimate */
        now->total_bytes = 0;
    now->left_s = 0;
    if (now->done_bytes && now->total_bytes > now->done_bytes)
        now->left_s = 1 + (uint64_t)((now_us - phase.began_us) / 1e6 * (now->total_bytes - now->done_bytes) /
                                     now->done_bytes);
    phase.shown_us = now_us;
    phase.show(now);
}
