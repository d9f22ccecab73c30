/* lasting.h - which faults (verdict_is_fault) have lasted. Pure: no clock, no I/O.
 *
 * Members answer at different moments, and a server is checked while it starts, follows or is promoted: much
 * is found once that is gone seconds later. So a finding is shown only after every round of checks has had it
 * for LASTING_US, and no longer as soon as one has not. Two findings are the same if their member, name and
 * subject are; the words of the newer one are kept. */
#ifndef MHA_API_CHECK_LASTING_H
#define MHA_API_CHECK_LASTING_H

#include <stdint.h>

#include "common/status/finding.h"

#define LASTING_US 10000000u
#define LASTING_MAX 128 /* further ones wait until some of these are gone */

/* Zeroed at first. */
struct lasting {
    struct findings seen;           /* in the last round */
    uint64_t since_us[LASTING_MAX]; /* of each of them */
    size_t shown_count;
    Mha__Finding *shown[LASTING_MAX]; /* those that have lasted; valid until the next call */
};

/* All that a round has found. */
void lasting_take(struct lasting *lasting, const struct findings *round, uint64_t now_us);
/* All that an operator's check has found: it ends findings, and begins none. */
void lasting_drop_others(struct lasting *lasting, const struct findings *found, uint64_t now_us);
void lasting_free(struct lasting *lasting);

#endif
