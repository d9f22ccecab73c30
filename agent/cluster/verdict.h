/* verdict.h - how well each member is, what one more failure would do, and whether the cluster would survive
 * it. All three come from one pure function, so that they cannot contradict each other:
 *
 *   - the cluster is redundant only if every member's sentence in `if_one_fails` is a harmless one;
 *   - a member whose health is worse than a note is no successor;
 *   - a fault of a member that takes part is in its health, in `if_one_fails` and in `redundancy_lost`.
 *
 * A fault is a fatal finding of the regular check, a missing tool of a rebuild, or an operation that keeps
 * failing (NodeReport.failing). A broken promise on which no takeover depends (common/status/tries.h) is only
 * in the member's health and in `promises_broken`.
 * Of sites, only SPREAD_ONE_SITE costs the redundancy: a layout that cannot survive one is a finding of the check.
 * The verdict is for people and their monitoring: the policy decides nothing by it. */
#ifndef MHA_CLUSTER_VERDICT_H
#define MHA_CLUSTER_VERDICT_H

#include "agent/cluster/far_lag.h"
#include "agent/cluster/takeover_time.h"

#define VERDICT_HELPER_LOST                                                                              \
    "a helper of mha4rdb-vipd does not run, so clients may wait for their own timeouts when an address " \
    "moves"

/* Faults that have lasted; each names its member in `node`. */
struct verdict_findings {
    size_t count;
    Mha__Finding *const *items;
};

enum site_spread {
    SPREAD_NOT_PROMISED, /* database hosts vote in one site only, commits wait for nobody, or there is no database */
    SPREAD_ONE_SITE, /* an acknowledged commit may be in the primary's site alone */
    SPREAD_TWO_SITES,
};

struct site_verdict {
    const char *name; /* in the input's state */
    bool survivable;  /* clients could write after its loss, with no operator's help */
    struct far_loss lag;
    char lag_text[FAR_LAG_TEXT_BYTES]; /* "": it has no replica that is far from the primary */
};

struct verdict {
    struct node_health health[POLICY_NODES_MAX]; /* as the input's nodes */
    unsigned successors;                         /* members that could take over now */
    struct takeover_time takeover;
    char redundancy_lost[2048]; /* why one more failure could stop the service; "": it could not */
    char promises_broken[1024]; /* "db1: backups: ..."; "": none */
    char if_one_fails[8192];    /* a line for each member that is heard, then for each such site */
    enum site_spread spread;
    unsigned site_count;
    struct site_verdict sites[POLICY_NODES_MAX];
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
