/* Where the reader addresses go in one kind of trouble after another, and how soon: on every kind of server. */
#include <CUnit/Basic.h>

#include "agent/cluster/step.h"
#include "tests/sim/agent_internal.h"
#include "tests/sim/cluster_check.h"
#include "tests/sim/database.h"
#include "tests/sim/operator.h"
#include "tests/sim/vip.h"

#define SECOND_US 1000000ull

static struct cluster *cluster;
static enum server_kind kind;
static unsigned primary;

static void pass(uint64_t us)
{
    world_run(cluster->world, cluster->world->now_us + us);
    CU_ASSERT_STRING_EQUAL(cluster->world->violation, "");
}

static unsigned holder(unsigned reader)
{
    return cluster_reader_holder(cluster, reader);
}

static uint64_t takings(void)
{
    return cluster->world->counts.of[COUNT_READER_ADDRESS_TAKEN];
}

static bool is_on_a_replica(unsigned reader)
{
    return holder(reader) < cluster->data_count && holder(reader) != cluster_serving(cluster);
}

static void begin(unsigned data_nodes, unsigned readers, bool fall_back)
{
    struct cluster_config config = cluster_default_config(data_nodes, data_nodes == 2);

    config.kind = kind;
    config.program_level = LEVEL_NEWEST;
    config.rejoin_auto = config.has_additional = true;
    config.reader_count = readers;
    config.readers_fall_back = fall_back;
    config.reader_lag_most_us = 2 * SECOND_US;
    config.write_every_us = 50000;
    config.hostile_every_us = 0;
    cluster = cluster_new(&config);
    for (unsigned i = 0; i < cluster->world->node_count; i++)
        cluster_power_on(cluster, i);
    pass(15 * SECOND_US);
    primary = cluster_serving(cluster);
    CU_ASSERT_FATAL(primary < data_nodes && is_on_a_replica(0));
}

static void ask(enum agent_request request, unsigned host)
{
    char error[512];

    CU_ASSERT_TRUE(agent_request(cluster, world_leader(cluster->world), request, host, 10 * SECOND_US, error,
                                 sizeof error));
}

static void killed_server(void)
{
    begin(2, 1, true);
    cluster_kill(cluster, holder(0), PROCESS_SERVER);
    pass(50000);
    CU_ASSERT_EQUAL(holder(0), primary);
    pass(2 * SECOND_US); /* it is back, but has yet to prove itself */
    CU_ASSERT_EQUAL(holder(0), primary);
    pass(8 * SECOND_US);
    CU_ASSERT_TRUE(is_on_a_replica(0));
}

static void lost_host(void)
{
    unsigned lost;

    begin(3, 1, true);
    lost = holder(0);
    cluster_power_off(cluster, lost);
    pass(3200000);
    CU_ASSERT_TRUE(is_on_a_replica(0));
}

static void spread(void)
{
    unsigned first, second;
    uint64_t before;

    begin(3, 2, true);
    first = holder(0), second = holder(1);
    CU_ASSERT(first != second && is_on_a_replica(1));
    before = takings();
    cluster_kill(cluster, first, PROCESS_SERVER);
    pass(50000);
    CU_ASSERT(holder(0) == second && holder(1) == second);
    pass(10 * SECOND_US);
    CU_ASSERT(holder(0) != holder(1) && is_on_a_replica(0) && is_on_a_replica(1));
    CU_ASSERT_EQUAL(takings(), before + 2);
}

static void one_address_stays(void)
{
    uint64_t before;

    begin(3, 1, true);
    cluster_kill(cluster, holder(0), PROCESS_SERVER);
    pass(50000);
    before = takings();
    pass(15 * SECOND_US);
    CU_ASSERT_EQUAL(takings(), before);
}

static void failover(void)
{
    unsigned replica;
    uint64_t before;

    begin(2, 1, true);
    replica = holder(0), before = takings();
    cluster_power_off(cluster, primary);
    pass(10 * SECOND_US);
    CU_ASSERT(cluster_serving(cluster) == replica && vip_is_here(cluster, replica, VIP_ADDITIONAL));
    CU_ASSERT(holder(0) == replica && takings() == before);
}

