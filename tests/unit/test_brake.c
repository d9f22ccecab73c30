/* takeover_most_ms: the delay for a backlog, whose backlog counts, and what the status says. */
#include "agent/cluster/brake.h"
#include "tests/unit/policy_fixture.h"

#define BOUND_MS 2000
#define REPORT_US 250000

static struct brake brake;

static unsigned at_once(uint64_t drain_ms)
{
    brake = (struct brake){0};
    w.db[B].drain_ms = drain_ms;
    return brake_update(&brake, &w.input, BOUND_MS);
}

static void test_the_delay_follows_the_backlog(void)
{
    all_well();
    CU_ASSERT_EQUAL(at_once(0), 0);
    CU_ASSERT_EQUAL(at_once(1000), 0);
    CU_ASSERT_EQUAL(at_once(1500), 25000);
    CU_ASSERT_EQUAL(at_once(2000), 50000);
    CU_ASSERT_EQUAL(at_once(UINT64_MAX), 50000);
    w.input.settings.election_us = 5000000;
    CU_ASSERT_EQUAL(at_once(9000), 50000);
    w.input.settings.election_us = 150000;
    CU_ASSERT_EQUAL(at_once(9000), 7500);
    CU_ASSERT_EQUAL(brake_update(&brake, &w.input, 0), 0);
}

static void test_it_falls_slowly_to_nothing(void)
{
    all_well();
    at_once(2000);
    w.db[B].drain_ms = 0;
    CU_ASSERT_EQUAL(brake_update(&brake, &w.input, BOUND_MS), 50000);
    later(REPORT_US);
    CU_ASSERT_EQUAL(brake_update(&brake, &w.input, BOUND_MS), 37500);
    for (int i = 0; i < 40; i++) {
        later(REPORT_US);
        brake_update(&brake, &w.input, BOUND_MS);
    }
    CU_ASSERT_EQUAL(brake.delay_us, 0);
}

static void test_only_successors_count(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    w.db[A].drain_ms = 9000;
    CU_ASSERT_EQUAL(at_once(0), 0);
    w.db[C].drain_ms = 1500;
    CU_ASSERT_EQUAL(at_once(1100), 25000);
    sync_is(2, 1);
    CU_ASSERT_EQUAL(at_once(1100), 5000);

    all_well();
    w.db[B].applying = false;
    w.db[B].drained = false;
    CU_ASSERT_EQUAL(at_once(9000), 0);
    all_well();
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    CU_ASSERT_EQUAL(at_once(9000), 0);
    all_well();
    w.nodes[B - 1].reported_us = NOW_US - 2 * E_US;
    CU_ASSERT_EQUAL(at_once(9000), 0);
}

static void test_one_that_is_never_promoted_does_not(void)
{
    struct cluster_command command;
    char why[512];

    all_well();
    w.state.level = LEVEL_OPERATIONS;
    CU_ASSERT_TRUE_FATAL(policy_request_priority(&w.input, "b", PRIORITY_NEVER, &command, why, sizeof why));
    cluster_state_apply(&w.state, &command);
    CU_ASSERT_EQUAL(at_once(9000), 0);
}

static void test_only_the_primary_brakes(void)
{
    all_well();
    CU_ASSERT_EQUAL(at_once(9000), 50000);
    b_leads_the_next_term();
    CU_ASSERT_EQUAL(brake_update(&brake, &w.input, BOUND_MS), 0);
}

/* Sessions that commit in 2 ms, a replica that applies 500 a second, and a report that is one interval old. */
static void test_it_holds_a_load(void)
{
    for (unsigned sessions = 2; sessions <= 20; sessions++) {
        double backlog_ms = 0, largest_ms = 0, smallest_ms = BOUND_MS;

        all_well();
        at_once(0);
        for (int i = 0; i < 400; i++) {
            double per_s = sessions * 1e6 / (2000 + brake_update(&brake, &w.input, BOUND_MS));

            w.db[B].drain_ms = (uint64_t)backlog_ms;
            backlog_ms += (per_s / 500 - 1) * REPORT_US / 1000;
            backlog_ms = backlog_ms < 0 ? 0 : backlog_ms;
            later(REPORT_US);
            if (i < 320) /* the first burst is over before it is heard of */
                continue;
            largest_ms = backlog_ms > largest_ms ? backlog_ms : largest_ms;
            smallest_ms = backlog_ms < smallest_ms ? backlog_ms : smallest_ms;
        }
        CU_ASSERT(largest_ms <= BOUND_MS);
        CU_ASSERT(smallest_ms > 0); /* or writers would be slowed for nothing */
    }
}

static const char *described(void)
{
    static char text[512];

    text[0] = '\0';
    brake_describe(&w.input, text, sizeof text);
    return text;
}

static void test_the_status(void)
{
    all_well();
    w.db[B].drain_ms = 9000;
    CU_ASSERT_STRING_EQUAL(described(), "");
    w.report[A].takeover_most_ms = BOUND_MS;
    w.db[A].brake_trouble = (char *)"It is refused";
    CU_ASSERT_STRING_EQUAL(described(), " Writers are not slowed for takeover_most_ms = 2000, which is "
                                        "exceeded: b needs 9000 ms to apply its backlog. It is refused.");
    w.db[A].brake_trouble = (char *)"";
    w.db[A].brake_us = 50000;
    CU_ASSERT_STRING_EQUAL(
        described(), " Writers are slowed by 50.0 ms a commit to keep takeover_most_ms = 2000, which is "
                     "exceeded all the same: b needs 9000 ms to apply its backlog.");
    w.db[A].brake_us = 2500;
    w.db[B].drain_ms = 1050;
    seen_from_b();
    CU_ASSERT_STRING_EQUAL(described(), " Writers are slowed by 2.5 ms a commit to keep takeover_most_ms = "
                                        "2000: b needs 1050 ms to apply its backlog.");
    w.db[A].brake_us = 0;
    CU_ASSERT_STRING_EQUAL(described(), "");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("the bound on a takeover", NULL, NULL);
    CU_ADD_TEST(suite, test_the_delay_follows_the_backlog);
    CU_ADD_TEST(suite, test_it_falls_slowly_to_nothing);
    CU_ADD_TEST(suite, test_only_successors_count);
    CU_ADD_TEST(suite, test_one_that_is_never_promoted_does_not);
    CU_ADD_TEST(suite, test_only_the_primary_brakes);
    CU_ADD_TEST(suite, test_it_holds_a_load);
    CU_ADD_TEST(suite, test_the_status);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
