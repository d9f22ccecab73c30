/* The policy of those that do not lead. */
#include "tests/unit/policy_fixture.h"

static void b_replaced_a(void)
{
    w.state.history[w.state.history_count++] =
        (struct cluster_change){.kind = MHA__CHANGE_KIND__CHANGE_FAILOVER, .from = A, .to = B};
}

static void b_serves_and_a_is_down(void)
{
    all_well();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.term = TERM + 1;
    w.raft.leader = B;
    w.state.primary = (struct cluster_primary){.node = B, .epoch = TERM + 1, .opened = true};
    w.state.sync = (struct sync_set){.version = 4, .acks = 0, .count = 1, .members = {{B, 102}}};
    w.report[B].term = TERM + 1;
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
}

/* A host that has just come, with a server that serves other clients: closed only where that harms nobody, or
 * where an operator has given its data up, and never by the fence, which kills. */
static void test_a_server_that_was_never_ours(void)
{
    all_well();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.term = TERM + 1;
    b_replaced_a();
    w.db[A].open = w.db[A].foreign = true;
    w.db[A].read_only = w.db[A].fenced = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "read_only = 1"));
    w.db[A].empty = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_CLOSE);
    w.db[A].empty = false;
    w.state.init = (struct cluster_init){.id = 5, .node = B, .discard_others = true};
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_CLOSE);
    w.db[A].state = MHA__DB_STATE__DB_HUNG; /* before it was ever looked at */
    w.db[A].left_alone = true;
    for (int i = 0; i < 5; i++) {
        later(20 * E_US);
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    }
}

static void test_old_primary_returns(void)
{
    all_well(); /* now from A's eyes as a follower of B, which was promoted in term 8 */
    w.raft.role = RAFT_FOLLOWER;
    w.raft.term = TERM + 1;
    w.raft.leader = B;
    w.state.primary =
        (struct cluster_primary){.node = B, .epoch = TERM + 1, .opened = true, .epoch_position = "0-2-11"};
    w.state.sync = (struct sync_set){.version = 4, .acks = 0, .count = 1, .members = {{B, 102}}};
    w.report[B].term = TERM + 1;
    w.db[B].executed = w.db[B].received = (char *)"0-1-10,0-2-11";
    b_replaced_a();
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE); /* still open: first of all closed */
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_TO_FOLLOW);
    usable(&w.db[A], 103);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_EQUAL(w.out.order.port, 3306);
    w.db[A].received = w.db[A].executed = (char *)"0-1-11";
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE); /* diverged: set aside, never merged */
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "lacks"));
    w.db[A].received = w.db[A].executed = w.db[A].version = (char *)""; /* it lives: no more is known */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "not known yet"));
    w.db[A].version = (char *)"10.11"; /* with databases: from where, no GTID says */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "databases of its own"));
    w.db[A].empty = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    w.db[A].empty = false;
    /* counted as a member with an earlier start: not before it was dropped */
    w.db[A].received = w.db[A].executed = (char *)"0-1-10";
    w.state.sync = (struct sync_set){.version = 5, .acks = 1, .count = 2, .members = {{B, 102}, {A, 101}}};
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "drops it"));
}

/* The observation that reports the fence still shows the log as it was before: a commit that nobody has
 * acknowledged may have come behind that. */
