#include "jobs/run/supervisor.h"

#include <errno.h>
#include <event2/buffer.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/descendants.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/message.h"
#include "common/base/private.h"
#include "common/base/program.h"
#include "common/base/text.h"
#include "common/base/timer.h"
#include "common/base/trust.h"
#include "common/net/frames.h"
#include "common/status/jobs.h"
#include "jobs.pb-c.h"
#include "jobs/queue/owned.h"

#define LAST_TERM_MS 1000 /* before the end of the lease */
#define SELF_KILL_MS 1000 /* after it; well within queue_lease_margin_ms */
#define LAST_WORDS_BYTES 300

struct supervisor {
    const char *scripts;
    struct event_base *base;
    struct bufferevent *socket;
    struct timer *timer;
    timer_t self_kill;
    struct child child;
    int output;
    struct event *readable, *gone;
    uint64_t until_us, limit_us, kill_us; /* kill_us 0: it has had no SIGTERM */
    uint32_t timeout_s;
    char why_stopped[128];
    bool lost;
    char tail[JOBS_OUTPUT_BYTES + 1];
    size_t tail_size;
};

/* ---- its output ---- */

/* false: nothing is there now. */
static bool read_output(struct supervisor *supervisor)
{
    char data[JOBS_OUTPUT_BYTES];
    ssize_t got = read(supervisor->output, data, sizeof data);
    size_t kept;

    if (got == 0)
        event_del(supervisor->readable);
    if (got <= 0)
        return false;
    kept = MIN(supervisor->tail_size, JOBS_OUTPUT_BYTES - (size_t)got);
    memmove(supervisor->tail, supervisor->tail + supervisor->tail_size - kept, kept);
    for (ssize_t i = 0; i < got; i++)
        supervisor->tail[kept++] = data[i] ?: ' ';
    supervisor->tail[supervisor->tail_size = kept] = '\0';
    return true;
}

static void on_output(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    read_output(context);
}

/* A job's result goes to all members, the arbiter included. */
static void keep_private_output(struct supervisor *supervisor)
{
    for (const char *line = supervisor->tail; *line; line = text_next_line(line))
        if (private_is_in(line, strcspn(line, "\n")))
            log_notice("in full, which the job's output will not have: %.*s", (int)strcspn(line, "\n"), line);
    private_hide(supervisor->tail);
}

/* ---- its end ---- */

static void send_ending(struct supervisor *supervisor, Mha__JobEnding *ending)
{
    struct evbuffer *output = bufferevent_get_output(supervisor->socket);
    size_t size;
    uint8_t *bytes = memory_or_exit(message_pack(&ending->base, &size));

    frames_send(supervisor->socket, bytes, size, SUPERVISOR_FRAME_BYTES_MAX);
    evbuffer_unfreeze(output, 1);
    evbuffer_write(output, STDIN_FILENO); /* the only thing that is ever written, so there is room */
    free(bytes);
    event_base_loopbreak(supervisor->base);
}

static void on_gone(evutil_socket_t fd, short what, void *context)
{
    struct supervisor *supervisor = context;
    Mha__JobEnding ending = MHA__JOB_ENDING__INIT;
    char how[64], outcome[LAST_WORDS_BYTES + 160], words[LAST_WORDS_BYTES] = "";
    bool well;

    (void)what;
    ending.exit_status = child_exit_status(&supervisor->child);
    if (!supervisor->kill_us)
        child_kill(&supervisor->child); /* its group, before that number can be another's */
    if (!child_reap(&supervisor->child, how, sizeof how, &well))
        return;
    descendants_end(MIN(supervisor->kill_us, supervisor->until_us));
    while (read_output(supervisor))
        continue;
    if (!supervisor->scripts)
        keep_private_output(supervisor);
    ending.done = well && !supervisor->kill_us; /* one that handles SIGTERM may exit with 0 half-way */
    ending.lost = supervisor->lost;
    ending.output = supervisor->tail;
    ending.outcome = outcome;
    /* A script's output is not for observers, who see the outcome. */
    if (!supervisor->scripts && (fd = io_memory_file("output", supervisor->tail)) >= 0) {
        child_last_words(fd, words, sizeof words);
        close(fd);
    }
    if (supervisor->kill_us)
        snprintf(outcome, sizeof outcome, "%s%s%s", supervisor->why_stopped,
                 words[0] ? "; its last line: " : "", words);
    else
        snprintf(outcome, sizeof outcome, "%s%s", words[0] ? "" : "it ", words[0] ? words : how);
    send_ending(supervisor, &ending);
}

