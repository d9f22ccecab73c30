/* What must come once the faults are over: I8. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/agent.h"
#include "tests/sim/cluster_check_internal.h"
#include "tests/sim/database.h"
#include "tests/sim/vip.h"

unsigned cluster_serving(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (check_can_answer(cluster, i) && !cluster->hosts[i].server->closing && cluster->hosts[i].powered &&
            (!cluster->config.has_vip || vip_address_is_here(cluster, i)))
            return i;
    return cluster->world->node_count;
}

void cluster_check_calm(struct cluster *cluster)
{
    cluster->check->calm_us = cluster->world->now_us;
    for (unsigned i = 0; i < cluster->data_count; i++)
        cluster->check->hosts[i].calm_incarnation =
            cluster_runs(cluster, i, PROCESS_SERVER) ? server_member_start(cluster->hosts[i].server) : 0;
}

static bool is_there(const struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].powered && !cluster->faults.agent_stays_down[host];
}

/* The member itself, not the one that came in its place when its disks were lost. */
static bool member_is_there(const struct cluster *cluster, uint64_t id)
{
    unsigned host = cluster_host_of(id);

    return cluster->world->nodes[host].id == id && is_there(cluster, host);
}

/* A restore that did not finish has not taken its data. */
static bool data_is_there(const struct cluster *cluster, uint64_t id)
{
    const struct host *host = &cluster->hosts[cluster_host_of(id)];

    return member_is_there(cluster, id) && !(cluster->archiving && host->rebuild.unfinished) &&
           (!host->restore.note || host->restore.note == cluster->check->state.restored_id);
}

/* A member that is there, and has what it had received: a restart may have cost it that. */
static bool counts_as_before(const struct cluster *cluster, const struct sync_member *member)
{
    unsigned host = cluster_host_of(member->node);

    return data_is_there(cluster, member->node) &&
           ((cluster->config.kind != SERVER_ONE_WAIT && !cluster->config.unsynced) ||
            cluster->check->hosts[host].calm_incarnation == member->incarnation);
}

/* As whoever knows of the newest change has it. */
static const struct raft_membership *newest_membership(const struct cluster *cluster)
{
    const struct raft_membership *newest = &cluster->world->founding;
    uint64_t index = 0;

    for (unsigned i = 0; i < cluster->world->node_count; i++) {
        const struct world_node *node = &cluster->world->nodes[i];
        if (!node->up || node->status.membership_index < index || raft_membership(node->raft)->count == 0)
            continue;
        index = node->status.membership_index;
        newest = raft_membership(node->raft);
    }
    return newest;
}

static bool has_quorum(const struct cluster *cluster)
{
    const struct raft_membership *membership = newest_membership(cluster);
    unsigned voters = 0, there = 0;

    for (unsigned i = 0; i < membership->count; i++) {
        voters += membership->members[i].voter;
        there += membership->members[i].voter && member_is_there(cluster, membership->members[i].id);
    }
    return there > voters / 2;
}

static bool is_member(const struct cluster *cluster, uint64_t id)
{
    const struct raft_membership *membership = newest_membership(cluster);

    for (unsigned i = 0; i < membership->count; i++)
        if (membership->members[i].id == id)
            return true;
    return false;
}

bool check_follows(const struct cluster *cluster, unsigned host)
{
    const struct server *server = cluster->hosts[host].server;

    return cluster_up(cluster, host, PROCESS_SERVER) && server->configured && server->connection.up &&
           server->source == cluster_host_of(cluster->check->state.primary.node);
}

