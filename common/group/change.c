/* The membership changed, one member at a time (raft.h). An operator asks the leader; what follows from that
 * (a replaced node's new identity comes in, one that has caught up gets its vote) every leader does by level:
 * it reads the membership in the log, so a change survives the leader that began it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/group/rights.h"

/* An output of its own: what this turn has brought before counts for the change, and the new membership does
 * from here on. */
static enum error_code propose_membership(struct raft_group *group, const struct group_membership *membership,
                                          uint64_t *index, struct error *err)
{
    struct wire_bytes bytes;
    enum error_code failed;
    enum raft_code code;

    TRY(wire_pack_membership(membership, &bytes, err));
    engine_take_output(group);
    failed = engine_reserve(group, 1, bytes.size, err);
    if (failed != ERR_OK) {
        free(bytes.data);
        return failed;
    }
    code = raft_trace_propose(&group->tracer, group->raft, clock_now_us(), RAFT_ENTRY_MEMBERSHIP, bytes.data,
                              bytes.size, index);
    free(bytes.data);
    engine_step_for_owner(group);
    engine_take_output(group);
    switch (code) {
    case RAFT_OK:
        return ERR_OK;
    case RAFT_NOT_LEADER:
        return error_set(err, ERR_NOT_LEADER, "this node is not the leader of the group");
    case RAFT_NO_MEMORY:
        return error_set(err, ERR_NO_MEMORY, "no memory for an entry");
    case RAFT_INVALID:
        return error_set(err, ERR_REFUSED,
                         "the change must affect exactly one member and leave at least one voter");
    case RAFT_BUSY:
        break;
    }
    return error_set(err, ERR_BUSY,
                     "the group cannot change now: another change is under way, or too few of its members "
                     "are reachable; see mhactl status, and try again");
}

/* ---- what the leader does of itself ---- */

/* Those that vote, or are to. */
static unsigned count_entitled(const struct group_membership *now)
{
    unsigned entitled = 0;

    for (unsigned i = 0; i < now->count; i++)
        entitled += !now->members[i].voteless;
    return entitled;
}

/* With two voters neither is a majority without the other, which is worse than one. So the second
 * vote comes with the third. */
static bool waits_for_third(const struct group_membership *now)
{
    return now->joining.id == 0 && count_entitled(now) == 2 && group_membership_voters(now) == 1;
}

void group_wish_vote(struct raft_group *group, const char *name, enum vote_wish wish)
{
    struct peer *peer = peers_by_name(group, name);

    if (peer)
        peer->wish = wish;
}

static enum vote_wish wish_for(struct raft_group *group, const struct group_membership_member *member)
{
    const struct peer *peer = peers_by_id(group, member->id);

    return peer ? peer->wish : VOTE_UNCHANGED;
}

/* NULL: it has not answered within an election timeout. */
static const struct raft_peer_status *
find_heard(const struct raft_group *group, const struct raft_status *status, uint64_t id, uint64_t now_us)
{
    for (const struct raft_peer_status *peer = status->peers; peer < status->peers + status->peer_count;
         peer++)
        if (peer->id == id && peer->heard_us != 0 && now_us - peer->heard_us <= group->election_us)
            return peer;
    return NULL;
}

static bool can_get_vote(struct raft_group *group, const struct raft_status *status,
                         const struct group_membership_member *member, uint64_t now_us)
{
    const struct raft_peer_status *peer = find_heard(group, status, member->id, now_us);
    enum vote_wish wish = wish_for(group, member);

    return !member->voter && !member->voteless && wish != VOTE_UNCHANGED && wish != VOTE_UNWANTED && peer &&
           peer->match_index >= status->commit_index;
}

/* Both are there, so that one vote follows the other at once. */
static bool can_all_vote(struct raft_group *group, const struct raft_status *status, uint64_t now_us)
{
    for (unsigned i = 0; i < group->membership.count; i++) {
        const struct group_membership_member *member = &group->membership.members[i];

        if (!member->voter && !member->voteless && !can_get_vote(group, status, member, now_us))
            return false;
    }
    return !waits_for_third(&group->membership);
}

