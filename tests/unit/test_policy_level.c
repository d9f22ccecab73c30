/* The feature level: raised once every data member understands it; and a node whose program is too old. */
#include "agent/cluster/verdict.h"
#include "tests/unit/policy_fixture.h"

static void understand(unsigned a, unsigned b)
{
    w.report[A].feature_level = a;
    w.report[B].feature_level = b;
}

static bool raises_to(unsigned level)
{
    return w.out.propose && w.out.command.kind == COMMAND_LEVEL && w.out.command.level == level;
}

static void test_raised_when_all_understand(void)
{
    all_well();
    understand(2, 0); /* as the first release reports */
    decide();
    later(2 * LEVEL_CALM_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    understand(2, 2);
    decide();
    CU_ASSERT_FALSE(w.out.propose); /* it may have been put there by mistake, and go back */
    later(LEVEL_CALM_US - 1);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    later(1);
    decide();
    CU_ASSERT(raises_to(2));
    w.state.level = 2;
    later(2 * LEVEL_CALM_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
}

static void test_who_is_away_keeps_it_down(void)
{
    all_well();
    understand(2, 2);
    decide();
    later(LEVEL_CALM_US / 2);
    w.nodes[B - 1].heard_us = w.nodes[B - 1].reported_us = w.input.now_us - 2 * E_US;
    decide();
    later(LEVEL_CALM_US / 2);
    decide();
    CU_ASSERT_FALSE(raises_to(2)); /* from here on it is calm again */
    w.nodes[B - 1].learner = true; /* without a vote it applies the same log */
    understand(2, 1);
    later(2 * LEVEL_CALM_US);
    decide();
    CU_ASSERT_FALSE(raises_to(2));
    understand(2, 2);
    decide();
    later(LEVEL_CALM_US);
    w.state.pause.id = 5; /* an operator is at work */
    w.state.pause.holder = A;
    decide();
    CU_ASSERT_FALSE(raises_to(2));
    w.state.pause.id = 0;
    decide();
    CU_ASSERT(raises_to(2));
}

/* Whoever is being stopped may come back as an older program. */
static void test_a_restart_begins_the_calm_anew(void)
{
    all_well();
    understand(2, 2);
    decide();
    later(LEVEL_CALM_US - 1);
    w.report[B].leaving = true;
    decide();
    w.report[B].leaving = false; /* it is heard again, and what it said last is what the one before it said */
    later(E_US + 1);
    w.nodes[B - 1].reported_us = w.input.now_us - E_US - 1;
    decide();
    CU_ASSERT_FALSE(raises_to(2));
    later(1);
    decide();
    CU_ASSERT_FALSE(raises_to(2));
    later(LEVEL_CALM_US);
    decide();
    CU_ASSERT(raises_to(2));
}

static void test_explained(void)
{
    char text[256];

    all_well();
    understand(2, 0);
    w.report[B].program_version = (char *)"0.1.0";
    policy_explain_level(&w.input, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "waiting for b (its agent is 0.1.0)");
    w.nodes[B - 1].heard_us = 0;
    policy_explain_level(&w.input, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "waiting for b (unreachable)");
    w.state.level = 2;
    policy_explain_level(&w.input, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "");
}

/* It led, and was the primary, when it met what it cannot read: a program put back. */
static void test_too_old_to_lead(void)
{
    all_well();
    understand(2, 2);
    w.input.cannot_apply = "too old";
    w.raft.ready = w.raft.current = false;
    decide();
    CU_ASSERT_FALSE(w.out.vip_hold || w.out.vip_leave || w.out.promotable);
    CU_ASSERT_EQUAL(w.out.lease_epoch, 0);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
    CU_ASSERT_TRUE(w.out.end_lease);
    CU_ASSERT_EQUAL(w.out.transfer_to, 0); /* not before the powers are gone */
    w.db[A].open = false;
    w.db[A].read_only = w.db[A].fenced = true;
    w.vip.held = false;
    w.input.vip_released_epoch = TERM;
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, B);
    w.report[B].cannot_apply = true;
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, 0);
    CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "too old");
}

/* What it knows is old: it starts nobody's server, follows nobody, and lets the others lead. */
static void test_too_old_to_follow(void)
{
    all_well();
    understand(2, 2);
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    w.input.cannot_apply = "too old";
    w.db[B].source_epoch = 3;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT(w.out.campaign_delay_us >= 4 * E_US);
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "too old");
}

