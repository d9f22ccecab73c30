/* Galera's policy: nodes that hold up the others, or have split off. */
#include "tests/unit/galera_fixture.h"

#define kills(id) orders(id, MHA__GALERA_ACTION__GALERA_KILL)
#define evicts(id) orders(id, MHA__GALERA_ACTION__GALERA_EVICT)

static void is_alone(unsigned id, uint64_t seqno)
{
    is_synced(id, w.nodes[id - 1].name);
    servers[id].view->seqno = servers[id].seqno = seqno;
    servers[id].cluster_size = 1;
}

static void holds_up(unsigned id, uint64_t ms)
{
    servers[id].seqno = SEQNO - 5;
    servers[id].receive_queue = 30;
    servers[id].holding_ms = ms;
}

static void test_in_the_way(void)
{
    a_serves("abc");
    holds_up(B, 2000);
    CU_ASSERT_FALSE(kills(B));
    holds_up(B, 3000);
    CU_ASSERT(kills(B));
    CU_ASSERT_FALSE(w.out.promotable);
    servers[A].can_evict = servers[C].can_evict = true;
    CU_ASSERT_FALSE(kills(B));
    holds_up(B, 5000);
    CU_ASSERT(kills(B));
    servers[C].receive_queue = 1;
    CU_ASSERT_FALSE(kills(B));
    servers[C].local_state = WSREP_DONOR;
    CU_ASSERT(kills(B));
    is_gone(C);
    CU_ASSERT_FALSE(kills(B));
}

/* A joiner ends itself if its copy fails, and the writer would then have no majority. */
static void test_in_the_way_beside_a_joiner(void)
{
    a_serves("abc");
    holds_up(B, 60000);
    waits_at(C, "", 0);
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    servers[C].full_transfer = true;
    servers[C].donor = servers[A].name;
    servers[A].local_state = WSREP_DONOR;
    CU_ASSERT_FALSE(kills(B));
    is_synced(C, "abc");
    CU_ASSERT(kills(B));
}

/* Its own last probe may be from before the end of the stall, and the other's report from after it. */
static void test_a_shared_stall_ends(void)
{
    a_serves("abc");
    holds_up(B, 13000);
    holds_up(C, 13000);
    CU_ASSERT_FALSE(kills(B));
    is_synced(C, "abc");
    servers[C].seqno = servers[A].seqno;
    servers[C].receive_queue = servers[C].holding_ms = 0;
    later(1999999);
    CU_ASSERT_FALSE(kills(B));
    later(1);
    CU_ASSERT(kills(B));
}

static void test_only_complete_copy(void)
{
    a_serves("ab");
    saw_view(A, VIEW_SEQNO, "abxyz");
    holds_up(B, 60000);
    CU_ASSERT(kills(B));
    servers[A].seqno = servers[B].seqno;
    CU_ASSERT_FALSE(kills(B));
}

static void test_writer_in_the_way(void)
{
    a_serves("abc");
    holds_up(A, 5000);
    turn_of(A);
    CU_ASSERT(w.out.end_lease && w.out.order.op == DB_OP_FENCE);
}

static void test_pauses_grow(void)
{
    static const unsigned pauses_s[] = {10, 60, 600, 3600, 3600};

    a_serves("abc");
    for (unsigned i = 0; i < sizeof pauses_s / sizeof pauses_s[0]; i++) {
        is_synced(B, "abc");
        holds_up(B, 5000);
        CU_ASSERT(kills(B));
        waits_at(B, OURS, SEQNO - 5);
        saw_view(A, VIEW_SEQNO, "ac");
        later(pauses_s[i] * UINT64_C(1000000) - 1);
        CU_ASSERT(!joins(B) && w.out.stays_out);
        later(1);
        CU_ASSERT(joins(B));
        servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
        turn_of(B);
        saw_view(A, VIEW_SEQNO, "abc");
    }
    later(600 * UINT64_C(1000000));
    turn_of(B);
    CU_ASSERT_EQUAL(w.tracker.galera.taken_out, 0);
}

static void test_eviction(void)
{
    a_serves("abc");
    waits_at(C, OURS, SEQNO);
    servers[C].ended = servers[B].can_evict = true;
    servers[C].id = servers[B].view->members[2]->id = (char *)"c1";
    CU_ASSERT_FALSE(evicts(B));
    servers[A].can_evict = true;
    servers[C].id = (char *)"c0";
    CU_ASSERT_FALSE(evicts(B));
    servers[C].id = (char *)"c1";
    CU_ASSERT(evicts(B) && strcmp(ORDER.uuid, "c1") == 0);
    CU_ASSERT_FALSE(evicts(B));
}

static void test_no_eviction_by_a_minority(void)
{
    a_serves("ab");
    waits_at(A, OURS, SEQNO);
    servers[A].ended = servers[B].can_evict = true;
    CU_ASSERT_FALSE(evicts(B));
}

