/* Verification before an opening, a breach of the commit rule, and commits that wait in vain. */
#include "agent/cluster/verify.h"
#include "tests/unit/policy_fixture.h"

static struct verify_note note;

/* B has been promoted at 0-1-10. */
static void b_is_promoted(void)
{
    b_leads_after_a_died();
    w.db[B].frozen_term = TERM + 1;
    decide();
    verify_read("", &note);
    CU_ASSERT_TRUE(verify_update(&note, &w.input, &w.out.command));
    applied();
}

static const char *shortfall(void)
{
    return verify_shortfall(&note, &w.state, B, &w.db[B]);
}

static void test_shortfall(void)
{
    b_is_promoted();
    CU_ASSERT_STRING_EQUAL(shortfall(), "");
    w.db[B].executed = (char *)"0-1-10,0-2-11";
    CU_ASSERT_STRING_EQUAL(shortfall(), "");
    w.db[B].executed = (char *)"0-1-9,0-2-11";
    CU_ASSERT_STRING_EQUAL(shortfall(), "0-1-10");
    w.db[B].numbers_since_us = 5; /* its GTIDs were reset by hand */
    CU_ASSERT_STRING_EQUAL(shortfall(), "");
}

/* MySQL still names what it had retrieved, though its GTIDs are gone. */
static void test_reset_before_the_promotion(void)
{
    b_leads_after_a_died();
    w.db[B].frozen_term = TERM + 1;
    w.db[B].executed = (char *)"";
    decide();
    verify_update(&note, &w.input, &w.out.command);
    applied();
    CU_ASSERT_STRING_EQUAL(shortfall(), "");
}

static void promote_again(Mha__ChangeKind kind)
{
    struct cluster_command command = {.kind = COMMAND_PROMOTE,
                                      .change = kind,
                                      .node = B,
                                      .epoch = w.state.primary.epoch + 1,
                                      .replaces_epoch = w.state.primary.epoch,
                                      .sync = w.state.sync};

    command.sync.version++;
    verify_update(&note, &w.input, &command);
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
}

static void test_binds_until_forced(void)
{
    b_is_promoted();
    w.db[B].executed = w.db[B].received = (char *)"0-1-9";
    for (unsigned i = 0; i < CLUSTER_HISTORY_MAX + 1; i++) {
        promote_again(MHA__CHANGE_KIND__CHANGE_RESTART);
        CU_ASSERT_STRING_EQUAL(shortfall(), "0-1-10");
    }
    promote_again(MHA__CHANGE_KIND__CHANGE_FORCED);
    CU_ASSERT_STRING_EQUAL(shortfall(), "");
}

static void test_binds_until_open(void)
{
    b_is_promoted();
    w.state.primary.opened = true;
    CU_ASSERT_FALSE(verify_update(&note, &w.input, NULL));
    w.db[B].open = true;
    CU_ASSERT_TRUE(verify_update(&note, &w.input, NULL));
    CU_ASSERT_EQUAL(note.epoch, 0);
}

static void test_note_on_disk(void)
{
    static char text[VERIFY_TEXT_BYTES];

    b_is_promoted();
    verify_write(&note, text);
    verify_read("8 0", &note);
    CU_ASSERT_EQUAL(note.epoch, 0);
    verify_read(text, &note);
    CU_ASSERT_EQUAL(note.epoch, TERM + 1);
    CU_ASSERT_STRING_EQUAL(note.position, "0-1-10");
}

static const char *skipped(struct verify_skip *skip)
{
    decide();
    verify_skip_update(skip, &w.input);
    return w.report[B].skipped = (char *)verify_skipped(skip);
}

/* B's agent has not heard A since that wrote its record. B has a transaction of its own, and one of A's after it. */
static void b_has_passed(const char *gtid, const char *executed)
{
    b_leads_after_a_died();
    w.state.history_count = 1;
    w.state.history[0] = (struct cluster_change){.to = A, .epoch = TERM, .position = "0-1-5"};
    w.db[A].executed = (char *)"";
    w.db[B].frozen_term = TERM + 1;
    w.db[B].own_passed = (char *)gtid;
    w.db[B].executed = w.db[B].received = (char *)executed;
}

static void test_skipped_and_not_promoted(void)
{
    struct verify_skip skip = {.gtids = ""};

    b_has_passed("0-2-9", "0-1-10,0-2-9");
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "0-2-9");
    decide();
    CU_ASSERT_FALSE(w.out.promotable);
    CU_ASSERT_FALSE(w.out.propose);
    snprintf(w.state.history[0].position, sizeof w.state.history[0].position, "0-1-11"); /* A has restarted */
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "0-2-9");
    w.db[B].own_passed = (char *)""; /* rebuilt */
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "");
}

static void test_own_transaction_that_the_primary_has(void)
{
    struct verify_skip skip = {.gtids = ""};

    b_has_passed("0-2-4", "0-1-10,0-2-4"); /* of its own time as the primary */
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "");
    b_has_passed("0-2-9", "0-1-10,0-2-9");
    w.db[A].executed = (char *)"0-1-10,0-2-9";
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "");
    w.db[A].executed = (char *)"";
    CU_ASSERT_STRING_EQUAL(skipped(&skip), "");
    decide();
    CU_ASSERT_TRUE(w.out.promotable);
}

static bool lowers(void)
{
    return w.out.propose && w.out.command.kind == COMMAND_SYNC && w.out.command.sync.acks == 0;
}