static void killed_agent(void)
{
    uint64_t before;

    begin(2, 1, true);
    before = takings();
    cluster_kill(cluster, holder(0), PROCESS_AGENT);
    pass(10 * SECOND_US);
    CU_ASSERT(is_on_a_replica(0) && takings() == before);
}

static void lag(void)
{
    unsigned replica;

    begin(2, 1, true);
    replica = holder(0);
    cluster->hosts[replica].server->applier_held_until_us = cluster->world->now_us + 10 * SECOND_US;
    pass(1900000);
    CU_ASSERT_EQUAL(holder(0), replica);
    pass(1500000);
    CU_ASSERT_EQUAL(holder(0), primary);
    pass(6 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), primary);
    pass(8 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), replica);
}

static void maintenance(void)
{
    unsigned replica;

    begin(2, 1, true);
    replica = holder(0);
    ask(REQUEST_MAINTENANCE, replica);
    pass(300000);
    CU_ASSERT_EQUAL(holder(0), primary);
    pass(10 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), primary);
    ask(REQUEST_MAINTENANCE_OFF, replica);
    pass(6 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), replica);
}

static void no_fall_back(void)
{
    begin(2, 1, false);
    ask(REQUEST_SWITCHOVER, holder(0));
    pass(3 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), primary); /* the former one */
    cluster_power_off(cluster, primary);
    pass(10 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), cluster->data_count);
}

static void refused(void)
{
    unsigned first;
    uint64_t before;

    begin(3, 1, true);
    first = holder(0);
    cluster->faults.vip_refused[3 - first - primary] = true;
    cluster->faults.start_fails[first] = true;
    cluster_kill(cluster, first, PROCESS_SERVER);
    pass(1300000);
    CU_ASSERT_EQUAL(holder(0), primary);
    before = takings();
    pass(60 * SECOND_US);
    CU_ASSERT(takings() - before <= 2); /* it is tried there again, ever more seldom */
    cluster->faults.vip_refused[3 - first - primary] = false;
    pass(60 * SECOND_US);
    CU_ASSERT_TRUE(is_on_a_replica(0));
}

static void turned_away(void)
{
    unsigned replica;
    uint64_t before;

    begin(2, 1, true);
    replica = holder(0);
    cluster->faults.turns_readers_away[replica] = true;
    pass(500000);
    CU_ASSERT_EQUAL(holder(0), primary);
    before = takings();
    cluster->faults.turns_readers_away[replica] = false; /* as a server that was full */
    pass(300 * SECOND_US);
    CU_ASSERT_EQUAL(takings(), before);
    pass(40 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), replica);
    cluster->faults.turns_readers_away[replica] = true;
    pass(340 * SECOND_US); /* it stays away for longer this time */
    CU_ASSERT(holder(0) == primary && takings() == before + 2);
    cluster->faults.turns_readers_away[replica] = false;
    cluster_kill(cluster, replica, PROCESS_SERVER);
    pass(15 * SECOND_US);
    CU_ASSERT_EQUAL(holder(0), replica);
}

static void turned_away_everywhere(void)
{
    uint64_t before;

    begin(2, 1, true);
    before = takings();
    cluster->faults.turns_readers_away[0] = cluster->faults.turns_readers_away[1] = true;
    pass(30 * SECOND_US);
    CU_ASSERT(holder(0) == primary && takings() <= before + 1);
}

static void back_from_a_cut(void)
{
    unsigned away, other;

    begin(3, 1, true);
    other = holder(0), away = 3 - other - primary;
    for (unsigned i = 0; i < 3; i++) {
        world_cut(cluster->world, i, away, true);
        world_cut(cluster->world, away, i, true);
    }
    cluster->hosts[away].server->applier_held_until_us = cluster->world->now_us + 60 * SECOND_US;
    pass(20 * SECOND_US);
    world_heal(cluster->world);
    pass(400000);
    cluster_kill(cluster, other, PROCESS_SERVER);
    pass(50000);
    CU_ASSERT_EQUAL(holder(0), primary);
}

/* ---- what faults bring about too seldom: a turn of one agent, with its last input changed ---- */

static struct step *last_turn(unsigned host)
{
    agent_gather(cluster, host);
    return &agent_of(cluster, host)->step;
}