static void test_split(void)
{
    a_serves("ab");
    is_alone(C, VIEW_SEQNO);
    CU_ASSERT_FALSE(galera_is_synced(&w.input, &w.nodes[C - 1]));
    CU_ASSERT_FALSE(stops(C));
    commits(A, COMMAND_GALERA);
    CU_ASSERT(stops(C));
    waits_at(C, OURS, VIEW_SEQNO + 1);
    saw_view(C, VIEW_SEQNO, "c");
    CU_ASSERT(!joins(C) && !proposes(A, COMMAND_EXCLUSION));
    servers[C].seqno = VIEW_SEQNO;
    CU_ASSERT(!joins(C) && proposes(A, COMMAND_EXCLUSION));
}

static void test_split_before_the_record(void)
{
    a_serves("abc");
    is_alone(C, SEQNO);
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[C - 1]));
    saw_view(B, SEQNO, "ab");
    CU_ASSERT_FALSE(galera_is_synced(&w.input, &w.nodes[C - 1]));
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[B - 1]));
}

static void test_unrecorded_join_is_no_split(void)
{
    all_stopped("a");
    is_alone(B, SEQNO + 1);
    CU_ASSERT(galera_has_split(&w.input, &w.nodes[B - 1]));
    saw_view(A, SEQNO, "ab");
    CU_ASSERT(galera_is_synced(&w.input, &w.nodes[B - 1]));
}

static void test_fork_ends_before_its_rebuild(void)
{
    all_stopped("ab");
    is_synced(B, "b");
    has_fork(B, 0, false);
    is_to_be_rebuilt(B);
    w.report[B].aside_over = 9;
    CU_ASSERT(proposes(A, COMMAND_GALERA) && w.out.command.galera.fork_count == 0);
}

static void test_split_without_a_leader(void)
{
    a_serves("abc");
    is_alone(C, SEQNO);
    servers[C].by_hand = true;
    turn_of(C);
    CU_ASSERT(galera_is_synced(&w.input, w.input.self));
    is_gone(A);
    CU_ASSERT_FALSE(galera_is_synced(&w.input, w.input.self));
}

static void test_split_and_bootstrap(void)
{
    all_stopped("ab");
    RECORD.several_writers = true;
    waits_at(C, OURS, SEQNO + 1);
    saw_view(C, SEQNO + 1, "c");
    servers[C].by_hand = true;
    CU_ASSERT_EQUAL(chosen(), A);
}

static void test_donor_of_the_only_copy(void)
{
    a_serves("a");
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    servers[B].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    servers[B].full_transfer = true;
    servers[B].donor = servers[A].name;
    turn_of(A);
    later(100 * UINT64_C(1000000));
    turn_of(A);
    CU_ASSERT(w.out.lease_epoch && w.out.order.op == DB_OP_NONE);
    waits_at(B, OURS, SEQNO);
    turn_of(A);
    CU_ASSERT(w.out.end_lease);
}

static void test_the_loss_of_a_site(void)
{
    static struct verdict verdict;

    a_serves("abc");
    w.input.settings.has_vip = false;
    w.report[B].vip = NULL;
    for (unsigned id = A; id <= C; id++)
        w.db[id].receiving = w.db[id].applying = true;
    servers[A].cluster_size = 3;
    place_nodes("ewn");
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(verdict.spread == SPREAD_TWO_SITES && !verdict.redundancy_lost[0]);
    CU_ASSERT(strstr(verdict.if_one_fails,
                     "If east fails: b or c takes over once Galera has evicted it, nothing is lost.\n"
                     "If west fails: writes wait until Galera has evicted it, then continue.\n") != NULL);
    /* The agents would keep their quorum. */
    servers[A].cluster_size = 2;
    saw_view(A, VIEW_SEQNO, "ab");
    waits_at(C, OURS, SEQNO);
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(strstr(verdict.if_one_fails, "If west fails: Galera loses its majority") != NULL);
    place_nodes("eew");
    verdict_make(&w.input, NULL, 0, &verdict);
    CU_ASSERT(verdict.spread == SPREAD_ONE_SITE && strstr(verdict.if_one_fails, "may be in no other site"));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a node that applies nothing goes if a majority is through", test_in_the_way},
        {"a joiner does not count until it is synced", test_in_the_way_beside_a_joiner},
        {"nobody goes just as a shared stall ends", test_a_shared_stall_ends},
        {"the only complete copy is never taken out", test_only_complete_copy},
        {"a writer that applies nothing gives up", test_writer_in_the_way},
        {"a node that is taken out again stays out for longer", test_pauses_grow},
        {"a dead start is evicted once, if all others can forget it", test_eviction},
        {"a minority evicts nobody", test_no_eviction_by_a_minority},
        {"a split node is stopped, and keeps what it has written", test_split},
        {"a split is known before the view is recorded", test_split_before_the_record},
        {"a node that joined in an unrecorded view has not split off", test_unrecorded_join_is_no_split},
        {"a fork ends before its rebuild, whatever the leader's server does",
         test_fork_ends_before_its_rebuild},
        {"a view made by hand does not count without a leader", test_split_without_a_leader},
        {"a split node neither blocks a bootstrap nor is chosen", test_split_and_bootstrap},
        {"a lone donor is not killed as hung", test_donor_of_the_only_copy},
        {"the loss of a site", test_the_loss_of_a_site},
    };

    return run_policy_tests("policy: Galera, taking nodes out", tests, sizeof tests / sizeof tests[0]);
}
