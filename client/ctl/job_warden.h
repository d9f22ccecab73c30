/* job_warden.h - a process that runs one command of `mhactl job work`, and sees to it that nothing of that outlives
 * its reservation, even if mhactl is killed or stopped. It ends once every process of the command has gone. */
#ifndef MHA_CLIENT_CTL_JOB_WARDEN_H
#define MHA_CLIENT_CTL_JOB_WARDEN_H

#include <stdint.h>

#include "common/base/child.h"

/* Zeroed: none. */
struct job_warden {
    struct child child;
    struct warden_board *board; /* in memory that both processes share */
};

enum warden_outcome { WARDEN_SUCCEEDED, WARDEN_FAILED, WARDEN_NOT_STARTED };

/* This process must have one thread. `in` is the command's standard input, and stays the caller's. All is killed
 * at `until_us`. ERR_IO; otherwise job_warden_end is due. */
enum error_code job_warden_start(struct job_warden *warden, const char *const *argv, int in,
                                 uint64_t until_us, struct error *err);
void job_warden_extend(struct job_warden *warden, uint64_t until_us);
/* SIGTERM for the command's process group now, and SIGKILL for all at `until_us`. */
void job_warden_terminate(struct job_warden *warden, uint64_t until_us);
/* Once child.pidfd is readable; earlier, it kills all and waits for that. `how`: such as "ended with exit
 * status 2", or why it was not started. */
enum warden_outcome job_warden_end(struct job_warden *warden, char *how, size_t size);

#endif
