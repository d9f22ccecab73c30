/* Who may write to a database: the rules of dbworker/write_permit.h, row by row. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "dbworker/write_permit.h"

#define S 1000000ull
#define MS 1000ull
#define NOW (10 * S)
#define EPOCH 5
#define SERVER 77 /* its incarnation */
#define UP MHA__DB_STATE__DB_UP
#define DOWN MHA__DB_STATE__DB_DOWN
#define HUNG MHA__DB_STATE__DB_HUNG
#define REFUSED MHA__DB_STATE__DB_REFUSED

static struct permit_facts seen(Mha__DbState state)
{
    return (struct permit_facts){.state = state,
                                 .attached = state != DOWN,
                                 .incarnation = SERVER,
                                 .was_probed = state == UP || state == HUNG,
                                 .written_epoch = EPOCH,
                                 .ours = true,
                                 .listened_us = NOW};
}

/* Under a lease of EPOCH with `left_us`, opened by this worker. */
static struct write_permit opened(uint64_t left_us)
{
    struct write_permit permit = {0};

    permit_renew(&permit, NOW, EPOCH, NOW + left_us, false);
    permit_operation_begins(&permit, NOW, DB_OP_OPEN, EPOCH);
    permit_operation_ended(&permit, SERVER, NOW, DB_OP_OPEN, EPOCH, true);
    return permit;
}

/* ---- who may write ---- */

static void test_who_may_write(void)
{
    enum agent { LIVES, GONE, STOPS };
    static const struct {
        const char *rule;
        enum writability writable;
        uint64_t lease;  /* its epoch; 0: there is none */
        uint64_t opened; /* by this worker, under that epoch */
        enum agent agent;
        Mha__DbState state;
        bool paused, foreign, first_probe;
        enum permit_action action;
        const char *reason;
    } rows[] = {
        {"closed", WRITABLE_NO, 0, 0, LIVES, UP, false, false, true, PERMIT_WAITS, NULL},
        {"closed, and told to stop", WRITABLE_NO, 5, 0, STOPS, UP, false, false, true, PERMIT_WAITS, NULL},
        {"open under its lease", WRITABLE_YES, 5, 5, LIVES, UP, false, false, false, PERMIT_WAITS, NULL},
        {"its agent died", WRITABLE_YES, 5, 5, GONE, UP, false, false, false, PERMIT_WAITS, NULL},
        {"told to stop", WRITABLE_YES, 5, 5, STOPS, UP, false, false, false, PERMIT_FENCES,
         "the agent is stopping"},
        {"told to stop in a pause", WRITABLE_YES, 5, 5, STOPS, UP, true, false, false, PERMIT_WAITS, NULL},
        {"a lease of another epoch", WRITABLE_YES, 6, 0, LIVES, UP, false, false, true, PERMIT_FENCES,
         "it is writable without a lease"},
        {"found open with its lease", WRITABLE_YES, 5, 0, LIVES, UP, false, false, true, PERMIT_WAITS, NULL},
        {"found open without one", WRITABLE_YES, 0, 0, LIVES, UP, false, false, true, PERMIT_FENCES,
         "it is writable without a lease"},
        {"opened by somebody later", WRITABLE_YES, 5, 0, LIVES, UP, false, false, false, PERMIT_FENCES,
         "it is writable without a lease"},
        {"never ours", WRITABLE_YES, 0, 0, LIVES, UP, false, true, true, PERMIT_WAITS, NULL},
        {"never ours, and told to stop", WRITABLE_YES, 0, 0, STOPS, UP, false, true, true, PERMIT_WAITS,
         NULL},
        {"it hangs from the start", WRITABLE_UNKNOWN, 0, 0, LIVES, HUNG, false, false, true, PERMIT_WAITS,
         NULL},
        {"it hangs, and nobody decides", WRITABLE_UNKNOWN, 0, 0, GONE, HUNG, false, false, true,
         PERMIT_FENCES, "the agent is gone and the lease has expired"},
        {"it hangs, and the lease lasts", WRITABLE_UNKNOWN, 5, 0, GONE, HUNG, false, false, true,
         PERMIT_WAITS, NULL},
        {"not looked at yet", WRITABLE_UNKNOWN, 0, 0, STOPS, MHA__DB_STATE__DB_UNKNOWN, false, false, true,
         PERMIT_WAITS, NULL},
        {"it is down", WRITABLE_NO, 0, 0, STOPS, DOWN, false, false, true, PERMIT_WAITS, NULL},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct write_permit permit = {0};
        struct permit_facts what = seen(rows[i].state);
        struct permit_step step;

        if (rows[i].lease)
            permit_renew(&permit, NOW, rows[i].lease, NOW + S, rows[i].paused);
        if (rows[i].opened)
            lease_open(&permit.lease, NOW, rows[i].opened);
        if (rows[i].agent == GONE)
            permit_agent_gone(&permit);
        if (rows[i].agent == STOPS)
            permit_stop(&permit);
        permit.writable = rows[i].writable;
        permit.adopted_once = !rows[i].first_probe;
        what.foreign = rows[i].foreign;
        step = permit_next(&permit, &what, NOW);
        if (step.action != rows[i].action)
            printf("%s: action %d\n", rows[i].rule, (int)step.action);
        CU_ASSERT_EQUAL(step.action, rows[i].action);
        CU_ASSERT_STRING_EQUAL(step.reason ? step.reason : "", rows[i].reason ? rows[i].reason : "");
        CU_ASSERT_EQUAL(permit.fencing, rows[i].action == PERMIT_FENCES);
    }
}

