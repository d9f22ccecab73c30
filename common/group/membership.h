/* membership.h - a group's members with their names and addresses.
 *
 * Raft itself knows only ids (struct raft_membership); this is the whole of it, as the log, the snapshot and
 * Hello carry it. Names are for people, identities (ids) for votes: a node that lost its data directory has
 * its old name and a new identity, and is another member. */
#ifndef MHA_GROUP_MEMBERSHIP_H
#define MHA_GROUP_MEMBERSHIP_H

#include "common/base/error.h"
#include "common/group/group.h"
#include "common/raft/raft.h"

struct group_membership_member {
    uint64_t id; /* not 0 */
    char name[GROUP_NAME_BYTES];
    char address[GROUP_ADDRESS_BYTES]; /* host:port, [v6]:port */
    bool arbiter;
    bool voter;
    bool voteless; /* votes.h */
};

struct group_membership {
    unsigned count;
    struct group_membership_member members[RAFT_MEMBERS_MAX]; /* ascending ids, each id and name once */
    struct group_membership_member joining;                   /* to be added by the next change; id 0: none */
    uint64_t generation;                                      /* generation.h */
};

/* A copy, at its place by id. ERR_INVALID: id 0, an id or name that is there already, a name with other
 * characters than [A-Za-z0-9_.-], an address that does not parse, more than RAFT_MEMBERS_MAX. */
enum error_code group_membership_add(struct group_membership *membership,
                                     const struct group_membership_member *member, struct error *err);
/* What _add would say, without adding. */
enum error_code group_membership_check(const struct group_membership *membership,
                                       const struct group_membership_member *member, struct error *err);
void group_membership_remove(struct group_membership *membership, uint64_t id);
unsigned group_membership_voters(const struct group_membership *membership);
/* NULL: not there. */
const struct group_membership_member *group_membership_by_id(const struct group_membership *membership,
                                                             uint64_t id);
const struct group_membership_member *group_membership_by_name(const struct group_membership *membership,
                                                               const char *name);
bool group_membership_equal(const struct group_membership *a, const struct group_membership *b);
void group_membership_to_raft(const struct group_membership *membership, struct raft_membership *out);
/* Not empty, and of [A-Za-z0-9_.-] only. */
bool group_name_valid(const char *name);

#endif
