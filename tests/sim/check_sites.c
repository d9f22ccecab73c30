/* I22: a commit that is acknowledged while the primary and a host in another site are healthy is in two sites.
 *
 * Healthy is judged by the models alone, and does not depend on the sync set or on who was the primary a moment ago: so
 * neither a change of primary nor the failure of a third host is an excuse. Nothing has been wrong with the host or with
 * its link to the primary for a while, the log has its site, and it holds nothing that the primary lacks. */
#include <string.h>

#include "tests/sim/cluster_check_internal.h"

#define HEALING_US \
    8000000u /* a stronger rule that failed is tried again after 5 s, and a replica changes over */
#define CALM_MIN_US 2000000u /* who was dropped repeatedly waits for longer: agent/cluster/track.c */
#define CALM_MAX_US 60000000u
#define LOOK_EVERY_US 5000u /* a shorter fault costs nobody a place in the sync set */

uint64_t cluster_check_healing_us(const struct cluster *cluster)
{
    return HEALING_US + 2 * cluster->world->config.election_us;
}

void cluster_check_disturbed(struct cluster *cluster, unsigned host)
{
    cluster->check->hosts[host].disturbed_us = cluster->world->now_us;
}

void cluster_check_demand_two_sites(struct cluster *cluster, bool demanded)
{
    cluster->check->two_sites_demanded = demanded;
}

/* The sync set changes only by a commit of the group. */
static bool commits_are_held_up(const struct cluster *cluster)
{
    const struct world *world = cluster->world;

    for (unsigned i = 0; i < world->node_count; i++) {
        const struct world_disk *disk = &world->nodes[i].disk;
        if (disk->hung || disk->full || disk->max_us > world->config.disk_max_us)
            return true;
    }
    return world->rule_count > 0 || cluster->check->state.pause.id || cluster->check->state.restore.id;
}

static bool has_a_fault(const struct cluster *cluster, unsigned host)
{
    const struct cluster_faults *faults = &cluster->faults;
    uint64_t now_us = cluster->world->now_us;

    for (unsigned op = 0; op < DB_OPS; op++)
        if (faults->op_fails_permille[host][op])
            return true;
    return faults->statement_hangs_us[host] || now_us < cluster->hangs_until_us ||
           faults->replication_delay_us[host] || faults->account_refused[host] ||
           now_us < faults->checkpointer_busy_until_us[host] || now_us < faults->sender_busy_until_us[host];
}

static bool server_is_sound(const struct cluster *cluster, const struct server *server)
{
    return !server->disk_hangs && !server->log_lost && !server->applier_failed && !server->receiver_failed &&
           !server->delayed && !server->passed && server->log.epoch != 0 &&
           cluster->world->now_us >= server->applier_held_until_us;
}

static bool is_member_in_full(const struct cluster *cluster, unsigned host)
{
    const struct cluster_state *state = &cluster->check->state;
    const struct world_node *node = &cluster->world->nodes[host];

    return !(cluster->replacing && node->id > WORLD_IDS_STEP) && !cluster_exclusion_find(state, node->id) &&
           !doubt_record_find_named(&state->doubts, node->id, node->name) &&
           (!cluster->hosts[host].restore.note || cluster->hosts[host].restore.note == state->restored_id) &&
           cluster->hosts[host].server->log.epoch >= state->restored_epoch &&
           strcmp(placements_find(&state->placements, node->name)->name,
                  world_site_name(cluster_site_of(cluster, host))) == 0;
}

static bool is_undisturbed(const struct cluster *cluster, unsigned host)
{
    return cluster_runs(cluster, host, PROCESS_AGENT) && cluster_runs(cluster, host, PROCESS_WORKER) &&
           cluster_runs(cluster, host, PROCESS_SERVER) && !has_a_fault(cluster, host) &&
           server_is_sound(cluster, cluster->hosts[host].server) && is_member_in_full(cluster, host);
}

