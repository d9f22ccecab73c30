/* doubt.h - a node whose data may differ from what was acknowledged (design, section 5).
 *
 * Positions cannot show that: a replica that has filtered or skipped rows is at the same position as one that
 * has them. And the evidence goes with its cause, while the damage stays. So it is recorded:
 *
 *   evidence.h       the node notes what it has seen on its disk, and claims it in its reports
 *   doubt.c          everybody acts on a claim at once
 *   doubt_decide.c   the leader commits it (doubt_record.h), from LEVEL_DOUBT on
 *
 * A node in doubt leaves the sync set, is promoted only by force, and serves neither readers nor copies. It
 * still stands for what it has received in the promotion rule, since its position is as true as any. The
 * primary's own data is the cluster's whatever the doubt, but replaces nobody else's unasked.
 *
 * A doubt ends with a rebuild, a restore, or `mhactl trust`. It outlasts the node's removal, since a new member
 * of that name may bring the same data back: that one inherits it, unless its server is empty. All functions
 * are pure. */
#ifndef MHA_CLUSTER_DOUBT_H
#define MHA_CLUSTER_DOUBT_H

#include "agent/cluster/policy.h"

#define DOUBT_HEALTH "its data is in doubt"

/* The reports' claim against `node`, however old: its own, or the primary's against all replicas. NULL: none. */
const Mha__DoubtClaim *policy_claim_against(const struct policy_input *input, const struct policy_node *node);
/* `claim` is that, or NULL. What a former primary says that its replicas lack, only it has. */
bool policy_claims_only_copy(const struct policy_node *node, const Mha__DoubtClaim *claim);
/* Why, by the state or by a claim that is not committed yet; NULL: its data is not in doubt. The text points
 * into the input. */
const char *policy_doubt(const struct policy_input *input, const struct policy_node *node);
/* It may have acknowledged writes that no other node has, so nothing of it is cut or replaced unasked. */
bool policy_may_hold_only_copy(const struct policy_input *input, const struct policy_node *node);
/* Its data may be replaced with a copy of the primary's without an operator's word, as far as doubts go. */
bool policy_doubts_allow_rebuild(const struct policy_input *input, const struct policy_node *node);
/* That of an earlier member with its name, until the leader has seen whether it applies. NULL: none. */
const struct doubt *policy_doubt_of_predecessor(const struct policy_input *input,
                                                const struct policy_node *node);
/* For a promotion rule. true: it is in doubt, and neither the last primary nor forced; `why` gets a sentence. */
bool policy_doubt_forbids(const struct policy_input *input, const struct policy_node *node, char *why,
                          size_t why_size);

struct doubt_words {
    char problem[DOUBT_REASON_BYTES + 64];
    char remedy[POLICY_WHY_BYTES];
};
/* false: its data is not in doubt. */
bool policy_describe_doubt(const struct policy_input *input, const struct policy_node *node,
                           struct doubt_words *out);

/* On the leader, after all else: proposes what is inherited or claimed. */
void policy_record_doubts(const struct policy_input *input, struct policy_output *output);
/* An operator vouches for the node's data. It needs a quorum, but no primary. */
bool policy_request_trust(const struct policy_input *input, uint64_t node, struct cluster_command *command,
                          char *error, size_t error_size);

#endif
