/* What an agent remembers between its turns, what counts of what it is told, and what it does about it. */
#include "agent/cluster/step.h"
#include "tests/unit/policy_fixture.h"

#define PAUSE_US 20000000u

static struct step step;
static struct policy_tracer tracer;
static Mha__RebuildState rebuild;

static void turn_at(uint64_t now_us)
{
    step.facts.now_us = now_us;
    step_gather(&step);
    step_decide(&step, &tracer);
}

/* The action of this turn; NULL: there is none. */
static const struct step_action *action(enum step_act act)
{
    for (unsigned i = 0; i < step.actions.count; i++)
        if (step.actions.list[i].act == act)
            return &step.actions.list[i];
    return NULL;
}

static void take(enum step_act act)
{
    CU_ASSERT_PTR_NOT_NULL_FATAL(action(act));
    step_took(&step, action(act), true);
}

/* The agent of A, in a cluster where all is well, after its first turn. */
static void a_serves(void)
{
    all_well();
    w.vip.deadline_us = w.raft.lease_until_us;
    mha__rebuild_state__init(&rebuild);
    step_init(&step);
    step.facts = (struct step_facts){.settings = w.input.settings,
                                     .database_host = "192.0.2.1",
                                     .program_version = "1",
                                     .feature_level = 1,
                                     .id = A,
                                     .raft = &w.raft,
                                     .state = &w.state,
                                     .cannot_apply = "",
                                     .has_worker = true,
                                     .db = &w.db[A],
                                     .vip = &w.vip,
                                     .vip_connected = true,
                                     .rebuild = &rebuild,
                                     .set_aside = "",
                                     .member_count = 3};
    for (unsigned i = 0; i < 3; i++)
        step.facts.members[i].node = w.nodes[i];
    step_observed(&step, NOW_US, NULL, &w.db[A]);
    turn_at(NOW_US);
}

static void pause_begins(void)
{
    step_pause(&step);
    step_proposed(&step, 50);
    w.state.pause = (struct cluster_pause){.id = 9, .holder = A, .epoch = TERM, .length_us = PAUSE_US};
    step.facts.applied_index = 50;
}

static void test_leases(void)
{
    const struct step_action *lease;

    a_serves();
    lease = action(STEP_LEASE);
    CU_ASSERT_PTR_NOT_NULL_FATAL(lease);
    CU_ASSERT_EQUAL(lease->epoch, TERM);
    CU_ASSERT_EQUAL(lease->until_us, w.raft.lease_until_us);
    CU_ASSERT_FALSE(lease->paused);
    CU_ASSERT_EQUAL(action(STEP_VIP_LEASE)->until_us, w.raft.lease_until_us);

    step_took(&step, lease, false); /* the worker did not read it: once more */
    turn_at(NOW_US + 10);
    take(STEP_LEASE);
    turn_at(NOW_US + 20);
    CU_ASSERT_PTR_NULL(action(STEP_LEASE));
    CU_ASSERT_TRUE(step_adopt(&step, &(struct step_action){.epoch = 0}));
}

static void test_a_lease_in_a_pause(void)
{
    struct step_action lease;

    a_serves();
    pause_begins();
    turn_at(NOW_US + 1000);
    CU_ASSERT_EQUAL(action(STEP_LEASE)->until_us, NOW_US + PAUSE_US); /* from before the proposal */
    CU_ASSERT_TRUE(action(STEP_LEASE)->paused);
    take(STEP_LEASE);
    CU_ASSERT_TRUE(step_adopt(&step, &lease));
    CU_ASSERT_TRUE(lease.paused && lease.until_us == NOW_US + PAUSE_US);

    w.raft.term++; /* another leader was there in between */
    w.state.primary.epoch++;
    turn_at(NOW_US + 2000);
    CU_ASSERT_TRUE(!action(STEP_LEASE) || action(STEP_LEASE)->until_us == w.raft.lease_until_us);
}

/* The enforcers' leases are short again before the log says that the pause is over. */
static void test_a_pause_ends(void)
{
    a_serves();
    pause_begins();
    w.vip.deadline_us = NOW_US + PAUSE_US;
    turn_at(NOW_US + 1000);
    take(STEP_LEASE);
    CU_ASSERT_PTR_NULL(action(STEP_PROPOSE));

    step_resume(&step);
    turn_at(NOW_US + 2000);
    CU_ASSERT_EQUAL(action(STEP_LEASE)->until_us, w.raft.lease_until_us);
    CU_ASSERT_FALSE(action(STEP_LEASE)->paused);
    CU_ASSERT_PTR_NULL(action(STEP_PROPOSE));

    w.vip.deadline_us = w.raft.lease_until_us;
    turn_at(NOW_US + 3000);
    CU_ASSERT_PTR_NOT_NULL_FATAL(action(STEP_PROPOSE));
    CU_ASSERT_EQUAL(action(STEP_PROPOSE)->command->kind, COMMAND_RESUME);
    CU_ASSERT_EQUAL(action(STEP_PROPOSE)->command->id, 9);
    step_proposed(&step, 51);
    turn_at(NOW_US + 4000);
    CU_ASSERT_PTR_NULL(action(STEP_PROPOSE)); /* it is on its way */
}

