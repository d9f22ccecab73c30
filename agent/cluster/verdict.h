/* verdict.h - how well each member is, what one more failure would do, and whether the cluster would survive
 * it. All three come from one pure function, so that they cannot contradict each other:
 *
 *   - the cluster is redundant only if every sentence of `if_one_fails` is a harmless one;
 *   - a member whose health is worse than a note is no successor;
 *   - a fault of a member that takes part is in its health, in `if_one_fails` and in `redundancy_lost`.
 *
 * A fault is a fatal finding of the regular check, a missing tool of a rebuild, or an operation that keeps
 * failing (NodeReport.failing). A broken promise on which no takeover depends (common/status/tries.h) is only
 * in the member's health and in `promises_broken`.
 * The verdict is for people and their monitoring: the policy decides nothing by it. */
#ifndef MHA_CLUSTER_VERDICT_H
#define MHA_CLUSTER_VERDICT_H

#include "agent/cluster/takeover_time.h"

#define VERDICT_HELPER_LOST                                                                              \
    "a helper of mha4rdb-vipd does not run, so clients may wait for their own timeouts when an address " \
    "moves"

/* Faults that have lasted; each names its member in `node`. */
struct verdict_findings {
    size_t count;
    Mha__Finding *const *items;
};

struct verdict {
    struct node_health health[POLICY_NODES_MAX]; /* as the input's nodes */
    unsigned successors;                         /* members that could take over now */
    struct takeover_time takeover;
    char redundancy_lost[2048]; /* why one more failure could stop the service; "": it could not */
    char promises_broken[1024]; /* "db1: backups: ..."; "": none */
    char if_one_fails[8192];    /* a line for each member that is heard */
};

/* `findings` may be NULL. `asked_us`: as for takeover_time_predict. Whether clients can write now is not part of it. */
void verdict_make(const struct policy_input *input, const struct verdict_findings *findings,
                  uint64_t asked_us, struct verdict *out);

/* Whether the next failure can involve this member. One that is not heard, has no running server, is joining,
 * being rebuilt or in maintenance is counted out already, and what is found there says nothing new. */
bool verdict_takes_part(const struct policy_input *input, const struct policy_node *node);
bool verdict_is_fault(const Mha__Finding *finding);
/* Whether `finding` counts as a fault of that member. */
bool verdict_counts(const struct policy_input *input, const struct policy_node *node,
                    const Mha__Finding *finding);

#endif
