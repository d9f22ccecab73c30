/* The state in words. */
#include "agent/cluster/verdict.h"
#include "tests/unit/policy_fixture.h"

static char summary[512];
static struct verdict verdict;

static void describe(void)
{
    policy_summary(&w.input, summary, sizeof summary);
    verdict_make(&w.input, NULL, 0, &verdict);
}

static void test_summary(void)
{
    all_well();
    describe();
    CU_ASSERT_STRING_EQUAL(summary, "a serves; every commit waits for 1 acknowledgement.");
    CU_ASSERT_PTR_NOT_NULL(strstr(
        verdict.if_one_fails,
        "If a fails: a member of the sync set takes over, nothing is lost; writes stop for about 1.1 s."));
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "If arb fails: nothing changes for clients."));
    w.db[B].drained = false;
    describe();
    CU_ASSERT_EQUAL(verdict.takeover.ms, 0); /* an older agent does not say how much */
    w.db[B].drain_ms = 700;
    describe();
    CU_ASSERT_EQUAL(verdict.takeover.ms, 1100);
    w.db[B].drain_ms = 42000;
    describe();
    CU_ASSERT_EQUAL(verdict.takeover.ms, 42100);
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "writes stop for about 42 s."));
    w.db[B].applier_failed = true;
    w.db[B].drained = false;
    describe();
    CU_ASSERT_PTR_NOT_NULL(
        strstr(verdict.if_one_fails,
               "If a fails: no other node is fit to take over; b: it cannot apply what it has received."));
    w.nodes[2].heard_us = 0;
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "If b fails: no quorum"));
    w.nodes[1].heard_us = 0;
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(summary, "Missing: b arb"));
}

static bool doubts(uint64_t asked_us, const char *cause)
{
    char line[600];

    verdict_make(&w.input, NULL, asked_us, &verdict);
    snprintf(line, sizeof line, "writes stop for about 1.1 s%s%s%s.", cause[0] ? " (uncertain: " : "", cause,
             cause[0] ? ")" : "");
    return strcmp(verdict.takeover.why_uncertain, cause) == 0 && strstr(verdict.if_one_fails, line);
}

static void test_a_doubtful_prediction_gives_its_cause(void)
{
    all_well();
    w.db[A].counts_rows = w.db[B].counts_rows = true;
    CU_ASSERT(doubts(0, ""));
    w.nodes[1].reported_us = w.input.now_us - 300000;
    CU_ASSERT(doubts(0, ""));
    CU_ASSERT(doubts(w.input.now_us - 400000, ""));
    CU_ASSERT(doubts(w.input.now_us - 250000, "b did not report its current backlog within 250 ms"));
    w.db[B].drain_overrun_ms = 300;
    CU_ASSERT(doubts(0, ""));
    w.db[B].drain_unmeasured = true;
    CU_ASSERT(doubts(0, "b has not yet measured how fast it applies a large transaction"));
    w.db[B].drain_overrun_ms = 1500;
    CU_ASSERT(doubts(0, "b has spent 1.5 s longer on one transaction than its size explains"));
    w.db[A].counts_rows = false;
    CU_ASSERT(doubts(0, "the agent of a is too old to report large transactions"));
    w.db[A].counts_rows = true;
    w.db[A].open_rows_trouble = (char *)"it is refused";
    CU_ASSERT(doubts(0, "a cannot count the rows of large transactions: it is refused"));
}

static void test_summary_of_several(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(
        verdict.if_one_fails,
        "If a fails: a member of the sync set takes over, nothing is lost; writes stop for about 1.1 s."));
    CU_ASSERT_PTR_NOT_NULL(
        strstr(verdict.if_one_fails, "If b fails: nothing changes for clients: enough others acknowledge"));
    sync_is(2, 1);
    describe();
    CU_ASSERT_PTR_NOT_NULL(
        strstr(verdict.if_one_fails, "If b fails: writes wait until another replica acknowledges"));
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "If c fails: nothing changes for clients."));
    w.nodes[2].learner = true; /* it has no vote */
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "If b fails: no quorum"));
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.if_one_fails, "If c fails: nothing changes for clients."));
}

/* What a client of the primary sees of it, and why. */
static void test_writes_wait(void)
{
    all_well();
    w.db[A].state = MHA__DB_STATE__DB_HUNG; /* `open` is still that of its last answer */
    describe();
    CU_ASSERT_STRING_EQUAL(
        summary, "a is the primary, but its agent cannot confirm that it accepts writes: database hangs.");
    all_well();
    w.db[A].acknowledgement_wait_ms = 900;
    describe();
    CU_ASSERT_STRING_EQUAL(summary, "a serves; every commit waits for 1 acknowledgement.");
    w.db[A].acknowledgement_wait_ms = 2300;
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    describe();
    CU_ASSERT_STRING_EQUAL(
        summary, "a serves, but writes have waited for an acknowledgement for 2300 ms: b: database hangs. Do "
                 "not kill the sessions: that can commit their writes without a replica.");
    w.db[A].acknowledgement_wait_ms = 12300;
    w.db[B].state = MHA__DB_STATE__DB_UP;
    w.db[B].receiving = true;
    w.db[B].acknowledging = false;
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(summary, "for 12 s: b sends no acknowledgements."));
    w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING;
    w.db[B].trouble = (char *)"a slot is unused";
    describe();
    CU_ASSERT_PTR_NOT_NULL(strstr(summary, "for 12 s: b sends no acknowledgements."));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"summary", test_summary},
        {"a doubtful prediction gives its cause", test_a_doubtful_prediction_gives_its_cause},
        {"the state of several in words", test_summary_of_several},
        {"writes wait", test_writes_wait},
    };

    return run_policy_tests("policy: summary", tests, sizeof tests / sizeof tests[0]);
}
