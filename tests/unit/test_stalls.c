/* What keeps happening becomes a fault, what is planned or rare does not; and timeouts grow and shrink. */
#include "agent/api/check/lasting.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/relapse.h"
#include "agent/cluster/stalls.h"
#include "agent/cluster/verdict.h"
#include "tests/unit/policy_fixture.h"

#define SECOND_US UINT64_C(1000000)
#define TICK_MS 250u

static struct stalls *stalls;
static struct findings found;
static Mha__RebuildState rebuild;

static void pass_ms(unsigned ms)
{
    for (unsigned passed = 0; passed < ms; passed += TICK_MS) {
        later(TICK_MS * 1000);
        rebuild.done_ms_ago += rebuild.done_ms_ago ? TICK_MS : 0;
        stalls_track(stalls, &w.input);
    }
}

static void begin(void)
{
    all_well();
    mha__rebuild_state__init(&rebuild);
    w.report[B].rebuild = &rebuild;
    stalls_free(stalls);
    stalls = stalls_new();
    pass_ms(11000);
}

/* "node: problem" of the first finding; "": there is none. */
static const char *said(void)
{
    static char text[1024];

    findings_free(&found);
    stalls_find(stalls, &w.input, &found);
    text[0] = '\0';
    if (found.count)
        snprintf(text, sizeof text, "%s: %s", found.items[0]->node, found.items[0]->problem);
    return text;
}

static void commits_wait(unsigned ms)
{
    for (unsigned waited = TICK_MS; waited <= ms; waited += TICK_MS) {
        w.db[A].acknowledgement_wait_ms = waited;
        pass_ms(TICK_MS);
    }
    w.db[A].acknowledgement_wait_ms = 0;
}

static void test_commits_that_wait_again_and_again(void)
{
    begin();
    commits_wait(4000);
    commits_wait(4000);
    CU_ASSERT_STRING_EQUAL(said(), "");
    commits_wait(4000);
    CU_ASSERT_STRING_EQUAL(said(), "a: its commits keep waiting for other nodes: 3 times in 9 s");
    pass_ms(20000);
    CU_ASSERT_STRING_NOT_EQUAL(said(), "");
    pass_ms(10000);
    CU_ASSERT_STRING_EQUAL(said(), "");
}

static void test_rare_or_single_stalls_are_no_fault(void)
{
    begin();
    commits_wait(60000);
    CU_ASSERT_STRING_EQUAL(said(), "");
    begin();
    for (unsigned i = 0; i < 120; i++) {
        commits_wait(1000);
        pass_ms(14000);
        CU_ASSERT_STRING_EQUAL(said(), "");
    }
}

static void server_dies(bool begins)
{
    w.db[B].state = begins ? MHA__DB_STATE__DB_DOWN : MHA__DB_STATE__DB_UP;
}

static void server_is_late(bool begins)
{
    w.db[B].late_ms = begins ? 2500 : 0;
}

static void receiver_breaks_off(bool begins)
{
    w.db[B].receiving = !begins;
}

static void replica_is_dropped(bool begins)
{
    sync_is(begins ? 1 : 2, !begins);
}

static void leader_is_elected(bool begins)
{
    if (begins)
        w.raft.term++;
    else
        w.state.primary.epoch = w.db[B].source_epoch = w.raft.term;
}

static void repeat(void (*stall)(bool), unsigned times, unsigned every_ms)
{
    for (unsigned i = 0; i < times; i++) {
        stall(true);
        pass_ms(TICK_MS);
        stall(false);
        pass_ms(every_ms - TICK_MS);
    }
}

static const struct {
    void (*stall)(bool);
    const char *words;
} kinds[] = {
    {server_dies, "b: it keeps failing and recovering: 4 times in 181 s, most recently: database down"},
    {server_is_late, "b: its server keeps responding late: 4 times in 181 s"},
    {receiver_breaks_off, "b: its replication keeps breaking off: 4 times in 181 s"},
    {replica_is_dropped, "b: it keeps falling out of sync: 4 times in 181 s"},
    {leader_is_elected, "a: the cluster keeps losing its primary or its leader: 4 times in 181 s"},
};

