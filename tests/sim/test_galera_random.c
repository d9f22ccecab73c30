/* Random faults on Galera clusters (galera.h). SEEDS, FIRST, SEED, BAD, KEEP, PAUSES, COUNTS and TRACE are as for
 * test_policy_random. */
#include <inttypes.h>
#include <stdlib.h>

#include "tests/sim/agent.h"
#include "tests/sim/cluster_chaos.h"
#include "tests/sim/galera.h"
#include "tests/sim/operator.h"
#include "tests/sim/restore.h"

#define RESTORE_EVERY 10 /* seeds; with RESTORES in the environment, all */
#define TRIAL_EVERY 2

static uint64_t from_environment(const char *name, uint64_t otherwise)
{
    const char *text = getenv(name);

    return text == NULL ? otherwise : strtoull(text, NULL, 10);
}

static struct cluster *make_cluster(uint64_t seed, struct dice *dice)
{
    struct cluster_config config = cluster_chaos_config(seed);
    unsigned nodes = dice_chance(dice, 150) ? 5 : dice_chance(dice, 400) ? 2 : 3;
    struct cluster *cluster;

    /* Galera's timeouts make runs long, and short heartbeats make them slow. */
    if (config.world.election_us <= SECOND_US && dice_chance(dice, 970)) {
        config.world.election_us = dice_between(dice, SECOND_US, 3 * SECOND_US);
        config.world.heartbeat_us = config.world.election_us / 4;
        config.probe_timeout_us = 2 * SECOND_US;
        config.probe_interval_us = SECOND_US / 2;
    }
    config.world.data_nodes = nodes;
    config.world.arbiters = nodes == 2;
    config.kind = SERVER_ONE_WAIT;
    config.galera = true;
    config.several_writers = dice_chance(dice, 200);
    config.available = config.shared_account = false;
    config.write_every_us = config.hostile_every_us = 0;
    config.copy_max_us = dice_between(dice, SECOND_US, 6 * SECOND_US);
    config.program_level = LEVEL_NEWEST;
    cluster = cluster_new(&config);
    counts_add(&cluster->world->counts, COUNT_SEVERAL_WRITERS, config.several_writers);
    counts_add(&cluster->world->counts,
               nodes == 2   ? COUNT_TOPOLOGY_2_ARBITER
               : nodes == 3 ? COUNT_TOPOLOGY_3
                            : COUNT_TOPOLOGY_5,
               1);
    return cluster;
}

static void begin(struct cluster *cluster, uint64_t seed, struct dice *dice)
{
    struct world *world = cluster->world;

    for (unsigned i = 0; i < world->node_count; i++)
        cluster_power_on(cluster, i);
    galera_operator_start(cluster, dice_chance(dice, 400) ? 200 : 0);
    if (dice_chance(dice, 900))
        world_run(world, 3 * world->config.election_us + cluster->data_count * 5 * SECOND_US);
    if (dice_chance(dice, 300))
        operator_meddle(cluster, *dice);
    if (seed % RESTORE_EVERY == 0 || getenv("RESTORES"))
        restore_meddle(cluster, *dice);
}

static void tell_failure(const struct cluster *cluster, uint64_t seed)
{
    const struct cluster_config *config = &cluster->config;

    printf("  seed %" PRIu64 " (%u+%u%s): %s\n", seed, config->world.data_nodes, config->world.arbiters,
           config->several_writers ? ", several writers" : "", cluster->world->violation);
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (cluster->world->nodes[i].up)
            printf("    %s%s: %s\n", cluster_host_name(cluster, i),
                   i == world_leader(cluster->world) ? " (leader)" : "", agent_waiting_for(cluster, i));
}

static void run(uint64_t seed, const struct chaos_choice *choice, struct counts *sums)
{
    struct dice dice = dice_of(seed, CHAOS_DECISIONS_MAX + 2);
    struct cluster *cluster = make_cluster(seed, &dice);
    struct world *world = cluster->world;
    struct chaos chaos;

    cluster_chaos_init(&chaos, seed, choice, cluster);
    chaos.decisions += 10;
    chaos.pause_us = dice_between(&dice, SECOND_US, 12 * SECOND_US);
    begin(cluster, seed, &dice);
    while (cluster_chaos_step(cluster, &chaos))
        ;
    if (!world->violation[0]) {
        cluster_chaos_end(cluster, &chaos);
        galera_settle(cluster);
    }
    if (!world->violation[0] && seed % TRIAL_EVERY == 1 && galera_try_a_rule(cluster) && !world->violation[0])
        galera_settle(cluster);
    if (world->violation[0])
        tell_failure(cluster, seed);
    counts_sum(sums, &world->counts);
    counts_add(sums, COUNT_SEEDS, 1);
    counts_add(sums, COUNT_VIOLATIONS, world->violation[0] != '\0');
    counts_add(sums, COUNT_SIMULATED_US, world->now_us);
    cluster_free(cluster);
}

int main(void)
{
    uint64_t first = from_environment("SEED", from_environment("FIRST", 1));
    uint64_t end = first + (getenv("SEED") ? 1 : from_environment("SEEDS", 30));
    struct chaos_choice choice;
    struct counts sums = {0};

    setvbuf(stdout, NULL, _IOLBF, 0);
    if (!chaos_choice_read(getenv("KEEP"), getenv("PAUSES"), &choice)) {
        fputs("KEEP or PAUSES cannot be read\n", stderr);
        return 2;
    }
    for (uint64_t seed = first; seed < end && sums.of[COUNT_VIOLATIONS] < from_environment("BAD", 5); seed++)
        run(seed, &choice, &sums);
    printf("galera: %" PRIu64 " seeds, %" PRIu64 " bootstraps, %" PRIu64 " served in the end, %" PRIu64
           " violations\n",
           sums.of[COUNT_SEEDS], sums.of[COUNT_BOOTSTRAPS], sums.of[COUNT_SERVED], sums.of[COUNT_VIOLATIONS]);
    counts_print_if_asked(&sums, first >= CHAOS_ADDRESSES_SEED ? COUNT_OF_ADDRESSES : COUNT_OF_GALERA);
    return sums.of[COUNT_VIOLATIONS] != 0;
}
