/* lasting.h - which faults (verdict_is_fault) have lasted. Pure: no clock, no I/O.
 *
 * Members answer at different moments, and a server is checked while it starts, follows or is promoted: much
 * is found once that is gone seconds later. So a finding is shown only after every round of checks has had it
 * for LASTING_US, and no longer as soon as one has not. One that keeps coming and going
 * (agent/cluster/recurrence.h) is shown at once, and between its appearances too. Two findings are the same if
 * their member, name and subject are; the words of the newer one are kept. */
#ifndef MHA_API_CHECK_LASTING_H
#define MHA_API_CHECK_LASTING_H

#include <stdint.h>

#include "common/status/finding.h"

#define LASTING_US 10000000u
#define LASTING_MAX 128 /* further ones wait until some of these are gone */

/* Zeroed at first. */
struct lasting {
    bool excused;               /* the owner sets it: what appears now does not count as recurring */
    struct findings known;      /* those of the last round, then earlier ones that may recur */
    size_t seen_count;          /* of the last round */
    struct lasting_past *pasts; /* as `known` */
    size_t shown_count;
    Mha__Finding *shown[LASTING_MAX]; /* valid until the next call */
};

/* All that a round has found. */
void lasting_take(struct lasting *lasting, const struct findings *round, uint64_t now_us);
/* All that an operator's check has found: it ends findings, and begins none. One that keeps coming and going is
 * shown again as soon as a round has it. */
void lasting_drop_others(struct lasting *lasting, const struct findings *found, uint64_t now_us);
void lasting_free(struct lasting *lasting);

#endif
