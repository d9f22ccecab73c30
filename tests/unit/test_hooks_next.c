/* What hooks are told next, by what they were told last and what the agent says now. */
#include <unistd.h>

#include "hooks/next.h"
#include "tests/unit/gate_fixture.h"

static struct hook_told told;
static struct next_wait waiting;
static struct next next;

/* `ms` after the beginning; the agent has just spoken. */
static enum hook_kind schedule_check(unsigned ms)
{
    view.now_us = view.heard_us = NOW_US + ms * 1000;
    next = next_decide(&told, &waiting, &view);
    return next.kind;
}

static void expect(unsigned ms, enum hook_kind kind, uint64_t epoch)
{
    CU_ASSERT_EQUAL(schedule_check(ms), kind);
    if (next.kind != kind)
        fprintf(stderr, "at %u ms: \"%s\" instead of \"%s\"\n", ms, hook_names[next.kind], hook_names[kind]);
    CU_ASSERT_EQUAL(next.epoch, epoch);
    if (kind)
        next_done(&told, &next);
}

/* A node that has run its hooks for long, under db1 as the primary of epoch 7. */
static void begin_beside(unsigned on)
{
    stand_beside(on);
    told = (struct hook_told){0};
    waiting = (struct next_wait){0};
    CU_ASSERT_TRUE(next_begin(&told, &view));
    CU_ASSERT_FALSE(next_begin(&told, &view));
    expect(0, HOOK_NONE, 0);
}

static void close_db1(Mha__DbState state)
{
    it.database[0].state = state;
    it.database[0].open = false;
    it.node[0].role = s("closed");
    if (it.node[0].self)
        it.status.primary_until_us = 0;
}

static void lead(unsigned on)
{
    it.node[0].leader = on == 0;
    it.node[1].leader = on == 1;
}

static void promote_db2(Mha__ChangeKind kind, bool complete)
{
    add_history(&it);
    it.change[2].kind = kind;
    it.change[2].from = DB1;
    it.change[2].to = DB2;
    it.change[2].complete = complete;
    it.primary.node = DB2;
    it.primary.epoch = 8;
    it.database[1].open = true;
    it.database[1].receiving = it.database[1].applying = false;
    it.node[1].role = s("primary");
    if (it.node[1].self)
        it.status.primary_until_us = NOW_US + 60000000;
}

static void ask_for_switchover(void)
{
    it.switchover.id = 9;
    it.switchover.from = DB1;
    it.switchover.to = DB2;
}

static void a_switchover_on_the_old_primary(void)
{
    begin_beside(0);
    ask_for_switchover();
    close_db1(MHA__DB_STATE__DB_UP);
    expect(1000, HOOK_NONE, 0);
    expect(20000, HOOK_NONE, 0); /* it is on its way, and nobody is fenced */
    promote_db2(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, false);
    expect(20010, HOOK_DEMOTED, 8);
    it.switchover.id = 0;
    expect(60000, HOOK_NONE, 0);
}

static void a_switchover_that_was_given_up(void)
{
    begin_beside(0);
    ask_for_switchover();
    close_db1(MHA__DB_STATE__DB_UP);
    expect(1000, HOOK_NONE, 0);
    stand_beside(0);
    it.status.primary_until_us = NOW_US + 60000000;
    expect(2000, HOOK_NONE, 0);
}

static void a_switchover_on_the_new_primary(void)
{
    begin_beside(1);
    ask_for_switchover();
    close_db1(MHA__DB_STATE__DB_UP);
    lead(1);
    expect(100, HOOK_NONE, 0);
    promote_db2(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, false);
    expect(110, HOOK_NONE, 0); /* how long it took is not known yet */
    CU_ASSERT_EQUAL(next.again_us, NOW_US + 110000 + NEXT_ANNOUNCED_US);
    it.change[2].complete = true;
    expect(120, HOOK_PROMOTED, 8);
    expect(60000 - 1, HOOK_NONE, 0);
}

static void a_promotion_that_is_never_announced(void)
{
    begin_beside(1);
    ask_for_switchover();
    promote_db2(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, false);
    expect(100, HOOK_NONE, 0);
    expect(1099, HOOK_NONE, 0);
    expect(1100, HOOK_PROMOTED, 8);
}