static void late_grant(void)
{
    struct step *step;

    begin(2, 1, true);
    step = last_turn(holder(0));
    step->input.stopping = true;
    readers_decide(&step->readers, &step->facts.readers, &step->input);
    CU_ASSERT_EQUAL(step->readers.leases[0].until_us, 0);
    step->input.stopping = false; /* fit again, and the leader's last report still has the grant */
    step->readers.fitness.current = true;
    readers_decide(&step->readers, &step->facts.readers, &step->input);
    CU_ASSERT_STRING_EQUAL(step->readers.fitness.why_not, "");
    CU_ASSERT_EQUAL(step->readers.leases[0].until_us, 0);
}

static void stalled_leader(void)
{
    struct step *step;
    uint64_t stamp_us;

    begin(2, 1, true);
    cluster->faults.start_fails[holder(0)] = true;
    cluster_kill(cluster, holder(0), PROCESS_SERVER);
    pass(SECOND_US);
    step = last_turn(primary);
    stamp_us = step->readers.grants[0].stamp_us;
    step->input.now_us += SECOND_US; /* and raft has not had its turn yet */
    step->nodes[step->input.self - step->nodes].reported_us = step->input.now_us;
    readers_decide(&step->readers, &step->facts.readers, &step->input);
    CU_ASSERT_EQUAL(step->readers.grants[0].stamp_us, stamp_us);
}

static void late_first_report(void)
{
    struct step *step;
    const struct reader_grant *grant;
    unsigned replica;

    begin(2, 1, true);
    replica = holder(0);
    step = last_turn(primary);
    grant = &step->readers.grants[0];
    step->readers.grants[0] =
        (struct reader_grant){.inherited = true, .until_us = step->input.now_us + SECOND_US};
    readers_decide(&step->readers, &step->facts.readers, &step->input);
    CU_ASSERT_EQUAL(cluster_host_of(grant->node), replica);
    CU_ASSERT(grant->until_us >= agent_of(cluster, primary)->heard[replica].reported_us + grant->length_us);
}

#define ON_EVERY_KIND(name)                           \
    static void test_##name(void)                     \
    {                                                 \
        for (kind = 0; kind < SERVER_KINDS; kind++) { \
            name();                                   \
            cluster_free(cluster);                    \
        }                                             \
    }

ON_EVERY_KIND(killed_server)
ON_EVERY_KIND(lost_host)
ON_EVERY_KIND(spread)
ON_EVERY_KIND(one_address_stays)
ON_EVERY_KIND(failover)
ON_EVERY_KIND(killed_agent)
ON_EVERY_KIND(lag)
ON_EVERY_KIND(maintenance)
ON_EVERY_KIND(no_fall_back)
ON_EVERY_KIND(refused)
ON_EVERY_KIND(turned_away)
ON_EVERY_KIND(turned_away_everywhere)
ON_EVERY_KIND(back_from_a_cut)
ON_EVERY_KIND(late_first_report)
ON_EVERY_KIND(late_grant)
ON_EVERY_KIND(stalled_leader)

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("reader addresses", NULL, NULL);
    CU_add_test(suite, "a killed server's address falls back at once", test_killed_server);
    CU_add_test(suite, "a lost host's address goes to another replica", test_lost_host);
    CU_add_test(suite, "addresses are spread again", test_spread);
    CU_add_test(suite, "a single address does not go back", test_one_address_stays);
    CU_add_test(suite, "a failover moves none", test_failover);
    CU_add_test(suite, "a killed agent moves none", test_killed_agent);
    CU_add_test(suite, "a replica that lags has none", test_lag);
    CU_add_test(suite, "a node in maintenance has none", test_maintenance);
    CU_add_test(suite, "falling back can be switched off", test_no_fall_back);
    CU_add_test(suite, "an address that cannot be taken goes elsewhere", test_refused);
    CU_add_test(suite, "an address that turns readers away moves, and stays away", test_turned_away);
    CU_add_test(suite, "it stays if no other node would do better", test_turned_away_everywhere);
    CU_add_test(suite, "a grant from before a release is refused", test_late_grant);
    CU_add_test(suite, "a leader that may have been replaced grants nothing", test_stalled_leader);
    CU_add_test(suite, "a replica that was cut off must catch up first", test_back_from_a_cut);
    CU_add_test(suite, "a new leader counts the lease that it carries on", test_late_first_report);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
