/* votes.h - which members are to vote. The owner says what it wants, and a leader gets there by one change at a
 * time (change.c). A member that is to have no vote is `voteless` in the membership, so nothing waits for it. */
#ifndef MHA_GROUP_VOTES_H
#define MHA_GROUP_VOTES_H

struct raft_group;

enum vote_wish {
    VOTE_USUAL,     /* once it has caught up, unless it is voteless; the second comes with the third */
    VOTE_UNCHANGED, /* not known yet */
    VOTE_WANTED,    /* as usual, even if it is voteless */
    VOTE_NEEDED,    /* even as the second */
    VOTE_UNWANTED,
};

/* It lasts until the next call for that name. A member's wish for itself has no effect. */
void group_wish_vote(struct raft_group *group, const char *name, enum vote_wish wish);

#endif
