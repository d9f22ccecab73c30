/* votes.h - who is to vote where a site is distant (design, section 15). Pure.
 *
 * The hosts that are not far from the leader vote, and the arbiter if they are an even number. A far host votes from
 * the moment that it is to become the primary, and for as long as a far host is in the sync set. Only a primary that
 * serves takes votes away, so a move that is cut short ends with them on its side, whichever that is. */
#ifndef MHA_CLUSTER_VOTES_H
#define MHA_CLUSTER_VOTES_H

#include "agent/cluster/policy.h"
#include "common/group/votes.h"

/* `output`: the decision that was made on this input. */
enum vote_wish policy_wish_vote(const struct policy_input *input, const struct policy_output *output,
                                const struct policy_node *node);
/* It has no vote because of its site, and gets one when it is chosen as the primary. */
bool policy_gets_vote_if_chosen(const struct policy_input *input, const struct policy_node *node);

#endif
