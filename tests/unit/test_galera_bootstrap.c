/* Galera's policy: which node starts a component. */
#include "tests/unit/galera_fixture.h"

/* ---- the bootstrap rule ---- */

static void test_a_running_node_may_leave(void)
{
    a_serves("abc");
    w.db[A].acknowledgers_known = false;
    w.db[B].source = (char *)"galera";
    CU_ASSERT(policy_may_leave(&w.input, B, why, sizeof why));
}

static void test_no_restore_beside_unmanaged(void)
{
    struct cluster_command command;

    a_serves("abc");
    CU_ASSERT(policy_request_restore(&w.input, B, false, false, &command, why, sizeof why));
    RECORD.unmanaged = 1;
    CU_ASSERT(!policy_request_restore(&w.input, B, false, true, &command, why, sizeof why));
    all_stopped("abc");
    RECORD.unmanaged = 1;
    CU_ASSERT(!policy_request_restore(&w.input, B, true, false, &command, why, sizeof why));
    CU_ASSERT(policy_request_restore(&w.input, B, true, true, &command, why, sizeof why));
}

static void test_health_names_what_blocks_a_recovery(void)
{
    all_stopped("abc");
    servers[B].phase = MHA__GALERA_PHASE__GALERA_RECOVERING;
    servers[B].error = (char *)"another server is using it";
    CU_ASSERT(strstr(galera_health(&w.input, &w.nodes[B - 1]).text, servers[B].error) != NULL);
}

static void test_a_joiner_adds_no_redundancy(void)
{
    a_serves("abc");
    servers[A].cluster_size = 3;
    CU_ASSERT_PTR_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[A - 1])));
    waits_at(C, OURS, SEQNO);
    servers[C].phase = MHA__GALERA_PHASE__GALERA_STARTING;
    CU_ASSERT_PTR_NOT_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[A - 1])));
    CU_ASSERT_PTR_NOT_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[B - 1])));
    CU_ASSERT_PTR_NULL(galera_stops_without(&w.input, node_set_of(&w.input, &w.nodes[C - 1])));
}

static void test_a_long_ist_is_left_alone(void)
{
    a_serves("ab");
    servers[B].primary = servers[B].ready = false;
    servers[B].local_state = WSREP_JOINING;
    CU_ASSERT_STRING_EQUAL(galera_health(&w.input, &w.nodes[B - 1]).text,
                           "joining Galera's Primary component");
    CU_ASSERT(!orders(C, MHA__GALERA_ACTION__GALERA_JOIN));
    turn_of(B);
    CU_ASSERT_EQUAL(w.tracker.galera.outside_us, 0);
    saw_view(A, VIEW_SEQNO, "a");
    turn_of(B);
    CU_ASSERT_NOT_EQUAL(w.tracker.galera.outside_us, 0);
}

static void test_highest(void)
{
    all_stopped("abc");
    CU_ASSERT_EQUAL(chosen(), A);
    servers[C].seqno++;
    CU_ASSERT_FALSE(proposes(A, COMMAND_GALERA));
    CU_ASSERT_EQUAL(w.out.transfer_to, C);
}

static void test_recorded_view(void)
{
    all_stopped("ab");
    is_gone(C);
    CU_ASSERT_EQUAL(chosen(), A);
    w.report[B].term--;
    CU_ASSERT(none_is_chosen("position of b"));
    is_gone(B);
    CU_ASSERT(none_is_chosen("b (unreachable)"));
}