/* The fence of an opening begins F before its end, whoever lives, once all that was sent by then is read. */
static void test_when_the_fence_begins(void)
{
    const uint64_t cost_us = LEASE_FENCE_FIRST_US + LEASE_KILL_FIRST_US;
    struct write_permit permit = opened(900 * MS);
    struct permit_facts what = seen(UP);
    struct permit_step step = permit_next(&permit, &what, NOW);

    CU_ASSERT_EQUAL(step.action, PERMIT_WAITS);
    CU_ASSERT_EQUAL(step.at_us, NOW + 900 * MS - cost_us);
    CU_ASSERT_EQUAL(permit.writable_until_us, step.at_us);
    /* it is late, and has not listened yet */
    CU_ASSERT_EQUAL(permit_next(&permit, &what, step.at_us).action, PERMIT_WAITS);
    what.listened_us = step.at_us - 1;
    CU_ASSERT_EQUAL(permit_next(&permit, &what, step.at_us).action, PERMIT_WAITS);
    what.listened_us = step.at_us;
    step = permit_next(&permit, &what, step.at_us);
    CU_ASSERT_EQUAL(step.action, PERMIT_FENCES);
    CU_ASSERT_STRING_EQUAL(step.reason, "the lease is expiring");
    CU_ASSERT_EQUAL(step.at_us, NOW + 900 * MS - cost_us / 2);
}

static void test_which_leases_keep_it_open(void)
{
    struct write_permit permit = opened(S);
    struct permit_facts what = seen(UP);
    uint64_t first_us = permit_next(&permit, &what, NOW).at_us;

    CU_ASSERT_FALSE(permit_renew(&permit, NOW, EPOCH - 1, NOW + 9 * S, false));
    CU_ASSERT_TRUE(permit_renew(&permit, NOW, EPOCH, NOW + 2 * S, false));
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).at_us, first_us + S);
    /* a newer epoch's does not, until this worker has written its record */
    CU_ASSERT_TRUE(permit_renew(&permit, NOW, EPOCH + 1, NOW + 4 * S, false));
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).at_us, first_us + S);
    permit_operation_ended(&permit, SERVER, NOW, DB_OP_PROMOTE, EPOCH + 1, true);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).at_us, first_us + 3 * S);
    CU_ASSERT_EQUAL(permit.lease.open_epoch, EPOCH + 1);
}

/* ---- the fence's ladder ---- */

static void test_a_costly_kill_waits_longer_but_not_beyond_the_lease(void)
{
    const struct permit_facts up = {.state = UP, .attached = true, .was_probed = true};
    struct write_permit asked = {.lease.kill_is_costly = true}, leased = asked;

    CU_ASSERT_EQUAL(permit_fence(&asked, &up, MS, "asked").at_us, MS + PERMIT_ASKED_COSTLY_US);
    permit_renew(&leased, MS, 1, 900 * MS, false);
    permit_operation_begins(&leased, MS, DB_OP_OPEN, 1);
    CU_ASSERT_EQUAL(lease_fence_at_us(&leased.lease), 900 * MS - LEASE_FENCE_COSTLY_US - LEASE_KILL_FIRST_US);
    CU_ASSERT_EQUAL(permit_fence(&leased, &up, MS, "asked").at_us, 900 * MS - LEASE_KILL_FIRST_US);
}

