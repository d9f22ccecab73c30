/* The additional address (I2, I6) and the reader addresses (I20). */
#include "agent/cluster/step.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check_internal.h"
#include "tests/sim/database.h"
#include "tests/sim/vip.h"

#define SCHEDULING_US 5000u

unsigned cluster_reader_holder(const struct cluster *cluster, unsigned reader)
{
    unsigned host = 0;

    while (host < cluster->data_count && !vip_is_here(cluster, host, VIP_FIRST_READER + reader))
        host++;
    return host;
}

/* A machine that was paused still takes itself for the holder, or for the leader. */
static bool was_a_machine_paused(const struct cluster *cluster)
{
    uint64_t lasting_us = (READERS_LEASE_ELECTIONS + 1) * cluster->config.world.election_us;

    for (unsigned i = 0; i < cluster->data_count; i++)
        if (cluster->hosts[i].frozen_until_us &&
            cluster->world->now_us < cluster->hosts[i].frozen_until_us + lasting_us)
            return true;
    return false;
}

/* The leases count, and not only the addresses: a probe hides most overlaps, but not across a cut. */
void check_readers_step(struct cluster *cluster)
{
    for (unsigned reader = 0; reader < cluster->config.reader_count; reader++) {
        unsigned claims = 0;

        for (unsigned i = 0; i < cluster->data_count; i++) {
            uint64_t since_us = cluster_runs_since_us(cluster, i, PROCESS_VIPD);

            claims += vip_is_leased(cluster, i, VIP_FIRST_READER + reader) ||
                      (vip_is_here(cluster, i, VIP_FIRST_READER + reader) && since_us &&
                       cluster->world->now_us > since_us + SCHEDULING_US);
        }
        if (claims > 1 && !was_a_machine_paused(cluster))
            world_violate(cluster->world, "I20: %u hosts have a lease on reader address %u", claims, reader);
    }
}

void cluster_check_readers_left(struct cluster *cluster, unsigned host, const struct step *step)
{
    bool rebuilds = false;

    for (unsigned i = 0; i < step->actions.count; i++)
        rebuilds = rebuilds || step->actions.list[i].act == STEP_REBUILD;
    for (unsigned reader = 0; reader < cluster->config.reader_count; reader++)
        if ((rebuilds || step->report.hands_off) && step->facts.readers.addresses[reader].connected &&
            vip_is_leased(cluster, host, VIP_FIRST_READER + reader))
            world_violate(cluster->world, "I20: %s is %s with a reader address",
                          cluster_host_name(cluster, host), rebuilds ? "rebuilt" : "in maintenance");
}

/* ---- once the faults are over ---- */

static bool is_good_replica(const struct cluster *cluster, unsigned host, unsigned primary)
{
    if (host == primary || !cluster->world->nodes[host].up)
        return false;
    if (cluster->galera)
        return cluster_runs(cluster, host, PROCESS_SERVER);
    return check_follows(cluster, host) &&
           !cluster_exclusion_find(&cluster->check->state, cluster->world->nodes[host].id);
}

/* NULL: as it should be. */
static const char *misplaced(const struct cluster *cluster, unsigned primary)
{
    unsigned loads[WORLD_NODES_MAX + 1] = {0}, least = UINT32_MAX, most = 0, on_replicas = 0;
    unsigned count = cluster->config.reader_count;

    if (cluster->config.has_additional && !vip_is_here(cluster, primary, VIP_ADDITIONAL))
        return "the primary lacks its additional address";
    for (unsigned reader = 0; reader < count; reader++)
        loads[cluster_reader_holder(cluster, reader)]++;
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (is_good_replica(cluster, i, primary)) {
            on_replicas += loads[i];
            least = loads[i] < least ? loads[i] : least;
            most = loads[i] > most ? loads[i] : most;
        }
    if (least != UINT32_MAX)
        return on_replicas < count ? "a reader address is on no replica"
               : most > least + 1  ? "the reader addresses are not spread"
                                   : NULL;
    if (cluster->config.readers_fall_back)
        return loads[primary] < count ? "a reader address has not fallen back to the primary" : NULL;
    return loads[cluster->data_count] < count ? "a reader address is held without a replica" : NULL;
}

/* The most times in a row that a node has failed to take an address. Each doubles the time until its next try. */
static unsigned failures_max(const struct cluster *cluster)
{
    unsigned most = 0;

    for (unsigned i = 0; i < cluster->data_count; i++)
        for (unsigned k = 0; cluster_runs(cluster, i, PROCESS_AGENT) && k < cluster->config.reader_count; k++)
            if (agent_of(cluster, i)->step.readers.leases[k].failures > most)
                most = agent_of(cluster, i)->step.readers.leases[k].failures;
    return most;
}

void cluster_check_addresses_settle(struct cluster *cluster)
{
    struct world *world = cluster->world;
    uint64_t election_us = world->config.election_us, taken = 0;
    unsigned failures = failures_max(cluster);
    uint64_t until_us = world->now_us + 60000000 + (failures > 2 ? 10u << failures : 40) * election_us;
    uint64_t calm_us = 0;

    while (cluster->config.reader_count && calm_us < 10 * election_us &&
           world_run(world, world->now_us + election_us)) {
        unsigned primary = cluster_host_of(cluster->check->state.primary.node);
        const char *wrong;

        if (!cluster->check->state.primary.node || !vip_address_is_here(cluster, primary))
            return;
        wrong = misplaced(cluster, primary);
        if (!wrong && world->counts.of[COUNT_READER_ADDRESS_TAKEN] != taken)
            wrong = "a reader address keeps moving";
        taken = world->counts.of[COUNT_READER_ADDRESS_TAKEN];
        calm_us = wrong ? 0 : calm_us + election_us;
        if (wrong && world->now_us > until_us)
            world_violate(world, "I20: %s, long after the faults", wrong);
    }
    counts_add(&world->counts, COUNT_ADDRESSES_SETTLED, calm_us != 0);
}
