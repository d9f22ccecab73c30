/* sites.h - what the policy knows of where the members stand (design, section 15).
 *
 * A site never changes what the promotion rule demands. It only chooses who is in the sync set, and among the nodes that
 * may be promoted. Only committed sites count, so all nodes judge alike. Without any, no function here tells two nodes
 * apart. */
#ifndef MHA_CLUSTER_SITES_H
#define MHA_CLUSTER_SITES_H

#include "agent/cluster/policy.h"

/* Where a replica is, seen from a primary. The sync set takes only the first kind that it can get. */
enum separation {
    SEPARATION_OTHER_SITE,
    SEPARATION_NONE, /* the same site, or one of the two has none */
    SEPARATION_FAR,  /* no commit is to wait for it */
};

/* Never NULL. `node` may be. */
const struct site *policy_site(const struct policy_input *input, const struct policy_node *node);
enum separation policy_separation_from(const struct policy_input *input, const struct policy_node *primary,
                                       const struct policy_node *node);
/* From the committed primary. */
enum separation policy_separation(const struct policy_input *input, const struct policy_node *node);
bool policy_in_primarys_site(const struct policy_input *input, const struct policy_node *node);
/* A database host with a vote, in another site than the primary and not far from it; whether there is one. */
bool policy_is_second_site(const struct policy_input *input, const struct policy_node *node);
bool policy_has_second_site(const struct policy_input *input);
/* By the committed rule, every acknowledged commit is in two sites: fewer than k members are beside the primary. */
bool policy_commits_span_sites(const struct policy_input *input);

/* On a primary that has not been open yet, and whose commits would be in one site: a replica elsewhere that is about to
 * join the sync set. The opening waits for it, for a limited time. NULL: none. */
const struct policy_node *policy_awaited_elsewhere(const struct policy_tracker *tracker,
                                                   const struct policy_input *input);

/* On the leader, after all else: proposes a site that a member tells and the state lacks, or drops a former member's. */
void policy_record_sites(const struct policy_input *input, struct policy_output *output);

#endif
