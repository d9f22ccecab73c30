/* What can happen to whole sites; and, once the faults are over, one trial of what a cluster with sites promises. */
#include "tests/sim/cluster_chaos.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/cluster_strikes.h"
#include "tests/sim/operator.h"

#define LOOK_US 100000u
#define HEALTHY_WITHIN_US 25000000u
#define STEADY_US 3000000u
#define SWITCHOVER_US 10000000u

static unsigned the_primary(const struct cluster *cluster)
{
    uint64_t primary = cluster_check_state(cluster)->primary.node;

    return primary ? cluster_host_of(primary) : 0;
}

/* Mostly where it hurts. */
static unsigned some_site(const struct cluster *cluster, struct dice *dice)
{
    unsigned any = cluster_strike_any_host(cluster, dice);

    return cluster_site_of(cluster, dice_chance(dice, 400) ? the_primary(cluster) : any);
}

/* ---- strikes ---- */

static void power_off_site(struct cluster *cluster, struct dice *dice)
{
    unsigned site = some_site(cluster, dice);

    counts_add(&cluster->world->counts, COUNT_SITE_OFF, 1);
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (cluster_site_of(cluster, i) == site)
            cluster_power_off(cluster, i);
}

/* From all others, or from one, while a third reaches both. */
static void cut_off_site(struct cluster *cluster, struct dice *dice)
{
    unsigned site = some_site(cluster, dice), from = some_site(cluster, dice);

    counts_add(&cluster->world->counts, COUNT_SITE_CUT_OFF, 1);
    for (unsigned a = 0; a < cluster->world->node_count; a++)
        for (unsigned b = 0; b < cluster->world->node_count; b++) {
            unsigned there = cluster_site_of(cluster, b);
            if (cluster_site_of(cluster, a) != site || there == site || (from != site && there != from))
                continue;
            world_cut(cluster->world, a, b, true);
            world_cut(cluster->world, b, a, true);
        }
}

static void sites_return(struct cluster *cluster, struct dice *dice)
{
    (void)dice;
    world_heal(cluster->world);
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        cluster_power_on(cluster, i);
}

static void move_primary(struct cluster *cluster, struct dice *dice)
{
    operator_switchover(cluster, (unsigned)dice_between(dice, 0, cluster->data_count - 1), SWITCHOVER_US);
}

const struct cluster_strike *site_strike_choose(struct dice *dice)
{
    static const struct cluster_strike strikes[] = {{"a site loses power", power_off_site, 3, false},
                                                    {"a site is cut off", cut_off_site, 3, false},
                                                    {"all sites return", sites_return, 4, false},
                                                    {"a switchover to any host", move_primary, 3, false}};

    return cluster_strike_among(strikes, sizeof strikes / sizeof strikes[0], dice);
}

/* ---- trials ---- */

static bool run_for(struct cluster *cluster, uint64_t for_us)
{
    return world_run(cluster->world, cluster->world->now_us + for_us);
}

static bool all_are_healthy(const struct cluster *cluster)
{
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (!cluster->world->nodes[i].up ||
            (i < cluster->data_count && !cluster_check_is_healthy(cluster, i, the_primary(cluster))))
            return false;
    return cluster_serving(cluster) == the_primary(cluster);
}

static bool becomes_healthy(struct cluster *cluster)
{
    uint64_t until_us = cluster->world->now_us + HEALTHY_WITHIN_US;

    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (cluster->faults.agent_stays_down[i] || cluster_check_state(cluster)->placements.count == 0)
            return false;
    while (!all_are_healthy(cluster))
        if (cluster->world->now_us >= until_us || !run_for(cluster, LOOK_US))
            return false;
    return true;
}

/* false: a violation. */
static bool expect_new_primary(struct cluster *cluster, unsigned old, const char *after)
{
    uint64_t until_us = cluster->world->now_us + cluster_chaos_timeout_us(cluster);

    while (cluster_serving(cluster) == old || cluster_serving(cluster) >= cluster->data_count) {
        if (cluster->world->now_us >= until_us)
            world_violate(cluster->world, "I8: no other host serves after %s", after);
        if (!run_for(cluster, LOOK_US))
            return false;
    }
    return run_for(cluster, cluster->world->config.election_us);
}

