/* generation.h - how a group goes on after it has lost its majority for good (design, section 15).
 *
 * On an operator's word one member founds a new *generation*: its own state, with other voters. This is not Raft,
 * and what only the others had committed is lost.
 *
 * The membership names its generation, whose indexes lie beyond those of all earlier ones. Members of different
 * generations refuse each other. But one that is greeted by a database host of a later generation follows at once: it
 * keeps a copy of its log in the folder generation-N, and begins again with no state and no vote, until the leader's
 * snapshot comes. It keeps its promises, so no leader is elected with its vote before a lease that it supported has
 * ended.
 *
 * If two founders did not know of each other, the later one by wall clock wins: the preview of that takeover warned
 * that all other hosts would lose their writes. Within the same second, the order of the members decides.
 *
 * The terms go on at least GENERATION_TERM_GAP higher, so that a side that was only cut off has not used them. It
 * cannot be much more, as PostgreSQL needs a file for each timeline that is skipped. A member that follows raises its
 * own term too. So if the old side has come even further, the new one ends up beyond it. */
#ifndef MHA_GROUP_GENERATION_H
#define MHA_GROUP_GENERATION_H

#include "common/group/group.h"

#define GENERATION_TERM_GAP 100

struct group_founding {
    unsigned voter_count;
    const char *voters[RAFT_MEMBERS_MAX]; /* beside this member; all others become voteless */
    const void *state;                    /* as pack_state would give it after all of the log (unapplied.h) */
    size_t state_size;
    uint32_t at_s; /* the wall clock */
};

/* `restore_state` follows, with that state. Not from inside `apply`. ERR_REFUSED: this member cannot found one. Any
 * other error is the disk's or the memory's, and may end the member. */
enum error_code group_found_generation(struct raft_group *group, const struct group_founding *founding,
                                       struct error *err);
/* When this one was founded: its `at_s`, or later if it had to be beyond the one before. 0: it is the first. */
uint32_t group_generation_s(const struct raft_group *group);

#endif
