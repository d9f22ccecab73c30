#include "jobs/cluster.h"

#include <string.h>

#include "common/base/clock.h"
#include "common/group/votes.h"
#include "common/status/status.h"

#define PACE_US 1000000u

static void read_view(const struct jobs_cluster *cluster, struct status_view *view)
{
    *view = (struct status_view){0};
    if (cluster->watch)
        status_watch_view(cluster->watch, view);
}

const Mha__StatusReply *jobs_cluster_status(const struct jobs_cluster *cluster)
{
    struct status_view view;

    read_view(cluster, &view);
    return status_view_is_fresh(&view) && view.status->formed && view.status->has_quorum &&
                   !view.status->removed[0]
               ? view.status
               : NULL;
}

static bool is_address_of(const char *endpoint, const struct ip_address *address)
{
    struct ip_address parsed;

    return health_parse_endpoint(endpoint, &parsed) && ip_address_equal(&parsed, address);
}

bool jobs_cluster_has_address(const struct jobs_cluster *cluster, const struct ip_address *address)
{
    const struct group_settings *group = &cluster->settings->group;
    const Mha__StatusReply *status = jobs_cluster_status(cluster);

    for (size_t i = 0; i < (status ? status->n_nodes : group->node_count); i++)
        if (is_address_of(status ? status->nodes[i]->address : group->nodes[i].address, address))
            return true;
    return ip_address_is_loopback(address) || health_knows_address(&cluster->health, address);
}

static const char *serving_primary(const struct status_view *view)
{
    const Mha__NodeStatus *primary =
        status_view_is_fresh(view) && status_takes_writes(view->status) && !status_switchover(view->status)
            ? status_primary(view->status)
            : NULL;

    return primary && !(primary->self && status_view_not_primary(view)) ? primary->name : "";
}

void jobs_cluster_give_way(struct jobs_cluster *cluster)
{
    struct status_view view;
    bool serves;

    read_view(cluster, &view);
    serves = serving_primary(&view)[0];
    if (serves != cluster->served)
        group_rest(cluster->group, serves ? 0 : view.now_us + cluster->settings->group.election_us / 4);
    cluster->served = serves;
}

void jobs_cluster_facts(struct jobs_cluster *cluster, struct runner_facts *out)
{
    const struct group_settings *group = &cluster->settings->group;
    struct status_view view;
    bool known;

    read_view(cluster, &view);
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

bool jobs_cluster_is_arbiter(const struct jobs_cluster *cluster, const char *name)
{
    const struct group_settings *group = &cluster->settings->group;
    const Mha__NodeStatus *node;
    struct status_view view;

    read_view(cluster, &view);
    if (view.status && (node = status_find_name(view.status, name)))
        return node->kind == MHA__MEMBER_KIND__MEMBER_ARBITER;
    for (unsigned i = 0; i < group->node_count; i++)
        if (strcmp(group->nodes[i].name, name) == 0)
            return group->nodes[i].arbiter;
    return false;
}

/* The arbiter's host founds the queue like any other, as in release 0.3.0 (group_callbacks.is_arbiter). And the queue
 * forms only if every node is new to it, whenever that node came to the cluster. But of two, only the cluster's
 * one voter founds it, and then admits the other: two voters would both have to be up. */
unsigned jobs_cluster_founders(const struct jobs_cluster *cluster, const struct group_settings *settings,
                               struct group_node nodes[GROUP_NODES_MAX])
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    bool sole_voter = status != NULL;

    for (size_t i = 0; status && i < status->n_nodes; i++)
        sole_voter &= status->nodes[i]->voter == status->nodes[i]->self;
    for (unsigned i = 0; i < settings->node_count; i++) {
        nodes[i] = settings->nodes[i];
        nodes[i].arbiter = false;
        nodes[i].joins =
            settings->node_count == 2 && !(sole_voter && strcmp(nodes[i].name, settings->node) == 0);
    }
    return settings->node_count;
}