static void test_later_view(void)
{
    all_stopped("ab");
    is_gone(C);
    saw_view(B, VIEW_SEQNO - 1, "abc");
    CU_ASSERT_EQUAL(chosen(), A);
    saw_view(B, VIEW_SEQNO + 1, "abc");
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_keeper(void)
{
    all_stopped("ab");
    RECORD.keeper = C;
    servers[C].seqno++;
    w.report[C].leaving = true;
    CU_ASSERT(none_is_chosen("c has the last writes"));
    waits_at(C, "", 0);
    CU_ASSERT(none_is_chosen("it has no data"));
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
    RECORD.keeper = D;
    CU_ASSERT(none_is_chosen("no longer a member"));
}

static void test_several_writers(void)
{
    a_serves("ab");
    servers[B].several_writers = true;
    commits(A, COMMAND_GALERA);
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO);
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_old_disks(void)
{
    all_stopped("abc");
    RECORD.seqno = SEQNO + 1;
    CU_ASSERT(none_is_chosen("had reached seqno 21"));
}

static void test_only_a_rebuilt_node_has_the_view(void)
{
    all_stopped("b");
    RECORD.seqno = servers[B].seqno = SEQNO + 1;
    is_to_be_rebuilt(B);
    CU_ASSERT(none_is_chosen("run: mhactl rebuild --node b --cancel") && !strstr(why, "failover"));
    servers[B].seqno = SEQNO;
    CU_ASSERT(none_is_chosen("mhactl failover --to") && !strstr(why, "--cancel"));
    servers[B].seqno = SEQNO + 1;
    w.state.exclusion_count = 0;
    CU_ASSERT_EQUAL(chosen(), B);
}

static void test_lazy_commits(void)
{
    a_serves("ab");
    servers[A].lazy_commits = true;
    commits(A, COMMAND_GALERA);
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO);
    CU_ASSERT(none_is_chosen("not synced to disk"));
    servers[B].clean = true;
    CU_ASSERT_EQUAL(chosen(), A);
    servers[A].seqno++;
    CU_ASSERT(none_is_chosen("not synced to disk"));
}

static void test_unmanaged(void)
{
    all_stopped("abc");
    saw_view(B, VIEW_SEQNO + 1, "abcx");
    CU_ASSERT(none_is_chosen("1 server without an agent"));
    CU_ASSERT_FALSE(may_force(A, false));
    CU_ASSERT_FALSE(joins(A));
    later(3 * E_US);
    w.input.settings.rejoin_auto = true;
    CU_ASSERT(joins(A) && !ORDER.peers[0] && ORDER.keep_data);
    servers[A].unsafe = true;
    CU_ASSERT_FALSE(joins(A));
}

static void test_bootstrap(void)
{
    all_stopped("abc");
    CU_ASSERT_FALSE(bootstraps(A));
    applied();
    CU_ASSERT(bootstraps(A) && ORDER.seqno == SEQNO && !ORDER.afresh);
    w.raft.lease_until_us = NOW_US;
    CU_ASSERT_FALSE(bootstraps(A));
    later(1);
    w.raft.term = ++w.report[A].term;
    CU_ASSERT_FALSE(bootstraps(A));
}

static void test_bootstrap_stays(void)
{
    all_stopped("b");
    RECORD.keeper = B;
    RECORD.bootstrap_term = TERM - 1;
    CU_ASSERT_EQUAL(chosen(), B);
    servers[B].failed_starts = 3;
    CU_ASSERT_EQUAL(chosen(), A);
}

static void test_force(void)
{
    all_stopped("abc");
    w.state.primary.node = RECORD.keeper = C;
    is_gone(C);
    CU_ASSERT_FALSE(may_force(A, false));
    CU_ASSERT(may_force(A, true));
    is_synced(B, "b");
    CU_ASSERT_FALSE(may_force(A, true));
}

static void test_force_ends_rebuilds(void)
{
    all_stopped("abc");
    is_to_be_rebuilt(C);
    CU_ASSERT(may_force(A, false));
    applied();
    commits(A, COMMAND_EXCLUSION_END);
    CU_ASSERT(proposes(A, COMMAND_GALERA));
}

static void test_the_last_node_is_to_be_rebuilt(void)
{
    all_stopped("abc");
    w.state.primary.node = w.state.sync.members[0].node = RECORD.keeper = B;
    is_gone(B);
    is_gone(C);
    is_synced(A, "ax");
    saw_view(A, ++servers[A].seqno, "ax");
    is_to_be_rebuilt(A);
    commits(A, COMMAND_GALERA);
    turn_of(A);
    CU_ASSERT(!w.out.propose && strstr(w.out.waiting_for, "run: mhactl rebuild --node a --cancel"));
    w.state.exclusion_count = 0;
    CU_ASSERT(proposes(A, COMMAND_PROMOTE));
}