static void test_a_pause_ends_by_itself(void)
{
    a_serves();
    pause_begins();
    later(PAUSE_US); /* the others are heard, and raft's lease goes on */
    w.vip.deadline_us = w.raft.lease_until_us;
    turn_at(NOW_US + PAUSE_US);
    CU_ASSERT_PTR_NOT_NULL_FATAL(action(STEP_PROPOSE));
    CU_ASSERT_EQUAL(action(STEP_PROPOSE)->command->kind, COMMAND_RESUME);
}

static void test_old_observations(void)
{
    uint64_t max_us;

    a_serves();
    max_us = 2 * step.facts.settings.probe_timeout_us;
    turn_at(NOW_US + max_us);
    CU_ASSERT_PTR_EQUAL(step.input.db, &w.db[A]);
    CU_ASSERT_EQUAL(step.report.observed_ms, max_us / 1000);
    turn_at(NOW_US + max_us + 1);
    CU_ASSERT_PTR_NULL(step.input.db);
    CU_ASSERT_PTR_EQUAL(step.report.database, &step.no_observation);
}

static void test_proposals(void)
{
    a_serves();
    step_proposed(&step, 50);
    turn_at(NOW_US + 1);
    CU_ASSERT_TRUE(step.input.proposal_pending);
    step.facts.applied_index = 50;
    turn_at(NOW_US + 2);
    CU_ASSERT_FALSE(step.input.proposal_pending);
    step_proposed(&step, 51);
    w.raft.term++; /* it may be lost */
    turn_at(NOW_US + 3);
    CU_ASSERT_FALSE(step.input.proposal_pending);
}

static void test_orders(void)
{
    enum db_op op;

    a_serves();
    w.db[A].open = false; /* it should be */
    w.db[A].read_only = w.db[A].fenced = true;
    turn_at(NOW_US + 1);
    op = step.output.order.op;
    take(STEP_ORDER);
    turn_at(NOW_US + 2);
    CU_ASSERT_TRUE(step.input.db_busy);
    CU_ASSERT_PTR_NULL(action(STEP_ORDER));

    step_answered(&step, NOW_US + 3, "it does not want to");
    turn_at(NOW_US + 4);
    CU_ASSERT_FALSE(step.input.db_busy || step.input.db_settled);
    CU_ASSERT_EQUAL(step.input.failed_op, op);
    CU_ASSERT_STRING_EQUAL(step.input.failed_error, "it does not want to");
    w.raft.term++;
    turn_at(NOW_US + 5);
    CU_ASSERT_EQUAL(step.input.failed_op, DB_OP_NONE);
}

static void test_fences(void)
{
    a_serves();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = B;
    turn_at(NOW_US + 1);
    CU_ASSERT_EQUAL(step.output.order.op, DB_OP_FENCE);
    take(STEP_FENCE);
    turn_at(NOW_US + 2);
    CU_ASSERT_PTR_NULL(action(STEP_FENCE));
    turn_at(NOW_US + 100001);
    CU_ASSERT_PTR_NOT_NULL(action(STEP_FENCE));
    step.facts.fencing = true; /* it is still at the last one */
    turn_at(NOW_US + 300000);
    CU_ASSERT_PTR_NULL(action(STEP_FENCE));
}

static void test_hung_worker(void)
{
    uint64_t now_us = NOW_US, timeout_us;

    a_serves();
    timeout_us = 3 * step.facts.settings.probe_timeout_us;
    while (now_us < NOW_US + timeout_us) {
        now_us += step.facts.settings.heartbeat_us;
        turn_at(now_us);
        CU_ASSERT_PTR_NULL(action(STEP_KILL_WORKER));
    }
    turn_at(now_us + 1);
    CU_ASSERT_PTR_NOT_NULL(action(STEP_KILL_WORKER));

    a_serves();
    turn_at(NOW_US + 10 * timeout_us); /* the agent itself stood still */
    CU_ASSERT_PTR_NULL(action(STEP_KILL_WORKER));
}