static void test_how_long_the_gentle_rung_may_take(void)
{
    static const struct {
        const char *rule;
        Mha__DbState state;
        uint64_t left_us; /* of the lease that it is open under; 0: it is not */
        uint64_t gentle_us;
    } rows[] = {
        {"asked for", UP, 0, PERMIT_ASKED_US},
        {"it hangs", HUNG, 0, PERMIT_HUNG_US},
        {"the lease lasts longer", UP, 900 * MS, PERMIT_ASKED_US},
        {"the time for SIGKILL stays", UP, 100 * MS, 100 * MS - LEASE_KILL_FIRST_US},
        {"half of it, where it is short", UP, 60 * MS, 30 * MS},
        {"at least a moment", UP, 10 * MS, LEASE_FENCE_MIN_US / 2},
        {"at least a moment, if it hangs", HUNG, 1, LEASE_FENCE_MIN_US / 2},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct write_permit permit = rows[i].left_us ? opened(rows[i].left_us) : (struct write_permit){0};
        struct permit_facts what = seen(rows[i].state);
        struct permit_step step = permit_fence(&permit, &what, NOW, "test");

        CU_ASSERT_EQUAL(step.action, PERMIT_FENCES);
        if (step.at_us != NOW + rows[i].gentle_us)
            printf("%s: %llu us\n", rows[i].rule, (unsigned long long)(step.at_us - NOW));
        CU_ASSERT_EQUAL(step.at_us, NOW + rows[i].gentle_us);
        CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "again").action, PERMIT_IS_FENCING);
        CU_ASSERT_EQUAL(permit.fence_number, 1);
    }
}

static void test_the_gentle_rung_does_it(void)
{
    struct write_permit permit = opened(S);
    struct permit_facts what = seen(UP);

    permit_fence(&permit, &what, NOW, "test");
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW + MS).action, PERMIT_IS_FENCING);
    CU_ASSERT_FALSE(permit_is_fenced(&permit, SERVER));
    permit_closed(&permit, SERVER, NOW + 2 * MS);
    CU_ASSERT_TRUE(permit_is_fenced(&permit, SERVER));
    CU_ASSERT_FALSE(permit_is_fenced(&permit, SERVER + 1));
    CU_ASSERT_EQUAL(lease_open_until_us(&permit.lease), 0);
    CU_ASSERT_EQUAL(lease_fence_cost_us(&permit.lease), LEASE_FENCE_MIN_US + LEASE_KILL_FIRST_US);
    /* a probe that began before shows what was */
    permit_probe(&permit, &what, NOW + MS, false, false);
    CU_ASSERT_TRUE(permit_is_fenced(&permit, SERVER));
    permit_probe(&permit, &what, NOW + 2 * MS, false, false);
    CU_ASSERT_EQUAL(permit.writable, WRITABLE_YES);
}

static void test_sigkill_and_again(void)
{
    struct write_permit permit = opened(S);
    struct permit_facts what = seen(UP);
    struct permit_step step;

    permit_fence(&permit, &what, NOW, "test");
    step = permit_kill(&permit, NOW + 20 * MS);
    CU_ASSERT_EQUAL(step.action, PERMIT_KILLS);
    CU_ASSERT_EQUAL(step.at_us, NOW + 20 * MS + PERMIT_KILL_AGAIN_US);
    CU_ASSERT_EQUAL(permit_kill(&permit, NOW + 30 * MS).action, PERMIT_IS_FENCING);
    CU_ASSERT_EQUAL(permit_kill(&permit, step.at_us).action, PERMIT_KILLS);
    /* nothing listens, but the process is there */
    what.state = DOWN;
    CU_ASSERT_EQUAL(permit_next(&permit, &what, step.at_us + MS).action, PERMIT_IS_FENCING);
    what.attached = false;
    permit_server_gone(&permit);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, step.at_us + 50 * MS).action, PERMIT_IS_FENCED);
    CU_ASSERT_EQUAL(lease_kill_cost_us(&permit.lease), 50 * MS);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, step.at_us + 50 * MS).action, PERMIT_WAITS);
}

/* Its account can be mended nowhere else. */
static void test_who_lets_nobody_in(void)
{
    struct permit_facts what = seen(REFUSED);
    struct write_permit permit = {0};

    CU_ASSERT_TRUE(permit_is_unseen(&permit, &what));
    permit_presume(&permit, SERVER, false);
    CU_ASSERT_FALSE(permit_is_unseen(&permit, &what));
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_SPARES_CLOSED);

    permit = (struct write_permit){0};
    what.ended_once = true;
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_SPARES_ENDED);
    CU_ASSERT_PTR_NULL(permit_is_over(&permit, &what, NOW));
    permit_agent_gone(&permit);
    CU_ASSERT_PTR_NOT_NULL(permit_is_over(&permit, &what, NOW));
    permit_presume(&permit, SERVER, true);
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_FENCES);

    /* open, and an earlier worker has noted under which epoch */
    permit = (struct write_permit){0};
    what.noted_epoch = EPOCH;
    permit_renew(&permit, NOW, EPOCH, NOW + S, false);
    permit_presume(&permit, SERVER, true);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).action, PERMIT_WAITS);
    CU_ASSERT_EQUAL(permit.lease.open_epoch, EPOCH);
}

