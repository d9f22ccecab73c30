/* verdict.h - how well each member is, what one more failure would do, and whether the cluster would survive
 * it. All three come from one pure function, so that they cannot contradict each other:
 *
 *   - the cluster is redundant only if every sentence of `if_one_fails` is a harmless one;
 *   - a member whose health is not "ok" is no successor, unless no takeover depends on its trouble;
 *   - a fault of a member that takes part is in its health, in `if_one_fails` and in `redundancy_lost`.
 *
 * A fault is a fatal finding of the regular check, a missing tool of a rebuild, or an operation that keeps
 * failing (NodeReport.failing).
 * The verdict is for people and their monitoring: the policy decides nothing by it. */
#ifndef MHA_CLUSTER_VERDICT_H
#define MHA_CLUSTER_VERDICT_H

#include "agent/cluster/policy.h"

#define VERDICT_HEALTH_BYTES 1024
#define VERDICT_HELPER_LOST                                                                              \
    "a helper of mha4rdb-vipd does not run, so clients may wait for their own timeouts when an address " \
    "moves"

/* Faults that have lasted; each names its member in `node`. */
struct verdict_findings {
    size_t count;
    Mha__Finding *const *items;
};

struct verdict {
    char health[POLICY_NODES_MAX][VERDICT_HEALTH_BYTES]; /* as the input's nodes: "ok", or what is wrong */
    unsigned successors;                                 /* members that could take over now */
    uint64_t takeover_ms; /* how long writes would stop if the primary's host were lost now; 0: not known */
    char redundancy_lost[2048]; /* why one more failure could stop the service; "": it could not */
    char if_one_fails[8192];    /* a line for each member that is heard */
};

/* `findings` may be NULL. Whether clients can write now is not part of it. */
void verdict_make(const struct policy_input *input, const struct verdict_findings *findings,
                  struct verdict *out);

/* Whether `takeover_ms` may depend on this member's backlog, and the probe that showed it began before `at_us`.
 * Its report's transit time is unknown and taken as zero. */
bool verdict_backlog_is_older(const struct policy_input *input, const struct policy_node *node,
                              uint64_t at_us);
/* The rows of the primary's largest open transaction; 0: none is large, or it is not known. */
uint64_t verdict_source_rows(const struct policy_input *input);

/* Whether the next failure can involve this member. One that is not heard, has no running server, is joining,
 * being rebuilt or in maintenance is counted out already, and what is found there says nothing new. */
bool verdict_takes_part(const struct policy_input *input, const struct policy_node *node);
bool verdict_is_fault(const Mha__Finding *finding);
/* Whether `finding` counts as a fault of that member. */
bool verdict_counts(const struct policy_input *input, const struct policy_node *node,
                    const Mha__Finding *finding);

#endif
