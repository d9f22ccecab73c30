#include "jobs/cluster.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/status/status.h"

#define PACE_US 1000000u

static void look(const struct jobs_cluster *cluster, struct status_view *view)
{
    *view = (struct status_view){0};
    if (cluster->watch)
        status_watch_view(cluster->watch, view);
}

const Mha__StatusReply *jobs_cluster_status(const struct jobs_cluster *cluster)
{
    struct status_view view;

    look(cluster, &view);
    return status_view_is_fresh(&view) && view.status->formed && view.status->has_quorum &&
                   !view.status->removed[0]
               ? view.status
               : NULL;
}

static const char *serving_primary(const struct status_view *view)
{
    const Mha__NodeStatus *primary =
        status_view_is_fresh(view) && status_is_serving(view->status) && !status_switchover(view->status)
            ? status_primary(view->status)
            : NULL;

    return primary && !(primary->self && status_view_not_primary(view)) ? primary->name : "";
}

void jobs_cluster_facts(struct jobs_cluster *cluster, struct runner_facts *out)
{
    const struct group_settings *group = &cluster->settings->group;
    struct status_view view;
    bool known;

    look(cluster, &view);
    known = view.status && view.status->formed;
    *out = (struct runner_facts){.node = group->node,
                                 .hosts = cluster->hosts,
                                 .primary = serving_primary(&view),
                                 .is_replica = !status_view_not_replica(&view)};
    for (size_t i = 0; known && i < view.status->n_nodes && out->host_count < GROUP_NODES_MAX; i++)
        if (view.status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER)
            out->hosts[out->host_count++] = view.status->nodes[i]->name;
    for (unsigned i = 0; !known && i < group->node_count; i++)
        if (!group->nodes[i].arbiter)
            out->hosts[out->host_count++] = (char *)group->nodes[i].name;
}

static const struct raft_peer_status *successor(const struct jobs_cluster *cluster,
                                                const struct raft_status *raft)
{
    const struct raft_peer_status *best = NULL;
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        for (const struct raft_peer_status *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
            if (peer->id == member.id && member.voter && !member.self &&
                peer->heard_us + cluster->settings->group.election_us > clock_now_us() &&
                (!best || peer->match_index > best->match_index))
                best = peer;
    }
    return best;
}

bool jobs_cluster_hand_over(const struct jobs_cluster *cluster, const struct raft_status *raft)
{
    const struct raft_peer_status *peer = successor(cluster, raft);

    if (peer)
        group_transfer(cluster->group, peer->id, NULL);
    return peer != NULL;
}

/* Removals come first, since a dead member may stand in the way of the others. */
static enum error_code change_members(const struct jobs_cluster *cluster, const Mha__StatusReply *status,
                                      struct error *err)
{
    struct group_non_member waiting[GROUP_NON_MEMBERS_MAX];
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        if (!member.self && !status_find_name(status, member.name))
            return group_change_member(cluster->group, GROUP_REMOVE, member.name, err);
    }
    for (unsigned i = group_non_members(cluster->group, waiting, GROUP_NON_MEMBERS_MAX); i-- > 0;)
        if (status_find_name(status, waiting[i].name))
            return group_change_member(cluster->group, waiting[i].replaces ? GROUP_REPLACE : GROUP_ADD,
                                       waiting[i].name, err);
    return ERR_OK;
}

static enum error_code lead(const struct jobs_cluster *cluster, const struct raft_status *raft,
                            struct error *err)
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    const struct raft_peer_status *peer = successor(cluster, raft);
    struct status_view view;

    look(cluster, &view);
    if (status)
        return change_members(cluster, status, err);
    /* Nothing is committed during a transfer, so it waits until that can be quick. */
    if ((!cluster->watch || (view.status && view.status->removed[0])) && peer &&
        peer->match_index >= raft->commit_index)
        group_transfer(cluster->group, peer->id, NULL);
    return ERR_OK;
}

static enum error_code follow_keys(const struct jobs_cluster *cluster, struct error *err)
{
    const struct keyring *now = group_keyring(cluster->group);
    struct keyring keyring;

    if (keyring_read(cluster->settings->group.key_file, &keyring, err) != ERR_OK)
        return err->code;
    if (keyring.count == now->count &&
        memcmp(keyring.keys, now->keys, keyring.count * sizeof keyring.keys[0]) == 0)
        return ERR_OK;
    log_notice("the cluster's keys have changed");
    return group_set_keys(cluster->group, &keyring, err);
}

void jobs_cluster_follow(struct jobs_cluster *cluster, const struct raft_status *raft)
{
    uint64_t now_us = clock_now_us();
    struct error err;
    bool failed;

    if (now_us < cluster->next_us)
        return;
    cluster->next_us = now_us + PACE_US;
    failed = follow_keys(cluster, &err) != ERR_OK;
    if (raft->ready && lead(cluster, raft, &err) != ERR_OK)
        failed = error_prefix(&err, "the queue's members cannot follow the cluster's yet");
    if (failed && repeat_is_due(&cluster->trouble, now_us, err.text))
        log_warning("%s", err.text);
}