static void test_each_kind_adds_up(void)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        begin();
        repeat(kinds[i].stall, 3, 60000);
        CU_ASSERT_STRING_EQUAL(said(), "");
        repeat(kinds[i].stall, 1, 60000);
        CU_ASSERT_STRING_EQUAL(said(), kinds[i].words);
        pass_ms(61000);
        CU_ASSERT_STRING_EQUAL(said(), "");
    }
}

static void test_planned_work_does_not_count(void)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        begin();
        for (unsigned k = 1; k < 10; k++) {
            w.state.switchover.id = k % 2;
            w.report[A].leaving = !(k % 2);
            pass_ms(TICK_MS);
            w.state.switchover.id = w.report[A].leaving = 0;
            repeat(kinds[i].stall, 1, 15000);
            CU_ASSERT_STRING_EQUAL(said(), "");
        }
    }
}

static void leader_is_not_heard(bool begins)
{
    w.raft.leader = begins ? 0 : A;
}

static void test_a_member_that_misses_the_leader_does_not_blame_it(void)
{
    begin();
    repeat(leader_is_not_heard, 8, 5000);
    CU_ASSERT_STRING_EQUAL(said(), "");
}

static void test_a_fault_that_flickers_is_one_episode(void)
{
    begin();
    for (unsigned i = 0; i < 20; i++) {
        server_dies(true);
        pass_ms(4000);
        server_dies(false);
        pass_ms(TICK_MS);
    }
    CU_ASSERT_STRING_EQUAL(said(), "");
}

static void test_it_is_shown_while_the_server_is_down(void)
{
    static struct verdict verdict;
    struct lasting lasting = {0};

    begin();
    repeat(server_dies, 4, 5000);
    server_dies(true);
    said();
    lasting_take(&lasting, &found, w.input.now_us);
    verdict_make(&w.input, &(struct verdict_findings){lasting.shown_count, lasting.shown}, 0, &verdict);
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.health[B - 1].text, "database down; stalls: it keeps failing"));
    CU_ASSERT_PTR_NOT_NULL(strstr(verdict.promises_broken, "b: stalls: "));
    lasting_free(&lasting);
}

static void test_a_finding_that_comes_and_goes(void)
{
    for (unsigned excused = 0; excused < 2; excused++) {
        struct lasting lasting = {.excused = excused};
        struct findings none = {0}, round = {0};
        uint64_t now_us = NOW_US;

        finding_add(&round, FOUND(FINDING_VERSION, .node = "b"), "", "old");
        for (unsigned i = 1; i <= 4; i++) {
            lasting_take(&lasting, &round, now_us += 4 * SECOND_US);
            lasting_take(&lasting, &none, now_us += 4 * SECOND_US);
            CU_ASSERT_EQUAL_FATAL(lasting.shown_count, i == 4 && !excused);
        }
        if (!excused)
            CU_ASSERT_STRING_EQUAL(lasting.shown[0]->problem, "old (this comes and goes: 4 times in 25 s)");
        lasting_drop_others(&lasting, &none, now_us);
        lasting_take(&lasting, &none, now_us += SECOND_US);
        CU_ASSERT_EQUAL(lasting.shown_count, 0);
        lasting_take(&lasting, &round, now_us += SECOND_US);
        CU_ASSERT_EQUAL(lasting.shown_count, !excused);
        lasting_take(&lasting, &none, now_us += 31 * SECOND_US);
        CU_ASSERT_EQUAL(lasting.shown_count, 0);
        lasting_take(&lasting, &none, now_us + 300 * SECOND_US);
        CU_ASSERT_EQUAL(lasting.known.count, 0);
        findings_free(&round);
        lasting_free(&lasting);
    }
}

/* ---- timeouts ---- */

