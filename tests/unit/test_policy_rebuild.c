/* Databases that are made anew, and nodes that are drained. */
#include "tests/unit/policy_fixture.h"

static void exclude(uint64_t node, Mha__AsideKind kind, bool by_operator)
{
    struct cluster_command command = {
        .kind = COMMAND_EXCLUSION, .node = node, .aside = kind, .by_operator = by_operator};

    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
}

/* C holds something alone; M = {A, B}. */
static void c_has_diverged(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    acknowledgers_at_a("b");
    usable(&w.db[C], 103);
    w.db[C].received = w.db[C].executed = (char *)"0-1-10,0-3-11";
}

static void test_who_is_set_aside(void)
{
    c_has_diverged();
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose); /* an operator's decision */
    w.input.settings.rejoin_auto = true;
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.exclusions[0].node, C);
    CU_ASSERT_FALSE(w.state.exclusions[0].by_operator);
    decide();
    CU_ASSERT_FALSE(w.out.propose);

    c_has_diverged(); /* it is about to be set right: not at once */
    w.input.settings.rejoin_auto = true;
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.db[C].received = w.db[C].executed = (char *)"0-1-9"; /* contained: it follows */
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.db[C].received = w.db[C].executed = (char *)"not a position";
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);

    c_has_diverged(); /* or first found on a node that an operator's choice of the first primary discards */
    w.state.init = (struct cluster_init){.id = 5, .node = A, .discard_others = true};
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION);

    c_has_diverged(); /* data of its own from before it came: an operator's decision, whatever the settings
                         say */
    w.input.settings.rejoin_auto = true;
    w.db[C].foreign = true;
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);

    c_has_diverged(); /* one with databases that no GTID tells of: only where an operator gave them up */
    w.input.settings.rejoin_auto = true;
    w.db[C].received = w.db[C].executed = (char *)"";
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.state.init = (struct cluster_init){.id = 5, .node = A, .discard_others = true};
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION);

    c_has_diverged(); /* not while it receives: that is newer than what was seen of the primary */
    w.input.settings.rejoin_auto = true;
    w.db[C].receiving = true;
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.db[C].receiving = false;
    decide();
    later(2 * E_US);
    w.db[A].observed_us = w.input.now_us - 2 * E_US; /* nor before the primary was looked at again */
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.db[A].observed_us++;
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION);

    group_is_well(3, DB_WAITS_COUNT); /* its source has purged what it lacks */
    sync_is(2, 1);
    acknowledgers_at_a("b");
    w.input.settings.rejoin_auto = true;
    w.db[C].receiving = w.db[C].acknowledging = false;
    w.db[C].standing_by = true;
    w.db[C].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS; /* it cannot reach its source */
    decide();
    later(20 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.db[C].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
    decide();
    later(2 * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose); /* it may pass */
    w.db[C].receiving = true;       /* told again, until it is refused */
    decide();
    w.db[C].receiving = false;
    later(4 * E_US);
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION);
    w.db[C].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED; /* a rebuild would not help */
    decide();
    CU_ASSERT_FALSE(w.out.propose);
}

/* Every need has its reason in words, for the operator. */
static void test_the_reason_is_told(void)
{
    c_has_diverged();
    w.input.settings.rejoin_auto = true;
    w.db[A].tells_numbers = w.db[C].tells_numbers = true;
    w.db[C].numbers_since_us = 1700000000000000;
    decide();
    later(2 * E_US);
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.exclusions[0].node, C);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.command.text, "reset by hand"));
}

static bool c_gives_reason(const char *expected)
{
    char reason[256];

    seen_from(C);
    policy_rebuild_reason(&w.input, reason, sizeof reason);
    return strstr(reason, expected);
}

static void test_errant_transactions_are_not_assumed(void)
{
    c_has_diverged();
    CU_ASSERT_TRUE(c_gives_reason("errant transactions"));
    w.db[A].tells_numbers = w.db[C].tells_numbers = true;
    w.db[C].numbers_since_us = 1700000000000000;
    CU_ASSERT_TRUE(c_gives_reason("reset by hand"));

    c_has_diverged();
    w.input.settings.rejoin_auto = true;
    w.db[A].older_data = w.db[C].empty = true;
    w.db[C].received = w.db[C].executed = (char *)"";
    decide();
    later(6 * E_US);
    decide();
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.command.text, "was empty"));
    CU_ASSERT_TRUE(c_gives_reason("was empty"));
}