static void test_workers_life(void)
{
    uint64_t first_us, last_us = 0;

    a_serves();
    first_us = step_worker_gone(&step);
    CU_ASSERT_EQUAL(step_worker_gone(&step), 2 * first_us);
    for (unsigned i = 0; i < 20; i++)
        last_us = step_worker_gone(&step);
    CU_ASSERT_TRUE(last_us >= 1000000 && last_us < 2000000);
    step_observed(&step, NOW_US, NULL, &w.db[A]);
    CU_ASSERT_EQUAL(step_worker_gone(&step), first_us);
    CU_ASSERT_TRUE(step_wants_worker(&step, false));
    CU_ASSERT_FALSE(step_wants_worker(&step, true));
    step_stop(&step, NOW_US);
    CU_ASSERT_FALSE(step_wants_worker(&step, false));
}

static void test_rebuilds(void)
{
    a_serves();
    step.actions.list[0] = (struct step_action){.act = STEP_REBUILD};
    step.output.rebuild_id = 12;
    step_took(&step, &step.actions.list[0], true);
    step_rebuild_ended(&step, NOW_US + 5000, false);
    step_rebuild_ended(&step, NOW_US + 6000, false);
    turn_at(NOW_US + 7000);
    CU_ASSERT_EQUAL(step.input.rebuild_id, 12);
    CU_ASSERT_EQUAL(step.input.rebuild_failures, 2);
    CU_ASSERT_EQUAL(step.input.rebuild_failed_us, NOW_US + 6000);
    strcpy(step.rebuild_reason, "the first reason");
    step.facts.rebuild_unfinished = true;
    step.output.rebuild_id = 12;
    step_took(&step, &(struct step_action){.act = STEP_REBUILD}, true);
    CU_ASSERT_STRING_EQUAL(step.rebuild_reason, "the first reason");
    step.facts.rebuild_unfinished = false;
    step.rebuild_began_us = NOW_US;
    step_rebuild_ended(&step, NOW_US + 8000, true);
    turn_at(NOW_US + 10000);
    CU_ASSERT_EQUAL(step.input.rebuild_failures, 0);
    CU_ASSERT_EQUAL(step.input.rebuild_failed_us, 0);
    CU_ASSERT_EQUAL(step.input.rebuild_took_us, 8000);
    CU_ASSERT_EQUAL(step.report.rebuild->done_ms_ago, 3);
}

static void test_stops(void)
{
    a_serves();
    CU_ASSERT_FALSE(step_has_stopped(&step, NOW_US, true));
    step_stop(&step, NOW_US);
    turn_at(NOW_US + 1);
    CU_ASSERT_TRUE(step.report.leaving);
    CU_ASSERT_FALSE(step_has_stopped(&step, NOW_US + 1, true)); /* B takes over first */
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = 0;
    w.db[A].open = w.vip.held = false;
    turn_at(NOW_US + 2);
    CU_ASSERT_FALSE(step_has_stopped(&step, NOW_US + 2, true)); /* does it lead? */
    w.raft.leader = B;
    turn_at(NOW_US + 3);
    CU_ASSERT_FALSE(step_has_stopped(&step, NOW_US + 3, false));
    CU_ASSERT_TRUE(step_has_stopped(&step, NOW_US + 3, true));

    a_serves();
    step_stop(&step, NOW_US);
    CU_ASSERT_TRUE(step_has_stopped(&step, NOW_US + 5000000, false)); /* whatever happens */
    pause_begins();
    CU_ASSERT_TRUE(step_has_stopped(&step, NOW_US + 1, false)); /* all stays as it is */
}

/* Only the leader hears from an arbiter all the time. */
static void test_arbiters(void)
{
    a_serves();
    step.facts.members[ARB - 1].connected = true;
    turn_at(NOW_US + 5);
    CU_ASSERT_EQUAL(step.input.nodes[ARB - 1].heard_us, NOW_US);
    w.raft.role = RAFT_FOLLOWER;
    turn_at(NOW_US + 6);
    CU_ASSERT_EQUAL(step.input.nodes[ARB - 1].heard_us, NOW_US + 6);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"leases are given until they are there", test_leases},
        {"a pause has a lease of its own, in its term", test_a_lease_in_a_pause},
        {"a pause ends at the enforcers first", test_a_pause_ends},
        {"a pause ends by itself", test_a_pause_ends_by_itself},
        {"an old observation says nothing", test_old_observations},
        {"a proposal is open until it is applied, or another term begins", test_proposals},
        {"one order at a time, and its failure counts in its term", test_orders},
        {"a fence is ordered again, but not while one is under way", test_fences},
        {"a dbworker that says nothing is ended", test_hung_worker},
        {"another dbworker is started, later and later", test_workers_life},
        {"what is remembered of rebuilds", test_rebuilds},
        {"an agent that is told to stop hands over first", test_stops},
        {"an arbiter's connection must do for who does not lead", test_arbiters},
    };

    return run_policy_tests("a turn of the agent", tests, sizeof tests / sizeof tests[0]);
}