static void test_force_outlasts_its_request(void)
{
    all_stopped("abc");
    w.state.primary.node = RECORD.keeper = B;
    servers[B].seqno++;
    CU_ASSERT_PTR_NULL(doubt_record_add(&w.state.doubts, &(struct doubt){.node = A, .reason = "odd"}));
    CU_ASSERT_FATAL(may_force(A, true));
    applied();
    commits(A, COMMAND_GALERA);
    servers[A].phase = MHA__GALERA_PHASE__GALERA_STOPPED;
    turn_of(A);
    later(5 * w.input.settings.election_us);
    commits(A, COMMAND_FORCE_END);
    CU_ASSERT(strstr(w.state.last_request_outcome, "failed: a may yet become the primary") != NULL);

    waits_at(A, OURS, SEQNO);
    RECORD.bootstrap_term--; /* it returns in a later term */
    commits(A, COMMAND_GALERA);
    is_synced(A, "a");
    saw_view(A, ++servers[A].seqno, "a");
    commits(A, COMMAND_GALERA);
    commits(A, COMMAND_PROMOTE);
    CU_ASSERT_EQUAL(w.out.command.change, MHA__CHANGE_KIND__CHANGE_FORCED);
    w.db[A].written_epoch = TERM;
    w.db[A].written_epoch_position = (char *)"1-1-20";
    commits(A, COMMAND_OPENED);
    policy_promotion_reason(&w.input, &w.out.command);
    CU_ASSERT_EQUAL(w.out.command.change, MHA__CHANGE_KIND__CHANGE_RESTART);
}

/* ---- forks ---- */

static void test_forks_stay(void)
{
    all_stopped("ab");
    has_fork(C, 5, true);
    commits(A, COMMAND_GALERA);
    CU_ASSERT(RECORD.forks[0].seqno == SEQNO && !RECORD.forks[0].forced);
    CU_ASSERT(RECORD.forks[1].seqno == 5 && RECORD.forks[1].forced);
}

static void test_forked_component(void)
{
    all_stopped("ab");
    has_fork(C, 5, false);
    is_synced(C, "c");
    CU_ASSERT_FALSE(galera_has_component(&w.input));
    CU_ASSERT(stops(C));
}

static void test_old_component(void)
{
    all_stopped("a");
    RECORD.keeper = C;
    is_synced(A, "a");
    CU_ASSERT(proposes(A, COMMAND_PROMOTE));
    servers[C].seqno++;
    CU_ASSERT_FALSE(proposes(A, COMMAND_PROMOTE));
    is_gone(C);
    w.db[A].written_epoch--;
    CU_ASSERT_FALSE(proposes(A, COMMAND_PROMOTE));
}

static void test_unordered_bootstrap(void)
{
    all_stopped("abc");
    RECORD.keeper = C;
    RECORD.conf_id = 3;
    is_gone(C);
    is_synced(A, "a");
    saw_view(A, ++servers[A].seqno, "a");
    servers[A].id = servers[A].view->members[0]->id = (char *)"id";
    servers[A].cluster_size = 1;
    servers[A].view->conf_id = 4;
    CU_ASSERT_FALSE(galera_has_split(&w.input, &w.nodes[A - 1]));
    servers[A].view->conf_id = 1;
    CU_ASSERT(galera_has_split(&w.input, &w.nodes[A - 1]));
    RECORD.keeper = A;
    CU_ASSERT_FALSE(galera_has_split(&w.input, &w.nodes[A - 1]));
}

static void test_epoch_record(void)
{
    a_serves("abc");
    is_synced(A, "abc");
    w.state.primary.opened = false;
    w.db[A].written_epoch--;
    CU_ASSERT(!proposes(A, COMMAND_OPENED) && w.out.order.op == DB_OP_PROMOTE);
    w.db[A].written_epoch++;
    w.db[A].written_epoch_position = (char *)"1-1-20";
    CU_ASSERT(proposes(A, COMMAND_OPENED) && w.out.order.op == DB_OP_NONE);
}