void check_sites_step(struct cluster *cluster)
{
    const struct world *world = cluster->world;

    if (!cluster_has_sites(cluster) || world->now_us < cluster->check->sites_seen_us + LOOK_EVERY_US)
        return;
    cluster->check->sites_seen_us = world->now_us;
    bool held_up = commits_are_held_up(cluster);
    for (unsigned i = 0; i < cluster->data_count; i++) {
        if (held_up || !is_undisturbed(cluster, i))
            cluster_check_disturbed(cluster, i);
        for (unsigned j = 0; j < cluster->data_count; j++)
            if (world->cut[i][j] || world->cut[j][i])
                cluster->check->hosts[i].parted_us[j] = world->now_us;
    }
}

void check_sites_command(struct cluster *cluster, const struct cluster_command *command)
{
    const struct sync_set *sync = &cluster->check->state.sync;

    for (unsigned i = 0; command->kind == COMMAND_SYNC && i < sync->count; i++)
        cluster->check->hosts[cluster_host_of(sync->members[i].node)].drops +=
            !cluster_sync_find(&command->sync, sync->members[i].node);
}

/* 0: it may join at once. */
static uint64_t calm_us(const struct host_check *host)
{
    return host->drops < 2 ? 0 : host->drops < 7 ? CALM_MIN_US << (host->drops - 2) : CALM_MAX_US;
}

static bool has_diverged(const struct server *server, const struct server *primary)
{
    const struct log *log = server->relay.count ? &server->relay : &server->log;

    return server->numbers_since_us != primary->numbers_since_us || log->count == 0 ||
           !check_log_has(&primary->log, log->txns[log->count - 1].uid);
}

bool cluster_check_is_healthy(const struct cluster *cluster, unsigned host, unsigned primary)
{
    const struct host_check *seen = &cluster->check->hosts[host];
    uint64_t since_us =
        seen->disturbed_us > seen->parted_us[primary] ? seen->disturbed_us : seen->parted_us[primary];

    if (cluster->world->now_us <
        since_us + cluster_check_healing_us(cluster) + (host == primary ? 0 : calm_us(seen)))
        return false;
    /* A restart by hand takes no time. */
    for (enum process process = PROCESS_AGENT; process <= PROCESS_SERVER; process++)
        if (process != PROCESS_VIPD &&
            cluster->world->now_us <
                cluster_runs_since_us(cluster, host, process) + cluster_check_healing_us(cluster))
            return false;
    return !has_diverged(cluster->hosts[host].server, cluster->hosts[primary].server);
}

/* One that acknowledged it may have lost it since, with a restart: a fault of its own. */
static bool has_received(const struct server *server, const struct server *primary, unsigned index)
{
    uint64_t uid = primary->log.txns[index].uid;

    return primary->replicas[server->host].count > index || check_log_has(&server->relay, uid) ||
           check_log_has(&server->log, uid);
}

static bool is_near_and_elsewhere(const struct cluster *cluster, unsigned host, unsigned primary)
{
    unsigned here = cluster_site_of(cluster, primary), there = cluster_site_of(cluster, host);
    unsigned distant = cluster->config.world.distant_site;

    return there && here != there && here != distant && there != distant;
}

void check_two_sites(struct cluster *cluster, unsigned host, unsigned index)
{
    const struct server *server = cluster->hosts[host].server;
    bool held = false, owed = cluster->check->two_sites_demanded;

    if (!cluster_has_sites(cluster) || cluster->config.available)
        return;
    for (unsigned i = 0; i < cluster->data_count; i++) {
        if (!is_near_and_elsewhere(cluster, i, host))
            continue;
        held = held || has_received(cluster->hosts[i].server, server, index);
        owed = owed ||
               (cluster_check_is_healthy(cluster, host, host) && cluster_check_is_healthy(cluster, i, host));
    }
    counts_add(&cluster->world->counts, owed ? COUNT_OWED_TO_TWO_SITES : COUNT_IN_ONE_SITE, owed || !held);
    if (owed && !held)
        world_violate(cluster->world,
                      "I22: %s answers a commit that only %s has, though another site is healthy",
                      cluster_host_name(cluster, host), world_site_name(cluster_site_of(cluster, host)));
}
