/* Whether a process that owes an answer is at work, on real ones. That a disk which hangs is told from a busy
 * one needs a disk: tests/cluster. */
#include <CUnit/Basic.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "dbworker/standstill.h"

#define MS 1000u
#define ENOUGH_US (100 * MS)

static const dev_t no_disks[DB_DISKS_MAX];
static struct standstill still;
static pid_t child;

static int set_up(void)
{
    child = fork();
    if (child == 0)
        for (;;)
            pause();
    return child < 0;
}

static int tear_down(void)
{
    kill(child, SIGKILL);
    return waitpid(child, NULL, 0) != child;
}

static void stop(void)
{
    int status;

    kill(child, SIGSTOP);
    CU_ASSERT_EQUAL_FATAL(waitpid(child, &status, WUNTRACED), child);
}

static void go_on(void)
{
    int status;

    kill(child, SIGCONT);
    CU_ASSERT_EQUAL_FATAL(waitpid(child, &status, WCONTINUED), child);
}

/* Every 10 ms from `from` on; when it was first found to stand still, or 0. */
static uint64_t probe_until(uint64_t from_us, uint64_t until_us)
{
    for (uint64_t now_us = from_us; now_us <= until_us; now_us += 10 * MS)
        if (standstill_sample(&still, child, false, no_disks, now_us, ENOUGH_US) != STANDSTILL_NONE)
            return now_us;
    return 0;
}

static void test_a_stopped_process_stands_still(void)
{
    standstill_forget(&still);
    stop();
    CU_ASSERT_EQUAL(probe_until(1000 * MS, 2000 * MS), 1000 * MS + ENOUGH_US);
    CU_ASSERT_EQUAL(standstill_sample(&still, child, false, no_disks, 1110 * MS, ENOUGH_US),
                    STANDSTILL_STOPPED);
    go_on();
}

static void test_one_that_goes_on_in_between_begins_from_the_start(void)
{
    standstill_forget(&still);
    stop();
    CU_ASSERT_EQUAL(probe_until(1000 * MS, 1080 * MS), 0);
    go_on();
    CU_ASSERT_EQUAL(probe_until(1090 * MS, 1090 * MS), 0);
    stop();
    CU_ASSERT_EQUAL(probe_until(1100 * MS, 2000 * MS), 1090 * MS + ENOUGH_US);
    go_on();
}

/* It may wait for a lock, or for something that cannot be seen from outside. */
static void test_one_that_waits_for_no_disk_is_given_time(void)
{
    standstill_forget(&still);
    CU_ASSERT_EQUAL(probe_until(1000 * MS, 9000 * MS), 0);
}

static void test_what_nobody_saw_does_not_count(void)
{
    standstill_forget(&still);
    stop();
    CU_ASSERT_EQUAL(probe_until(1000 * MS, 1010 * MS), 0);
    CU_ASSERT_EQUAL(standstill_sample(&still, child, false, no_disks, 5000 * MS, ENOUGH_US), STANDSTILL_NONE);
    CU_ASSERT_EQUAL(probe_until(5010 * MS, 6000 * MS), 5040 * MS); /* 10, 50 and 40 ms */
    go_on();
}

static void test_a_stopped_process_is_not_awake(void)
{
    stop();
    CU_ASSERT_FALSE(standstill_is_awake(child, false));
    go_on();
    CU_ASSERT_TRUE(standstill_is_awake(child, false));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("standstill", set_up, tear_down);
    CU_add_test(suite, "a stopped process stands still", test_a_stopped_process_stands_still);
    CU_add_test(suite, "one that goes on in between begins from the start",
                test_one_that_goes_on_in_between_begins_from_the_start);
    CU_add_test(suite, "one that waits for no disk is given time",
                test_one_that_waits_for_no_disk_is_given_time);
    CU_add_test(suite, "what nobody saw does not count", test_what_nobody_saw_does_not_count);
    CU_add_test(suite, "a stopped process is not awake", test_a_stopped_process_is_not_awake);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
