#include "common/base/run.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"

#define READ_BYTES 65536
/* After its end. More than a pipe holds can only come from what it has left running. */
#define LAST_READS_MAX 16

/* ---- its start ---- */

/* What only the child keeps open. */
struct child_ends {
    int null, in, out;
};

static bool open_pipe(int *reader, int *writer, const int *ours)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return false;
    *reader = ends[0];
    *writer = ends[1];
    return fcntl(*ours, F_SETFL, O_NONBLOCK) == 0;
}

static bool uses_stream(const struct run_order *order, int stream)
{
    return order->out == stream || order->err == stream;
}

static bool open_streams(struct run *run, struct child_ends *ends)
{
    const struct run_order *order = &run->order;

    if ((order->in == RUN_NULL || uses_stream(order, RUN_NULL)) &&
        (ends->null = open("/dev/null", O_RDWR | O_CLOEXEC)) < 0)
        return false;
    if (order->input ? (ends->in = io_memory_file("input", order->input)) < 0
                     : order->in == RUN_PIPE && !open_pipe(&ends->in, &run->in, &run->in))
        return false;
    if (uses_stream(order, RUN_PIPE) && !open_pipe(&run->out, &ends->out, &run->out))
        return false;
    if (uses_stream(order, RUN_ANSWER) && (run->answer = io_memory_file("answer", "")) < 0)
        return false;
    if (!uses_stream(order, RUN_KEPT))
        return true;
    run->kept = order->kept_file > 0 ? fcntl(order->kept_file, F_DUPFD_CLOEXEC, 0)
                                     : memfd_create(run->name, MFD_CLOEXEC | MFD_ALLOW_SEALING);
    return run->kept >= 0;
}

static int stream_descriptor(const struct run *run, int stream, int null, int pipe_end)
{
    switch (stream) {
    case RUN_NULL:
        return null;
    case RUN_PIPE:
        return pipe_end;
    case RUN_KEPT:
        return run->kept;
    case RUN_ANSWER:
        return run->answer;
    default:
        return stream > 0 ? stream : -1;
    }
}

static enum error_code start_child(struct run *run, const struct child_ends *ends, struct error *err)
{
    const struct run_order *order = &run->order;
    const struct child_order child = {
        .argv = order->argv,
        .env = order->env,
        .in = order->input ? ends->in : stream_descriptor(run, order->in, ends->null, ends->in),
        .out = stream_descriptor(run, order->out, ends->null, ends->out),
        .err = stream_descriptor(run, order->err, ends->null, ends->out),
        .third = order->third > 0 ? order->third : -1,
        .shares_session = order->shares_session,
        .without_terminal = order->without_terminal,
        .dies_with_parent = order->dies_with_parent};

    return child_start(&run->child, &child, err);
}

enum error_code run_start(struct run *run, const struct run_order *order, struct error *err)
{
    struct child_ends ends = {-1, -1, -1};
    enum error_code code;

    *run = (struct run){.child = CHILD_NONE, .started = true, .order = *order};
    run->in = run->out = run->kept = run->answer = -1;
    run->result = (struct run_result){.status = -1, .how = "was interrupted"};
    snprintf(run->name, sizeof run->name, "%s", basename(order->argv[0]));
    if (order->timeout_ms)
        run->deadline_us = clock_now_us() + MS_TO_US(order->timeout_ms);
    if (open_streams(run, &ends))
        code = start_child(run, &ends, err);
    else
        code = error_set(err, ERR_IO, "%s cannot be run: %s", order->argv[0], strerror(errno));
    io_close(&ends.null);
    io_close(&ends.in);
    io_close(&ends.out);
    if (code != ERR_OK)
        run_stop(run);
    return code;
}

/* ---- what it says ---- */

static void make_printable(char *line, size_t size)
{
    char *to = line;

    for (const char *from = line; from < line + size; from++)
        if (*from != '\r')
            *to++ = (unsigned char)*from < ' ' || *from == 0x7f ? ' ' : *from;
    *to = '\0';
}

static void pass_line(struct run *run)
{
    char *line = run->line.data;

    if (!line || run->line.failed)
        return;
    if (run->order.for_log)
        make_printable(line, run->line.size);
    if (run->order.for_log && line[0])
        snprintf(run->result.cause, sizeof run->result.cause, "%s", line);
    if (!run->order.for_log || line[0])
        run->order.on_line(run->order.context, line);
    text_clear(&run->line);
}

static void split_lines(struct run *run, const char *bytes, const char *end)
{
    size_t bytes_max = run->order.line_bytes_max ? run->order.line_bytes_max : SIZE_MAX;

    while (bytes < end && !run->line.failed) {
        size_t size = MIN((size_t)(end - bytes), bytes_max - run->line.size);
        const char *newline = memchr(bytes, '\n', size);

        text_add_bytes(&run->line, bytes, newline ? (size_t)(newline - bytes) : size);
        bytes = newline ? newline + 1 : bytes + size;
        if (newline || run->line.size == bytes_max)
            pass_line(run);
    }
}