static unsigned after_a_hang(uint64_t id, unsigned silent_ms)
{
    w.db[id].state = MHA__DB_STATE__DB_HUNG;
    w.db[id].silent_ms = silent_ms;
    pass_ms(1000);
    w.db[id].state = MHA__DB_STATE__DB_UP;
    pass_ms(10000);
    return stalls_probe_factor(stalls, w.input.now_us);
}

static void test_the_probes_timeout_grows_and_shrinks(void)
{
    static const unsigned factors[] = {1, 2, 4, 8, 8};

    begin();
    for (unsigned i = 0; i < 5; i++) {
        CU_ASSERT_EQUAL(after_a_hang(B, 2001), 1); /* a replica's is no reason to wait for the primary */
        CU_ASSERT_EQUAL(after_a_hang(A, 1001), 1); /* nor is a standstill */
    }
    for (unsigned i = 0; i < 5; i++)
        CU_ASSERT_EQUAL(after_a_hang(A, 2001), factors[i]);
    w.db[A].late_ms = 3000;
    pass_ms(900000);
    w.db[A].late_ms = 0;
    for (unsigned factor = 8; factor; factor /= 2) {
        CU_ASSERT_EQUAL(stalls_probe_factor(stalls, w.input.now_us), factor);
        pass_ms(300000);
    }
    CU_ASSERT_EQUAL(after_a_hang(A, 2001), 1);
}

/* How long the leader leaves a stronger rule in force that B never confirms. */
static unsigned raise_lasts_ms(unsigned commits_wait_ms)
{
    unsigned ms = 0;

    w.db[A].acks = 0;
    w.db[A].acknowledgement_wait_ms = 0;
    w.db[A].executed = (char *)"0-1-10";
    do {
        later(TICK_MS * 1000);
        decide();
    } while (w.out.order.op != DB_OP_SET_COMMIT_RULE && (ms += TICK_MS) < 60000);
    w.db[A].acks = w.out.order.acks;
    w.db[A].acknowledgement_wait_ms = commits_wait_ms;
    w.db[A].executed = (char *)"0-1-11";
    ms = 0;
    do {
        later(TICK_MS * 1000);
        decide();
    } while (w.out.order.op != DB_OP_SET_COMMIT_RULE && (ms += TICK_MS) < 60000);
    return ms;
}

static void test_a_stronger_rule_gets_longer(void)
{
    static const unsigned seconds[] = {2, 2, 4, 8, 16, 16};

    all_well();
    sync_is(1, 0);
    for (unsigned i = 0; i < 6; i++)
        CU_ASSERT_EQUAL(raise_lasts_ms(0) / 1000, seconds[i]);
    CU_ASSERT_EQUAL(raise_lasts_ms(2000) / 1000, 2);
    later(3 * (uint64_t)BACKOFF_FORGOTTEN_US);
    CU_ASSERT_EQUAL(raise_lasts_ms(0) / 1000, 2);
}

/* ---- rebuilds ---- */

static void b_is_rebuilt(void)
{
    replica_of_a(B);
    rebuild.done_ms_ago = 1;
    pass_ms(1000);
    w.state.exclusion_count = 0;
}

static void b_diverges(void)
{
    sync_is(1, 0);
    usable(&w.db[B], 102);
    w.db[B].executed = w.db[B].received = (char *)"0-2-11";
}

static void test_a_rebuild_that_does_not_help(void)
{
    begin();
    b_diverges();
    pass_ms(20000);
    CU_ASSERT_STRING_EQUAL(said(), "");
    b_is_rebuilt();
    pass_ms(20000);
    b_diverges();
    pass_ms(6000);
    CU_ASSERT_STRING_EQUAL(said(), "b: no rebuild will help until the cause is removed: 26 s after a rebuild "
                                   "it needed another: it had errant transactions");
    b_is_rebuilt();
    CU_ASSERT_STRING_EQUAL(said(), "");
    b_diverges();
    w.state.exclusions[w.state.exclusion_count++] = (struct cluster_exclusion){.id = 9, .node = B};
    pass_ms(TICK_MS);
    CU_ASSERT_STRING_NOT_EQUAL(said(), "");
    b_is_rebuilt();
    CU_ASSERT_STRING_NOT_EQUAL(said(), "");
    pass_ms(30000);
    CU_ASSERT_STRING_EQUAL(said(), "");
}

