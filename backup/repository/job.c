#include "backup/repository/job.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "common/base/clock.h"

#define LOOK_MS 500
#define KEPT_FD 3

struct job_shared {
    _Atomic uint64_t steps, bytes;
    char subject[ERROR_TEXT_BYTES];
    struct error error;
};

static struct job_shared *own;

/* An inherited end of a pipe would keep its reader waiting. */
static bool keep_only(int file)
{
    int null = open("/dev/null", O_RDWR);

    file = fcntl(file ? file : null, F_DUPFD, KEPT_FD + 1);
    for (int fd = 0; fd < KEPT_FD; fd++)
        dup2(null, fd);
    if (dup3(file, KEPT_FD, O_CLOEXEC) < 0)
        return false;
    if (close_range(KEPT_FD + 1, ~0u, 0) != 0) /* before Linux 5.9 */
        for (int fd = KEPT_FD + 1; fd < FD_SETSIZE; fd++)
            close(fd);
    return true;
}

static void become(const struct job_order *order, struct job_shared *shared, pid_t parent)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent)
        _exit(127);
    setsid();
    task_show_progress(NULL);
    if (!keep_only(order->file))
        _exit(127);
    task_begin();
    own = shared;
    own->error.code = order->work(order->context, KEPT_FD, &own->error);
    _exit(0);
}

enum error_code job_start(struct job *job, const struct job_order *order, struct error *err)
{
    struct job_shared *shared =
        mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct child child = CHILD_NONE;
    pid_t parent = getpid();

    *job = (struct job){0};
    if (shared == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    snprintf(shared->subject, sizeof shared->subject, "%s", order->subject);
    child.pid = fork();
    if (child.pid == 0)
        become(order, shared, parent);
    if (child.pid > 0 && (child.pidfd = (int)syscall(SYS_pidfd_open, child.pid, 0)) >= 0) {
        *job = (struct job){child, shared, order->timeout_s};
        return ERR_OK;
    }
    error_set(err, ERR_IO, "cannot start a process: %s", strerror(errno));
    if (child.pid > 0)
        child_discard(&child);
    munmap(shared, sizeof *shared);
    return ERR_IO;
}

enum error_code job_wait(struct job *job, int fd, short events, struct error *err)
{
    /* Looks are counted, so that a suspended host is not taken for a hung storage. */
    for (unsigned idle_ms = 0; idle_ms / 1000 < job->timeout_s;) {
        uint64_t steps = job->shared->steps;
        enum error_code code = task_wait(fd, events, clock_now_us() + MS_TO_US(LOOK_MS), err);

        idle_ms = steps == job->shared->steps && code ? idle_ms + LOOK_MS : 0;
        if (idle_ms == 0)
            task_advance(0);
        if (code != ERR_TIMEOUT)
            return code;
    }
    return error_set(err, ERR_TIMEOUT, "%s: no progress for %u s", job->shared->subject, job->timeout_s);
}

static void forget(struct job *job)
{
    child_leave(&job->child);
    munmap(job->shared, sizeof *job->shared);
    *job = (struct job){0};
}

enum error_code job_finish(struct job *job, uint64_t *bytes, struct error *err)
{
    const struct job_shared *shared = job->shared;
    enum error_code code = job_wait(job, job->child.pidfd, POLLIN, err);
    char how[64] = "";
    bool well = false;

    if (code) {
        job_stop(job);
        return code;
    }
    child_reap(&job->child, how, sizeof how, &well);
    if (!well)
        code = error_set(err, ERR_IO, "%s: the process that handled it %s", shared->subject, how);
    else if (shared->error.code)
        code = error_set(err, shared->error.code, "%s: %s", shared->subject, shared->error.text);
    if (bytes)
        *bytes = shared->bytes;
    forget(job);
    return code;
}

void job_stop(struct job *job)
{
    if (!job->shared)
        return;
    child_kill(&job->child);
    poll(&(struct pollfd){.fd = job->child.pidfd, .events = POLLIN}, 1, LOOK_MS);
    waitpid(job->child.pid, NULL, WNOHANG);
    forget(job);
}

void job_advance(uint64_t bytes)
{
    own->steps++;
    own->bytes += bytes;
}

uint64_t job_bytes(void)
{
    return own->bytes;
}

void job_set_subject(const char *subject)
{
    snprintf(own->subject, sizeof own->subject, "%s", subject);
}

enum error_code job_copy(int in, int out, uint64_t limit, struct error *err)
{
    static char buffer[256 << 10];

    while (limit > 0) {
        ssize_t got = read(in, buffer, MIN(limit, sizeof buffer));

        if (got == 0)
            break;
        if (got < 0)
            return task_check(err) ?: error_set(err, ERR_IO, "%s", strerror(errno));
        if (task_write(out, buffer, (size_t)got, err))
            return err->code;
        job_advance((uint64_t)got);
        limit -= (uint64_t)got;
    }
    return ERR_OK;
}
