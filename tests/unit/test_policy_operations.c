/* Priorities and maintenance, decision by decision. Whole failovers are in tests/sim/policy. */
#include "agent/cluster/verdict.h"
#include "tests/unit/policy_fixture.h"

static char text[512];

static bool set_priority(const char *name, unsigned value)
{
    struct cluster_command command;

    w.state.level = LEVEL_OPERATIONS;
    return policy_request_priority(&w.input, name, value, &command, text, sizeof text) &&
           !cluster_state_apply(&w.state, &command);
}

static void test_requests(void)
{
    struct cluster_command command;

    all_well();
    w.state.level = LEVEL_SETTINGS;
    CU_ASSERT_FALSE(policy_request_priority(&w.input, "b", 2, &command, text, sizeof text));
    CU_ASSERT_FALSE(set_priority("arb", 2));
    CU_ASSERT_FALSE(set_priority("z", 1));
    CU_ASSERT_FALSE(set_priority("b", PRIORITY_MAX + 1));
    CU_ASSERT_FALSE(set_priority("a", PRIORITY_NEVER));
    CU_ASSERT_TRUE(set_priority("b", 7));
    w.nodes[B - 1].id = 99; /* replaced */
    CU_ASSERT_EQUAL(policy_priority(&w.input, &w.nodes[B - 1]), 7);
    CU_ASSERT_TRUE_FATAL(policy_request_priority(&w.input, "b", PRIORITY_NEVER, &command, text, sizeof text));
    w.state.primary.node = 99; /* its promotion was committed first */
    CU_ASSERT_PTR_NOT_NULL(cluster_state_apply(&w.state, &command));
}

static void test_former_members_fill_the_table(void)
{
    char name[16];

    all_well();
    w.nodes[B - 1].name = name;
    for (unsigned i = 0; i <= CLUSTER_PRIORITIES_MAX; i++) {
        snprintf(name, sizeof name, "db%u", i);
        CU_ASSERT_EQUAL(set_priority(name, 2), i < CLUSTER_PRIORITIES_MAX);
    }
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "mhactl priority db0 1"));
    CU_ASSERT_TRUE(set_priority("db0", 1) && set_priority(name, 2));
}

static void b_leads_and_c_is_preferred(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    w.report[C].vip = &w.vip_b;
    CU_ASSERT_TRUE(set_priority("c", 2));
    b_leads_the_next_term();
    w.db[B].frozen_term = w.db[C].frozen_term = TERM + 1;
}

static bool promotes_itself(void)
{
    decide();
    return w.out.propose && w.out.command.kind == COMMAND_PROMOTE && !w.out.transfer_to;
}

static void test_the_preferred_node_must_be_as_good(void)
{
    b_leads_and_c_is_preferred();
    CU_ASSERT_FALSE(promotes_itself());
    CU_ASSERT_EQUAL(w.out.transfer_to, C);
    w.db[C].received = w.db[C].executed = (char *)"0-1-9";
    CU_ASSERT_TRUE(promotes_itself());

    b_leads_and_c_is_preferred();
    w.db[C].drained = false;
    w.db[C].lag_ms = 60000;
    CU_ASSERT_TRUE(promotes_itself());

    b_leads_and_c_is_preferred();
    w.report[C].vip = NULL;
    CU_ASSERT_TRUE(promotes_itself());

    b_leads_and_c_is_preferred();
    w.state.switchover = (struct cluster_switchover){.id = 1, .to = B};
    CU_ASSERT_TRUE(promotes_itself());

    b_leads_and_c_is_preferred();
    w.state.primary.epoch -= 2; /* it has had its election */
    CU_ASSERT_TRUE(promotes_itself());
}

static void test_not_redundant_until_it_has_left_the_sync_set(void)
{
    static struct verdict verdict;

    group_is_well(3, DB_WAITS_COUNT);
    CU_ASSERT_TRUE(set_priority("c", PRIORITY_NEVER));
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT_STRING_NOT_EQUAL(verdict.redundancy_lost, "");
    sync_is(2, 1);
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT_STRING_EQUAL(verdict.redundancy_lost, "");
    CU_ASSERT_EQUAL(verdict.successors, 1);
}

static void b_is_in_maintenance(void)
{
    all_well();
    w.report[B].feature_level = LEVEL_OPERATIONS;
    w.state.exclusions[w.state.exclusion_count++] = (struct cluster_exclusion){
        .id = 9, .node = B, .kind = MHA__ASIDE_KIND__ASIDE_DRAIN, .reason = CLUSTER_MAINTENANCE};
    sync_is(1, 0);
}

static bool has_begun(const char *saying)
{
    return policy_maintenance_has_begun(&w.input, B, text, sizeof text) && strstr(text, saying);
}

static void test_maintenance_is_confirmed_by_its_node(void)
{
    b_is_in_maintenance();
    w.report[B].hands_off = 8;
    CU_ASSERT_FALSE(has_begun(""));
    w.report[B].hands_off = 9;
    CU_ASSERT_TRUE(has_begun("stays stopped"));
    w.report[B].feature_level = LEVEL_SETTINGS;
    CU_ASSERT_TRUE(has_begun("stop mha4rdb-agent there first"));
    w.nodes[B - 1].heard_us = 0;
    CU_ASSERT_TRUE(has_begun("unreachable"));
    sync_is(2, 1);
    CU_ASSERT_FALSE(has_begun(""));
}

static void test_only_a_writable_server_is_fenced_in_maintenance(void)
{
    b_is_in_maintenance();
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].open = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);

    /* A restarted agent has yet to learn of it. */
    w.db[B].open = w.raft.current = false;
    w.state.exclusion_count = 0;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"requests", test_requests},
        {"former members fill the table", test_former_members_fill_the_table},
        {"the preferred node must be as good", test_the_preferred_node_must_be_as_good},
        {"not redundant until it has left", test_not_redundant_until_it_has_left_the_sync_set},
        {"maintenance is confirmed by its node", test_maintenance_is_confirmed_by_its_node},
        {"fencing in maintenance", test_only_a_writable_server_is_fenced_in_maintenance},
    };

    return run_policy_tests("policy: priorities and maintenance", tests, sizeof tests / sizeof tests[0]);
}