static void a_killed_database(void)
{
    begin_beside(0);
    close_db1(MHA__DB_STATE__DB_DOWN);
    expect(10, HOOK_NONE, 0);
    promote_db2(MHA__CHANGE_KIND__CHANGE_FAILOVER, false);
    expect(100, HOOK_DEMOTED, 8); /* the other one was quick */

    begin_beside(1);
    close_db1(MHA__DB_STATE__DB_DOWN);
    lead(1);
    expect(10, HOOK_FAILOVER_BEGUN, 7);
    expect(20, HOOK_NONE, 0);
    promote_db2(MHA__CHANGE_KIND__CHANGE_FAILOVER, true);
    expect(30, HOOK_PROMOTED, 8);
}

/* All was over before the next snapshot came. */
static void a_failover_that_nobody_saw_begin(void)
{
    begin_beside(1);
    promote_db2(MHA__CHANGE_KIND__CHANGE_FAILOVER, true);
    expect(30, HOOK_FAILOVER_BEGUN, 7);
    expect(30, HOOK_PROMOTED, 8);
    expect(40, HOOK_NONE, 0);
}

static void a_node_without_a_successor(void)
{
    begin_beside(0);
    close_db1(MHA__DB_STATE__DB_UP);
    lead(2);
    it.status.has_quorum = false;
    expect(10, HOOK_NONE, 0);
    CU_ASSERT_EQUAL(next.again_us, NOW_US + 10000 + NEXT_FENCED_US);
    expect(510, HOOK_FENCED, 7);
    expect(5000, HOOK_NONE, 0);
    promote_db2(MHA__CHANGE_KIND__CHANGE_FAILOVER, true);
    expect(6000, HOOK_DEMOTED, 8);

    /* or it is opened again itself */
    begin_beside(0);
    close_db1(MHA__DB_STATE__DB_DOWN);
    expect(0, HOOK_NONE, 0);
    expect(500, HOOK_FENCED, 7);
    stand_beside(0);
    add_history(&it);
    it.change[2].complete = true;
    it.primary.epoch = 8;
    it.status.primary_until_us = NOW_US + 60000000;
    expect(3000, HOOK_PROMOTED, 8);
}

/* Its agent hangs: what it said last ends by itself. */
static void a_silent_agent(void)
{
    begin_beside(0);
    CU_ASSERT_EQUAL(next.again_us, NOW_US + 1000000);
    view.now_us = NOW_US + 900000;
    it.database[0].open = false; /* its database is being started again, and the right stays */
    next = next_decide(&told, &waiting, &view);
    CU_ASSERT_EQUAL(next.kind, HOOK_NONE);
    CU_ASSERT_EQUAL(next.again_us, NOW_US + 1000000);

    /* this program has stood still, too: the agent gets time to say more */
    view.now_us = NOW_US + 5000000;
    next = next_decide(&told, &waiting, &view);
    CU_ASSERT_EQUAL(next.kind, HOOK_NONE);
    CU_ASSERT_EQUAL(next.again_us, NOW_US + 5000000 + NEXT_FENCED_US);
    view.now_us = next.again_us;
    CU_ASSERT_EQUAL(next_decide(&told, &waiting, &view).kind, HOOK_FENCED);
}

static void a_failover_that_fails(void)
{
    begin_beside(1);
    make_unreachable(&it, 0, 1000);
    lead(1);
    it.node[1].promotable = false;
    expect(100, HOOK_NONE, 0);
    expect(10099, HOOK_NONE, 0);
    expect(10100, HOOK_FAILOVER_FAILED, 7);
    expect(60000, HOOK_NONE, 0); /* once */
    it.node[1].promotable = true;
    expect(60010, HOOK_FAILOVER_BEGUN, 7);
}

static void a_pause(void)
{
    begin_beside(1);
    close_db1(MHA__DB_STATE__DB_DOWN);
    lead(1);
    it.pause.id = 4;
    expect(100, HOOK_NONE, 0);
    expect(20000, HOOK_NONE, 0);
}