static void test_skipped_and_dropped(void)
{
    all_well();
    w.db[B].own_passed = (char *)"0-2-11"; /* A's own report may be older than that */
    decide();
    later(10000);
    decide();
    CU_ASSERT_FALSE(lowers());
    w.db[A].executed = (char *)"0-1-10,1-1-3";
    w.db[B].own_passed = (char *)"0-2-11,1-2-3";
    decide();
    later(10000);
    decide();
    CU_ASSERT_TRUE(lowers());
}

/* The server dies in the moment after the breach was seen. */
static void test_breach_goes_before_a_handover(void)
{
    all_well();
    w.db[A].acks = 0;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_SET_COMMIT_RULE);
    CU_ASSERT_TRUE(lowers());
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    w.db[A].open = w.vip.held = false;
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, 0);
    CU_ASSERT_TRUE(lowers());
    applied();
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, 0);
    CU_ASSERT_FALSE(w.out.propose);
}

static void test_breach_of_a_named_rule(void)
{
    group_is_well(3, DB_WAITS_NAMED);
    w.db[A].acknowledging_clients = 2;
    w.db[A].acks_enforced = false; /* it is being proven */
    decide();
    CU_ASSERT_FALSE(lowers());
    w.acknowledgers[1] = (char *)"*";
    decide();
    CU_ASSERT_TRUE(lowers());
}

static void test_breach_by_a_kill(void)
{
    all_well();
    w.db[A].unacknowledged_us = w.raft.leader_since_us - 1;
    decide();
    CU_ASSERT_FALSE(lowers());
    w.db[A].unacknowledged_us = NOW_US;
    decide();
    CU_ASSERT_TRUE(lowers());
    applied();
    decide();
    sync_is(2, 1); /* B has joined again */
    decide();
    CU_ASSERT_FALSE(lowers());
}

/* Its clients can still read, and would not after a restart. */
static void test_stuck_commits_and_no_way_back(void)
{
    all_well();
    sync_is(1, 0);
    w.db[A].acknowledgement_wait_ms = POLICY_COMMITS_STUCK_US / 1000;
    w.db[A].would_not_start = true;
    decide();
    CU_ASSERT_EQUAL(w.out.lease_epoch, TERM);
    w.db[A].would_not_start = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

/* The replica has been dropped, but the server cannot be told: MySQL, while a GRANT is among the commits. */
static void test_hang_behind_waiting_commits(void)
{
    uint64_t probe_ms;

    all_well();
    sync_is(1, 0);
    probe_ms = w.input.settings.probe_timeout_us / 1000;
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    w.db[A].silent_ms = 5 * probe_ms;
    w.db[A].acks = 1;
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FENCE); /* no commit waits: it may be the disk */
    w.db[A].waiting_commits = 4;
    w.db[A].acks = 0;
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FENCE); /* it has the rule that it should have */
    w.db[A].acks = 1;
    w.db[A].silent_ms--;
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FENCE);
    w.db[A].silent_ms++;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

/* The GRANT was the first commit to wait, and no probe has been answered since. */
static void test_hang_behind_an_unseen_commit(void)
{
    all_well();
    sync_is(1, 0);
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    w.db[A].silent_ms = 5 * w.input.settings.probe_timeout_us / 1000;
    w.db[A].blocked = true;
    w.db[A].acks = 0;
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FENCE); /* no commit can wait for a replica */
    w.db[A].acks = 1;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

static void test_stuck_commits_and_a_long_election_timeout(void)
{
    all_well();
    w.input.settings.election_us = 60000000;
    w.db[A].acknowledgement_wait_ms = 61000;
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FENCE);
    w.db[A].acknowledgement_wait_ms = 240000;
    later(240000000);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

static void test_stuck_commits(void)
{
    all_well();
    w.db[A].acknowledgement_wait_ms = POLICY_COMMITS_STUCK_US / 1000;
    w.db[B].received_log = 1; /* one large transaction is arriving */
    decide();
    later(POLICY_COMMITS_STUCK_US - 1);
    decide();
    CU_ASSERT_EQUAL(w.out.lease_epoch, TERM);
    later(1);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
    CU_ASSERT_EQUAL(w.out.lease_epoch, 0);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a shortfall", test_shortfall},
        {"the note binds until an operator forces a promotion", test_binds_until_forced},
        {"the note binds until the server is open", test_binds_until_open},
        {"the note on disk", test_note_on_disk},
        {"a replica that may have skipped a transaction is not promoted", test_skipped_and_not_promoted},
        {"an own transaction that the primary has is harmless", test_own_transaction_that_the_primary_has},
        {"a replica that has skipped a transaction leaves the sync set", test_skipped_and_dropped},
        {"a breach goes before a handover", test_breach_goes_before_a_handover},
        {"a breach of a named rule", test_breach_of_a_named_rule},
        {"a breach by a KILL", test_breach_by_a_kill},
        {"a replica whose GTIDs were reset", test_reset_before_the_promotion},
        {"stuck commits, and a server that would not start", test_stuck_commits_and_no_way_back},
        {"stuck commits, and a long election timeout", test_stuck_commits_and_a_long_election_timeout},
        {"a hang behind commits that wait for a dropped replica", test_hang_behind_waiting_commits},
        {"a hang behind a commit that no probe has seen", test_hang_behind_an_unseen_commit},
        {"stuck commits", test_stuck_commits},
    };

    return run_policy_tests("policy: verification", tests, sizeof tests / sizeof tests[0]);
}