static bool has_lines(const struct run *run)
{
    return run->order.on_line && run->out >= 0 && !run->out_ended;
}

static void end_output(struct run *run)
{
    if (run->order.for_log)
        pass_line(run);
    run->out_ended = true;
}

bool run_read(struct run *run)
{
    char bytes[READ_BYTES];
    ssize_t got;

    if (!has_lines(run))
        return false;
    got = read(run->out, bytes, sizeof bytes);
    if (got > 0)
        split_lines(run, bytes, bytes + got);
    if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR) || run->line.failed)
        end_output(run);
    return got > 0;
}

bool run_add_file(int fd, size_t bytes_max, struct text *text)
{
    char bytes[4096];
    ssize_t got;

    text_add(text, "%s", "");
    for (off_t at = 0;
         !text->failed && text->size < bytes_max && (got = pread(fd, bytes, sizeof bytes, at)) > 0; at += got)
        text_add_bytes(text, bytes, (size_t)got);
    return !text->failed && text->size < bytes_max;
}

/* ---- its end ---- */

static void find_cause(struct run *run)
{
    if (run->kept >= 0)
        child_last_words(run->kept, run->result.cause, sizeof run->result.cause);
}

/* The pidfd stays open until run_stop, since the caller may have an event on it. */
static bool take_result(struct run *run)
{
    struct run_result *result = &run->result;
    int status = child_exit_status(&run->child);

    if (result->timed_out)
        child_kill(&run->child); /* all that it had started, before its number can be another's */
    for (unsigned reads = 0; reads < LAST_READS_MAX && run_read(run); reads++)
        continue;
    end_output(run);
    if (!child_reap(&run->child, result->how, sizeof result->how, NULL))
        return false;
    run->child.pid = 0;
    if (result->timed_out)
        snprintf(result->how, sizeof result->how, "timed out after %u ms", run->order.timeout_ms);
    else
        result->status = status;
    find_cause(run);
    return true;
}

static void enforce_deadline(struct run *run)
{
    bool has_grace = run->order.grace_ms && !run->result.timed_out;

    run->result.timed_out = true;
    run->deadline_us = has_grace ? clock_now_us() + MS_TO_US(run->order.grace_ms) : 0;
    if (has_grace)
        child_terminate(&run->child);
    else
        child_kill(&run->child);
}

bool run_poll(struct run *run, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = run->child.pidfd, .events = POLLIN},
                           {.fd = has_lines(run) ? run->out : -1, .events = POLLIN}};

    if (!run->child.pid)
        return true;
    if (run->deadline_us) {
        uint64_t now_us = clock_now_us(), left_ms = (MAX(run->deadline_us, now_us) - now_us + 999) / 1000;

        timeout_ms = (int)MIN(left_ms, (uint64_t)(timeout_ms < 0 ? INT_MAX : timeout_ms));
    }
    poll(fds, 2, timeout_ms);
    if (fds[0].revents)
        return take_result(run);
    if (fds[1].revents)
        run_read(run);
    if (run->deadline_us && clock_now_us() >= run->deadline_us)
        enforce_deadline(run);
    return false;
}

void run_finish(struct run *run)
{
    while (!run_poll(run, -1))
        continue;
}

void run_stop(struct run *run)
{
    if (!run->started)
        return;
    if (run->child.pid)
        find_cause(run);
    if (run->child.pid && !run->order.outlives)
        child_discard(&run->child);
    child_leave(&run->child);
    io_close(&run->in);
    io_close(&run->out);
    io_close(&run->kept);
    io_close(&run->answer);
    text_free(&run->line);
}

/* ---- in one call ---- */

static enum error_code quote_errors(const struct run *run, const char *name, struct error *err)
{
    struct text said = {0};

    run_add_file(run->kept, ERROR_TEXT_BYTES, &said);
    while (said.size && said.data[said.size - 1] == '\n')
        said.data[--said.size] = '\0';
    error_set(err, ERR_REFUSED, "%s: %s", name, said.size ? said.data : run->result.how);
    text_free(&said);
    return ERR_REFUSED;
}

enum error_code run_capture(const char *const *argv, const char *input, unsigned timeout_ms, struct text *out,
                            struct error *err)
{
    const struct run_order order = {.argv = argv,
                                    .input = input ? input : "",
                                    .out = RUN_ANSWER,
                                    .err = RUN_KEPT,
                                    .shares_session = true,
                                    .without_terminal = true,
                                    .timeout_ms = timeout_ms};
    struct run run;
    enum error_code code = ERR_OK;

    TRY(run_start(&run, &order, err));
    run_finish(&run);
    if (run.result.timed_out)
        code = error_set(err, ERR_TIMEOUT, "%s: timed out after %u s", argv[0], timeout_ms / 1000);
    else if (run.result.status != 0)
        code = quote_errors(&run, argv[0], err);
    else if (out && !run_add_file(run.answer, SIZE_MAX, out))
        code = error_set(err, ERR_NO_MEMORY, "no memory for the output of %s", argv[0]);
    run_stop(&run);
    return code;
}
