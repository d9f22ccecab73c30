/* What can happen to a Galera cluster, beyond cluster_strikes.c. */
#include "tests/sim/cluster_check.h"
#include "tests/sim/cluster_strikes.h"
#include "tests/sim/galera.h"

/* Often the leader's. */
static unsigned some_data(struct cluster *cluster, struct dice *dice)
{
    unsigned leader = world_leader(cluster->world);
    unsigned any = (unsigned)dice_between(dice, 0, cluster->data_count - 1);

    return dice_chance(dice, 400) && leader < cluster->data_count ? leader : any;
}

/* ---- what befalls a host, now or later ---- */

static void crash(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (!cluster->calm)
        cluster_kill(cluster, host, PROCESS_SERVER);
}

static void crash_all(struct cluster *cluster, unsigned host, const void *data)
{
    (void)host;
    for (unsigned i = 0; i < cluster->data_count; i++)
        crash(cluster, i, data);
}

static void shut_down(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (!cluster->calm)
        galera_shut_down(cluster, host);
}

static void lose_power(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (!cluster->calm)
        cluster_power_off(cluster, host);
}

static void crash_all_and_lose_power(struct cluster *cluster, unsigned host, const void *data)
{
    crash_all(cluster, host, data);
    lose_power(cluster, host, data);
}

static void lose_agent(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (cluster->calm)
        return;
    cluster->faults.agent_stays_down[host] = true;
    cluster_kill(cluster, host, PROCESS_AGENT);
}

static void restart_agent(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (!cluster->calm)
        cluster_kill(cluster, host, PROCESS_AGENT);
}

static void stop_worker(struct cluster *cluster, unsigned host, const void *data)
{
    (void)data;
    if (!cluster->calm)
        cluster_stop(cluster, host, PROCESS_WORKER, 4 * SECOND_US);
}

void galera_moment(struct cluster *cluster, unsigned host, enum galera_moment moment)
{
    cluster_call ambush = cluster->galera->ambush[moment];
    uint64_t within_us;

    if (!ambush || host >= cluster->data_count)
        return;
    cluster->galera->ambush[moment] = NULL;
    within_us = world_chance(cluster->world, 300) ? 0 : SECOND_US / 2;
    cluster_after(cluster, host, PROCESS_KERNEL, world_between(cluster->world, 0, within_us), ambush, NULL,
                  0);
}

/* ---- strikes ---- */

static void lay_ambush(struct cluster *cluster, struct dice *dice)
{
    static const cluster_call calls[] = {crash,      crash_all,     lose_power, crash_all_and_lose_power,
                                         lose_agent, restart_agent, stop_worker};
    cluster_call call = calls[dice_between(dice, 0, sizeof calls / sizeof calls[0] - 1)];

    cluster->galera->ambush[dice_between(dice, 0, MOMENTS - 1)] = call;
}

static void stop_all(struct cluster *cluster, struct dice *dice)
{
    static const cluster_call calls[] = {crash, crash, crash, shut_down, lose_power};
    uint64_t within_us = dice_chance(dice, 600) ? 1000 : 12 * SECOND_US;

    for (unsigned i = 0; i < cluster->data_count; i++) {
        cluster_call call = calls[dice_between(dice, 0, sizeof calls / sizeof calls[0] - 1)];
        cluster_after(cluster, i, PROCESS_KERNEL, dice_between(dice, 0, within_us), call, NULL, 0);
    }
}

static void stop_one(struct cluster *cluster, struct dice *dice)
{
    shut_down(cluster, some_data(cluster, dice), NULL);
}

static void end_agent(struct cluster *cluster, struct dice *dice)
{
    lose_agent(cluster, some_data(cluster, dice), NULL);
}

static void split(struct cluster *cluster, struct dice *dice)
{
    unsigned count = cluster->world->node_count;
    bool agents_too = dice_chance(dice, 400);

    for (unsigned i = 0; i < count; i++)
        galera_node_of(cluster, i)->side = dice_chance(dice, 500) ? 0 : (unsigned)dice_between(dice, 1, 2);
    for (unsigned a = 0; a < count && agents_too; a++)
        for (unsigned b = 0; b < count; b++)
            world_cut(cluster->world, a, b,
                      galera_node_of(cluster, a)->side != galera_node_of(cluster, b)->side);
}

static void heal(struct cluster *cluster, struct dice *dice)
{
    (void)dice;
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        galera_node_of(cluster, i)->side = 0;
}

static void hold_appliers(struct cluster *cluster, struct dice *dice)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (cluster->hosts[i].server->read_only)
            cluster->hosts[i].server->applier_held_until_us =
                cluster->world->now_us + dice_between(dice, 0, 20 * SECOND_US);
}

static void stall_appliers(struct cluster *cluster, struct dice *dice)
{
    struct galera_node *node = galera_node_of(cluster, some_data(cluster, dice));

    node->run.stalled = node->run.start != 0;
    node->stalls_always = dice_chance(dice, 200);
}

