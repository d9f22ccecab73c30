#include "backup/base/task.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/text.h"

#define SHOW_EVERY_US 1000000u
#define PRINT_EVERY_US 10000000u
/* On a terminal, lines come often at first, and then seldom enough to leave earlier ones in sight. */
#define TERMINAL_MIN_US 2000000u
#define TERMINAL_MAX_US 60000000u
/* Less says more about starting up, or about the cost of each file, than about the pace. */
#define BASIS_US 3000000u
#define BASIS_BYTES 10000000u

static const int ending_signals[] = {SIGINT, SIGTERM, SIGHUP};
static volatile sig_atomic_t cancelled;

static struct {
    struct progress now;
    uint64_t shown_us;
    uint64_t first_us, first_bytes; /* the first that were done; the pace is measured from there */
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

static void format_progress(const struct progress *progress, char *line, size_t size)
{
    snprintf(line, size, "%s", progress->phase);
    if (progress->done_bytes >= 1000000 && progress->total_bytes)
        text_append(line, size, ": %.0f of %.0f MB", progress->done_bytes / 1e6, progress->total_bytes / 1e6);
    else if (progress->done_bytes >= 1000000)
        text_append(line, size, ": %.0f MB", progress->done_bytes / 1e6);
    if (progress->left_s >= 120)
        text_append(line, size, ", about %" PRIu64 " min left", progress->left_s / 60);
    else if (progress->left_s)
        text_append(line, size, ", about %" PRIu64 " s left", progress->left_s);
}

/* It only ever adds whole lines: no process can know that the last one on the terminal is still its own. */
void task_print_progress(const struct progress *progress)
{
    static const char *printed_phase;
    static char printed[256];
    static uint64_t began_us, printed_us;
    uint64_t now_us = clock_now_us(), pause_us = PRINT_EVERY_US;
    char line[sizeof printed];

    format_progress(progress, line, sizeof line);
    if (isatty(STDERR_FILENO))
        pause_us = MIN(MAX((printed_us - began_us) / 2, TERMINAL_MIN_US), TERMINAL_MAX_US);
    if (printed_phase != progress->phase)
        began_us = now_us;
    else if (now_us - printed_us < pause_us || strcmp(line, printed) == 0)
        return;
    printed_phase = progress->phase;
    printed_us = now_us;
    fprintf(stderr, "%s\n", strcpy(printed, line));
}

void task_phase(const char *name, uint64_t total_bytes)
{
    phase.now = (struct progress){.phase = name, .total_bytes = total_bytes};
    phase.shown_us = clock_now_us();
    if (phase.show)
        phase.show(&phase.now);
}

static uint64_t estimate_left_s(uint64_t now_us)
{
    const struct progress *now = &phase.now;
    uint64_t us = now_us - phase.first_us, bytes = now->done_bytes - phase.first_bytes;

    if (now->total_bytes <= now->done_bytes || us < BASIS_US || bytes < BASIS_BYTES)
        return 0;
    return 1 + (uint64_t)(us / 1e6 * (now->total_bytes - now->done_bytes) / bytes);
}

void task_advance(uint64_t bytes)
{
    struct progress *now = &phase.now;
    uint64_t now_us = clock_now_us();

    if (phase.divert) {
        phase.divert(bytes);
        return;
    }
    if (!now->done_bytes) {
        phase.first_us = now_us;
        phase.first_bytes = bytes;
    }
    now->done_bytes += bytes;
    if (!phase.show || !now->phase || now_us - phase.shown_us < SHOW_EVERY_US)
        return;
    if (now->done_bytes > now->total_bytes) /* it was an estimate */
        now->total_bytes = 0;
    now->left_s = estimate_left_s(now_us);
    phase.shown_us = now_us;
    phase.show(now);
}