static void test_what_a_fence_reports_is_not_compared(void)
{
    b_serves_and_a_is_down();
    b_replaced_a();
    usable(&w.db[A], 101);
    w.db[A].open = true;
    w.db[A].read_only = w.db[A].fenced = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
    w.db[A].open = false;
    w.db[A].read_only = w.db[A].fenced = true;
    w.db[A].observed_us = w.input.now_us;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_TRUE(w.out.db_watch);
    w.db[A].observed_us++;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

/* Its host stood still: the agent hears of the new leader and of the fence, with no probe in between. */
static void test_a_fence_right_after_the_leadership(void)
{
    struct policy_tracker as_leader;

    all_well();
    decide();
    as_leader = w.tracker;
    b_serves_and_a_is_down();
    b_replaced_a();
    w.tracker = as_leader;
    usable(&w.db[A], 101);
    w.db[A].open = false;
    w.db[A].read_only = w.db[A].fenced = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[A].observed_us++;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

/* What cannot be cut off: after some tries the server comes up with it. */
static void test_tail_that_cannot_be_cut(void)
{
    static const enum policy_server_op expected[] = {SERVER_OP_START_TO_FOLLOW, SERVER_OP_START_TO_FOLLOW,
                                                     SERVER_OP_START_IN_PLACE, SERVER_OP_START_TO_FOLLOW};

    b_serves_and_a_is_down();
    b_replaced_a();
    for (unsigned i = 0; i < 4; i++) {
        decide();
        CU_ASSERT_EQUAL(w.out.server_op, expected[i]);
        w.input.server_busy = true;
        decide();
        CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
        w.input.server_busy = false;
        w.db[A].ending = true;
        decide();
        CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
        w.db[A].ending = false;
    }
    w.db[A].state = MHA__DB_STATE__DB_UP; /* another time is another matter */
    decide();
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_TO_FOLLOW);
}

/* Crash recovery would cut off what clients were told, too: it is to be set aside. */
static void test_what_it_alone_may_hold_is_not_cut(void)
{
    struct cluster_change *change = &w.state.history[1];

    b_serves_and_a_is_down();
    decide();
    CU_ASSERT_EQUAL(w.out.server_op,
                    SERVER_OP_START_IN_PLACE); /* it never was the primary, as far as is known */
    b_replaced_a();
    change->kind = MHA__CHANGE_KIND__CHANGE_FORCED;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_IN_PLACE);
    change->kind = MHA__CHANGE_KIND__CHANGE_LOSSY_FAILOVER; /* whatever the durability is by now */
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_IN_PLACE);
    change->kind = MHA__CHANGE_KIND__CHANGE_FAILOVER;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_TO_FOLLOW);
    w.input.settings.durability_available = true;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_IN_PLACE);
}

static void starts_in_place_after_e(void)
{
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    later(E_US);
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_IN_PLACE);
}

static void test_crashed_primary_is_not_cut_while_a_member(void)
{
    all_well(); /* A's database died; B leads term 8 but has not promoted itself yet */
    w.raft.role = RAFT_FOLLOWER;
    w.raft.term = TERM + 1;
    w.raft.leader = B;
    w.report[B].term = TERM + 1;
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    cluster_state_init(&w.state); /* a restarted agent has not replayed its log yet: it must not guess */
    w.raft.current = false;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    w.raft.current = true;
    w.state.primary = (struct cluster_primary){
        .node = A, .epoch = TERM, .opened = true, .epoch_position = "0-1-5", .incarnation = 101};
    w.state.sync = (struct sync_set){.version = 3, .acks = 1, .count = 2, .members = {{A, 101}, {B, 102}}};
    w.db[B].incarnation = 555; /* B cannot: A is needed, with all it has */
    starts_in_place_after_e();
}

static void test_hung_member_keeps_what_it_received(void)
{
    all_well();
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    w.raft.leader = 0; /* A is gone, too: B's relay log may be needed */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.raft.leader = A;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

/* MySQL's relay log is still there after a start: a server that hangs for good is of use again. */
static void test_hung_member_is_ended_where_it_loses_nothing(void)
{
    group_is_well(2, DB_WAITS_COUNT);
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = 0;
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].received_is_durable = true;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

/* Out of the sync set, and nobody else is promoted: what it holds may be on no other node any more. */
static void test_nothing_is_cut_while_there_is_no_primary(void)
{
    b_serves_and_a_is_down();
    b_replaced_a();
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_TO_FOLLOW);
    w.raft.term++; /* B leads again, and is not promoted yet */
    w.report[B].term = w.raft.term;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    w.db[B].incarnation = 0;
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    starts_in_place_after_e();
}

/* With several members the leader may lack positions: then the old primary's database is needed, as it is. */
static void test_crashed_primary_whose_position_is_needed(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    w.raft.role = RAFT_FOLLOWER;
    w.raft.term = TERM + 1;
    w.raft.leader = B;
    w.report[B].term = TERM + 1;
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    w.report[B].promotable = false;
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_START_IN_PLACE);
}

/* After a partition A reads what the others sent meanwhile: C was elected, could not be promoted, and handed
 * over to B, which could not at first either. */
static void test_tail_is_not_kept_for_a_passing_leader(void)
{
    group_is_well(3, DB_WAITS_ONE);
    w.raft.role = RAFT_FOLLOWER;
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    for (uint64_t leader = C; leader >= B; leader--) {
        w.raft.term++;
        w.raft.current = false;
        decide();
        w.raft.current = true;
        w.raft.leader = leader;
        w.report[leader].term = w.raft.term;
        w.report[leader].promotable = false;
        decide();
        CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
        later(E_US * 3 / 4);
        decide();
        CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    }
    w.report[B].promotable = true;
    later(E_US);
    decide();
    CU_ASSERT_EQUAL(w.out.server_op, SERVER_OP_NONE);
    w.report[B].promotable = false;
    starts_in_place_after_e();
}