/* Before the first start: a server that others set up, and write to. It is not ours to close. */
static void test_too_old_beside_a_foreign_server(void)
{
    all_well();
    understand(2, 2);
    w.state.primary = (struct cluster_primary){0};
    w.db[A].written_epoch = 0;
    w.db[A].foreign = true;
    w.vip.held = false;
    w.input.cannot_apply = "too old";
    w.raft.ready = w.raft.current = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_EQUAL(w.out.transfer_to, B);
}

/* Its database was opened by an earlier agent, in a pause: that lease ends by itself, and so does the
 * address's. */
static void test_too_old_beside_an_open_database(void)
{
    all_well();
    understand(2, 2);
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = B;
    w.raft.current = false;
    w.input.cannot_apply = "too old";
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_TRUE(w.out.vip_leave);
}

/* No leader hands over to one that would give the leadership back at once; what it holds is told all the
 * same. */
static void test_too_old_to_take_over(void)
{
    char why[POLICY_WHY_BYTES];

    all_well();
    understand(2, 2);
    w.report[B].cannot_apply = true;
    CU_ASSERT_FALSE(policy_promotable(&w.input, &w.nodes[B - 1], why, sizeof why));
    CU_ASSERT_PTR_NOT_NULL(strstr(why, "older"));
    CU_ASSERT_PTR_NULL(policy_best_other(&w.input));
    group_is_well(3, DB_WAITS_COUNT);
    b_leads_the_next_term();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = B;
    seen_from(C);
    w.db[C].written_epoch = TERM;
    w.input.cannot_apply = "too old";
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.raft.term = TERM; /* its source is this very term's primary */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
}

/* What operators ask of it would never come about. */
static void test_too_old_to_be_asked_for(void)
{
    struct cluster_command command;
    char error[512] = "";

    all_well();
    understand(2, 2);
    w.report[B].cannot_apply = true;
    CU_ASSERT_FALSE(policy_request_switchover(&w.input, B, 10000000, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "older"));
    error[0] = '\0';
    CU_ASSERT_FALSE(policy_request_rebuild(&w.input, B, 0, 0, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "older"));
    error[0] = '\0';
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    w.db[A].open = false;
    CU_ASSERT_FALSE(policy_request_failover(&w.input, B, false, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "older"));
}

/* Its state is that of the entry before the first that it could not read: another node may be the primary. */
static void test_too_old_to_tell(void)
{
    char summary[512];
    struct verdict verdict;

    all_well();
    w.input.cannot_apply = "entry 8 is newer";
    policy_summary(&w.input, summary, sizeof summary);
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT_PTR_NOT_NULL(strstr(summary, "Ask another node"));
    CU_ASSERT_PTR_NOT_NULL(strstr(summary, "entry 8 is newer"));
    CU_ASSERT_STRING_EQUAL(verdict.if_one_fails, "");
}

static void test_no_version_is_blamed_falsely(void)
{
    char text[256];

    all_well();
    w.report[A].feature_level = w.report[B].feature_level = LEVEL_NEWEST;
    CU_ASSERT_TRUE(policy_level_is_due(&w.input, LEVEL_OPERATIONS));
    w.state.pause.id = 1;
    CU_ASSERT_FALSE(policy_level_is_due(&w.input, LEVEL_OPERATIONS));
    CU_ASSERT_FALSE(policy_has_level(&w.input, LEVEL_OPERATIONS, text, sizeof text));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "mhactl resume"));
    w.state.pause.id = 0;
    w.nodes[B - 1].heard_us = 0;
    CU_ASSERT_FALSE(policy_level_is_due(&w.input, LEVEL_OPERATIONS));
    CU_ASSERT_FALSE(policy_has_level(&w.input, LEVEL_OPERATIONS, text, sizeof text));
    CU_ASSERT_PTR_NOT_NULL(strstr(text, "b (unreachable)"));
    policy_explain_level(&w.input, text, sizeof text);
    CU_ASSERT_STRING_EQUAL(text, "");
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"raised once all understand it", test_raised_when_all_understand},
        {"who is away keeps it down", test_who_is_away_keeps_it_down},
        {"a restart begins the calm anew", test_a_restart_begins_the_calm_anew},
        {"who is waited for", test_explained},
        {"no version is blamed falsely", test_no_version_is_blamed_falsely},
        {"too old to lead", test_too_old_to_lead},
        {"too old to follow", test_too_old_to_follow},
        {"too old beside a foreign server", test_too_old_beside_a_foreign_server},
        {"too old beside an open database", test_too_old_beside_an_open_database},
        {"too old to take over", test_too_old_to_take_over},
        {"too old to tell", test_too_old_to_tell},
        {"too old to be asked for", test_too_old_to_be_asked_for},
    };

    return run_policy_tests("policy: the feature level", tests, sizeof tests / sizeof tests[0]);
}
