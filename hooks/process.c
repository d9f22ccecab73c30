#include "hooks/process.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/child.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"

/* What is read of one that has ended and has said more than anybody reads. */
#define REST_BYTES_MAX (1024 * 1024)

struct hook_process {
    struct child child;
    char name[64];
    char path[256];
    unsigned timeout_ms;
    bool late;
    int output;             /* -1: at its end */
    struct event *readable; /* the output */
    struct event *gone;
    struct event *deadline;
    char line[PROGRAM_LINE_BYTES];
    size_t size;
    char last[PROGRAM_LINE_BYTES]; /* the last line that is not empty */
    hook_process_ended ended;
    void *context;
};

/* ---- what it says ---- */

static void end_line(struct hook_process *program)
{
    program->line[program->size] = '\0';
    program->size = 0;
    if (!program->line[0])
        return;
    memcpy(program->last, program->line, sizeof program->last);
    log_notice("%s: %s: %s", program->name, program->path, program->line);
}

static void take(struct hook_process *program, const char *data, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        unsigned char c = (unsigned char)data[i];

        if (c == '\n' || program->size == sizeof program->line - 1)
            end_line(program);
        if (c != '\n' && c != '\r')
            program->line[program->size++] = (char)(c < ' ' || c == 0x7f ? ' ' : c);
    }
}

static void close_output(struct hook_process *program)
{
    if (program->output < 0)
        return;
    end_line(program);
    loop_free_event(&program->readable);
    io_close(&program->output);
}

/* Returns what was read; 0: nothing is there now, or it is at its end and closed. */
static size_t read_some(struct hook_process *program)
{
    char data[4096];
    ssize_t size = read(program->output, data, sizeof data);

    if (size < 0 && (errno == EAGAIN || errno == EINTR))
        return 0;
    if (size <= 0) {
        close_output(program);
        return 0;
    }
    take(program, data, (size_t)size);
    return (size_t)size;
}

static void on_readable(evutil_socket_t fd, short what, void *context)
{
    (void)fd;
    (void)what;
    read_some(context);
}

/* ---- its end ---- */

static void on_gone(evutil_socket_t fd, short what, void *context)
{
    struct hook_process *program = context;
    char how[64], why[PROGRAM_LINE_BYTES + 128];
    size_t rest = 0, more;
    bool well = false;

    (void)fd;
    (void)what;
    if (program->late)
        child_kill(&program->child); /* before its number can be another's: all that it had started */
    if (!child_reap(&program->child, how, sizeof how, &well))
        return;
    event_del(program->gone);
    event_del(program->deadline);
    while (program->output >= 0 && rest < REST_BYTES_MAX && (more = read_some(program)) > 0)
        rest += more;
    close_output(program);
    if (program->late)
        snprintf(how, sizeof how, "timed out after %u ms", program->timeout_ms);
    snprintf(why, sizeof why, "%s%s%s%s", program->last, program->last[0] ? " (" : "", how,
             program->last[0] ? ")" : "");
    program->ended(program->context, well && !program->late, why);
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct hook_process *program = context;

    (void)fd;
    (void)what;
    if (program->late) {
        child_kill(&program->child);
        return;
    }
    program->late = true;
    child_terminate(&program->child);
    loop_add_after(program->deadline, MS_TO_US(PROGRAM_KILL_MS));
}

/* ---- its start ---- */

static enum error_code start(struct event_base *base, struct hook_process *program,
                             const struct hook_process_spec *order, struct error *err)
{
    int output[2] = {-1, -1}, input = io_memory_file("hook", order->input);
    struct child_order child = {.argv = order->argv, .env = order->env, .third = -1, .in = input};
    enum error_code code;

    if (input < 0 || pipe2(output, O_CLOEXEC) != 0) {
        code = error_set(err, ERR_IO, "%s cannot be started: %s", order->argv[0], strerror(errno));
    } else {
        child.out = child.err = output[1];
        code = child_start(&program->child, &child, err);
        close(output[1]);
        program->output = output[0];
    }
    io_close(&input);
    if (code != ERR_OK)
        return code;
    fcntl(program->output, F_SETFL, O_NONBLOCK);
    program->readable = event_new(base, program->output, EV_READ | EV_PERSIST, on_readable, program);
    program->gone = event_new(base, program->child.pidfd, EV_READ | EV_PERSIST, on_gone, program);
    program->deadline = evtimer_new(base, on_deadline, program);
    if (!program->readable || !program->gone || !program->deadline ||
        event_add(program->readable, NULL) != 0 || event_add(program->gone, NULL) != 0 ||
        loop_add_after(program->deadline, MS_TO_US(order->timeout_ms)) != 0)
        return error_set(err, ERR_NO_MEMORY, "no memory to watch %s", order->argv[0]);
    return ERR_OK;
}

enum error_code hook_process_start(struct event_base *base, const struct hook_process_spec *order,
                                   hook_process_ended ended, void *context, struct hook_process **out,
                                   struct error *err)
{
    struct hook_process *program = calloc(1, sizeof *program);
    enum error_code code;

    if (!program)
        return error_set(err, ERR_NO_MEMORY, "no memory to run %s", order->argv[0]);
    program->child = CHILD_NONE;
    program->output = -1;
    program->timeout_ms = order->timeout_ms;
    program->ended = ended;
    program->context = context;
    snprintf(program->name, sizeof program->name, "%s", order->name);
    snprintf(program->path, sizeof program->path, "%s", order->argv[0]);
    code = start(base, program, order, err);
    if (code != ERR_OK)
        hook_process_free(program);
    else
        *out = program;
    return code;
}

void hook_process_free(struct hook_process *program)
{
    char how[64];

    if (!program)
        return;
    loop_free_event(&program->gone);
    loop_free_event(&program->deadline);
    loop_free_event(&program->readable);
    io_close(&program->output);
    if (program->child.pid > 0 && !child_reap(&program->child, how, sizeof how, NULL))
        child_discard(&program->child);
    child_leave(&program->child);
    free(program);
}