/* C was away while A lost 0-1-6, wrote another transaction of that number, the record of an epoch, and went
 * on to a later epoch: what C holds is contained in A's position, and is something else. */
static void test_another_history(void)
{
    group_is_well(3, DB_WAITS_COUNT);
    sync_is(2, 1);
    acknowledgers_at_a("b");
    w.state.history_count = 3;
    w.state.history[0] = (struct cluster_change){.epoch = 2, .position = "0-1-3"};
    w.state.history[1] = (struct cluster_change){.epoch = 3, .position = "0-1-6"};
    w.state.history[2] = (struct cluster_change){.epoch = TERM, .position = "0-1-9"};
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
    w.db[C].receiving = w.db[C].acknowledging = w.db[C].standing_by = false;
    w.db[C].source = (char *)"";
    w.db[C].source_epoch = 0;
    w.db[C].received = w.db[C].executed = (char *)"0-1-7";
    w.db[C].written_epoch = 2;
    decide(); /* it may just be applying it */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    later(2 * E_US);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[C].frozen_term = TERM;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "without the record of epoch 3"));
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "then run: mhactl rebuild --node c"));
    w.db[A].written_epoch = 3; /* the primary's own record is still to be written */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[C].written_epoch = 0; /* their table was emptied */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    w.db[A].written_epoch = TERM;
    w.db[C].written_epoch = 3; /* it has that record */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    w.db[C].written_epoch = 2; /* it had not applied that far when it began to follow */
    w.db[C].frozen_term = 0;
    w.db[C].receiving = w.db[C].acknowledging = true;
    w.db[C].source = (char *)"a:3306";
    w.db[C].source_epoch = TERM;
    acknowledgers_at_a("bc");
    sync_is(3, 1);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    later(2 * E_US);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[C].receiving = w.db[C].acknowledging = false;
    w.db[C].source = (char *)"";
    w.db[C].source_epoch = 0;
    sync_is(2, 1);
    acknowledgers_at_a("b");
    w.db[C].received = w.db[C].executed = (char *)"0-1-5"; /* it stopped before it */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    w.db[C].received = w.db[C].executed = (char *)"0-1-7";
    w.db[A].written_epoch = 0; /* somebody has emptied the table of the records */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

/* "add a member at the same k: commit first, then let it acknowledge": where the nodes are told apart, who is
 * not counted at the primary stands by. */
static void test_newcomer_does_not_acknowledge_yet(void)
{
    group_is_well(3, DB_WAITS_ONE);
    w.raft.role = RAFT_FOLLOWER;
    sync_is(2, 1);
    seen_from(C);
    w.db[C].receiving = w.db[C].acknowledging = false;
    w.db[C].source = (char *)"";
    w.db[C].source_epoch = 0;
    decide(); /* its account there is not locked yet */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_TRUE(w.out.order.standing_by);
    w.db[A].acknowledgers_known = false;
    w.db[A].n_acknowledgers = 0;
    decide(); /* it would be counted */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "account of its own"));
    acknowledgers_at_a("b");
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_TRUE(w.out.order.standing_by);
    acknowledgers_at_a("bc");
    sync_is(3, 1); /* a member: that is committed */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_FALSE(w.out.order.standing_by);
    sync_is(1, 0); /* no committed rule counts anybody: what the primary says is enough */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_FALSE(w.out.order.standing_by);
    w.input.settings.kind = db_kind_that_waits(DB_WAITS_NAMED); /* whoever follows, C is not named */
    acknowledgers_at_a("b");
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_FALSE(w.out.order.standing_by);
}

/* A password that had expired, say, and is right again: nobody but the agent starts the receiver. */
static void test_receiver_that_gave_up_follows_again(void)
{
    uint64_t told_us = 0, min_us = UINT64_MAX, max_us = 0;
    unsigned told = 0;

    all_well();
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].receiving = w.db[B].acknowledging = false;
    decide(); /* it tries by itself */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].receiver_stopped = true;
    decide(); /* stopped by hand */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED;
    for (unsigned i = 0; i < 1200; i++) { /* two minutes */
        later(100000);
        decide();
        if (w.out.order.op != DB_OP_FOLLOW)
            continue;
        if (told_us && w.input.now_us - told_us < min_us)
            min_us = w.input.now_us - told_us;
        if (told_us && w.input.now_us - told_us > max_us)
            max_us = w.input.now_us - told_us;
        told_us = w.input.now_us;
        told++;
    }
    CU_ASSERT(told >= 8 && told <= 12);
    CU_ASSERT(min_us >= 2000000 && max_us <= 17000000);
    w.db[B].applying = false; /* what it has received and not applied might be lost */
    later(30000000);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].applying = true;
    w.db[B].frozen_term = 0;
    w.raft.term++; /* there is no primary of this term yet: it stays stopped */
    decide();
    CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
}