/* In this order: votes are given before others are taken, and taken first from those that are gone. */
enum vote_step { STEP_MARK, STEP_GIVE, STEP_TAKE_FROM_SILENT, STEP_TAKE, STEP_NONE };

static enum vote_step vote_step_for(struct raft_group *group, const struct raft_status *status,
                                    const struct group_membership_member *member, uint64_t now_us)
{
    enum vote_wish wish = wish_for(group, member);

    if (member->voteless)
        return wish == VOTE_WANTED || wish == VOTE_NEEDED ? STEP_MARK : STEP_NONE;
    if (wish == VOTE_UNWANTED && member->voter)
        return find_heard(group, status, member->id, now_us) ? STEP_TAKE : STEP_TAKE_FROM_SILENT;
    if (wish == VOTE_UNWANTED)
        return STEP_MARK;
    return can_get_vote(group, status, member, now_us) &&
                   (wish == VOTE_NEEDED || group_membership_voters(&group->membership) > 1 ||
                    can_all_vote(group, status, now_us))
               ? STEP_GIVE
               : STEP_NONE;
}

/* false: nothing can be done now. */
static bool next_step(struct raft_group *group, const struct raft_status *status, uint64_t now_us,
                      struct group_membership *next)
{
    struct group_membership_member *chosen = NULL;
    enum vote_step first = STEP_NONE;

    *next = group->membership;
    if (next->joining.id != 0) {
        struct group_membership_member member = next->joining;
        memset(&next->joining, 0, sizeof next->joining);
        member.voter = false;
        return group_membership_add(next, &member, NULL) == ERR_OK;
    }
    for (unsigned i = 0; i < next->count; i++) {
        enum vote_step step = vote_step_for(group, status, &next->members[i], now_us);

        if (step < first) {
            first = step;
            chosen = &next->members[i];
        }
    }
    if (!chosen)
        return false;
    chosen->voter = first == STEP_GIVE;
    chosen->voteless = !chosen->voter && !chosen->voteless;
    return true;
}

/* A data member with an arbiter's key could lead, but nobody would take its entries or its snapshots. */
static bool find_new_arbiter(struct raft_group *group, struct group_membership *next)
{
    for (unsigned i = 0; group->callbacks.is_arbiter && i < group->membership.count; i++) {
        const struct group_membership_member *member = &group->membership.members[i];
        const struct peer *peer = peers_by_id(group, member->id);

        if (!member->arbiter && peer && peer->has_arbiter_key && rights_is_arbiter(group, peer)) {
            *next = group->membership;
            next->members[i].arbiter = true;
            return true;
        }
    }
    return false;
}

static bool has_step_left(struct raft_group *group)
{
    for (unsigned i = 0; i < group->membership.count; i++) {
        const struct group_membership_member *member = &group->membership.members[i];

        if (!member->voter || wish_for(group, member) == VOTE_UNWANTED)
            return true;
    }
    return group->membership.joining.id != 0;
}

void change_step(struct raft_group *group, uint64_t now_us)
{
    struct group_membership next;
    struct raft_status status;
    struct error err;
    uint64_t index;
    enum error_code code;

    if (now_us < group->change_again_us || !(find_new_arbiter(group, &next) || has_step_left(group)) ||
        group_only_votes(group))
        return;
    group->change_again_us = now_us + group->heartbeat_us;
    raft_trace_status(&group->tracer, group->raft, now_us, &status);
    if (!status.ready || status.membership_index > status.commit_index)
        return;
    if (!find_new_arbiter(group, &next) && !next_step(group, &status, now_us, &next))
        return;
    code = propose_membership(group, &next, &index, &err);
    if (code != ERR_OK && code != ERR_BUSY && code != ERR_NOT_LEADER)
        log_warning("cluster \"%s\": the members cannot be changed: %s", group->cluster, err.text);
}

/* ---- what an operator asks for ---- */