/* Each server that the others have dropped. The dbworker sees that, and the leader has recorded a view without it. */
static void bootstrap_by_hand(struct cluster *cluster, struct dice *dice)
{
    const struct galera_record *record = &cluster_check_state(cluster)->galera;

    (void)dice;
    for (unsigned i = 0; i < cluster->data_count; i++) {
        bool recorded = !record->version || record->bootstrap_term;
        for (unsigned k = 0; k < record->member_count; k++)
            recorded = recorded || record->members[k] == cluster->world->nodes[i].id;
        if (!recorded)
            galera_split_off(cluster, i, true);
    }
}

static void hang_server(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_data(cluster, dice);

    cluster_stop(cluster, host, PROCESS_SERVER, dice_between(dice, SECOND_US, 15 * SECOND_US));
}

static void lose_disk(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_data(cluster, dice);

    if (cluster_is_frozen(cluster, host))
        return;
    (dice_chance(dice, 400) ? crash_all : crash)(cluster, host, NULL);
    cluster_trace(cluster, host, "its data directory is lost");
    counts_add(&cluster->world->counts, COUNT_DATA_LOST, 1);
    galera_check_disk_lost(cluster, host);
    galera_lose_data(cluster, host);
}

static void spoil_transfers(struct cluster *cluster, struct dice *dice)
{
    cluster->galera->transfer_fails_permille = (unsigned)dice_between(dice, 0, 600);
    cluster->galera->cache_misses_permille = (unsigned)dice_between(dice, 0, 1000);
}

static void wrap_caches(struct cluster *cluster, struct dice *dice)
{
    for (unsigned i = 0; i < cluster->data_count; i++)
        if (galera_is_member(cluster, i) && dice_chance(dice, 800))
            galera_node_of(cluster, i)->cached_from = galera_log_of(cluster, i)->count;
}

/* Its server is in the cluster's Primary component, and has data; NO_HOST: the one that was drawn is not. */
static unsigned some_member(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_data(cluster, dice);

    return galera_can_commit(cluster, host) && galera_node_of(cluster, host)->run.transfer == TRANSFER_NONE &&
                   server_epoch(cluster->hosts[host].server)
               ? host
               : NO_HOST;
}

static void write_own_rows(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_member(cluster, dice);

    if (host != NO_HOST)
        galera_node_of(cluster, host)->own_rows = cluster->galera->at_stake = true;
}

static void crash_during_ddl(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_member(cluster, dice);

    if (host == NO_HOST)
        return;
    galera_node_of(cluster, host)->unsafe = true;
    cluster_kill(cluster, host, PROCESS_SERVER);
}

/* The model leaves out the time for which such a server runs on. */
static void vote_out(struct cluster *cluster, struct dice *dice)
{
    unsigned host = some_member(cluster, dice);

    if (host == NO_HOST || galera_component_size(cluster, host) < 3)
        return;
    cluster_trace(cluster, host, "galera: voted out");
    galera_node_of(cluster, host)->unsafe = galera_node_of(cluster, host)->inconsistent = true;
    cluster->galera->at_stake = true;
    galera_leave(cluster, host);
    cluster_kill(cluster, host, PROCESS_SERVER);
}

static void toggle_clients(struct cluster *cluster, struct dice *dice)
{
    (void)dice;
    cluster->quiet = !cluster->quiet;
}

static void repair(struct cluster *cluster, struct dice *dice)
{
    (void)dice;
    cluster_chaos_repair(cluster);
}

static const struct cluster_strike strikes[] = {
    {"a fault waits for its moment", lay_ambush, 18, false},
    {"all servers end", stop_all, 14, false},
    {"a server is shut down", stop_one, 7, false},
    {"an agent stays down", end_agent, 6, false},
    {"Galera's network splits", split, 12, false},
    {"Galera's network heals", heal, 7, false},
    {"the appliers are held", hold_appliers, 5, false},
    {"a node applies nothing", stall_appliers, 5, false},
    {"servers that are outside are bootstrapped by hand", bootstrap_by_hand, 10, false},
    {"a server hangs", hang_server, 3, false},
    {"a data directory is lost", lose_disk, 4, false},
    {"transfers fail, and caches are too small", spoil_transfers, 5, false},
    {"caches wrap", wrap_caches, 4, false},
    {"a table is written that Galera does not replicate", write_own_rows, 3, false},
    {"a server crashes during DDL", crash_during_ddl, 3, false},
    {"a node is voted out", vote_out, 3, false},
    {"clients stop or resume", toggle_clients, 3, false},
    {"repair", repair, 16, false},
};

const struct cluster_strike *galera_strike_choose(struct dice *dice)
{
    return cluster_strike_among(strikes, sizeof strikes / sizeof strikes[0], dice);
}

void galera_repair(struct cluster *cluster)
{
    heal(cluster, NULL);
    cluster->galera->transfer_fails_permille = cluster->galera->cache_misses_permille = 0;
    for (unsigned i = 0; i < cluster->data_count; i++) {
        galera_node_of(cluster, i)->stalls_always = galera_node_of(cluster, i)->run.stalled = false;
        cluster->faults.agent_stays_down[i] = false;
        cluster_restart_agent_later(cluster, i);
    }
}