/* The program was away, or busy with a slow hook. */
static void what_is_over_is_not_told(void)
{
    begin_beside(0);
    close_db1(MHA__DB_STATE__DB_UP);
    promote_db2(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, true);
    it.change[2].epoch = it.primary.epoch = 12; /* it has come and gone in between */
    expect(100, HOOK_DEMOTED, 12);
    /* an agent that has just started still reads what had been agreed on by epoch 7 */
    stand_beside(0);
    expect(200, HOOK_NONE, 0);
    /* another cluster, or a new member of this one */
    it.node[0].id = it.primary.node = 0x3333;
    CU_ASSERT_TRUE(next_begin(&told, &view));
    expect(300, HOOK_NONE, 0);
    CU_ASSERT_EQUAL(told.epoch, 7);
}

/* The host loses its power while the programs run: some of them may have done their work. */
static void a_role_that_was_told_in_part(void)
{
    begin_beside(1);
    promote_db2(MHA__CHANGE_KIND__CHANGE_SWITCHOVER, true);
    CU_ASSERT_EQUAL(schedule_check(100), HOOK_PROMOTED);
    next_begun(&told, &next);
    CU_ASSERT_EQUAL(schedule_check(200), HOOK_PROMOTED); /* again, while it is so */
    it.database[1].open = false;
    it.status.primary_until_us = 0;
    expect(300, HOOK_NONE, 0);
    CU_ASSERT_EQUAL(schedule_check(800), HOOK_FENCED);
    CU_ASSERT_EQUAL(next.epoch, 8);
    stand_beside(1);
    it.primary.epoch = 9;
    expect(900, HOOK_DEMOTED, 9);

    /* fenced in part, and open again in the same epoch */
    begin_beside(0);
    close_db1(MHA__DB_STATE__DB_UP);
    expect(0, HOOK_NONE, 0);
    CU_ASSERT_EQUAL(schedule_check(500), HOOK_FENCED);
    next_begun(&told, &next);
    CU_ASSERT_EQUAL(schedule_check(550), HOOK_FENCED);
    stand_beside(0);
    expect(600, HOOK_PROMOTED, 7);
}

static void what_is_remembered(void)
{
    char path[] = "/tmp/mha-test-hooks-XXXXXX";
    struct hook_state state = {.told = {.member = 0x1111,
                                        .role = HOOK_FENCED,
                                        .epoch = 7,
                                        .begun = 6,
                                        .failed = 5,
                                        .count = 12}},
                      read;
    int fd = mkstemp(path);

    CU_ASSERT_FATAL(fd >= 0);
    close(fd);
    CU_ASSERT_FALSE(hook_state_read(path, &read)); /* empty, as after a crash of the machine */
    CU_ASSERT_EQUAL(read.told.member, 0);
    state.counts.runs[HOOK_PROMOTED] = 3;
    state.counts.failures[HOOK_FAILOVER_FAILED] = 1;
    CU_ASSERT_TRUE(hook_state_write(path, &state));
    CU_ASSERT_TRUE(hook_state_read(path, &read));
    CU_ASSERT_EQUAL(memcmp(&read, &state, sizeof state), 0);
    unlink(path);
    CU_ASSERT_FALSE(hook_state_read(path, &read));
    CU_ASSERT_FALSE(hook_state_write("/nowhere/state", &state));
}

static void add(CU_pSuite suite)
{
    CU_add_test(suite, "a switchover, on the old primary", a_switchover_on_the_old_primary);
    CU_add_test(suite, "a switchover that was given up", a_switchover_that_was_given_up);
    CU_add_test(suite, "a switchover, on the new primary", a_switchover_on_the_new_primary);
    CU_add_test(suite, "a promotion that is never announced", a_promotion_that_is_never_announced);
    CU_add_test(suite, "a killed database", a_killed_database);
    CU_add_test(suite, "a failover that nobody saw begin", a_failover_that_nobody_saw_begin);
    CU_add_test(suite, "a node without a successor", a_node_without_a_successor);
    CU_add_test(suite, "a silent agent", a_silent_agent);
    CU_add_test(suite, "a failover that fails", a_failover_that_fails);
    CU_add_test(suite, "a pause", a_pause);
    CU_add_test(suite, "what is over is not told", what_is_over_is_not_told);
    CU_add_test(suite, "a role that was told in part", a_role_that_was_told_in_part);
    CU_add_test(suite, "what is remembered", what_is_remembered);
}

int main(void)
{
    return run_tests("what hooks are told next", add);
}