static void terminate_task(struct supervisor *supervisor, bool lost, const char *why)
{
    if (supervisor->kill_us)
        return;
    supervisor->kill_us = clock_now_us() + MS_TO_US(SUPERVISOR_TERM_MS);
    supervisor->lost = lost;
    snprintf(supervisor->why_stopped, sizeof supervisor->why_stopped, "%s", why);
    child_terminate(&supervisor->child);
}

static void check_time(void *context)
{
    struct supervisor *supervisor = context;
    uint64_t now_us = clock_now_us(), warn_us = supervisor->until_us - MS_TO_US(LAST_TERM_MS), at_us;
    char why[64];

    snprintf(why, sizeof why, "it was stopped at its time limit of %u s", supervisor->timeout_s);
    if (now_us >= supervisor->limit_us)
        terminate_task(supervisor, false, why);
    else if (now_us >= warn_us)
        terminate_task(supervisor, true, "it was stopped because its host could not renew its lease");
    at_us = supervisor->kill_us ? MIN(supervisor->kill_us, supervisor->until_us)
                                : MIN(supervisor->limit_us, warn_us);
    if (now_us >= at_us)
        child_kill(&supervisor->child);
    else
        timer_set(supervisor->timer, at_us);
}

/* The kernel's timer also ends a supervisor that has been stopped. The task's first process dies with it, and
 * systemd kills what is left of a script. */
static void extend_lease(struct supervisor *supervisor, uint64_t until_us)
{
    uint64_t at_us = until_us + MS_TO_US(SELF_KILL_MS);
    struct itimerspec when = {.it_value = {(time_t)(at_us / 1000000), (long)(at_us % 1000000 * 1000)}};

    supervisor->until_us = until_us;
    timer_settime(supervisor->self_kill, TIMER_ABSTIME, &when, NULL);
}

static void stop_task(struct supervisor *supervisor, const char *why)
{
    if (!supervisor->child.pid) {
        event_base_loopbreak(supervisor->base);
        return;
    }
    terminate_task(supervisor, true, why);
    check_time(supervisor);
}

/* ---- its start ---- */

static enum error_code find_script(const char *scripts, const char *name, char path[PATH_MAX],
                                   struct error *err)
{
    bool for_all;

    snprintf(path, PATH_MAX, "%s/%s", scripts, name);
    if (strchr(name, '/') || name[0] == '.')
        return error_set(err, ERR_REFUSED, "\"%s\" is not the name of a file in %s", name, scripts);
    if (access(path, F_OK) != 0 && errno == ENOENT)
        return error_set(err, ERR_IO, "%s: %s; copy the script there on each database host", path,
                         strerror(errno));
    return trust_program(path, &for_all, err);
}

static enum error_code spawn_process(struct supervisor *supervisor, const Mha__JobLaunch *launch,
                                     const char *path, struct error *err)
{
    const char **argv =
        memcpy(owned_array(launch->n_args, sizeof *argv), launch->args, launch->n_args * sizeof *argv);
    struct child_order order = {
        .argv = argv, .in = memfd_create("input", MFD_CLOEXEC), .third = -1, .dies_with_parent = true};
    int output[2];
    enum error_code code;

    argv[0] = path;
    for (size_t i = 0; i < launch->n_env; i++)
        if (strncmp(launch->env[i], "MHA4RDB_", 8) == 0) /* not LD_PRELOAD, say: the sender is another user */
            putenv(launch->env[i]);
    if (order.in < 0 ||
        pwrite(order.in, launch->input.data ?: (uint8_t *)"", launch->input.len, 0) !=
            (ssize_t)launch->input.len ||
        pipe2(output, O_CLOEXEC) != 0) {
        code = error_set(err, ERR_IO, "%s cannot be started: %s", path, strerror(errno));
    } else {
        order.out = order.err = output[1];
        code = child_start(&supervisor->child, &order, err);
        close(output[1]);
        fcntl(supervisor->output = output[0], F_SETFL, O_NONBLOCK);
    }
    clearenv();
    io_close(&order.in);
    free(argv);
    return code;
}