/* ---- the first start ---- */

static void test_first_start(void)
{
    never_started();
    CU_ASSERT_EQUAL(chosen(), A);
    servers[B].has_data = true;
    CU_ASSERT_EQUAL(chosen(), B);
    servers[C].has_data = true;
    CU_ASSERT(none_is_chosen("both b and c have data"));
    waits_at(C, OURS, SEQNO);
    CU_ASSERT(none_is_chosen("mhactl init --primary c"));
    is_gone(C);
    CU_ASSERT(none_is_chosen("c (unreachable)"));
}

static void test_init(void)
{
    never_started();
    waits_at(A, OURS, SEQNO);
    waits_at(B, OURS, SEQNO + 1);
    CU_ASSERT(may_init(B, false));
    CU_ASSERT_FALSE(may_init(A, false));
    CU_ASSERT(may_init(A, true));
    applied();
    commits(A, COMMAND_GALERA);
    CU_ASSERT(bootstraps(A) && !ORDER.afresh);
    CU_ASSERT(galera_is_rebuilt_unasked(&w.input, &w.nodes[B - 1]));
}

static void test_takeover(void)
{
    never_started();
    is_synced(A, "ax");
    w.db[A].open = w.db[A].foreign = true;
    commits(A, COMMAND_GALERA);
    CU_ASSERT(RECORD.unmanaged == 1 && RECORD.keeper == A && !RECORD.bootstrap_term);
    CU_ASSERT(proposes(A, COMMAND_PROMOTE) && w.out.order.op == DB_OP_NONE);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a running node may leave the group", test_a_running_node_may_leave},
        {"no restore beside a server without an agent", test_no_restore_beside_unmanaged},
        {"the health names what blocks a recovery", test_health_names_what_blocks_a_recovery},
        {"a joiner adds no redundancy", test_a_joiner_adds_no_redundancy},
        {"a long IST is left alone", test_a_long_ist_is_left_alone},
        {"the highest position gets the leadership", test_highest},
        {"the members of the recorded view are heard in this term", test_recorded_view},
        {"so are those of a later view", test_later_view},
        {"the keeper is heard, and has its data", test_keeper},
        {"with several writers all are heard", test_several_writers},
        {"disks from before the recorded view do not do", test_old_disks},
        {"a node that is to be rebuilt, and alone has the recorded view, is named",
         test_only_a_rebuilt_node_has_the_view},
        {"lazy commits need a clean stop at the highest position", test_lazy_commits},
        {"a server without an agent is joined, and prevents a bootstrap", test_unmanaged},
        {"a bootstrap is committed first, and holds for one lease", test_bootstrap},
        {"a bootstrap stays with its node, unless that keeps failing", test_bootstrap_stays},
        {"a forced bootstrap needs a fence, and no Primary component", test_force},
        {"a forced bootstrap ends all rebuilds first", test_force_ends_rebuilds},
        {"the last synced node, if it is to be rebuilt, names the way out",
         test_the_last_node_is_to_be_rebuilt},
        {"a forced bootstrap that outlasts its request is recorded as forced",
         test_force_outlasts_its_request},
        {"a fork outlives later bootstraps", test_forks_stay},
        {"a component of forked nodes does not count, and is stopped", test_forked_component},
        {"a component that was bootstrapped by hand from old data gets no writer", test_old_component},
        {"nor does one that lacks the last writer", test_unordered_bootstrap},
        {"the keeper changes only after the epoch record", test_epoch_record},
        {"the first start is automatic only if nothing can be lost", test_first_start},
        {"init discards nothing unasked", test_init},
        {"a running cluster is taken over while it is open", test_takeover},
    };

    return run_policy_tests("policy: Galera, bootstrap", tests, sizeof tests / sizeof tests[0]);
}