static void test_a_newcomer_at_an_unlogged_gtid_is_copied(void)
{
    Mha__DbObservation db = MHA__DB_OBSERVATION__INIT, primary = MHA__DB_OBSERVATION__INIT;

    db.received = (char *)"0-1-50,3-1-9";
    CU_ASSERT_FALSE(policy_stands_before_log(&db, &primary));
    primary.unlogged = (char *)"0-1-50";
    CU_ASSERT_TRUE(policy_stands_before_log(&db, &primary));
    db.written_epoch = 2; /* a copy, or one that the marks tell apart */
    CU_ASSERT_FALSE(policy_stands_before_log(&db, &primary));
    db.written_epoch = 0;
    db.received = (char *)"0-1-50,0-2-51";
    CU_ASSERT_FALSE(policy_stands_before_log(&db, &primary));
    db.received = (char *)"0-1-49"; /* the server refuses that itself */
    CU_ASSERT_FALSE(policy_stands_before_log(&db, &primary));
}

static bool c_is_told_to_rebuild(void)
{
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    decide();
    return strstr(w.out.waiting_for, "mhactl rebuild --node c");
}

/* A dump has the last GTID of each domain only. */
static void test_a_replica_from_a_dump_is_told_the_command(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    w.db[C].standing_by = true;
    w.db[A].received = w.db[A].executed = (char *)"0-2-4,0-1-10";
    w.db[C].received = w.db[C].executed = (char *)"0-2-3"; /* it has yet to receive that GTID */
    CU_ASSERT_FALSE(c_is_told_to_rebuild());
    w.db[C].written_epoch = TERM;
    w.db[C].received = w.db[C].executed = w.db[A].executed;
    CU_ASSERT_FALSE(c_is_told_to_rebuild());
    w.db[C].received = w.db[C].executed = (char *)"0-1-10";
    CU_ASSERT_TRUE(c_is_told_to_rebuild());
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "earlier primary's GTID"));
    w.input.settings.rejoin_auto = true;
    CU_ASSERT_FALSE(c_is_told_to_rebuild());
}

/* "its removal is committed first" */
static void test_never_a_member(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, true);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    w.raft.role = RAFT_LEADER;
    seen_from(A);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_SET_ACKNOWLEDGING); /* as if it were gone */
    CU_ASSERT_STRING_EQUAL(w.out.order.node, "c");
    sync_is(2, 1);
    acknowledgers_at_a("b");
    decide();
    later(1000);
    decide();
    CU_ASSERT_FALSE(w.out.propose); /* it is near, and does not come in again */
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    w.raft.current = false; /* its copy of the state may be old */
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    w.raft.current = true;
    w.raft.term = TERM + 1; /* nor is anybody to take it from known */
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    w.raft.term = TERM;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, B); /* a replica is there */
    CU_ASSERT_EQUAL(w.out.rebuild_id, w.state.exclusions[0].id);
    w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
    w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING; /* its data are as good as any */
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, B);
    w.db[B].own_passed = (char *)"0-2-9"; /* it may have skipped a transaction */
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
    w.db[B].own_passed = (char *)"";
    w.db[B].lag_ms = 60000;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
    w.state.exclusions[0].donor = B;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    w.db[B].lag_ms = 0;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, B);
}

static void test_while_it_runs(void)
{
    static Mha__RebuildState copying = MHA__REBUILD_STATE__INIT;

    c_has_diverged();
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, false);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    w.input.db = NULL;
    w.input.rebuilding = true;
    w.input.rebuild_id = w.state.exclusions[0].id;
    decide();
    CU_ASSERT_FALSE(w.out.rebuild_cancel || w.out.rebuild_from || w.out.aside_over);
    CU_ASSERT_FALSE(w.out.promotable);
    w.report[C].rebuild = &copying;
    w.db[B].own_passed = (char *)"0-2-9"; /* it may have skipped a transaction */
    copying.donor = (char *)"a";
    decide();
    CU_ASSERT_FALSE(w.out.rebuild_cancel);
    copying.donor = (char *)"b";
    decide();
    CU_ASSERT_TRUE(w.out.rebuild_cancel);
    w.db[B].own_passed = (char *)"";
    w.state.exclusions[0].cancelled = true;
    decide();
    CU_ASSERT_TRUE(w.out.rebuild_cancel);
    CU_ASSERT_EQUAL(w.out.aside_over, 0); /* it has not ended yet */
    w.input.rebuilding = false;
    w.input.rebuild_failed_us = NOW_US;
    decide();
    CU_ASSERT_EQUAL(w.out.aside_over, w.state.exclusions[0].id);
    w.input.rebuild_unfinished = true; /* that ends by another one only, and nothing starts the server */
    usable(&w.db[C], 0);
    w.db[C].state = MHA__DB_STATE__DB_DOWN;
    w.input.db = &w.db[C];
    w.state.exclusion_count = 0;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "mhactl rebuild --node c"));
}