/* The would-be voters heard within the election timeout. */
static enum error_code check_quorum(const struct raft_group *group, const struct group_membership *next,
                                    const struct raft_status *status, struct error *err)
{
    uint64_t now_us = clock_now_us();
    unsigned voters = group_membership_voters(next), heard = 0, needed = voters / 2 + 1;

    for (unsigned i = 0; i < next->count; i++) {
        const struct group_membership_member *member = &next->members[i];
        heard += member->voter && (member->id == group->id || find_heard(group, status, member->id, now_us));
    }
    if (heard >= needed)
        return ERR_OK;
    return error_set(err, ERR_BUSY,
                     "of the %u members that would then vote, %u are reachable and %u are needed; bring "
                     "another one back first",
                     voters, heard, needed);
}

static enum error_code check_leads(struct raft_group *group, struct raft_status *status, struct error *err)
{
    if (group->failed)
        return error_set(err, ERR_IO, "this member has failed and stops: %s", group->why_failed);
    if (!group->raft)
        return error_set(err, ERR_NOT_LEADER, "%s", group_forming(group));
    raft_trace_status(&group->tracer, group->raft, clock_now_us(), status);
    if (status->role != RAFT_LEADER || keyring_has_arbiter_key(&group->keyring))
        return error_set(err, ERR_NOT_LEADER, "%s is not the leader of the group", group->name);
    if (!status->ready)
        return error_set(err, ERR_BUSY, "%s has only just become the leader; try again", group->name);
    return ERR_OK;
}

/* A change that is under way ends before the next begins; but a member that cannot catch up may be removed.
 */
static enum error_code check_idle(const struct raft_group *group, const struct raft_status *status,
                                  const char *name, struct error *err)
{
    const struct group_membership *now = &group->membership;

    if (status->membership_index > status->commit_index)
        return error_set(err, ERR_BUSY, "a membership change is being committed; try again in a moment");
    if (now->joining.id != 0)
        return error_set(err, ERR_BUSY, "%s is being added; try again in a moment", now->joining.name);
    for (unsigned i = 0; i < now->count && !waits_for_third(now); i++)
        if (!now->members[i].voter && !now->members[i].voteless && strcmp(now->members[i].name, name) != 0)
            return error_set(err, ERR_BUSY,
                             "%s has been added and has not caught up yet; wait until it votes, or remove it",
                             now->members[i].name);
    return ERR_OK;
}

/* The node of that name that presents itself now. */
static enum error_code find_non_member(const struct raft_group *group, const char *name,
                                       struct group_membership_member *out, struct error *err)
{
    const struct non_member *non_member = greeting_non_member(group, name, clock_now_us());

    if (!non_member)
        return error_set(err, ERR_REFUSED,
                         "no new %s has connected to %s, the leader; start it with the cluster's key and "
                         "with %s in its `nodes`, and try again",
                         name, group->name, group->name);
    memset(out, 0, sizeof *out);
    memcpy(out->name, non_member->name, sizeof out->name);
    memcpy(out->address, non_member->address, sizeof out->address);
    out->id = non_member->id;
    out->arbiter = non_member->arbiter;
    return ERR_OK;
}

/* Not lost: who calls itself so as well came by mistake. The connection of a host that has lost power lingers. */
static bool is_member_connected(const struct raft_group *group, const struct group_membership_member *member)
{
    const struct peer *peer = peers_by_id((struct raft_group *)group, member->id);

    return peer && peers_connected(peer) && clock_now_us() - peer->heard_us <= group->election_us;
}

static enum error_code make_change(const struct raft_group *group, enum group_change change, const char *name,
                                   struct group_membership *next, struct error *err)
{
    const struct group_membership *now = &group->membership;
    const struct group_membership_member *old = group_membership_by_name(now, name);
    struct group_membership_member member;
    enum error_code failed = ERR_OK;