/* It goes on trying, but with a former password or, after a START REPLICA on MySQL, without any. */
static void test_refused_receiver_gets_the_password(void)
{
    for (int mysql = 0; mysql < 2; mysql++) {
        all_well();
        seen_from_b();
        w.raft.role = RAFT_FOLLOWER;
        w.input.settings.kind = db_kind_find(mysql ? "mysql" : "mariadb");
        w.db[B].receiving = w.db[B].acknowledging = false;
        w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED;
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
        later(2100000);
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    }
}

/* Its applier met half of an event, where the disk was full: it is told again, and starts it. A stopped one
 * that met anything else is left to a person. */
static void test_applier_that_gave_up_goes_on(void)
{
    unsigned told = 0;

    all_well();
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    decide();
    w.db[B].applying = false;
    w.db[B].trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
    later(30000000);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].applier_may_go_on = true;
    for (unsigned i = 0; i < 1200; i++) { /* two minutes */
        later(100000);
        decide();
        told += w.out.order.op == DB_OP_FOLLOW;
    }
    CU_ASSERT(told >= 8 && told <= 12);
    w.db[B].applier_may_go_on = false;
    w.db[B].applying = true;
    later(30000000);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
}

static void expect_change_over(bool standing_by)
{
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    CU_ASSERT_EQUAL(w.out.order.standing_by, standing_by);
    CU_ASSERT_EQUAL(w.out.order.epoch, TERM);
    CU_ASSERT_EQUAL(w.out.order.port, 3306);
    w.db[C].receiving = true;
    w.db[C].standing_by = w.db[C].standby_account = standing_by;
    w.db[C].acknowledging = !standing_by;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
}

/* By level: whatever it does now, it does what the primary's server says of it. */
static void test_changes_over(void)
{
    group_is_well(3, DB_WAITS_ONE);
    w.raft.role = RAFT_FOLLOWER;
    sync_is(3, 1);
    seen_from(C);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    acknowledgers_at_a("b"); /* withdrawn */
    expect_change_over(true);
    /* its receiver connects anew, or cannot: that is the server's own business */
    w.db[C].receiving = w.db[C].standing_by = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    acknowledgers_at_a("bc");
    expect_change_over(false);
    w.db[C].receiving = w.db[C].acknowledging = false;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    sync_is(2, 1); /* dropped, and not yet withdrawn as far as is known here */
    expect_change_over(true);
    acknowledgers_at_a("bc");
    sync_is(3, 1);
    w.db[A].acknowledgers_known = false;
    decide(); /* one account for all */
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[A].acknowledgers_known = true;
    w.nodes[A - 1].reported_us = NOW_US - 2 * E_US; /* nothing is known of the primary now */
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
}

static void test_a_start_takes_its_time(void)
{
    all_well();
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    sync_is(1, 0);
    w.input.server_busy = true;
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    decide();
    w.input.server_busy = false;
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    later(30000000);
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
    w.db[B].state = MHA__DB_STATE__DB_UP; /* it answered: from now on it serves */
    decide();
    w.db[B].state = MHA__DB_STATE__DB_HUNG;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FENCE);
}

/* Its new worker has never been told whom to follow. Commits would wait while it is frozen. */
static void test_a_member_whose_agent_restarts_goes_on(void)
{
    enum { AS_IT_WAS, NO_MEMBER, RESTARTED, OTHER_SOURCE, NO_RECORD, NOT_CURRENT, FAILED, ERRANT, CASES };

    for (int which = AS_IT_WAS; which < CASES; which++) {
        group_is_well(2, DB_WAITS_ONE);
        w.raft.role = RAFT_FOLLOWER;
        seen_from(B);
        w.db[B].source_epoch = 0;
        w.db[B].received = (char *)"0-1-11"; /* newer than the primary's report */
        w.db[B].written_epoch = which == NO_RECORD ? 0 : TERM;
        w.raft.current = which != NOT_CURRENT;
        if (which == NO_MEMBER)
            sync_is(1, 0);
        if (which == RESTARTED)
            w.db[B].incarnation++;
        if (which == FAILED)
            w.input.failed_op = DB_OP_FOLLOW;
        if (which == OTHER_SOURCE)
            w.db[B].source = (char *)"192.0.2.1:33060";
        if (which == ERRANT)
            w.db[B].received = (char *)"0-1-11,7-2-1";
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, which == AS_IT_WAS || which == ERRANT ? DB_OP_NONE : DB_OP_FREEZE);
        w.db[A].executed = (char *)"0-1-12";
        w.db[B].received = which == ERRANT ? (char *)"0-1-13,7-2-1" : (char *)"0-1-13";
        later(E_US / 2);
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, which == AS_IT_WAS ? DB_OP_FOLLOW : DB_OP_FREEZE);
    }
}

