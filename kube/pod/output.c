#include "kube/pod/output.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/note.h"
#include "common/base/private.h"
#include "common/base/text.h"

#define RECENT_US MS_TO_US(10000)
#define OUT_OF_MEMORY " after the pod ran out of memory (raise spec.resources.limits.memory)"

/* The text after the first of `marks` that the line has. */
static const char *after_mark(const char *line, const char *const *marks)
{
    for (; *marks; marks++)
        if (strstr(line, *marks))
            return strstr(line, *marks) + strlen(*marks);
    return NULL;
}

void output_note_line(struct output *output, const char *line, uint64_t now_us)
{
    const char *error = after_mark(line, ARGV("[ERROR] ", "FATAL:  ", "PANIC:  ", "ERROR:  ", " error: "));

    if (!line[strspn(line, " \t\r")] || strstr(line, "HINT:  "))
        return;
    /* PostgreSQL has logged which errors its file contains just before. */
    if (error && strstr(error, "contains errors") && strstr(output->last, "LOG:  "))
        error = after_mark(output->last, ARGV("LOG:  "));
    if (error &&
        !after_mark(error, ARGV("the database system is", "terminating ", "Aborting", "is unusable"))) {
        if (now_us > output->error_us + RECENT_US)
            output->errors[0] = '\0';
        output->error_us = now_us;
        if (!strstr(output->errors, error))
            text_append(output->errors, sizeof output->errors, "%s%s", output->errors[0] ? "; " : "", error);
    }
    snprintf(output->last, sizeof output->last, "%s", line);
}

const char *output_cause(const struct output *output, uint64_t now_us)
{
    return output->errors[0] && now_us <= output->error_us + RECENT_US ? output->errors : output->last;
}

void output_read(struct output *output, int fd)
{
    char bytes[1 << 16]; /* all that a pipe holds */
    ssize_t got =
        poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, 0) > 0 ? read(fd, bytes, sizeof bytes) : 0;

    for (ssize_t i = 0; i < got; i++) {
        output->line[output->size++] = bytes[i];
        if (bytes[i] != '\n' && output->size < sizeof output->line - 1)
            continue;
        if (!output->quiet)
            fwrite(output->line, 1, output->size, stderr);
        output->line[output->size - (bytes[i] == '\n')] = '\0';
        output_note_line(output, output->line, clock_now_us());
        output->size = 0;
    }
}

unsigned long output_oom_kills(const char *events)
{
    return strtoul(after_mark(events, ARGV("\noom_kill ")) ?: "0", NULL, 10);
}

/* A container sees its own cgroup as the root. */
static unsigned long count_oom_kills(void)
{
    char events[512];

    note_read("/sys/fs/cgroup/memory.events", events, sizeof events);
    if (!events[0])
        note_read("/sys/fs/cgroup/memory/memory.oom_control", events, sizeof events);
    return output_oom_kills(events);
}

static void close_pipe(struct pod_job *job)
{
    if (job->lent_pipe)
        return;
    io_close(&job->pipe[0]);
    io_close(&job->pipe[1]);
}

enum error_code pod_job_start(struct pod_job *job, const char *const *argv, struct error *err)
{
    struct run_order order = {.argv = argv,
                              .input = job->input ?: "",
                              .third = job->file ? io_memory_file("file", job->file) : -1,
                              .dies_with_parent = true};
    enum error_code code;

    job->name = basename(argv[0]);
    job->oom_kills = count_oom_kills();
    /* MySQL's programs ignore an option file that all may write. */
    if ((job->file && fchmod(order.third, 0600) != 0) ||
        (!job->lent_pipe && pipe2(job->pipe, O_CLOEXEC) != 0)) {
        code = error_set(err, ERR_IO, "cannot run %s: %s", job->name, strerror(errno));
    } else {
        order.out = order.err = job->pipe[1];
        if ((code = run_start(&job->run, &order, err)) != ERR_OK)
            close_pipe(job);
    }
    io_close(&order.third);
    return code;
}

bool pod_job_has_ended(struct pod_job *job, int timeout_ms)
{
    struct pollfd fds[] = {{.fd = job->run.child.pidfd, .events = POLLIN},
                           {.fd = job->pipe[0], .events = POLLIN}};

    poll(fds, 2, timeout_ms);
    output_read(&job->output, job->pipe[0]);
    return fds[0].revents != 0;
}

enum error_code pod_job_finish(struct pod_job *job, struct error *err)
{
    const char *cause;
    bool starved;

    while (!pod_job_has_ended(job, -1))
        continue;
    run_finish(&job->run);
    run_stop(&job->run);
    close_pipe(job);
    if (job->run.result.status == 0)
        return ERR_OK;
    cause = output_cause(&job->output, clock_now_us());
    starved = count_oom_kills() > job->oom_kills;
    if ((job->run.result.status < 0 || starved) && cause == job->output.last)
        cause = "";
    return error_set(err, ERR_REFUSED, "%s %s%s%s%s", job->name, job->run.result.how,
                     starved ? OUT_OF_MEMORY : "", cause[0] ? ": " : "",
                     job->serves ? PRIVATE_LOG(cause) : cause);
}

enum error_code pod_job_run(struct pod_job *job, const char *const *argv, struct error *err)
{
    TRY(pod_job_start(job, argv, err));
    return pod_job_finish(job, err);
}
