/* facts.h - what both agent and arbiter report about themselves, for `mhactl check` and `status`. */
#ifndef MHA_GROUP_FACTS_H
#define MHA_GROUP_FACTS_H

#include "common/group/group.h"
#include "control.pb-c.h"

/* What the lists of a filled-in CheckFacts point to; the names and reasons belong to the group. */
struct group_facts {
    Mha__PeerTrouble peers[GROUP_TOLD_MAX], *pointers[GROUP_TOLD_MAX];
    Mha__RoundTrip round_trips[GROUP_TOLD_MAX], *round_trip_pointers[GROUP_TOLD_MAX];
};

/* This program's version and what its wall clock shows, the members that it has no connection to, the round
 * trips to the others, and the room on the disk of `data_dir` (NULL: not that; some file systems take their time). */
void group_report_facts(const struct raft_group *group, const char *data_dir, struct group_facts *storage,
                        Mha__CheckFacts *out);

/* The room on the disk of `data_dir`. false: its file system could not be asked. */
bool group_disk_free(const char *data_dir, uint64_t *mb);

/* What the non-members of a filled-in StatusReply point to. */
struct group_non_member_list {
    struct group_non_member seen[GROUP_NON_MEMBERS_MAX];
    Mha__Stranger messages[GROUP_NON_MEMBERS_MAX], *pointers[GROUP_NON_MEMBERS_MAX];
};

void group_fill_non_members(const struct raft_group *group, uint64_t now_us,
                            struct group_non_member_list *storage, Mha__StatusReply *out);

#endif