    *next = *now;
    if (change == GROUP_ADD && old)
        return error_set(
            err, ERR_REFUSED,
            "%s is a member already; if it has lost its mha4rdb data_dir: mhactl member replace %s", name,
            name);
    if (change != GROUP_ADD && !old)
        return error_set(err, ERR_REFUSED, "no member is called \"%s\"; see mhactl member list", name);
    if (old && old->id == group->id)
        return error_set(err, ERR_REFUSED, "%s leads the group; move that first: mhactl switchover", name);
    if (change != GROUP_REMOVE)
        TRY(find_non_member(group, name, &member, err));
    if (change == GROUP_REPLACE && is_member_connected(group, old))
        return error_set(err, ERR_REFUSED,
                         "%s is connected with the identity that it has in the group, and another node is "
                         "using its name; stop one of them, or give it a name of its own",
                         name);
    if (change == GROUP_REPLACE && old->id == member.id)
        return error_set(err, ERR_REFUSED, "%s is connected with the identity that it has in the group",
                         name);
    if (change == GROUP_REPLACE && old->arbiter != member.arbiter && !group->callbacks.is_arbiter)
        return error_set(err, ERR_REFUSED, "%s was %s and would be %s; remove the one and add the other",
                         name, old->arbiter ? "an arbiter" : "a data node",
                         member.arbiter ? "an arbiter" : "a data node");
    if (old)
        group_membership_remove(next, old->id);
    if (change == GROUP_REPLACE) {
        failed = group_membership_check(next, &member, err);
        next->joining = member;
    } else if (change == GROUP_ADD) {
        failed = group_membership_add(next, &member, err);
    }
    return failed;
}

enum error_code group_change_member(struct raft_group *group, enum group_change change, const char *name,
                                    struct error *err)
{
    struct group_membership next;
    struct raft_status status;
    uint64_t index;

    TRY(check_leads(group, &status, err));
    TRY(check_idle(group, &status, name, err));
    TRY(make_change(group, change, name, &next, err));
    TRY(check_quorum(group, &next, &status, err));
    return propose_membership(group, &next, &index, err);
}

/* ---- for status ---- */

const char *group_removed(const struct raft_group *group)
{
    return group->removed
               ? "this node was removed from the group and is inactive; run `mhactl leave` here to clean up, "
                 "or, unless it was replaced, `mhactl member add` on a member to add it again"
               : "";
}

struct group_stalls group_stalls(const struct raft_group *group)
{
    return group->stalls;
}

const char *group_changing(const struct raft_group *group, char *text, size_t size)
{
    const struct group_membership *now = &group->membership;

    text[0] = '\0';
    if (!group->formed)
        return text;
    if (now->joining.id != 0)
        snprintf(text, size, "%s is being replaced", now->joining.name);
    for (unsigned i = 0; i < now->count; i++) {
        const struct group_membership_member *member = &now->members[i];
        if (member->voteless)
            continue;
        if (!member->voter && waits_for_third(now))
            snprintf(text, size,
                     "%s votes once there is a third member, as two voters are less available than one; "
                     "nothing fails over until then: mhactl invite%s",
                     member->name, member->arbiter ? "" : " [--arbiter]");
        else if (!member->voter)
            snprintf(text, size, "%s has been added, and votes once it has caught up", member->name);
    }
    return text;
}

bool group_settled(const struct raft_group *group)
{
    const struct group_membership *now = &group->membership;

    return group->formed && now->joining.id == 0 && group->membership_index <= group->applied_index &&
           (group_membership_voters(now) == count_entitled(now) || waits_for_third(now));
}

unsigned group_non_members(const struct raft_group *group, struct group_non_member *out, unsigned most)
{
    uint64_t now_us = clock_now_us();
    unsigned count = 0;

    for (unsigned i = 0; i < NON_MEMBERS_MAX && count < most; i++) {
        const struct non_member *non_member = &group->non_members[i];
        if (!greeting_non_member(group, non_member->name, now_us))
            continue;
        out[count++] = (struct group_non_member){
            .id = non_member->id,
            .name = non_member->name,
            .address = non_member->address,
            .arbiter = non_member->arbiter,
            .seen_us = non_member->seen_us,
            .replaces = group_membership_by_name(&group->membership, non_member->name) != NULL};
    }
    return count;
}
