/* rights.h - what a database host takes from a connection that has proved no more than an arbiter's key
 * (common/net/keyring.h). What is not listed here is refused, whatever the peer says of itself.
 *
 *   - A greeting as an arbiter. Of the members that it lists, only its own entry is believed, and the founders
 *     that are configured here anyway.
 *   - Votes, and answers to a leader.
 *   - What it takes to lead and hand over, with entries and snapshots that a database host has sealed (seal.h).
 *   - The messages that the owner lists in group_callbacks.arbiter_message.
 *
 * Raft does not survive a voter that lies. Such a one can vote twice, deny what it has stored, or replace
 * entries with no-ops. But it cannot make one up. */
#ifndef MHA_GROUP_RIGHTS_H
#define MHA_GROUP_RIGHTS_H

#include "common/group/internal.h"
#include "common/group/seal.h"

/* An arbiter has nothing to tell its peers apart by. */
static inline bool rights_are_limited(const struct raft_group *group, bool by_arbiter_key)
{
    return group->on_database_host && by_arbiter_key;
}

static inline struct sealer rights_sealer(const struct raft_group *group)
{
    return (struct sealer){&group->keyring, group->cluster};
}

/* Is that peer an arbiter, by what is known here, and does it use no other member's identity? */
bool rights_is_arbiter(const struct raft_group *group, const struct peer *peer);
/* These three are for limited connections. May a non-member present itself under that name? */
bool rights_may_present(const struct raft_group *group, const char *name);
/* May it be taken for a member on its own word, since we are behind? */
bool rights_may_vouch(struct raft_group *group, const struct wire_hello *hello);
/* May we begin with that membership? */
bool rights_may_found(const struct raft_group *group, const struct group_membership *membership);

/* For every frame after the greeting; takes the seals off its entries. Returns why it is refused; NULL: it is
 * not. */
const char *rights_judge_frame(struct peer *peer, bool limited, struct wire_frame *frame);
/* For raft_config. */
bool rights_trust_snapshot(void *context, const struct raft_snapshot *whole);

#endif