static void try_a_switchover(struct cluster *cluster, unsigned primary, unsigned other)
{
    cluster_check_demand_two_sites(cluster, true);
    if (!operator_switchover(cluster, other, SWITCHOVER_US + 4 * cluster->world->config.election_us))
        world_violate(cluster->world, "rule: a switchover to the healthy %s is refused",
                      cluster_host_name(cluster, other));
    if (expect_new_primary(cluster, primary, "a switchover") && the_primary(cluster) != other)
        world_violate(cluster->world, "rule: a switchover to %s ends on %s",
                      cluster_host_name(cluster, other), cluster_host_name(cluster, the_primary(cluster)));
    counts_add(&cluster->world->counts, COUNT_TRIED_SWITCHOVER, 1);
}

/* I22 does the judging. */
static void try_a_member(struct cluster *cluster)
{
    const struct sync_set *sync = &cluster_check_state(cluster)->sync;

    cluster_power_off(cluster, cluster_host_of(sync->members[sync->count - 1].node));
    run_for(cluster, 3 * cluster->world->config.election_us);
    counts_add(&cluster->world->counts, COUNT_TRIED_MEMBER, 1);
}

static unsigned received_count(const struct cluster *cluster, unsigned host)
{
    return cluster->hosts[host].server->log.count + cluster->hosts[host].server->relay.count;
}

static void try_the_primary(struct cluster *cluster, unsigned primary)
{
    unsigned site = cluster_site_of(cluster, primary), most[2] = {0}; /* elsewhere, and beside it */

    cluster_power_off(cluster, primary);
    run_for(cluster, cluster->world->config.election_us / 2);
    for (unsigned i = 0; i < cluster->data_count; i++) {
        unsigned *of_its_site = &most[cluster_site_of(cluster, i) == site];
        if (i != primary && received_count(cluster, i) > *of_its_site)
            *of_its_site = received_count(cluster, i);
    }
    if (!expect_new_primary(cluster, primary, "the primary's host has failed") || most[true] < most[false])
        return;
    if (cluster_site_of(cluster, the_primary(cluster)) != site)
        world_violate(cluster->world, "rule: the primary leaves %s, though a host there holds everything",
                      world_site_name(site));
    counts_add(&cluster->world->counts, COUNT_STAYED_IN_SITE, 1);
}

/* For good, so its disks are as good as lost. The opening checks that no row is missing. */
static void try_a_site(struct cluster *cluster, unsigned primary)
{
    unsigned site = cluster_site_of(cluster, primary), left = 0;

    for (unsigned i = 0; i < cluster->world->node_count; i++)
        left += cluster_site_of(cluster, i) != site;
    if (left <= cluster->world->node_count / 2)
        return;
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        if (cluster_site_of(cluster, i) == site)
            cluster_power_off(cluster, i);
    counts_add(&cluster->world->counts, COUNT_SITE_SURVIVED,
               expect_new_primary(cluster, primary, "a site is lost"));
}

void site_try_a_promise(struct cluster *cluster)
{
    const struct cluster_state *state = cluster_check_state(cluster);
    struct world *world = cluster->world;

    if (cluster->config.available || !becomes_healthy(cluster))
        return;
    uint64_t version = state->sync.version;
    if (run_for(cluster, STEADY_US) && state->sync.version != version)
        world_violate(world, "rule: the sync set changes, though all hosts are healthy");
    if (world->violation[0] || state->priority_count > 0)
        return;
    unsigned primary = the_primary(cluster);
    cluster_trace_all(cluster, "---- a trial");
    switch (world_between(world, 0, 4)) {
    case 0:
        try_a_member(cluster);
        break;
    case 1:
        try_the_primary(cluster, primary);
        break;
    case 2:
        try_a_site(cluster, primary);
        break;
    default:
        try_a_switchover(cluster, primary,
                         (primary + (unsigned)world_between(world, 1, cluster->data_count - 1)) %
                             cluster->data_count);
    }
}
