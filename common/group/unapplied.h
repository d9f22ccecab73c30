/* unapplied.h - what a member has stored and not applied. One that starts without a leader applies nothing after its
 * snapshot, since it cannot know how much of its log is committed. */
#ifndef MHA_GROUP_UNAPPLIED_H
#define MHA_GROUP_UNAPPLIED_H

#include "common/group/group.h"

/* Each such command in order, committed or not. `visit` must not call group.h. */
void group_visit_unapplied(const struct raft_group *group,
                           void (*visit)(void *context, const void *data, size_t size), void *context);

#endif
