/* When a promise counts as broken, and what is said of it. */
#include "agent/api/tries/arrival.h"
#include "common/status/tries.h"
#include "tests/unit/policy_fixture.h"

#define SECOND_US 1000000u

static struct try_record record;
static struct tries list;
static struct findings found;

static uint64_t at_second(unsigned second)
{
    return (1000 + (uint64_t)second) * SECOND_US;
}

static void begin_record(void)
{
    record = (struct try_record){0};
    try_set_due(&record, true, at_second(0));
}

/* As db2 reports it to another member. */
static enum try_state state_at(unsigned second)
{
    struct tries own = {0};

    tries_free(&list);
    findings_free(&found);
    tries_add(&own, TRIED(TRY_WRITE, .node = "db1", .subject = "192.0.2.10"), &record, at_second(second));
    tries_take(&list, "db2", own.items[0]);
    tries_free(&own);
    tries_find_broken(&list, &found);
    CU_ASSERT_EQUAL(found.count, try_is_broken(list.items[0]));
    return try_judge(list.items[0]);
}

static void test_a_failure_must_outlast_the_patience(void)
{
    begin_record();
    CU_ASSERT_EQUAL(state_at(1), TRY_STATE_PENDING);
    try_pass(&record, at_second(1));
    try_fail(&record, at_second(6), NO_REMEDY, "refused");
    try_fail(&record, at_second(9), "open the port", "timed out");
    CU_ASSERT_EQUAL(state_at(15), TRY_STATE_PASSED);
    CU_ASSERT_EQUAL_FATAL(state_at(16), TRY_STATE_FAILED);
    CU_ASSERT(finding_is(found.items[0]->name, FINDING_CANNOT_WRITE) && found.items[0]->fatal);
    CU_ASSERT_STRING_EQUAL(found.items[0]->node, "db1");
    CU_ASSERT_STRING_EQUAL(found.items[0]->subject, "writing 192.0.2.10");
    CU_ASSERT_STRING_EQUAL(found.items[0]->problem, "timed out (tried from db2)");
    CU_ASSERT_STRING_EQUAL(found.items[0]->remedy, "open the port");
    try_pass(&record, at_second(17));
    CU_ASSERT_EQUAL(state_at(17), TRY_STATE_PASSED);
}

static void test_a_try_that_never_ends_is_overdue(void)
{
    begin_record();
    CU_ASSERT_EQUAL(state_at(25), TRY_STATE_PENDING);
    CU_ASSERT_EQUAL_FATAL(state_at(26), TRY_STATE_OVERDUE);
    CU_ASSERT_STRING_EQUAL(found.items[0]->problem,
                           "nothing has shown for 26 s that clients can write (tried from db2)");
    try_pass(&record, at_second(30));
    try_set_due(&record, true, at_second(50));
    CU_ASSERT_EQUAL(state_at(55), TRY_STATE_PASSED);
    CU_ASSERT_EQUAL(state_at(56), TRY_STATE_OVERDUE);
    record.interval_us = 60 * SECOND_US;
    CU_ASSERT_EQUAL(state_at(56), TRY_STATE_PASSED);
}

static void test_a_promise_that_is_not_made_has_no_history(void)
{
    begin_record();
    try_fail(&record, at_second(1), NO_REMEDY, "%s", "");
    CU_ASSERT_EQUAL(state_at(11), TRY_STATE_FAILED);
    try_set_due(&record, false, at_second(12));
    tries_free(&list);
    tries_add(&list, TRIED(TRY_WRITE), &record, at_second(13));
    CU_ASSERT_EQUAL(list.count, 0);
    try_set_due(&record, true, at_second(100));
    CU_ASSERT_EQUAL(state_at(101), TRY_STATE_PENDING);
}

static void test_members_that_agree_make_one_finding(void)
{
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    Mha__TryResult result = try_result_of(TRIED(TRY_READ, .node = "db1", .subject = "a"));

    tries_free(&list);
    findings_free(&found);
    result.has_passed = true;
    tries_take(&list, "db2", &result);
    result.unproven_ms = 100000;
    tries_take(&list, "db3", &result);
    tries_take(&list, "db4", &result);
    result.subject = (char *)"b";
    tries_take(&list, "db4", &result);
    result.name = (char *)"of-a-newer-agent";
    tries_take(&list, "db4", &result);
    tries_find_broken(&list, &found);
    CU_ASSERT_EQUAL_FATAL(found.count, 2);
    CU_ASSERT_PTR_NOT_NULL(strstr(found.items[0]->problem, "from db3"));
    CU_ASSERT_STRING_EQUAL(found.items[1]->subject, "reading b");
    status.tries = list.items;
    status.n_tries = list.count;
    CU_ASSERT_PTR_EQUAL(tries_find_worst(&status, TRY_READ), list.items[1]);
    CU_ASSERT_PTR_NULL(tries_find_worst(&status, TRY_WRITE));
    tries_free(&list);
    findings_free(&found);
}

static struct cluster_state state = {.primary.node = 1};

/* Of a switchover to `node`, whose address no member can visit. */
static const char *outcome_without_witness(struct policy_node node)
{
    static char outcome[TRY_TEXT_BYTES];
    struct policy_input input = {
        .state = &state, .nodes = &node, .self = &node, .node_count = 1, .now_us = at_second(0)};
    struct arrival *arrival = arrival_new(&input, NULL, node.id);
    const char *why_not = NULL;

    for (unsigned second = 0; !why_not && second <= 10; second++) {
        input.now_us = at_second(second);
        why_not = arrival_step(arrival);
    }
    snprintf(outcome, sizeof outcome, "%s", why_not ?: "waits");
    arrival_free(arrival);
    return outcome;
}

static void test_an_address_that_nobody_could_try_has_failed(void)
{
    Mha__NodeReport report = MHA__NODE_REPORT__INIT;
    Mha__DbObservation database = MHA__DB_OBSERVATION__INIT;
    Mha__VipState vip = MHA__VIP_STATE__INIT;
    struct policy_node node = {.id = 1, .name = "db1", .self = true};

    CU_ASSERT_STRING_EQUAL(outcome_without_witness(node), "it does not report; see mhactl status");
    vip.address = (char *)"192.0.2.10";
    vip.held = true;
    report.vip = &vip;
    report.database = &database;
    report.observed_ms = 60000;
    node.report = &report;
    CU_ASSERT_STRING_EQUAL(outcome_without_witness(node), ""); /* an earlier release makes no visits */
    database.makes_visits = true;
    CU_ASSERT_PTR_NOT_NULL(strstr(outcome_without_witness(node), "no member could try"));
}

static void test_a_primary_that_was_replaced_is_not_waited_for(void)
{
    state.primary.node = 2;
    CU_ASSERT_STRING_EQUAL(outcome_without_witness((struct policy_node){.id = 1, .name = "db1"}),
                           "another node has taken over since; see mhactl history");
    state.primary.node = 1;
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a failure must outlast the patience", test_a_failure_must_outlast_the_patience},
        {"a try that never ends is overdue", test_a_try_that_never_ends_is_overdue},
        {"a promise that is not made has no history", test_a_promise_that_is_not_made_has_no_history},
        {"members that agree make one finding", test_members_that_agree_make_one_finding},
        {"an address that nobody could try has failed", test_an_address_that_nobody_could_try_has_failed},
        {"a primary that was replaced is not waited for", test_a_primary_that_was_replaced_is_not_waited_for},
    };

    return run_policy_tests("tries", tests, sizeof tests / sizeof tests[0]);
}
