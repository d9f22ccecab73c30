#include "backup/repository/job.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/room.h"
#include "common/base/clock.h"

#define LOOK_MS 500

struct job_shared {
    struct storage_job_order order;
    _Atomic uint64_t steps, bytes;
    _Atomic bool winds_up;
    uint8_t opening[JOB_OPENING_BYTES];
    char subject[ERROR_TEXT_BYTES];
    struct error error;
};

static struct job_shared *own;

/* An inherited end of a pipe would keep its reader waiting, so even the standard streams are given up. */
static bool be_job(void *shared)
{
    int null = open("/dev/null", O_RDWR | O_CLOEXEC), file;

    own = shared;
    file = own->order.file ? own->order.file : null;
    if (file <= STDERR_FILENO)
        file = fcntl(file, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    if (null < 0 || file < 0)
        return false;
    for (int fd = 0; fd <= STDERR_FILENO; fd++)
        dup2(null, fd);
    setsid();
    task_show_progress(NULL);
    task_begin();
    own->error.code = own->order.work(own->order.context, file, &own->error);
    return true;
}

enum error_code job_start(struct storage_job *job, const struct storage_job_order *order, struct error *err)
{
    struct job_shared *shared =
        mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    struct child child;
    enum error_code code;

    *job = (struct storage_job){0};
    if (shared == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "out of memory");
    shared->order = *order;
    snprintf(shared->subject, sizeof shared->subject, "%s", order->subject);
    code = child_fork(&child, order->subject, MAX(order->file, 0), be_job, shared, err);
    if (code == ERR_OK)
        *job = (struct storage_job){child, shared, order->timeout_s};
    else
        munmap(shared, sizeof *shared);
    return code;
}

enum error_code job_wait(struct storage_job *job, int fd, short events, struct error *err)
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

static void forget_job(struct storage_job *job)
{
    child_leave(&job->child);
    munmap(job->shared, sizeof *job->shared);
    *job = (struct storage_job){0};
}

enum error_code job_finish(struct storage_job *job, uint64_t *bytes, struct error *err)
{
    const struct job_shared *shared = job->shared;
    enum error_code code = job_wait(job, job->child.pidfd, POLLIN, err);
    char how[64] = "";
    bool well = false;

    if (code != ERR_OK) {
        job_stop(job);
        return code;
    }
    child_reap(&job->child, how, sizeof how, &well);
    if (!well)
        code = error_set(err, ERR_IO, "%s: the process that handled it %s", shared->subject, how);
    else if (shared->error.code)
        code =
            room_mark_error(error_set(err, shared->error.code, "%s: %s", shared->subject, shared->error.text),
                            shared->error.no_room, err);
    if (bytes)
        *bytes = shared->bytes;
    forget_job(job);
    return code;
}

const uint8_t *job_opening(const struct storage_job *job)
{
    return (job ? job->shared : own)->opening;
}

void job_stop(struct storage_job *job)
{
    if (!job->shared)
        return;
    if (job->shared->winds_up && kill(job->child.pid, SIGTERM) == 0)
        poll(&(struct pollfd){.fd = job->child.pidfd, .events = POLLIN}, 1, JOB_WIND_UP_MS);
    child_kill(&job->child);
    poll(&(struct pollfd){.fd = job->child.pidfd, .events = POLLIN}, 1, LOOK_MS);
    waitpid(job->child.pid, NULL, WNOHANG);
    forget_job(job);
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

void job_ask_to_wind_up(void)
{
    own->winds_up = true;
}

enum error_code job_copy(int in, int out, uint64_t limit, struct error *err)
{
    static char buffer[256 << 10];

    while (limit > 0) {
        ssize_t got;

        TRY(task_check(err));
        got = read(in, buffer, MIN(limit, sizeof buffer));
        if (got == 0)
            break;
        if (got < 0) {
            TRY(task_check(err));
            return error_set(err, ERR_IO, "%s", strerror(errno));
        }
        if (own->bytes < JOB_OPENING_BYTES)
            memcpy(own->opening + own->bytes, buffer, MIN((size_t)got, JOB_OPENING_BYTES - own->bytes));
        TRY(task_write(out, buffer, (size_t)got, err));
        job_advance((uint64_t)got);
        limit -= (uint64_t)got;
    }
    return ERR_OK;
}