/* Under load, what a replica has just received is newer than any report of the primary. */
static void test_a_late_report_is_no_divergence(void)
{
    for (int which = 0; which < 4; which++) {
        const bool errant = which & 1, had_followed = which & 2;

        group_is_well(2, DB_WAITS_ONE);
        w.raft.role = RAFT_FOLLOWER;
        seen_from(B);
        w.db[B].source_epoch = had_followed ? TERM : 0;
        w.db[B].receiving = false;
        w.db[B].frozen_term = TERM;
        w.db[B].received = errant ? (char *)"0-1-11,7-2-1" : (char *)"0-1-11";
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, DB_OP_NONE);
        CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "comparing its transactions"));
        w.db[A].executed = (char *)"0-1-11";
        later(E_US);
        decide();
        CU_ASSERT_EQUAL(w.out.order.op, errant ? DB_OP_NONE : DB_OP_FOLLOW);
        CU_ASSERT_EQUAL(strstr(w.out.waiting_for, "mhactl rebuild") != NULL, errant);
        if (errant)
            continue;
        w.db[B].received = (char *)"0-1-12"; /* the next time gets its own wait */
        decide();
        CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "comparing its transactions"));
    }
}

static bool freezes_as_chosen(uint64_t node, bool current)
{
    group_is_well(3, DB_WAITS_COUNT);
    b_leads_the_next_term();
    w.raft.role = RAFT_FOLLOWER;
    w.raft.leader = B;
    w.raft.current = current;
    seen_from(C);
    w.state.primary.node = node;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    return w.out.order.was_chosen;
}

static void test_only_the_last_primary_needs_no_relay_log(void)
{
    CU_ASSERT_TRUE(freezes_as_chosen(C, true));
    CU_ASSERT_FALSE(freezes_as_chosen(C, false));
    CU_ASSERT_FALSE(freezes_as_chosen(A, true));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"another history under the same numbers", test_another_history},
        {"a server that was never ours", test_a_server_that_was_never_ours},
        {"the old primary returns", test_old_primary_returns},
        {"what a fence reports is not compared", test_what_a_fence_reports_is_not_compared},
        {"nor if it was last seen open under its own leadership", test_a_fence_right_after_the_leadership},
        {"a tail that cannot be cut off", test_tail_that_cannot_be_cut},
        {"what it alone may hold is not cut", test_what_it_alone_may_hold_is_not_cut},
        {"a crashed primary is not cut while a member", test_crashed_primary_is_not_cut_while_a_member},
        {"a hung member keeps what it received", test_hung_member_keeps_what_it_received},
        {"a hung member is ended where it loses nothing", test_hung_member_is_ended_where_it_loses_nothing},
        {"nothing is cut while there is no primary", test_nothing_is_cut_while_there_is_no_primary},
        {"a crashed primary whose position is needed", test_crashed_primary_whose_position_is_needed},
        {"a tail is not kept for a passing leader", test_tail_is_not_kept_for_a_passing_leader},
        {"a newcomer does not acknowledge yet", test_newcomer_does_not_acknowledge_yet},
        {"a replica changes over as the primary says", test_changes_over},
        {"a receiver that gave up follows again", test_receiver_that_gave_up_follows_again},
        {"a refused receiver gets the password", test_refused_receiver_gets_the_password},
        {"an applier that gave up goes on", test_applier_that_gave_up_goes_on},
        {"a member whose agent restarts goes on", test_a_member_whose_agent_restarts_goes_on},
        {"a late report is no divergence", test_a_late_report_is_no_divergence},
        {"a start takes its time", test_a_start_takes_its_time},
        {"only the last primary needs no relay log", test_only_the_last_primary_needs_no_relay_log},
    };

    return run_policy_tests("policy: follow", tests, sizeof tests / sizeof tests[0]);
}
