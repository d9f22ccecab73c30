/* When the old key may go. What an arbiter has stored under it, or without a seal, it cannot hand on afterwards. So
 * every database host must have that first.
 *
 * A host that sees the newest key on all members' connections seals with that key from then on, so the end of its
 * log is also the end of what it may have sent otherwise. It reports that index, and its own progress, to each
 * member that still has two keys. The arbiter reports nothing: it opens no seal. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "common/group/internal.h"

static uint64_t newest_key(const struct raft_group *group)
{
    return keyring_fingerprint(&group->keyring, group->keyring.count - 1);
}

static struct peer *peer_at(struct raft_group *group, unsigned i)
{
    return peers_by_name(group, group->membership.members[i].name);
}

static bool awaits_report(const struct peer *peer)
{
    return peer->conn && net_conn_keys(peer->conn)->count > 1 && !peer->takes_no_arbiter_key;
}

/* false: `why_not` names a member that is not known to have the newest key. */
static bool all_have_newest_key(struct raft_group *group, char *why_not, size_t size)
{
    for (unsigned i = 0; i < group->membership.count; i++) {
        const struct peer *peer = peer_at(group, i);
        const struct net_keys *keys = peer && peer->conn ? net_conn_keys(peer->conn) : NULL;

        if (!peer || (keys && keys->count > 0 && keys->fingerprints[keys->count - 1] == newest_key(group)))
            continue;
        snprintf(why_not, size, keys ? "%s has not shown the new key to %s" : "%s is not connected to %s",
                 peer->name, group->name);
        return false;
    }
    return true;
}

static void make_report(struct raft_group *group, struct wire_rotation *out)
{
    struct raft_status status;

    *out = (struct wire_rotation){.key = newest_key(group), .commit_index = group->commit_index};
    if (!all_have_newest_key(group, out->why_not, sizeof out->why_not)) {
        group->sealing_key = 0;
        return;
    }
    group_status(group, &status);
    /* An end that was not committed may be cut off. */
    group->sealed_index =
        group->sealing_key == out->key ? MIN(group->sealed_index, status.last_index) : status.last_index;
    group->sealing_key = out->key;
    out->sealed_index = group->sealed_index;
    if (group->callbacks.needs_old_key)
        group->callbacks.needs_old_key(group->context, out->key, out->why_not, sizeof out->why_not);
}

void rotation_tick(struct raft_group *group, uint64_t now_us)
{
    bool awaited = group->keyring.count > 1;
    struct wire_rotation report;
    struct wire_bytes bytes;

    if (!group->on_database_host || now_us < group->rotation_us)
        return;
    group->rotation_us = now_us + group->heartbeat_us;
    for (unsigned i = 0; i < group->peer_count; i++)
        awaited |= awaits_report(&group->peers[i]);
    if (!awaited)
        return;
    make_report(group, &report);
    if (wire_pack_rotation(&report, &bytes, NULL) != ERR_OK)
        return;
    for (unsigned i = 0; i < group->peer_count; i++)
        if (awaits_report(&group->peers[i]))
            peers_send(group, group->peers[i].id, &bytes);
    free(bytes.data);
}

void rotation_take(struct peer *peer, const struct wire_rotation *report)
{
    free(peer->rotation);
    peer->rotation = report ? malloc(sizeof *report) : NULL;
    if (peer->rotation)
        *peer->rotation = *report;
}

bool group_needs_old_key(struct raft_group *group, char *why, size_t size)
{
    uint64_t sealed_index = 0, commit_index = UINT64_MAX;
    const char *last = NULL;
    struct wire_rotation own = {0};

    if (!group->raft || group->keyring.count == 1)
        return false;
    if (group->on_database_host)
        make_report(group, &own);
    if (!all_have_newest_key(group, why, size))
        return true;
    for (unsigned i = 0; i < group->membership.count; i++) {
        const struct group_membership_member *member = &group->membership.members[i];
        const struct peer *peer = peer_at(group, i);
        const struct wire_rotation *report = peer ? peer->rotation : &own;

        if (member->arbiter || (peer ? peer->has_arbiter_key : !group->on_database_host))
            continue;
        if (!report || report->key != newest_key(group)) {
            snprintf(why, size, "%s has not reported how far it has come", member->name);
            return true;
        }
        if (report->why_not[0]) {
            snprintf(why, size, "%s", report->why_not);
            return true;
        }
        sealed_index = MAX(sealed_index, report->sealed_index);
        if (report->commit_index < commit_index) {
            commit_index = report->commit_index;
            last = member->name;
        }
    }
    if (commit_index >= sealed_index)
        return false;
    snprintf(why, size, "%s has not caught up: it is at entry %" PRIu64 " of %" PRIu64, last, commit_index,
             sealed_index);
    return true;
}
