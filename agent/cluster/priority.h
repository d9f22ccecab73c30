/* priority.h - the operator's preference among the nodes that the promotion rule allows (design, section 5).
 *
 * A priority only chooses between candidates, or removes one, so it cannot lose a write. A node that is never
 * promoted could block a failover, by holding the only copy of an acknowledged write. So it is in the sync
 * set only while no other replica is (sync_set.c). The primary cannot be given that priority, nor be removed
 * from the group, so there is always a member that may be promoted. */
#ifndef MHA_CLUSTER_PRIORITY_H
#define MHA_CLUSTER_PRIORITY_H

#include "agent/cluster/policy.h"

/* `node` may be NULL, for one that has left the group: PRIORITY_DEFAULT. */
unsigned policy_priority(const struct policy_input *input, const struct policy_node *node);
bool policy_never_promoted(const struct policy_input *input, const struct policy_node *node);
/* policy_never_promoted; if so, `why` gets a sentence with the remedy. */
bool policy_priority_forbids(const struct policy_input *input, const struct policy_node *node, char *why,
                             size_t size);
/* It has little left to apply, and can take the address. */
bool policy_could_serve_promptly(const struct policy_input *input, const struct policy_node *node);
/* For choosing a primary now, the higher the better: by priority, and then the primary's own site. Neither lifts it
 * above the default while it could not serve promptly. */
unsigned policy_rank(const struct policy_input *input, const struct policy_node *node);
/* For a switchover: by rank, and then by who could serve promptly. Above 0: `node` is the better; 0: neither. */
int policy_compare_targets(const struct policy_input *input, const struct policy_node *node,
                           const struct policy_node *other);
/* On a leader that could promote itself: a node of higher rank that holds as much, and should lead instead.
 * NULL: none. */
const struct policy_node *policy_preferred(const struct policy_input *input);
/* A member of the sync set that is never promoted, and whose server is up; NULL: none. */
const struct policy_node *policy_never_promoted_member(const struct policy_input *input);

/* On the leader, with or without a primary. Fills `command` or `error`. The priority of a former member can
 * only be reset to the default. */
bool policy_request_priority(const struct policy_input *input, const char *name, unsigned value,
                             struct cluster_command *command, char *error, size_t size);

#endif