static enum error_code start_task(struct supervisor *supervisor, const Mha__JobLaunch *launch,
                                  struct error *err)
{
    struct sigevent by_signal = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    char script[PATH_MAX];

    if (launch->n_args == 0 || launch->until_us < clock_now_us() + MS_TO_US(LAST_TERM_MS))
        return error_set(err, ERR_TIMEOUT, "its lease ran out before it could be started");
    if (supervisor->scripts)
        TRY(find_script(supervisor->scripts, launch->args[0], script, err));
    if (!descendants_adopt() || timer_create(CLOCK_BOOTTIME, &by_signal, &supervisor->self_kill) != 0)
        return error_set(err, ERR_IO, "it cannot be supervised: %s", strerror(errno));
    extend_lease(supervisor, launch->until_us);
    TRY(spawn_process(supervisor, launch, supervisor->scripts ? script : launch->args[0], err));
    supervisor->timeout_s = launch->timeout_s;
    supervisor->limit_us = clock_now_us() + MS_TO_US(launch->timeout_s) * 1000;
    supervisor->readable = memory_or_exit(
        event_new(supervisor->base, supervisor->output, EV_READ | EV_PERSIST, on_output, supervisor));
    supervisor->gone = memory_or_exit(
        event_new(supervisor->base, supervisor->child.pidfd, EV_READ | EV_PERSIST, on_gone, supervisor));
    event_add(supervisor->readable, NULL);
    event_add(supervisor->gone, NULL);
    return ERR_OK;
}

static void take_launch(struct supervisor *supervisor, const Mha__JobLaunch *launch)
{
    Mha__JobEnding ending = MHA__JOB_ENDING__INIT;
    struct error err;

    if (!launch || launch->stop) {
        stop_task(supervisor, "it was stopped before it had finished");
        return;
    }
    if (supervisor->child.pid) {
        if (!supervisor->kill_us ||
            clock_now_us() < supervisor->kill_us) /* else it cannot be killed from here */
            extend_lease(supervisor, launch->until_us);
    } else if (start_task(supervisor, launch, &err) != ERR_OK) {
        ending.exit_status = -1;
        ending.outcome = err.text;
        send_ending(supervisor, &ending);
        return;
    }
    check_time(supervisor);
}

static void on_readable(struct bufferevent *socket, void *context)
{
    struct supervisor *supervisor = context;
    const uint8_t *data;
    size_t size;

    while (!event_base_got_break(supervisor->base) &&
           frames_next(socket, SUPERVISOR_FRAME_BYTES_MAX, &data, &size) == FRAMES_ONE) {
        Mha__JobLaunch *launch = mha__job_launch__unpack(NULL, size, data);

        frames_drain(socket, size);
        take_launch(supervisor, launch);
        owned_free(launch);
    }
}

static void on_closed(struct bufferevent *socket, short what, void *context)
{
    (void)socket;
    (void)what;
    stop_task(context, "mha4rdb-jobs has gone");
}

static void on_signal(evutil_socket_t number, short what, void *context)
{
    (void)number;
    (void)what;
    stop_task(context, "it was stopped by a signal from outside, as when its host shuts down");
}

void supervisor_run(const char *scripts)
{
    struct supervisor supervisor = {.scripts = scripts, .child = CHILD_NONE, .output = -1};
    struct program_signals signals = {0};

    signal(SIGPIPE, SIG_IGN);
    evutil_make_socket_nonblocking(STDIN_FILENO);
    supervisor.base = memory_or_exit(event_base_new());
    supervisor.timer = memory_or_exit(timer_new(supervisor.base, check_time, &supervisor));
    supervisor.socket =
        memory_or_exit(bufferevent_socket_new(supervisor.base, STDIN_FILENO, BEV_OPT_DEFER_CALLBACKS));
    frames_open(supervisor.socket);
    bufferevent_setcb(supervisor.socket, on_readable, NULL, on_closed, &supervisor);
    bufferevent_enable(supervisor.socket, EV_READ);
    if (program_watch_signals(&signals, supervisor.base, on_signal, &supervisor))
        event_base_dispatch(supervisor.base);
    _exit(0); /* libevent frees a bufferevent only in a later turn */
}
