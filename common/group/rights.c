#include "common/group/rights.h"

#include <string.h>

#include "common/base/clock.h"

#define NOT_SEALED(what)         \
    "the arbiter hands on " what \
    " that no database host has sealed with this host's key; start another database host"

/* ---- who it is ---- */

static bool owner_knows_arbiter(const struct raft_group *group, const char *name)
{
    return group->callbacks.is_arbiter && group->callbacks.is_arbiter(group->context, name);
}

static bool is_anothers_id(const struct raft_group *group, const char *name, uint64_t id)
{
    const struct group_membership_member *member = group_membership_by_id(&group->membership, id);

    return id == group->id || (member && strcmp(member->name, name) != 0);
}

bool rights_is_arbiter(const struct raft_group *group, const struct peer *peer)
{
    const struct group_membership_member *member = members_find(group, peer->name);

    return ((member ? member->arbiter : peer->arbiter) || owner_knows_arbiter(group, peer->name)) &&
           !is_anothers_id(group, peer->name, peer->id);
}

bool rights_may_present(const struct raft_group *group, const char *name)
{
    const struct non_member *known = greeting_non_member(group, name, clock_now_us());

    if (group->callbacks.is_arbiter)
        return owner_knows_arbiter(group, name);
    return !known || known->arbiter; /* or it would be let in instead of that database host */
}

bool rights_may_vouch(struct raft_group *group, const struct wire_hello *hello)
{
    const struct peer *named = peers_by_name(group, hello->name), *numbered = peers_by_id(group, hello->id);

    if (is_anothers_id(group, hello->name, hello->id) || (numbered && numbered != named))
        return false;
    if (named)
        return rights_is_arbiter(group, named);
    for (unsigned i = 0; i < group->peer_count; i++)
        if (group->peers[i].arbiter && group->peers[i].vouched_id != 0) /* or it could fill the table */
            return false;
    return group->callbacks.is_arbiter ? owner_knows_arbiter(group, hello->name)
                                       : group_membership_by_id(&hello->membership, hello->id)->arbiter;
}

bool rights_may_found(const struct raft_group *group, const struct group_membership *membership)
{
    unsigned founders = 0;

    for (const struct group_node *node = group->nodes; node < group->nodes + group->node_count; node++) {
        const struct group_membership_member *member = group_membership_by_name(membership, node->name);

        if (node->joins)
            continue;
        if (!member || !member->voter || member->arbiter != node->arbiter)
            return false;
        founders++;
    }
    return founders == membership->count && membership->joining.id == 0;
}

/* ---- what it sends ---- */

/* How many of the first entries raft will ignore, as it has them. They may be older than the present key. */
static unsigned count_known(const struct raft_group *group, const struct raft_message *append)
{
    unsigned known = 0;

    for (; known < append->entry_count; known++) {
        const struct raft_entry *sent = &append->entries[known];
        const struct raft_entry *own = raft_entry_at(group->raft, sent->index);

        if (!own || own->term != sent->term)
            break;
    }
    return known;
}

static const char *judge_arbiters_message(const struct raft_group *group, struct raft_message *message)
{
    switch (message->kind) {
    case RAFT_VOTE:
        return message->transfer ? "the arbiter claims that the leadership was handed to it" : NULL;
    case RAFT_APPEND:
    case RAFT_SNAPSHOT:
        /* It has no lease, and the longest promise is kept for ever. */
        if (message->election_us > group->election_us)
            message->election_us = group->election_us;
        return NULL;
    case RAFT_PREVOTE:
    case RAFT_PREVOTE_REPLY:
    case RAFT_VOTE_REPLY:
    case RAFT_APPEND_REPLY:
    case RAFT_SNAPSHOT_REPLY:
    case RAFT_TIMEOUT_NOW:
        return NULL;
    default:
        return "the arbiter's key does not allow that message";
    }
}

static const char *judge_arbiters_frame(const struct peer *peer, struct wire_frame *frame)
{
    const struct raft_group *group = peer->group;

    if (!rights_is_arbiter(group, peer))
        return "it has only the arbiter's key, and is not the arbiter";
    switch (frame->kind) {
    case WIRE_RAFT:
        return judge_arbiters_message(group, &frame->raft);
    case WIRE_FORM:
        return group->formed || rights_may_found(group, &frame->form)
                   ? NULL
                   : "the arbiter forms a group of other members than `nodes` has here";
    case WIRE_APPLICATION:
        return NULL; /* to arbiter_message only */
    default:
        return "the arbiter's key does not allow that frame";
    }
}

const char *rights_judge_frame(struct peer *peer, bool limited, struct wire_frame *frame)
{
    struct raft_group *group = peer->group;
    const char *why_not = limited ? judge_arbiters_frame(peer, frame) : NULL;

    if (why_not || frame->kind != WIRE_RAFT || !group->on_database_host || !group->raft)
        return why_not;
    group->snapshot_needs_seal = limited;
    if (!seal_open_entries(rights_sealer(group), &frame->raft, frame->entries,
                           count_known(group, &frame->raft), limited))
        return NOT_SEALED("entries");
    return NULL;
}

bool rights_trust_snapshot(void *context, const struct raft_snapshot *whole)
{
    struct raft_group *group = context;

    if (!group->snapshot_needs_seal || seal_fits_snapshot(rights_sealer(group), whole))
        return true;
    refusals_log(&group->refusals, clock_now_us(), "the arbiter", NOT_SEALED("a snapshot"));
    return false;
}