/* Its record was dropped while it was open, and its worker has died since. */
static void test_opened_without_its_record(void)
{
    struct permit_facts what = seen(UP);
    struct write_permit permit = {0};

    what.was_probed = what.foreign = true;
    CU_ASSERT_TRUE(permit_spares_server(&permit, &what));
    permit_operation_ended(&permit, what.incarnation, NOW, DB_OP_PROMOTE, 1, true);
    permit_probe(&permit, &what, NOW - 1, false, false); /* older than the record */
    CU_ASSERT_FALSE(permit_spares_server(&permit, &what));
    permit_probe(&permit, &what, NOW + 1, false, false);
    CU_ASSERT_TRUE(permit_spares_server(&permit, &what));
    what.opened_here = true;
    CU_ASSERT_FALSE(permit_spares_server(&permit, &what));
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_FENCES);
}

/* It served before the cluster came: it stays open, for as long as the lease of its first record lives. */
static void test_taken_over_while_it_serves(void)
{
    struct permit_facts what = seen(UP);
    struct write_permit permit = {0};

    what.was_probed = what.foreign = true;
    permit_probe(&permit, &what, NOW - 1, true, false);
    permit_renew(&permit, NOW, EPOCH, NOW + S, false);
    permit_operation_ended(&permit, what.incarnation, NOW, DB_OP_PROMOTE, EPOCH, true);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).action, PERMIT_WAITS);
    what.listened_us = NOW + S;
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW + S).action, PERMIT_FENCES);
}

/* Whoever asks: it is neither closed nor killed, and keeps nobody from ending. */
static void test_what_is_not_ours(void)
{
    struct permit_facts what = seen(REFUSED);
    struct write_permit permit = {0};

    permit_stop(&permit);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).action, PERMIT_FENCES); /* it was ours */

    permit = (struct write_permit){0};
    what.ours = false;
    permit_agent_gone(&permit);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).action, PERMIT_WAITS);
    permit_stop(&permit);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW).action, PERMIT_WAITS);
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_SPARES_FOREIGN);
    CU_ASSERT_FALSE(permit.fencing);
    CU_ASSERT_PTR_NOT_NULL(permit_is_over(&permit, &what, NOW));
    what = seen(UP);
    what.foreign = true;
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_SPARES_FOREIGN);
    /* once it is opened it is ours, whatever the last probe has shown */
    permit = opened(S);
    CU_ASSERT_EQUAL(permit_fence(&permit, &what, NOW, "test").action, PERMIT_FENCES);
}

/* ---- operations ---- */

static void test_which_operations_are_refused(void)
{
    static const struct {
        enum db_op op;
        uint64_t epoch, frozen_term;
        enum permit_refusal refusal;
    } rows[] = {
        {DB_OP_CLOSE, 0, 0, PERMIT_GRANTS},
        {DB_OP_FREEZE, 1, 0, PERMIT_GRANTS},
        {DB_OP_DRAIN, 0, 0, PERMIT_GRANTS},
        {DB_OP_FOLLOW, EPOCH, 0, PERMIT_GRANTS},
        {DB_OP_FOLLOW, EPOCH - 1, 0, PERMIT_SAW_NEWER},
        {DB_OP_FOLLOW, EPOCH, EPOCH + 1, PERMIT_IS_FROZEN},
        {DB_OP_PROMOTE, EPOCH, EPOCH + 1, PERMIT_GRANTS},
        {DB_OP_PROMOTE, EPOCH - 1, 0, PERMIT_SAW_NEWER},
        {DB_OP_SET_COMMIT_RULE, EPOCH - 1, 0, PERMIT_SAW_NEWER},
        {DB_OP_SET_ACKNOWLEDGING, EPOCH - 1, 0, PERMIT_SAW_NEWER},
        {DB_OP_OPEN, EPOCH, 0, PERMIT_GRANTS},
        {DB_OP_OPEN, EPOCH - 1, 0, PERMIT_SAW_NEWER},
        {DB_OP_OPEN, EPOCH + 1, 0, PERMIT_NO_LEASE},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct write_permit permit = {0};
        enum permit_refusal refusal;

        permit_renew(&permit, NOW, EPOCH, NOW + S, false);
        refusal = permit_refuses(&permit, NOW, rows[i].op, rows[i].epoch, rows[i].frozen_term);
        if (refusal != rows[i].refusal)
            printf("row %zu: refusal %d\n", i, (int)refusal);
        CU_ASSERT_EQUAL(refusal, rows[i].refusal);
    }
}

