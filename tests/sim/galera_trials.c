/* One fault at a time on a cluster that is well, for the rules that have a time limit. */

#include "agent/cluster/mode.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/galera.h"

#define TAKEN_OUT_US (10 * SECOND_US)
#define EVICTED_US (3 * SECOND_US)
#define LASTING_US (70 * SECOND_US)
#define RETURNS_MAX 1u /* in that time */
#define STEP_US (SECOND_US / 10)

static bool pass(struct cluster *cluster, uint64_t until_us)
{
    return cluster->world->now_us < until_us && world_run(cluster->world, cluster->world->now_us + STEP_US);
}

static bool has_left(const struct cluster *cluster, unsigned host, unsigned start)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (i != host && galera_is_member(cluster, i) &&
            galera_node_of(cluster, i)->run.view.starts[host] != start)
            return true;
    return false;
}

static void expect_to_leave(struct cluster *cluster, unsigned host, unsigned start, uint64_t within_us,
                            const char *what)
{
    uint64_t until_us = cluster->world->now_us + within_us;

    while (!has_left(cluster, host, start) && pass(cluster, until_us))
        ;
    if (!has_left(cluster, host, start))
        world_violate(cluster->world, "rule: %s %s, and is not taken out in time",
                      cluster_host_name(cluster, host), what);
}

static void try_a_stall(struct cluster *cluster, unsigned host)
{
    struct galera_node *node = galera_node_of(cluster, host);
    uint64_t until_us = cluster->world->now_us + LASTING_US;
    unsigned start = node->run.start, returns = 0;

    node->stalls_always = node->run.stalled = true;
    while (!galera_asks_for_pause(cluster, host) && pass(cluster, until_us))
        ;
    expect_to_leave(cluster, host, start, TAKEN_OUT_US, "holds up the others");
    while (pass(cluster, until_us))
        if (galera_asks_for_pause(cluster, host) && node->run.start != start) {
            start = node->run.start;
            returns++;
        }
    if (returns > RETURNS_MAX)
        world_violate(cluster->world, "rule: %s comes back, and holds up the others again and again",
                      cluster_host_name(cluster, host));
    node->stalls_always = false;
}

/* All but `spared` wait for longer than any rule does; NO_HOST: all of them. */
static void try_a_wait_of_many(struct cluster *cluster, unsigned spared)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        galera_node_of(cluster, i)->run.stalled = i != spared;
    world_run(cluster->world, cluster->world->now_us + TAKEN_OUT_US);
    for (unsigned i = 0; i < cluster->data_count; i++)
        galera_node_of(cluster, i)->run.stalled = false;
}

static bool counts_as_in_sync(struct cluster *cluster, unsigned viewer, unsigned host)
{
    const struct policy_input *input = &agent_of(cluster, viewer)->step.input;
    const struct policy_node *node = policy_find_named(input, cluster_host_name(cluster, host));

    return galera_mode.in_sync(input, node);
}

static void try_a_split(struct cluster *cluster, unsigned host, unsigned writer)
{
    struct galera_node *node = galera_node_of(cluster, host);
    uint64_t until_us;
    unsigned start = node->run.start;

    node->side = 1;
    world_run(cluster->world, cluster->world->now_us + TAKEN_OUT_US);
    if (!galera_split_off(cluster, host, world_chance(cluster->world, 500)))
        start = 0;
    node->side = 0;
    until_us = cluster->world->now_us + TAKEN_OUT_US;
    while (start && node->run.start == start && pass(cluster, until_us))
        if (counts_as_in_sync(cluster, writer, host) || counts_as_in_sync(cluster, host, host))
            world_violate(cluster->world, "rule: %s has split off, and counts as in sync",
                          cluster_host_name(cluster, host));
    if (start && node->run.start == start)
        world_violate(cluster->world, "rule: %s has split off, and is not stopped in time",
                      cluster_host_name(cluster, host));
    for (unsigned i = 0; i < cluster->data_count && world_chance(cluster->world, 700); i++)
        cluster_kill(cluster, i, PROCESS_SERVER);
}

static void try_a_death(struct cluster *cluster, unsigned host)
{
    unsigned start = galera_node_of(cluster, host)->run.start;
    bool garbd = cluster->world->node_count > cluster->data_count;

    cluster_kill(cluster, host, PROCESS_SERVER);
    expect_to_leave(cluster, host, start, garbd ? TAKEN_OUT_US : EVICTED_US, "is dead");
}

bool galera_try_a_rule(struct cluster *cluster)
{
    struct world *world = cluster->world;
    unsigned writer = world_leader(world), host;

    for (unsigned i = 0; i < world->node_count; i++)
        if (writer >= cluster->data_count || !galera_can_commit(cluster, i) || !world->nodes[i].up)
            return false;
    host = (writer + (unsigned)world_between(world, 1, cluster->data_count - 1)) % cluster->data_count;
    cluster_trace(cluster, host, "a trial begins");
    switch (world_between(world, 0, 3)) {
    case 0:
        try_a_stall(cluster, host);
        break;
    case 1:
        try_a_wait_of_many(cluster, world_chance(world, 500) ? writer : NO_HOST);
        break;
    case 2:
        try_a_split(cluster, host, writer);
        break;
    default:
        try_a_death(cluster, world_chance(world, 500) ? writer : host);
    }
    return true;
}
