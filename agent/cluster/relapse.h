/* relapse.h - whether rebuilds of a member help. Pure: no clock, no I/O.
 *
 * A rebuild replaces the data, and nothing else: a client that writes to the replica, a filter or a log that is
 * purged too soon are still there afterwards. So whatever the cause, a node that needs a rebuild again within
 * RELAPSE_US and under the same primary has relapsed, and that is fatal. So are RELAPSE_FAILURES failed
 * rebuilds in a row. The policy goes on trying at growing intervals (rebuild.c), since the cause may be removed
 * at any time. */
#ifndef MHA_CLUSTER_RELAPSE_H
#define MHA_CLUSTER_RELAPSE_H

#include "agent/cluster/policy.h"
#include "common/status/finding.h"

#define RELAPSE_US 600000000u
#define RELAPSE_FAILURES 3u

/* Of one member; zeroed at first. */
struct relapse {
    uint64_t done_ms_ago; /* as it reported last */
    uint64_t rebuilt_us;  /* when its last rebuild ended well; 0: that was not seen */
    uint64_t epoch;       /* of the primary then */
    uint64_t exclusion;   /* that it was rebuilt for */
    uint64_t needs_since_us;
    bool relapsed;    /* since that rebuild */
    unsigned count;   /* of relapses in a row */
    uint64_t took_us; /* from the rebuild before the last relapse to that */
    char cause[CLUSTER_TEXT_BYTES];
};

/* After every step. */
void relapse_track(struct relapse *relapse, const struct policy_input *input, const struct policy_node *node);
/* Adds FINDING_REBUILD_FUTILE, or nothing. */
void relapse_find(const struct relapse *relapse, const struct policy_input *input,
                  const struct policy_node *node, struct findings *out);

#endif
