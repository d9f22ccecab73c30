/* standstill.h - whether a server that does not respond is busy or stalled.
 *
 * A busy server responds late, and must be given time. Two things never count as busy: a stopped process, and
 * one with a thread or child that waits for a disk while its disks complete no I/O. Whatever cannot be
 * determined from outside counts as busy.
 *
 * Only time that this program has seen pass counts: where it gets no processor, or its machine is paused, the
 * server may have had none. */
#ifndef MHA_DBWORKER_STANDSTILL_H
#define MHA_DBWORKER_STANDSTILL_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "db/adapter.h"

struct standstill {
    uint64_t sampled_us; /* 0: not since it stopped responding */
    uint64_t still_us;   /* for so long nothing was seen to move */
    uint64_t longest_us;
    uint64_t moved_us;  /* when its disks last completed I/O; 0: not since it stopped responding */
    uint64_t completed; /* requests that disks had completed when that began, for it or others */
};

enum standstill_cause { STANDSTILL_NONE, STANDSTILL_STOPPED, STANDSTILL_DISK };

void standstill_forget(struct standstill *still);
/* Call it every 10 ms or so while the server `pid` does not respond. `has_children`: it works in child
 * processes. `disks`: the devices that it writes to; 0: no further one. Once nothing has moved for
 * `enough_us` it says why, each time. Reads a few small kernel files, none on a disk. */
enum standstill_cause standstill_sample(struct standstill *still, pid_t pid, bool has_children,
                                        const dev_t disks[DB_DISKS_MAX], uint64_t now_us, uint64_t enough_us);

/* At this moment it is neither stopped nor waiting for a disk, of whatever kind. */
bool standstill_is_awake(pid_t pid, bool has_children);

/* Signs that a server which no longer responds is still at work. */
uint64_t standstill_cpu_us(pid_t pid); /* 0: not known */
bool standstill_waits_for_disk(pid_t pid);
/* Of one of its threads, as in proc_pid_stat(5), with the processor time that it has used. '\0': not known. */
char standstill_thread_state(pid_t pid, pid_t thread, uint64_t *ticks);

#endif
