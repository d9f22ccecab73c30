/* Workers of the backup service that succeed, hang, die and are cancelled. */
#include <CUnit/Basic.h>
#include <signal.h>

#include "backup/archive/worker.h"
#include "common/base/clock.h"

static struct backup_worker worker;
static struct error outcome;
static unsigned runs, outcomes;

static void done(struct backup_worker *which, const struct error *err)
{
    CU_ASSERT(!which->running);
    outcome = *err;
    outcomes++;
}

static enum error_code count(void *context, struct error *err)
{
    static unsigned remembered;

    (void)context;
    runs = ++remembered;
    if (runs == 3)
        raise(SIGKILL);
    return runs == 2 ? error_set(err, ERR_IO, "full") : ERR_OK;
}

static enum error_code hang(void *context, struct error *err)
{
    (void)context;
    task_phase("writing", 0);
    return task_poll(NULL, 0, TASK_FOR_EVER, err);
}

static void begin(enum error_code (*work)(void *, struct error *), uint64_t timeout_us)
{
    worker = (struct backup_worker){.base = event_base_new(),
                                    .work = work,
                                    .done = done,
                                    .stays = true,
                                    .result = &runs,
                                    .result_size = sizeof runs,
                                    .timeout_us = timeout_us};
    outcomes = 0;
    worker_launch(&worker);
}

static enum error_code await(void)
{
    while (!worker_is_ready(&worker))
        event_base_loop(worker.base, EVLOOP_ONCE);
    return outcome.code;
}

static void end(unsigned expected)
{
    worker_close(&worker);
    event_base_free(worker.base);
    CU_ASSERT_EQUAL(outcomes, expected);
}

static void test_it_remembers_until_it_dies(void)
{
    begin(count, 60000000);
    CU_ASSERT(await() == ERR_OK && runs == 1);
    worker_launch(&worker);
    CU_ASSERT(await() == ERR_IO && runs == 2);
    worker_launch(&worker);
    await();
    CU_ASSERT_STRING_EQUAL(outcome.text, "the worker process was ended by signal 9");
    worker_launch(&worker);
    CU_ASSERT(await() == ERR_OK && runs == 1);
    end(4);
}

static void test_a_hang_is_reported_before_the_process_has_gone(void)
{
    begin(hang, 10000);
    kill(worker.child.pid, SIGSTOP);
    while (worker.running)
        event_base_loop(worker.base, EVLOOP_ONCE);
    CU_ASSERT(outcome.code == ERR_TIMEOUT && !worker_is_ready(&worker));
    kill(worker.child.pid, SIGCONT);
    CU_ASSERT(await() == ERR_TIMEOUT && !worker.child.pid);
    end(1);
}

static void test_it_can_be_cancelled_at_once(void)
{
    begin(hang, 60000000);
    worker_cancel(&worker, "promoted");
    CU_ASSERT(await() == ERR_BUSY && !worker.child.pid);
    end(1);
}

static enum error_code do_a_tenth(void *context, struct error *err)
{
    (void)context;
    task_phase("copying", 1000000001);
    task_advance(1);
    task_pause(3000000, err); /* an estimate needs so long */
    task_advance(100000000);
    return task_poll(NULL, 0, TASK_FOR_EVER, err);
}

static void test_it_reports_progress_and_the_time_left(void)
{
    uint64_t began_us = clock_now_us();

    begin(do_a_tenth, 60000000);
    while (worker.running && !worker.progress.done_bytes)
        event_base_loop(worker.base, EVLOOP_ONCE);
    CU_ASSERT(worker.progress.done_bytes == 100000001 && worker.progress.total_bytes == 1000000001);
    CU_ASSERT(worker.progress.left_s >= 27 &&
              worker.progress.left_s <= 1 + 9 * (clock_now_us() - began_us) / 1000000);
    worker_cancel(&worker, "enough");
    await();
    end(1);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("backup worker", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_it_remembers_until_it_dies) ||
        !CU_ADD_TEST(suite, test_a_hang_is_reported_before_the_process_has_gone) ||
        !CU_ADD_TEST(suite, test_it_reports_progress_and_the_time_left) ||
        !CU_ADD_TEST(suite, test_it_can_be_cancelled_at_once))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
