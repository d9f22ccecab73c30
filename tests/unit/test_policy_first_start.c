/* The first primary: by itself where it is clear, else as an operator chooses. */
#include "tests/unit/policy_fixture.h"

/* A leads; no primary yet, all servers up and empty. */
static void before_the_first_start(unsigned nodes)
{
    group_is_well(nodes, DB_WAITS_COUNT);
    cluster_state_init(&w.state);
    for (unsigned i = A; i <= nodes; i++) {
        usable(&w.db[i], 100 + i);
        w.db[i].empty = w.db[i].foreign = true;
        w.db[i].executed = w.db[i].received = (char *)"";
    }
}

static void has(uint64_t id, const char *position)
{
    w.db[id].empty = false;
    w.db[id].executed = w.db[id].received = (char *)position;
}

static void is_open(uint64_t id)
{
    w.db[id].open = true;
    w.db[id].read_only = w.db[id].fenced = false;
}

static void expect_first(uint64_t id)
{
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    if (id == A) {
        CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_PROMOTE);
        CU_ASSERT_EQUAL(w.out.command.change, MHA__CHANGE_KIND__CHANGE_FIRST_START);
        CU_ASSERT_EQUAL(w.out.command.sync.count, 1);
    } else {
        CU_ASSERT_FALSE(w.out.propose);
        CU_ASSERT_EQUAL(w.out.transfer_to, id);
    }
}

static void expect_nobody(const char *why)
{
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    CU_ASSERT_EQUAL(w.out.transfer_to, 0);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    if (!strstr(w.out.waiting_for, why))
        printf("\n  \"%s\" is not in \"%s\"\n", why, w.out.waiting_for);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, why));
}

static void test_by_itself(void)
{
    before_the_first_start(3);
    expect_first(A);
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "first start: all servers are empty");
    has(B, "0-2-10"); /* one with data, the others empty */
    expect_first(B);
    has(C, "0-2-5"); /* or contained */
    expect_first(B);
    w.db[C].state = MHA__DB_STATE__DB_DOWN; /* nothing is known of it: it may have more */
    expect_nobody("waiting for the database of c");
    w.db[C].state = MHA__DB_STATE__DB_UP;
    w.report[C].term = TERM - 1;
    expect_nobody("waiting for the database of c");
    w.report[C].term = TERM;
    has(A, "0-2-10"); /* of two that hold the same, rather itself */
    expect_first(A);
    CU_ASSERT_STRING_EQUAL(w.out.command.text, "first start: it has all transactions of the others");
}

static void test_unclear(void)
{
    before_the_first_start(3);
    has(A, "0-1-7,0-2-3");
    has(B, "0-2-10");
    expect_nobody("refused: only a has 0-1-4 to 0-1-7, only b has 0-2-8 to 0-2-10");
    has(B, "");
    expect_nobody("cannot be compared");
    has(B, "0-2-3");
    expect_first(A);
    is_open(B); /* it serves, and lacks what A has */
    expect_nobody("refused: b accepts writes, but only a has 0-1-4 to 0-1-7");
    w.db[A].receiving = true;
    expect_nobody("waiting until b, which accepts writes, is seen to have 0-1-4 to 0-1-7 of a");
    is_open(A);
    expect_nobody("both a and b accept writes");
}

static void test_the_reason_names_who_differ(void)
{
    before_the_first_start(3);
    has(A, "0-1-5"); /* merely behind */
    has(B, "0-1-7,0-2-8");
    has(C, "0-1-7,0-3-8");
    expect_nobody("only b has 0-2-8 to 0-2-8, only c has 0-3-8");
    has(C, "0-1-7,0-2-8");
    w.db[C].numbers_since_us = 1;
    expect_nobody("the data on a and c cannot be compared (GTIDs were reset by hand)");

    before_the_first_start(2);
    has(B, "0-2-9");
    is_open(A); /* and empty */
    expect_nobody("a accepts writes, but only b has 0-2-1 to 0-2-9");
}

/* A pair that serves is taken over without an outage: the writable one leads first, and stays open. */
static void test_a_pair_that_serves(void)
{
    before_the_first_start(2);
    has(A, "0-2-9");
    has(B, "0-2-10");
    is_open(B);
    w.db[A].receiving = w.db[A].applying = true;
    w.db[A].source = (char *)"192.0.2.1:3306";
    expect_first(B);

    w.raft.role = RAFT_FOLLOWER; /* before it leads, nobody fences it */
    w.raft.leader = A;
    seen_from(B);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.raft.ready = false;
    w.raft.role = RAFT_LEADER;
    w.raft.leader = B;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.raft.ready = true;
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.command.text,
                           "first start: it is already serving and has all transactions of the others");
    applied();
    decide(); /* the lease comes first, then the record, with clients at work */
    CU_ASSERT_EQUAL(w.out.lease_epoch, TERM);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_PROMOTE);
    w.db[B].foreign = false;
    w.db[B].written_epoch = TERM;
    w.db[B].written_epoch_position = (char *)"0-2-11";
    decide();
    CU_ASSERT_TRUE(w.out.propose && w.out.command.kind == COMMAND_OPENED);
    applied();
    decide();
    CU_ASSERT_TRUE(w.out.vip_hold);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);

    w.raft.role = RAFT_FOLLOWER; /* A receives as before: that ends, then it is compared, then it follows */
    seen_from(A);
    w.tracker = (struct policy_tracker){0}; /* that was B's */
    w.db[A].received = (char *)"0-2-12";
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[A].receiving = false;
    w.db[A].frozen_term = TERM;
    w.db[B].executed = (char *)"0-2-13";
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