static void test_a_new_cause_is_no_relapse(void)
{
    for (unsigned failover = 0; failover < 2; failover++) {
        begin();
        b_is_rebuilt();
        if (failover)
            w.report[A].term = w.report[B].term = w.state.primary.epoch = ++w.raft.term;
        else
            pass_ms(RELAPSE_US / 1000);
        b_diverges();
        pass_ms(20000);
        CU_ASSERT_EQUAL(policy_needs_rebuild(&w.input, &w.nodes[B - 1]), NEED_DIVERGED);
        CU_ASSERT_STRING_EQUAL(said(), "");
    }
}

static void test_an_operators_second_rebuild_is_no_relapse(void)
{
    begin();
    b_is_rebuilt();
    sync_is(1, 0);
    w.state.exclusions[w.state.exclusion_count++] =
        (struct cluster_exclusion){.id = 9, .node = B, .by_operator = true};
    w.report[B].rebuild_unfinished = true;
    pass_ms(20000);
    CU_ASSERT_STRING_EQUAL(said(), "");
}

static void test_rebuilds_that_keep_failing(void)
{
    begin();
    b_diverges();
    rebuild.failed = (char *)"no space";
    rebuild.failures = 2;
    CU_ASSERT_STRING_EQUAL(said(), "");
    rebuild.failures = 3;
    CU_ASSERT_PTR_NOT_NULL(strstr(said(), "3 in a row have failed: no space"));
    replica_of_a(B);
    CU_ASSERT_STRING_EQUAL(said(), "");
    findings_free(&found);
    stalls_free(stalls);
    stalls = NULL;
}

static void test_a_replica_that_has_diverged_and_one_that_has_not(void)
{
    all_well();
    sync_is(1, 0);
    CU_ASSERT_EQUAL(policy_mode(&w.input)->node_health(&w.input, &w.nodes[B - 1]).cause, HEALTH_OK);
    b_diverges();
    CU_ASSERT_EQUAL(policy_mode(&w.input)->node_health(&w.input, &w.nodes[B - 1]).cause,
                    HEALTH_NOT_REPLICATING);
    seen_from_b();
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_PTR_NOT_NULL(strstr(w.out.waiting_for, "mhactl rebuild"));
    usable(&w.db[B], 102);
    mha__db_observation__init(&w.db[A]);
    w.db[A].state = MHA__DB_STATE__DB_DOWN;
    decide();
    CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "waiting until the database of a is up");
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"commits that wait again and again", test_commits_that_wait_again_and_again},
        {"rare or single stalls are no fault", test_rare_or_single_stalls_are_no_fault},
        {"each kind adds up", test_each_kind_adds_up},
        {"planned work does not count", test_planned_work_does_not_count},
        {"a member that misses the leader does not blame it",
         test_a_member_that_misses_the_leader_does_not_blame_it},
        {"a fault that flickers is one episode", test_a_fault_that_flickers_is_one_episode},
        {"it is shown while the server is down", test_it_is_shown_while_the_server_is_down},
        {"a finding that comes and goes", test_a_finding_that_comes_and_goes},
        {"the probe's timeout grows and shrinks", test_the_probes_timeout_grows_and_shrinks},
        {"a stronger rule gets longer", test_a_stronger_rule_gets_longer},
        {"a rebuild that does not help", test_a_rebuild_that_does_not_help},
        {"a new cause is no relapse", test_a_new_cause_is_no_relapse},
        {"an operator's second rebuild is no relapse", test_an_operators_second_rebuild_is_no_relapse},
        {"rebuilds that keep failing", test_rebuilds_that_keep_failing},
        {"a replica that has diverged, and one that has not",
         test_a_replica_that_has_diverged_and_one_that_has_not},
    };

    return run_policy_tests("stalls", tests, sizeof tests / sizeof tests[0]);
}
