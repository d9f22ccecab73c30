#include "client/ctl/job_warden.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"

#define LOOK_MS 500

struct warden_slot {
    atomic_int group;
    atomic_uint_fast64_t until_us;
};

static void kill_overdue(struct job_warden *warden, uint64_t now_us)
{
    for (struct warden_slot *slot = warden->slots; slot < warden->slots + warden->count; slot++) {
        pid_t group = atomic_load(&slot->group);

        if (group && now_us >= atomic_load(&slot->until_us) &&
            atomic_compare_exchange_strong(&slot->group, &group, 0))
            kill(-group, SIGKILL);
    }
}

/* What is sent to mhactl's process group or to all processes of its unit must not end it first. */
static bool keep_watch(void *context)
{
    struct job_warden *warden = context;

    prctl(PR_SET_PDEATHSIG, 0);
    prctl(PR_SET_NAME, "job-warden");
    setsid();
    signal(SIGTERM, SIG_IGN);
    signal(SIGINT, SIG_IGN);
    signal(SIGHUP, SIG_IGN);
    while (poll(&(struct pollfd){.fd = warden->watched_fd, .events = POLLIN}, 1, LOOK_MS) <= 0)
        kill_overdue(warden, clock_now_us());
    kill_overdue(warden, UINT64_MAX);
    return true;
}

enum error_code job_warden_start(struct job_warden *warden, unsigned count, struct error *err)
{
    void *slots =
        mmap(NULL, count * sizeof *warden->slots, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    int ends[2];
    enum error_code code;

    *warden = (struct job_warden){CHILD_NONE, -1, -1, count, slots == MAP_FAILED ? NULL : slots};
    if (!warden->slots || pipe2(ends, O_CLOEXEC) != 0)
        return error_set(err, ERR_IO, "the commands cannot be watched: %s", strerror(errno));
    warden->watched_fd = ends[0];
    warden->alive_fd = ends[1];
    code = child_fork(&warden->child, "the commands' warden", warden->watched_fd, keep_watch, warden, err);
    io_close(&warden->watched_fd);
    return code;
}

void job_warden_watch(struct job_warden *warden, unsigned slot, pid_t group, uint64_t until_us)
{
    if (group)
        atomic_store(&warden->slots[slot].until_us, until_us);
    atomic_store(&warden->slots[slot].group, group);
}

void job_warden_end(struct job_warden *warden)
{
    if (warden->child.pid)
        child_discard(&warden->child);
    io_close(&warden->alive_fd);
    if (!warden->slots)
        return;
    kill_overdue(warden, UINT64_MAX);
    munmap(warden->slots, warden->count * sizeof *warden->slots);
}
