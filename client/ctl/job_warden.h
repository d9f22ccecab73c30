/* job_warden.h - a process that kills the commands of `mhactl job work` when mhactl cannot: once it is gone, however
 * that came about, or when it is stopped and their reservations run out. */
#ifndef MHA_CLIENT_CTL_JOB_WARDEN_H
#define MHA_CLIENT_CTL_JOB_WARDEN_H

#include <stdint.h>

#include "common/base/child.h"

struct job_warden {
    struct child child;
    int alive_fd, watched_fd; /* the two ends of a pipe */
    unsigned count;
    struct warden_slot *slots; /* in memory that both processes share */
};

/* Before this process has a thread or an event loop. ERR_IO. */
enum error_code job_warden_start(struct job_warden *warden, unsigned count, struct error *err);
/* That process group is killed at `until_us`. 0: none; say so before its leader is reaped, and its id free. */
void job_warden_watch(struct job_warden *warden, unsigned slot, pid_t group, uint64_t until_us);
/* Kills what is still watched. */
void job_warden_end(struct job_warden *warden);

#endif
