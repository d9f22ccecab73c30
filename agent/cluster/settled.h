/* settled.h - how much of the primary's log no failover can void (docs/design.md, I12). Backups end there.
 *
 * The log also has commits that still wait for their acknowledgement. A transaction is settled once it could
 * have been acknowledged: k other members of the sync set hold it. With k = 0 that is the whole log, since
 * only an accepted loss can then promote another node. Pure. */
#ifndef MHA_CLUSTER_SETTLED_H
#define MHA_CLUSTER_SETTLED_H

#include "agent/cluster/policy.h"

/* Zeroed at first, and may be at any time. */
struct settled {
    uint64_t epoch, numbers_since_us;
    /* Empty unless this node leads as the primary, open or not. A WAL position may lie within a record,
     * which is then not settled. */
    struct position position;
};

/* Call it as seldom as you like: after step_gather, but not between a decision and its actions. */
void settled_update(struct settled *settled, const struct policy_tracker *tracker,
                    const struct policy_input *input);

#endif