static void test_a_busy_donor(void)
{
    Mha__RebuildState other = MHA__REBUILD_STATE__INIT;

    c_has_diverged();
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, false);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    other.phase = (char *)"copying";
    other.donor = (char *)policy_node_name(&w.input, A);
    w.report[B].rebuild = &other;
    w.db[B].receiving = false;
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
    w.input.rebuild_id = w.state.exclusions[0].id;
    w.input.rebuild_failed_us = NOW_US;
    w.input.rebuild_failures = 1;
    w.input.rebuild_unfinished = true;
    later(10000000);
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "waiting for its donor"));
    other.phase = (char *)"";
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
}

static void test_a_failure(void)
{
    c_has_diverged();
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, false);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    w.input.rebuild_id = w.state.exclusions[0].id;
    w.input.rebuild_failed_us = NOW_US;
    w.input.rebuild_failures = 2;
    decide();
    CU_ASSERT_EQUAL(w.out.aside_over, 0);
    later(19000000);
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    later(1000000);
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, B);
    w.input.rebuild_failures = 3; /* B may be unable to donate */
    later(40000000);
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, A);
    w.db[C].received = w.db[C].executed = (char *)"0-1-9"; /* it has mended itself, once it receives */
    w.db[C].receiving = false;
    decide();
    CU_ASSERT_EQUAL(w.out.aside_over, 0);
    w.db[C].receiving = true;
    decide();
    CU_ASSERT_EQUAL(w.out.aside_over, w.state.exclusions[0].id);
    w.db[C].received = w.db[C].executed = (char *)"0-1-10,0-3-11";
    w.db[C].receiving = false;
    w.state.exclusions[0].by_operator = true; /* he decides again */
    decide();
    CU_ASSERT_EQUAL(w.out.rebuild_from, 0);
    CU_ASSERT_EQUAL(w.out.aside_over, w.state.exclusions[0].id);
}

static void test_the_end_is_told(void)
{
    Mha__RebuildState state;

    c_has_diverged();
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, true);
    mha__rebuild_state__init(&state);
    w.report[C].rebuild = &state;
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.report[C].aside_over = w.state.exclusions[0].id;
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION_END);
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "done: rebuilt");
    state.failed = (char *)"the donor is gone";
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "failed: the donor is gone");
    w.state.exclusions[0].cancelled = true;
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "failed: cancelled");
    w.state.exclusions[0].cancelled = false;
    w.input.node_count = 2; /* it is removed */
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "failed: it has left the group");
}

/* That one drained node was removed in this term says nothing of the next one's timeout. */
static void test_each_drain_has_its_own_time(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    exclude(C, MHA__ASIDE_KIND__ASIDE_DRAIN, true);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.input.node_count = 2;
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "done: it has left the group");
    applied();
    w.input.node_count = 3;
    exclude(C, MHA__ASIDE_KIND__ASIDE_DRAIN, true);
    later(3600u * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);
}

/* Nobody else may take over meanwhile, and an operator who gives the rebuild up is to see it end. */
static void test_ended_while_the_primary_hangs(void)
{
    c_has_diverged();
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, true);
    sync_is(1, 0);
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.state.exclusions[0].cancelled = true;
    w.report[C].aside_over = w.state.exclusions[0].id;
    decide();
    CU_ASSERT_TRUE(w.out.propose);
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "failed: cancelled");
}

static bool refused(bool granted, const char *error, const char *why)
{
    if (granted || !strstr(error, why))
        printf("\n  expected \"%s\", but %s %s\n", why, granted ? "granted" : "refused", error);
    return !granted && strstr(error, why) != NULL;
}

