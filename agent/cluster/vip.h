/* vip.h - a change of the virtual IP, as the cluster sees it (design, section 7). Pure.
 *
 * Each host's files say which address it uses. The replicated state holds only the last change, and the nodes
 * that have yet to make it. So a host that was away catches up, and files that are edited afterwards count.
 *
 * The hosts of a site have the same addresses; those of different sites need not. */
#ifndef MHA_CLUSTER_VIP_H
#define MHA_CLUSTER_VIP_H

#include "agent/cluster/additional.h"
#include "agent/cluster/policy.h"

/* An operator's request, at the leader, for the hosts of `site`, or with "" for all.
 * false: `error` says why not. The hosts judge the address further. */
bool policy_request_vip(const struct policy_input *input, const char *address, const char *site,
                        struct cluster_command *command, char *error, size_t size);
/* At the leader: strikes off the nodes that have made the change, or are no longer members. */
void policy_keep_vip(const struct policy_input *input, struct policy_output *output);

/* How far a node has got with the last change, by the state and its own report. */
Mha__VipProgress policy_vip_progress(const struct policy_input *input, const struct policy_node *node);
/* Whether this node may begin now. The primary goes last: its clients then wait only for itself, and the
 * others find the address unused. */
bool policy_may_change_vip(const struct policy_input *input);

/* There is a writable primary, which should hold one. */
bool policy_vip_is_due(const struct policy_input *input);
/* The reachable node that holds a virtual IP, the primary before any other; NULL: none. */
const struct policy_node *policy_vip_holder(const struct policy_input *input);
/* The same for an additional or a reader address. */
const struct policy_node *policy_address_holder(const struct policy_input *input, const char *address);
/* Where clients connect: the holder's address, else the reachable primary's, else this node's; "": none. */
const char *policy_vip_in_service(const struct policy_input *input);

#endif
