/* keys.h - the agent's and the arbiter's answer to a KeyRequest: which member has which of the cluster's
 * keys, and taking up key files that have changed (common/net/keyring.h). */
#ifndef MHA_GROUP_KEYS_H
#define MHA_GROUP_KEYS_H

#include "common/group/settings.h"
#include "control.pb-c.h"

/* What such a reply points to; the names stay the group's. */
struct group_keys {
    Mha__KeyState state;
    Mha__MemberKeys members[GROUP_TOLD_MAX], *pointers[GROUP_TOLD_MAX];
    struct net_keys keys[GROUP_TOLD_MAX];
    protobuf_c_boolean for_arbiter[GROUP_TOLD_MAX][KEYRING_KEYS_MAX];
    char needs_old_key[ERROR_TEXT_BYTES];
    struct error err;
};

/* Sets reply->keys, or reply->error. Files that have no key in common with the present ones are refused:
 * they would cut this member off. */
void group_answer_keys(struct raft_group *group, const struct group_settings *settings, bool reload,
                       struct group_keys *storage, Mha__ControlReply *reply);

#endif