bool cluster_check_redundancy(struct cluster *cluster, char *missing, size_t missing_bytes)
{
    const struct cluster_state *state = &cluster->check->state;
    unsigned replicas = 0, candidates[2] = {0}; /* beside the primary, and elsewhere */
    const char *blocker = NULL;
    bool blocks_elsewhere = false;

    for (unsigned i = 0; i < cluster->data_count; i++) {
        const struct world_node *node = &cluster->world->nodes[i];
        if (node->id == state->primary.node || !is_there(cluster, i) || !is_member(cluster, node->id) ||
            (node->up && strstr(agent_waiting_for(cluster, i), "mhactl")))
            continue;
        if (!check_follows(cluster, i)) {
            snprintf(missing, missing_bytes, "%s does not replicate: %s", node->name,
                     node->up ? agent_waiting_for(cluster, i) : "it is down");
            return false;
        }
        bool elsewhere =
            state->placements.count &&
            cluster_site_of(cluster, i) != cluster_site_of(cluster, cluster_host_of(state->primary.node));
        replicas++;
        if (cluster_priority_of(state, node->name) != PRIORITY_NEVER) {
            candidates[elsewhere]++;
        } else if (cluster_sync_find(&state->sync, node->id)) {
            blocker = node->name;
            blocks_elsewhere = elsewhere;
        }
    }
    if (blocker && (candidates[true] > 0 || (candidates[false] > 0 && !blocks_elsewhere))) {
        snprintf(missing, missing_bytes, "%s is never promoted, and stays in the sync set", blocker);
        return false;
    }
    if (replicas > 0 && state->sync.acks == 0 && !cluster->config.available) {
        snprintf(missing, missing_bytes, "commits wait for none of %u replicas", replicas);
        return false;
    }
    return true;
}

/* Two servers have data of which the same position means different things. */
static bool histories_differ(const struct cluster *cluster)
{
    const struct server *first = NULL;

    for (unsigned i = 0; i < cluster->data_count; i++) {
        const struct server *server = cluster->hosts[i].server;
        if (server->log.count == 0)
            continue;
        if (first && first->numbers_since_us != server->numbers_since_us)
            return true;
        first = server;
    }
    return false;
}

/* NULL: somebody must serve; otherwise why the rules forbid it. */
static const char *forbidden(const struct cluster *cluster)
{
    const struct cluster_state *state = &cluster->check->state;
    unsigned data = 0, others = 0, heard = 0;
    uint64_t numbers_since_us;

    for (unsigned i = 0; i < cluster->data_count; i++)
        data += is_there(cluster, i);
    if (!has_quorum(cluster))
        return "there is no quorum";
    if (state->primary.node == 0 && histories_differ(cluster))
        return "an operator must choose the first primary";
    if (state->primary.node == 0)
        return data < cluster->data_count ? "a first start needs all servers" : NULL;
    if (state->restore.id && member_is_there(cluster, state->restore.node))
        return NULL;
    if (data_is_there(cluster, state->primary.node) &&
        !cluster->faults.start_fails[cluster_host_of(state->primary.node)] &&
        !cluster->faults.account_refused[cluster_host_of(state->primary.node)])
        return NULL;
    numbers_since_us = cluster->hosts[cluster_host_of(state->primary.node)].server->numbers_since_us;
    for (unsigned i = 0; i < state->sync.count; i++) {
        const struct sync_member *member = &state->sync.members[i];
        others += member->node != state->primary.node;
        heard += member->node != state->primary.node && counts_as_before(cluster, member) &&
                 cluster->hosts[cluster_host_of(member->node)].server->numbers_since_us == numbers_since_us;
    }
    if (others > 0 && heard >= others - state->sync.acks + 1)
        return NULL;
    return "not every possible acknowledger is represented by members that are there as they were in sync";
}

bool cluster_check_settled(struct cluster *cluster, bool *serves)
{
    unsigned host = cluster_serving(cluster);
    const char *why_not = forbidden(cluster);

    *serves = host < cluster->data_count &&
              cluster->check->hosts[host].answered_us + 500000 > cluster->world->now_us;
    if (!*serves && why_not == NULL)
        world_violate(cluster->world, "I8: nobody serves, though the faults are over since %.3f s",
                      (double)(cluster->world->now_us - cluster->check->calm_us) / 1e6);
    /* The lease of a pause was agreed on while there was one. */
    if (*serves && why_not != NULL && strcmp(why_not, "there is no quorum") == 0 &&
        cluster_check_state(cluster)->pause.id == 0)
        world_violate(cluster->world, "I6: %s serves without a quorum", cluster_host_name(cluster, host));
    return cluster->world->violation[0] == '\0';
}