static void test_others_are_closed_then(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    usable(&w.db[C], 103);
    w.db[C].foreign = true;
    is_open(C);
    w.db[C].empty = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE); /* somebody may need what it has, and what it takes */
    w.db[C].opened_here = true;                  /* somebody has dropped its record while it served */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
    w.db[C].opened_here = false;
    w.db[C].empty = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_CLOSE);
}

static bool refused(bool granted, const char *error, const char *why)
{
    if (granted || !strstr(error, why))
        printf("\n  expected \"%s\", but %s %s\n", why, granted ? "granted" : "refused", error);
    return !granted && strstr(error, why) != NULL;
}

static void test_an_operator_chooses(void)
{
    struct cluster_command command;
    char error[256] = "";

    before_the_first_start(3);
    has(A, "0-1-7,0-2-3");
    has(B, "0-2-10");
    CU_ASSERT_TRUE(refused(policy_request_init(&w.input, A, false, &command, error, sizeof error), error,
                           "b has data that a lacks: 0-2-8 to 0-2-10"));
    CU_ASSERT_TRUE(refused(policy_request_init(&w.input, 9, true, &command, error, sizeof error), error,
                           "no voting data node"));
    w.db[C].state = MHA__DB_STATE__DB_DOWN;
    CU_ASSERT_TRUE(refused(policy_request_init(&w.input, A, false, &command, error, sizeof error), error,
                           "the position of c is unknown"));
    CU_ASSERT_TRUE(refused(policy_request_init(&w.input, C, true, &command, error, sizeof error), error,
                           "c is not usable"));
    CU_ASSERT_TRUE(policy_request_init(&w.input, B, true, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    expect_first(B);
    CU_ASSERT_TRUE(
        policy_request_init(&w.input, A, true, &command, error, sizeof error)); /* a second thought */
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
    expect_first(A);
    applied();
    CU_ASSERT_TRUE(refused(policy_request_init(&w.input, A, true, &command, error, sizeof error), error,
                           "is already initialised"));
    /* what the others have alone is set aside though rejoin is manual, until all follow */
    CU_ASSERT_TRUE(w.state.init.discard_others);
    w.state.primary.opened = true;
    w.state.primary.incarnation = 101;
    w.db[A].open = true;
    w.db[A].read_only = w.db[A].fenced = false;
    w.db[A].written_epoch = TERM;
    w.db[C].state = MHA__DB_STATE__DB_UP;
    decide();
    later(2 * E_US);
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.exclusions[0].node, B);
    replica_of_a(B);
    replica_of_a(C);
    w.state.exclusion_count = 0;
    for (unsigned i = 0; i < 8 && w.state.init.id; i++) {
        later(1000);
        decide();
        if (w.out.propose)
            applied();
        w.db[A].acks = w.out.order.op == DB_OP_SET_COMMIT_RULE ? w.out.order.acks : w.db[A].acks;
    }
    CU_ASSERT_EQUAL(w.state.init.id, 0);
}

static const char *author_of(Mha__ChangeKind kind, const char *reason)
{
    static struct cluster_command command;

    all_well();
    w.state.history_count = 1;
    w.state.history[0] = (struct cluster_change){.kind = kind};
    snprintf(w.state.history[0].reason, sizeof w.state.history[0].reason, "%s", reason);
    policy_measure_change(&w.tracker, &w.input, &command);
    return command.by;
}

/* Early feature levels do not record who asked for a change. */
static void test_author_of_a_change_without_one(void)
{
    CU_ASSERT_STRING_EQUAL(
        author_of(MHA__CHANGE_KIND__CHANGE_FIRST_START, "first start: an operator chose it"), "");
    CU_ASSERT_STRING_EQUAL(
        author_of(MHA__CHANGE_KIND__CHANGE_FIRST_START, "first start: all servers are empty"),
        CLUSTER_BY_ITSELF);
    CU_ASSERT_STRING_EQUAL(author_of(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, "any words"), "");
    CU_ASSERT_STRING_EQUAL(author_of(MHA__CHANGE_KIND__CHANGE_FORCED, "any words"), "");
    CU_ASSERT_STRING_EQUAL(
        author_of(MHA__CHANGE_KIND__CHANGE_FAILOVER, "its database is down (an operator is missing)"),
        CLUSTER_BY_ITSELF);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"by itself, where it is clear", test_by_itself},
        {"unclear: nobody", test_unclear},
        {"the reason names who differ", test_the_reason_names_who_differ},
        {"a pair that serves goes on", test_a_pair_that_serves},
        {"once there is a primary, all others without data are closed", test_others_are_closed_then},
        {"an operator chooses", test_an_operator_chooses},
        {"the author of a change that records none", test_author_of_a_change_without_one},
    };

    return run_policy_tests("policy: first start", tests, sizeof tests / sizeof tests[0]);
}
