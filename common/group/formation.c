#include "common/group/formation.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/digest.h"
#include "common/base/log.h"
#include "common/base/text.h"

uint64_t formation_digest(const struct group_node *nodes, unsigned count)
{
    uint64_t sum = 0;

    for (unsigned i = 0; i < count; i++)
        sum += !nodes[i].joins;
    for (unsigned i = 0; i < count; i++) {
        if (nodes[i].joins)
            continue;
        uint64_t one = nodes[i].arbiter ? 0x9e3779b97f4a7c15u : DIGEST_BEGIN;
        /* FNV-1a: a guard against mistakes, not against malice */
        one = digest_bytes(one, nodes[i].name, strlen(nodes[i].name));
        sum += one * one | 1;
    }
    return sum;
}

bool formation_includes_us(const struct raft_group *group, const struct group_membership *membership)
{
    const struct group_membership_member *us = group_membership_by_id(membership, group->id);

    return us && strcmp(us->name, group->name) == 0;
}

/* NULL: nobody, for all are to be let in. */
static const char *coordinator_name(const struct raft_group *group)
{
    const char *least = NULL;

    for (unsigned i = 0; i < group->node_count; i++)
        if (!group->nodes[i].joins && (!least || strcmp(group->nodes[i].name, least) < 0))
            least = group->nodes[i].name;
    return least;
}

static bool forms_by_itself(const struct raft_group *group)
{
    unsigned founders = 0;

    for (unsigned i = 0; i < group->node_count; i++)
        founders += !group->nodes[i].joins;
    return founders == 1 && strcmp(coordinator_name(group), group->name) == 0;
}

/* On disk first; from then on this node is a member of the group and of no other. */
static enum error_code become_formed(struct raft_group *group, const struct group_membership *membership,
                                     struct error *err)
{
    struct wire_snapshot snapshot = {.membership = *membership};
    struct store_snapshot stored = {0};
    struct wire_bytes bytes;
    enum error_code failed;

    TRY(wire_pack_snapshot(&snapshot, &bytes, err));
    stored.data = bytes.data;
    stored.size = bytes.size;
    failed = store_save_snapshot(group->store, &stored, err);
    free(bytes.data);
    if (failed != ERR_OK)
        return failed;
    group->membership = group->snapshot_membership = group->applied_membership = *membership;
    group->formed = true;
    log_notice("cluster \"%s\": the group is formed, with %u members; this is %s (%016llx)", group->cluster,
               membership->count, group->name, (unsigned long long)group->id);
    TRY(members_learn(group, err));
    return engine_start(group, store_recovered(group->store), err);
}

/* The founding membership: all configured nodes, as they greeted us. */
static enum error_code make_founding_membership(const struct raft_group *group,
                                                struct group_membership *membership, struct error *err)
{
    memset(membership, 0, sizeof *membership);
    for (unsigned i = 0; i < group->node_count; i++) {
        const struct group_node *node = &group->nodes[i];
        struct group_membership_member member = {.arbiter = node->arbiter, .voter = true};
        if (node->joins)
            continue;
        memcpy(member.name, node->name, sizeof member.name);
        memcpy(member.address, node->address, sizeof member.address);
        member.id = strcmp(node->name, group->name) == 0
                        ? group->id
                        : peers_by_name((struct raft_group *)group, node->name)->id;
        TRY(group_membership_add(membership, &member, err));
    }
    return ERR_OK;
}

static void send_form(struct raft_group *group)
{
    struct wire_bytes bytes;
    struct error err;

    if (wire_pack_form(&group->membership, &bytes, &err) != ERR_OK)
        return; /* they learn it from our next greeting */
    for (unsigned i = 0; i < group->membership.count; i++)
        if (group->membership.members[i].id != group->id)
            peers_send(group, group->membership.members[i].id, &bytes);
    free(bytes.data);
}