static void test_requests(void)
{
    struct cluster_command command;
    char error[256] = "";

    group_is_well(3, DB_WAITS_COUNT);
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, A, 0, 0, &command, error, sizeof error), error,
                           "a is the primary: move it first"));
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, 9, 0, 0, &command, error, sizeof error), error,
                           "no data node"));
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, C, C, 0, &command, error, sizeof error), error,
                           "another data node"));
    w.db[B].applying = false;
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, C, B, 0, &command, error, sizeof error), error,
                           "b cannot be the donor"));
    w.db[B].applying = true;
    CU_ASSERT_TRUE(policy_request_rebuild(&w.input, C, B, 7, &command, error, sizeof error));
    CU_ASSERT_EQUAL(command.donor, B);
    CU_ASSERT_EQUAL(command.rate_mb, 7);
    CU_ASSERT_TRUE(command.by_operator);
    CU_ASSERT_TRUE(
        refused(policy_request_cancel(&w.input, C, &command, error, sizeof error), error, "no rebuild"));
    exclude(C, MHA__ASIDE_KIND__ASIDE_REBUILD, true);
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, C, B, 0, &command, error, sizeof error), error,
                           "already being rebuilt"));
    CU_ASSERT_TRUE(refused(policy_request_drain(&w.input, C, &command, error, sizeof error), error,
                           "already being rebuilt"));
    CU_ASSERT_TRUE(policy_request_cancel(&w.input, C, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    CU_ASSERT_TRUE(
        refused(policy_request_cancel(&w.input, C, &command, error, sizeof error), error, "already"));
    w.nodes[B - 1].heard_us = NOW_US - 2 * E_US;
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, B, 0, 0, &command, error, sizeof error), error,
                           "b is unreachable"));
    w.db[A].open = false;
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, B, 0, 0, &command, error, sizeof error), error,
                           "no writable primary"));
}

static bool refused_for_maintenance(void)
{
    struct cluster_command command;
    char error[256];

    return refused(policy_request_switchover(&w.input, C, 0, &command, error, sizeof error), error,
                   "c cannot become the primary: it is in maintenance");
}

/* The host of C is off, or on its way back: that is no news to the one who works on it, and mending it would
 * not help. */
static void refusal_names_maintenance(void)
{
    uint64_t heard_us = w.nodes[C - 1].heard_us;

    CU_ASSERT_TRUE(refused_for_maintenance());
    w.nodes[C - 1].heard_us = 0;
    CU_ASSERT_TRUE(refused_for_maintenance());
    w.nodes[C - 1].heard_us = heard_us;
    w.db[C].state = MHA__DB_STATE__DB_UNKNOWN;
    CU_ASSERT_TRUE(refused_for_maintenance());
    w.db[C].state = MHA__DB_STATE__DB_DOWN;
    CU_ASSERT_TRUE(refused_for_maintenance());
    w.db[C].state = MHA__DB_STATE__DB_UP;
}

