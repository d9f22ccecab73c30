/* When a watch is quick, and when it is slack. */
#include <CUnit/Basic.h>

#include "dbworker/pace.h"

#define USUAL_US 250000
#define QUICK_US 5000
#define NOW_US 1000000

static struct pace pace;
static struct probe_result probed;

static uint64_t interval_us(void)
{
    return pace_interval_us(&pace, NOW_US, USUAL_US, false);
}

static void watch_a_replica(void)
{
    pace = (struct pace){0};
    probed =
        (struct probe_result){.read_only = true, .has_source = true, .drained = true, .written_epoch = 6};
    pace_seen(&pace, &probed, 6);
    pace_watch(&pace, NOW_US, QUICK_US, 500000);
}

static void test_a_watch_begins_and_ends(void)
{
    pace = (struct pace){0};
    CU_ASSERT_EQUAL(interval_us(), USUAL_US);
    watch_a_replica();
    for (int i = 0; i < 5; i++)
        pace_seen(&pace, &probed, 6);
    CU_ASSERT_EQUAL(interval_us(), QUICK_US);
    CU_ASSERT_EQUAL(pace_interval_us(&pace, NOW_US + 500000, USUAL_US, false), USUAL_US);
}

static void test_while_an_operation_runs(void)
{
    watch_a_replica();
    CU_ASSERT_EQUAL(pace_interval_us(&pace, NOW_US, USUAL_US, true), PACE_SLACK_US);
    CU_ASSERT_EQUAL(pace_interval_us(&pace, NOW_US, 10000, true), 10000);
}

static void test_a_server_at_rest(void)
{
    watch_a_replica();
    probed.receiver_stopped = true;
    probed.drained = false;
    pace_seen(&pace, &probed, 6);
    probed.drained = true;
    pace_seen(&pace, &probed, 6);
    CU_ASSERT_EQUAL(interval_us(), QUICK_US);
    pace_seen(&pace, &probed, 6);
    CU_ASSERT_EQUAL(interval_us(), PACE_SLACK_US);
    pace_operated(&pace, false);
    CU_ASSERT_EQUAL(interval_us(), QUICK_US);
}

static void test_once_its_part_is_done(void)
{
    watch_a_replica();
    pace_seen(&pace, &probed, 7);
    CU_ASSERT_EQUAL(interval_us(), QUICK_US);
    probed.written_epoch = 7;
    pace_seen(&pace, &probed, 7);
    CU_ASSERT_EQUAL(interval_us(), PACE_SLACK_US);
    pace_watch(&pace, NOW_US, QUICK_US, 500000);
    pace_seen(&pace, &probed, 7);
    CU_ASSERT_EQUAL(interval_us(), QUICK_US);
    pace_operated(&pace, true);
    CU_ASSERT_EQUAL(interval_us(), PACE_SLACK_US);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("the pace of the dbworker's looks", NULL, NULL);
    CU_add_test(suite, "a watch begins and ends", test_a_watch_begins_and_ends);
    CU_add_test(suite, "while an operation runs", test_while_an_operation_runs);
    CU_add_test(suite, "a server at rest", test_a_server_at_rest);
    CU_add_test(suite, "once its part is done", test_once_its_part_is_done);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