void formation_try(struct raft_group *group)
{
    struct group_membership membership;
    struct error err;
    enum error_code failed;

    if (group->formed || group->failed || !coordinator_name(group) ||
        strcmp(coordinator_name(group), group->name) != 0)
        return;
    for (unsigned i = 0; i < group->node_count; i++) {
        const struct group_node *node = &group->nodes[i];
        const struct peer *peer = peers_by_name(group, node->name); /* NULL: this node */
        if (peer && !node->joins && (!peers_connected(peer) || !peer->unformed || peer->id == 0))
            return;
    }
    failed = make_founding_membership(group, &membership, &err);
    if (failed == ERR_INVALID) { /* two nodes with one identity: a copied data directory */
        log_error("cluster \"%s\": the group cannot be formed: %s; was an mha4rdb data_dir copied?",
                  group->cluster, err.text);
        return;
    }
    if (failed == ERR_OK)
        failed = become_formed(group, &membership, &err);
    if (failed != ERR_OK) {
        engine_fail(group, err.text);
        return;
    }
    send_form(group);
}

void formation_learn(struct raft_group *group, const char *from, const struct group_membership *membership)
{
    struct error err;

    if (group->formed || group->failed || !formation_includes_us(group, membership))
        return;
    log_info("cluster \"%s\": %s sent the membership of the formed group", group->cluster, from);
    if (become_formed(group, membership, &err) != ERR_OK)
        engine_fail(group, err.text);
}

/* A member's kind is part of the membership; a file that says otherwise would make this node count votes
 * wrongly in its reports. */
static enum error_code check_configuration(const struct raft_group *group, struct error *err)
{
    if (group->snapshot_index == 0 && !formation_includes_us(group, &group->snapshot_membership))
        return error_set(
            err, ERR_REFUSED,
            "the data directory's group has another identity for \"%s\" than the directory itself; restore "
            "the directory as a whole",
            group->name);
    for (unsigned i = 0; i < group->node_count; i++) {
        const struct group_node *node = &group->nodes[i];
        const struct group_membership_member *member =
            group_membership_by_name(&group->membership, node->name);
        /* Another host may have taken over the name since the file was written. */
        if (member && member->arbiter != node->arbiter && !group->callbacks.is_arbiter &&
            (member->id == group->id || group->membership_index == 0))
            return error_set(
                err, ERR_REFUSED,
                "the group was formed with \"%s\" as %s, and the configuration says %s; correct `nodes`",
                node->name, member->arbiter ? "an arbiter" : "a data node",
                node->arbiter ? "an arbiter" : "a data node");
        if (!member)
            log_warning("cluster \"%s\": node \"%s\" is configured, but is not a member of the group, which "
                        "was formed without it",
                        group->cluster, node->name);
    }
    return ERR_OK;
}

enum error_code formation_resume(struct raft_group *group, const struct store_recovered *recovered,
                                 struct error *err)
{
    struct wire_snapshot snapshot;
    enum error_code failed;

    /* A large one is not copied: see snapshots_map. */
    failed = group->large
                 ? wire_view_snapshot(recovered->snapshot.data, recovered->snapshot.size, &snapshot, err)
                 : wire_unpack_snapshot(recovered->snapshot.data, recovered->snapshot.size, &snapshot, err);
    if (failed != ERR_OK)
        return error_prefix(err, "the data directory's snapshot");
    snapshots_begin(group, &snapshot);
    group->membership = group->membership_before = group->snapshot_membership;
    group->formed = true;
    TRY(members_learn(group, err));
    return engine_start(group, recovered, err);
}

enum error_code formation_restore(struct raft_group *group, struct error *err)
{
    const struct store_recovered *recovered = store_recovered(group->store);
    struct group_membership alone;

    if (!recovered->has_snapshot) {
        if (recovered->entry_count > 0)
            return error_set(err, ERR_CORRUPT,
                             "the data directory has a log, but not the membership that it belongs to");
        if (!forms_by_itself(group))
            return ERR_OK;
        TRY(make_founding_membership(group, &alone, err));
        return become_formed(group, &alone, err);
    }
    TRY(formation_resume(group, recovered, err));
    return check_configuration(group, err);
}

void formation_explain(struct raft_group *group)
{
    group->forming[0] = '\0';
    if (group->formed)
        return;
    snprintf(group->forming, sizeof group->forming, "the group is not formed yet; ");
    for (unsigned i = 0; i < group->peer_count; i++) {
        const struct peer *peer = &group->peers[i];
        if (!peers_connected(peer))
            text_append(group->forming, sizeof group->forming, "%s: %s; ", peer->name, peers_trouble(peer));
    }
    if (coordinator_name(group))
        text_append(group->forming, sizeof group->forming, "%s forms it once all are connected",
                    coordinator_name(group));
}
