/* budget.h - whether the queue may grow. A host asks before it submits a command, so that what is refused takes no
 * room in the log either. Every member keeps the whole queue, so the one with the least room decides; one that has
 * fallen silent takes no more, and does not count. Pure. */
#ifndef MHA_JOBS_BUDGET_H
#define MHA_JOBS_BUDGET_H

#include "jobs/gauges.h"

struct budget {
    uint64_t bytes; /* of the queue, with this host's commands that are on their way */
    /* For jobs of workers. */
    uint64_t bytes_max;
    const struct gauge *tightest; /* the member that sets it */
    bool waits;                   /* they are to be held back for a moment */
    /* For operators' jobs and schedules, which may use part of the room that is set aside. */
    uint64_t operators_bytes_max;
};

/* `own` must outlive the result. `crowded_us`: for how long that report counts. */
struct budget budget_make(const struct gauges *gauges, const struct gauge *own, uint64_t queue_bytes,
                          uint64_t outbox_bytes, uint64_t crowded_us, uint64_t now_us);

#endif