/* In the agents' group, as far as this host knows. */
static bool is_voteless(const struct jobs_cluster *cluster, const char *name)
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    const Mha__NodeStatus *node = status ? status_find_name(status, name) : NULL;

    return node && node->voteless;
}

static void follow_votes(const struct jobs_cluster *cluster)
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    /* It hands over instead, and needs the others' votes until then. */
    bool keeps_all = is_voteless(cluster, cluster->settings->group.node);
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        enum vote_wish wish = VOTE_USUAL;

        group_member_at(cluster->group, i, &member);
        if (is_voteless(cluster, member.name))
            wish = keeps_all ? VOTE_UNCHANGED : VOTE_UNWANTED;
        else if (status && member.connected)
            wish = keeps_all ? VOTE_NEEDED : VOTE_WANTED;
        group_wish_vote(cluster->group, member.name, wish);
    }
}

/* The well voter with the longest log; NULL: none. */
static const struct raft_peer_status *best_successor(const struct jobs_cluster *cluster,
                                                     const struct raft_status *raft, bool must_know_cluster)
{
    const struct raft_peer_status *best = NULL;
    struct group_member member;

    for (unsigned i = 0; i < group_member_count(cluster->group); i++) {
        group_member_at(cluster->group, i, &member);
        if (!member.voter || member.self || member.arbiter || is_voteless(cluster, member.name) ||
            health_trouble_of(&cluster->health, &member)[0] ||
            (must_know_cluster && !health_report_of(&cluster->health, &member)->knows_cluster))
            continue;
        for (const struct raft_peer_status *peer = raft->peers; peer < raft->peers + raft->peer_count; peer++)
            if (peer->id == member.id &&
                peer->heard_us + cluster->settings->group.election_us > clock_now_us() &&
                (!best || peer->match_index > best->match_index))
                best = peer;
    }
    return best;
}

bool jobs_cluster_hand_over(const struct jobs_cluster *cluster, const struct raft_status *raft)
{
    const struct raft_peer_status *peer =
        best_successor(cluster, raft, true) ?: best_successor(cluster, raft, false);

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

static enum error_code tend_leadership(const struct jobs_cluster *cluster, const struct raft_status *raft,
                                       struct error *err)
{
    const Mha__StatusReply *status = jobs_cluster_status(cluster);
    /* An arbiter's host fires no schedule, so any database host is better. */
    const struct raft_peer_status *peer = best_successor(cluster, raft, true)
                                              ?: cluster->watch ? NULL
                                                                : best_successor(cluster, raft, false);

    if (group_cannot_store(cluster->group)[0])
        jobs_cluster_hand_over(cluster, raft);
    else if (status && !(peer && is_voteless(cluster, cluster->settings->group.node)))
        return change_members(cluster, status, err);
    else if (peer &&
             peer->match_index >= raft->commit_index) /* nothing is committed until it has caught up */
        group_transfer(cluster->group, peer->id, NULL);
    return ERR_OK;
}

static enum error_code follow_keys(const struct jobs_cluster *cluster, struct error *err)
{
    const struct keyring *now = group_keyring(cluster->group);
    struct keyring keyring;

    TRY(keyring_read(cluster->settings->group.key_file,
                     cluster->settings->on_arbiter ? cluster->settings->cluster : NULL, &keyring, err));
    if (keyring_equal(&keyring, now))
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
    health_tell(&cluster->health, jobs_cluster_status(cluster) != NULL);
    follow_votes(cluster);
    failed = follow_keys(cluster, &err) != ERR_OK;
    if (raft->role == RAFT_LEADER && (raft->ready || group_cannot_store(cluster->group)[0]) &&
        tend_leadership(cluster, raft, &err) != ERR_OK)
        failed = error_prefix(&err, "the queue's members cannot follow the cluster's yet");
    if (failed && repeat_is_due(&cluster->trouble, now_us, err.text))
        log_warning("%s", err.text);
}
