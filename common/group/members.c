/* The membership that counts is the newest in the log, committed or not (Raft); the peers follow it. The
 * configuration names nodes to reach and to form a group with; once there is a group it says nothing about
 * who is a member. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/note.h"
#include "common/group/formation.h"
#include "common/group/internal.h"

/* systemd misses a note that is written while its unit is still acting on the one before. */
#define NOTE_AGAIN_US 3000000u

bool members_has(const struct group_membership *membership, const char *name, uint64_t id)
{
    const struct group_membership_member *member = group_membership_by_id(membership, id);

    return member && strcmp(member->name, name) == 0;
}

const struct group_membership_member *members_find(const struct raft_group *group, const char *name)
{
    const struct group_membership_member *member = group_membership_by_name(&group->membership, name);
    bool is_open = group->applied_index < group->membership_index;

    return member || !is_open ? member : group_membership_by_name(&group->membership_before, name);
}

/* ---- peers ---- */

static void rename_peer(struct raft_group *group, struct peer *peer, uint64_t id)
{
    if (peer->id == id)
        return;
    if (id == 0 && peer->id != 0 && group->formed) { /* removed: it shall hear that */
        peer->former_until_us = clock_now_us() + 2 * group->election_us;
        return;
    }
    peer->id = id;
    peer->trouble[0] = '\0';
    peers_reset(peer); /* it greeted as another one */
}

enum error_code members_learn(struct raft_group *group, struct error *err)
{
    for (unsigned i = 0; i < group->peer_count; i++) {
        struct peer *peer = &group->peers[i];
        const struct group_membership_member *member = members_find(group, peer->name);
        const struct group_membership_member *owner =
            group_membership_by_id(&group->membership, peer->vouched_id);

        if (peer->vouched_id != 0 && owner && owner != member) { /* it would get that member's messages */
            peer->vouched_id = peer->id = 0;
            peers_reset(peer);
        }
        if (peer->vouched_index <= group->membership_index)
            peer->vouched_id = 0; /* we have come as far as that greeting */
        if (peer->name[0] == '\0' || (peer->vouched_id != 0 && peer->vouched_id == peer->id))
            continue;
        if (member) {
            peer->former_until_us = 0;
            peer->arbiter = member->arbiter;
            addresses_follow_log(peer, member->address);
        }
        rename_peer(group, peer, member ? member->id : 0);
    }
    for (unsigned i = 0; i < group->membership.count; i++) {
        const struct group_membership_member *member = &group->membership.members[i];

        greeting_forget(group, member->id);
        if (member->id == group->id || strcmp(member->name, group->name) == 0 ||
            peers_by_name(group, member->name))
            continue;
        log_info("cluster \"%s\": the member \"%s\" (%s) was not in `nodes` when this program started",
                 group->cluster, member->name, member->address);
        TRY(peers_add(group, member->name, member->address, member->arbiter, false, err));
        peers_by_name(group, member->name)->id = member->id;
        addresses_follow_log(peers_by_name(group, member->name), member->address);
    }
    return ERR_OK;
}

/* ---- following the log ---- */

static void log_membership_change(const struct raft_group *group, const struct group_membership *old)
{
    const struct group_membership *now = &group->membership;

    for (unsigned i = 0; i < old->count; i++)
        if (!group_membership_by_id(now, old->members[i].id))
            log_notice("cluster \"%s\": entry %" PRIu64 " removes %s (%016" PRIx64 ") from the group",
                       group->cluster, group->membership_index, old->members[i].name, old->members[i].id);
    for (unsigned i = 0; i < now->count; i++) {
        const struct group_membership_member *was = group_membership_by_id(old, now->members[i].id);
        if (was && !was->arbiter && now->members[i].arbiter)
            log_notice("cluster \"%s\": entry %" PRIu64 " makes %s an arbiter", group->cluster,
                       group->membership_index, was->name);
        if (was && !was->voteless && now->members[i].voteless) {
            log_notice("cluster \"%s\": entry %" PRIu64 " leaves %s without a vote", group->cluster,
                       group->membership_index, was->name);
            continue;
        }
        if (was && was->voter == now->members[i].voter)
            continue;
        log_notice("cluster \"%s\": entry %" PRIu64 " %s %s (%016" PRIx64 ")", group->cluster,
                   group->membership_index, now->members[i].voter ? "gives a vote to" : "adds",
                   now->members[i].name, now->members[i].id);
    }
}

/* The newest before the entry at `index`. Raft lets nobody propose a change before the one before it is
 * committed, so this one is, and only the newest may come to nothing. */