static void test_what_an_operation_leaves(void)
{
    struct write_permit permit = opened(S);
    struct permit_facts what = seen(UP);

    /* while it runs, and of what began before its end, no probe counts */
    what.running = DB_OP_CLOSE;
    CU_ASSERT_FALSE(permit_probe(&permit, &what, NOW, false, true));
    CU_ASSERT_EQUAL(permit.writable, WRITABLE_YES);
    permit_operation_ended(&permit, SERVER, NOW + MS, DB_OP_CLOSE, 0, true);
    CU_ASSERT_TRUE(permit_is_fenced(&permit, SERVER));
    CU_ASSERT_EQUAL(lease_open_until_us(&permit.lease), 0);
    permit_next(&permit, &what, NOW + MS);

    /* an opening that failed may have opened it: the next probe tells */
    permit_operation_begins(&permit, NOW, DB_OP_OPEN, EPOCH);
    CU_ASSERT_FALSE(permit_is_fenced(&permit, SERVER));
    permit_operation_ended(&permit, SERVER, NOW + 2 * MS, DB_OP_OPEN, EPOCH, false);
    CU_ASSERT_EQUAL(permit.writable, WRITABLE_UNKNOWN);
    what.running = DB_OP_NONE;
    permit_probe(&permit, &what, NOW + 2 * MS, false, false);
    CU_ASSERT_EQUAL(permit_next(&permit, &what, NOW + 3 * MS).action, PERMIT_FENCES);
}

/* ---- the end ---- */

static void test_when_the_worker_may_end(void)
{
    struct permit_facts what = seen(UP);
    struct write_permit permit = opened(S);

    CU_ASSERT_PTR_NULL(permit_is_over(&permit, &what, NOW));
    permit_agent_gone(&permit);
    CU_ASSERT_PTR_NULL(permit_is_over(&permit, &what, NOW));
    /* in a pause it leaves the database open, and the lease to the next worker */
    permit_renew(&permit, NOW, EPOCH, NOW + 60 * S, true);
    CU_ASSERT_PTR_NOT_NULL(permit_is_over(&permit, &what, NOW));
    CU_ASSERT_EQUAL(permit.pause_epoch, EPOCH);
    CU_ASSERT_EQUAL(permit.pause_deadline_us, NOW + 60 * S);
    CU_ASSERT_PTR_NULL(permit_is_over(&permit, &what, NOW + 60 * S));
    permit_fence(&permit, &what, NOW, "test");
    CU_ASSERT_PTR_NULL(permit_is_over(&permit, &what, NOW));
    permit_closed(&permit, SERVER, NOW);
    CU_ASSERT_PTR_NOT_NULL(permit_is_over(&permit, &what, NOW));
    CU_ASSERT_EQUAL(permit.pause_epoch, 0);
}

int main(void)
{
    CU_pSuite suite;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("who may write to a database", NULL, NULL);
    CU_add_test(suite, "who may write", test_who_may_write);
    CU_add_test(suite, "when the fence begins", test_when_the_fence_begins);
    CU_add_test(suite, "which leases keep it open", test_which_leases_keep_it_open);
    CU_add_test(suite, "how long the gentle rung may take", test_how_long_the_gentle_rung_may_take);
    CU_ADD_TEST(suite, test_a_costly_kill_waits_longer_but_not_beyond_the_lease);
    CU_add_test(suite, "the gentle rung does it", test_the_gentle_rung_does_it);
    CU_add_test(suite, "SIGKILL, and again", test_sigkill_and_again);
    CU_add_test(suite, "a server that lets nobody in", test_who_lets_nobody_in);
    CU_add_test(suite, "opened, and without its record since", test_opened_without_its_record);
    CU_add_test(suite, "taken over while it serves", test_taken_over_while_it_serves);
    CU_add_test(suite, "what is not ours", test_what_is_not_ours);
    CU_add_test(suite, "which operations are refused", test_which_operations_are_refused);
    CU_add_test(suite, "what an operation leaves", test_what_an_operation_leaves);
    CU_add_test(suite, "when the worker may end", test_when_the_worker_may_end);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() > 0;
}