/* Somebody works on the host: for as long as it takes, and then it is one like the others. */
static void test_maintenance(void)
{
    struct cluster_command command;
    char error[256];

    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    w.state.next_id = 9;
    w.state.level = LEVEL_FIRST;
    CU_ASSERT_FALSE(policy_request_maintenance(&w.input, C, false, &command, error, sizeof error));
    w.state.level = LEVEL_EXCLUSION_REASON;
    CU_ASSERT_TRUE(refused(policy_request_maintenance(&w.input, C, true, &command, error, sizeof error),
                           error, "not in maintenance"));
    CU_ASSERT_TRUE(refused(policy_request_maintenance(&w.input, A, false, &command, error, sizeof error),
                           error, "switchover"));
    CU_ASSERT_TRUE_FATAL(policy_request_maintenance(&w.input, C, false, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    CU_ASSERT_TRUE(refused(policy_request_rebuild(&w.input, C, 0, 0, &command, error, sizeof error), error,
                           "mhactl maintenance c off"));
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    CU_ASSERT_TRUE(refused(policy_request_switchover(&w.input, 0, 0, &command, error, sizeof error), error,
                           "c is in maintenance (to end that: mhactl maintenance c off)"));
    w.db[B].state = MHA__DB_STATE__DB_UP;
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    refusal_names_maintenance();
    later(3600u * E_US);
    decide();
    CU_ASSERT_FALSE(w.out.propose);

    CU_ASSERT_TRUE_FATAL(policy_request_maintenance(&w.input, C, true, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    decide();
    CU_ASSERT_TRUE_FATAL(w.out.propose);
    CU_ASSERT_EQUAL(w.out.command.kind, COMMAND_EXCLUSION_END);
}

/* Where the nodes are told apart a drained one stands by; else it receives nothing. */
static void test_drained(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    exclude(C, MHA__ASIDE_KIND__ASIDE_DRAIN, true);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_TRUE(w.out.order.standing_by);
    CU_ASSERT_EQUAL(w.out.aside_over, 0);

    all_well();
    sync_is(1, 0);
    exclude(B, MHA__ASIDE_KIND__ASIDE_DRAIN, true);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(B);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[B].frozen_term = TERM;
    w.db[B].receiving = w.db[B].acknowledging = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.state.exclusion_count = 0; /* no more: it follows again */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

/* Where the nodes are not told apart, it is frozen as a drained one is. */
static void test_who_awaits_a_rebuild_is_not_drained(void)
{
    all_well();
    sync_is(1, 0);
    exclude(B, MHA__ASIDE_KIND__ASIDE_REBUILD, false);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(B);
    w.db[B].frozen_term = TERM;
    w.db[B].receiving = w.db[B].acknowledging = false;
    w.input.rebuild_id = w.state.exclusions[0].id;
    w.input.rebuild_failed_us = NOW_US;
    w.input.rebuild_failures = 1;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "to be rebuilt; the last attempt failed"));
    w.state.exclusions[0].kind = MHA__ASIDE_KIND__ASIDE_DRAIN;
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "drained: it no longer replicates");
}

/* A was promoted in C's place, whose server cannot start without its binary log. */
static void c_has_lost_its_log(enum db_waits kind)
{
    group_is_well(3, kind);
    sync_is(2, 1);
    acknowledgers_at_a("b");
    w.input.settings.rejoin_auto = true;
    w.state.history[0].from = C;
    w.state.history[0].to = A;
    usable(&w.db[C], 0);
    w.db[C].state = MHA__DB_STATE__DB_DOWN;
    w.db[C].log_lost = true;
    decide();
    later(2 * E_US);
    decide();
}

static void test_a_lost_log(void)
{
    c_has_lost_its_log(DB_WAITS_ONE);
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_EXCLUSION && w.out.command.node == C);
    c_has_lost_its_log(
        DB_WAITS_COUNT); /* one of MySQL would have to run to be rebuilt: each try is in vain */
    CU_ASSERT_FALSE(w.out.propose);
}

/* Who is no member of the group any more closes, and receives nothing. */
static void test_removed(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = 0;
    seen_from(C);
    w.nodes[C - 1].outside = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[C].frozen_term = TERM;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "not a member of the group"));
    w.db[C].open = true;
    w.db[C].fenced = w.db[C].read_only = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"who is set aside by itself", test_who_is_set_aside},
        {"the reason is told", test_the_reason_is_told},
        {"errant transactions are not assumed", test_errant_transactions_are_not_assumed},
        {"a newcomer at an unlogged GTID is copied", test_a_newcomer_at_an_unlogged_gtid_is_copied},
        {"a replica from a dump is told the command", test_a_replica_from_a_dump_is_told_the_command},
        {"no member of the sync set is rebuilt", test_never_a_member},
        {"while it runs, and after it broke off", test_while_it_runs},
        {"a failure", test_a_failure},
        {"a busy donor is waited for", test_a_busy_donor},
        {"the end is told", test_the_end_is_told},
        {"ended while the primary hangs", test_ended_while_the_primary_hangs},
        {"what operators ask for", test_requests},
        {"a drained node", test_drained},
        {"who awaits a rebuild is not drained", test_who_awaits_a_rebuild_is_not_drained},
        {"each drain has its own time", test_each_drain_has_its_own_time},
        {"maintenance", test_maintenance},
        {"a server that lost its log", test_a_lost_log},
        {"a removed node", test_removed},
    };

    return run_policy_tests("policy: rebuild", tests, sizeof tests / sizeof tests[0]);
}