static enum error_code find_membership_before(const struct raft_group *group, uint64_t index,
                                              struct group_membership *out, struct error *err)
{
    *out = group->snapshot_membership;
    while (index-- > group->snapshot_index + 1) {
        const struct raft_entry *entry = raft_entry_at(group->raft, index);
        if (entry && entry->kind == RAFT_ENTRY_MEMBERSHIP)
            return wire_unpack_membership(entry->data, entry->size, out, err);
    }
    return ERR_OK;
}

void members_follow(struct raft_group *group)
{
    struct group_membership newest = group->snapshot_membership, old = group->membership;
    const struct raft_entry *entry;
    struct raft_status status;
    struct error err;

    if (!group->membership_dirty || group->failed)
        return;
    group->membership_dirty = false;
    raft_trace_status(&group->tracer, group->raft, clock_now_us(), &status);
    entry = status.membership_index ? raft_entry_at(group->raft, status.membership_index) : NULL;
    if (entry &&
        (wire_unpack_membership(entry->data, entry->size, &newest, &err) != ERR_OK ||
         find_membership_before(group, status.membership_index, &group->membership_before, &err) != ERR_OK)) {
        engine_fail(group, err.text); /* not reached: raft takes none that does not decode */
        return;
    }
    group->membership_index = entry ? status.membership_index : group->snapshot_index;
    if (group_membership_equal(&newest, &old))
        return;
    group->membership = newest;
    log_membership_change(group, &old);
    if (members_learn(group, &err) != ERR_OK)
        engine_fail(group, err.text);
    engine_note_change(group);
}

void group_note_members(struct raft_group *group, const char *control_socket)
{
    const char *end = strrchr(control_socket, '/');
    char path[GROUP_PATH_BYTES + 16], text[64];

    if (group->noted_index == group->membership_index + 1 || !group_settled(group))
        return;
    group->noted_index = group->membership_index + 1;
    group->note_again = clock_now_us() < group->noted_us + NOTE_AGAIN_US;
    group->noted_us = clock_now_us();
    snprintf(path, sizeof path, "%.*snodes", end ? (int)(end + 1 - control_socket) : 0, control_socket);
    snprintf(text, sizeof text, "%u members, entry %" PRIu64 "\n", group->membership.count,
             group->membership_index);
    if (!note_write(path, text))
        log_warning("%s cannot be written: %s; whatever keeps `nodes` up to date will not be notified", path,
                    strerror(errno));
}

/* ---- what time brings ---- */

/* A member of another name has its address now. */
static bool is_taken_over(const struct raft_group *group, const struct peer *peer)
{
    for (unsigned i = 0; i < group->membership.count; i++)
        if (strcmp(group->membership.members[i].address, peer->address) == 0)
            return true;
    return false;
}

static void dismiss_peer(struct raft_group *group, struct peer *peer)
{
    peer->former_until_us = 0;
    peer->id = 0;
    if (peer->configured && !is_taken_over(group, peer)) {
        peers_reset(peer); /* it greets again, and is told */
        return;
    }
    log_info("cluster \"%s\": %s is gone from the group and from `nodes`", group->cluster, peer->name);
    peers_drop(peer);
}

static bool is_removed(struct raft_group *group, uint64_t now_us)
{
    struct raft_status status;

    for (unsigned i = 0; i < group->peer_count; i++)
        if (group->peers[i].without_us_index > group->membership_index)
            return true;
    if (formation_includes_us(group, &group->membership))
        return false;
    /* One that has just been let in reads of times when it was no member yet. */
    if (group->applied_index >= group->membership_index && group->membership_index > group->listed_index)
        return true;
    raft_trace_status(&group->tracer, group->raft, now_us, &status);
    return status.leader == 0;
}

void members_tick(struct raft_group *group, uint64_t now_us)
{
    bool removed;

    for (unsigned i = 0; i < group->peer_count; i++) {
        if (group->peers[i].former_until_us && now_us >= group->peers[i].former_until_us)
            dismiss_peer(group, &group->peers[i]);
        addresses_tick(&group->peers[i], now_us);
    }
    if (group->note_again && now_us >= group->noted_us + NOTE_AGAIN_US) {
        group->note_again = false;
        group->noted_index = 0;
        engine_note_change(group);
    }
    removed = is_removed(group, now_us);
    if (removed == group->removed)
        return;
    group->removed = removed;
    if (removed)
        log_warning("cluster \"%s\": %s", group->cluster, group_removed(group));
    engine_note_change(group);
}
