/* The pace of a copy, on a host with two processors whose copy costs 4 ms for each MB. */
#include <CUnit/Basic.h>
#include <sys/param.h>

#include "backup/archive/pace.h"

static unsigned cost_us;
static struct pace pace;
static struct pace_sample sample;

/* MB/s over so many MB, each of which takes that processor time of the copy and of the programs that read for it.
 * Others want that share of the processors, and get at most what is left. */
static double speed_of(unsigned mb, unsigned own_us, unsigned readers_us, double others)
{
    uint64_t began_us = sample.now_us;

    for (unsigned i = 0; i < mb; i++) {
        uint64_t took_us = cost_us + pace_decide(&pace, &sample);

        sample.now_us += took_us;
        sample.bytes += 1000000;
        sample.own_us += own_us;
        sample.all_us += 2 * took_us;
        sample.busy_us += MIN(own_us + readers_us + (uint64_t)(others * 2 * (double)took_us), 2 * took_us);
    }
    return mb * 1e6 / (double)(sample.now_us - began_us);
}

static double speed(unsigned mb, double others)
{
    return speed_of(mb, cost_us, 0, others);
}

static void begin(unsigned rate_mb)
{
    cost_us = 4000;
    pace = (struct pace){.rate_mb = rate_mb};
    sample = (struct pace_sample){.now_us = 1};
}

static void test_the_rate(void)
{
    begin(0);
    CU_ASSERT_DOUBLE_EQUAL(speed(2000, 0.35), 250, 1);
    begin(20);
    CU_ASSERT_DOUBLE_EQUAL(speed(2000, 0), 20, 0.1);
    sample.now_us += 60000000; /* the repository stalled */
    CU_ASSERT(speed(100, 0) < 22 && pace.yielded_us == 0);
}

static void test_a_busy_host(void)
{
    begin(0);
    CU_ASSERT(speed(200, 0.9) > 240); /* a small copy */
    speed(500, 0.9);
    CU_ASSERT_DOUBLE_EQUAL(speed(1000, 0.9), 25, 1);
    speed(100, 0.1);
    CU_ASSERT(speed(1000, 0.1) > 240 && pace.yielded_us > 30000000);
}

/* MB/s of a copy that fills both processors together with the programs that read for it, which take that share. */
static double speed_with_readers(unsigned mb, double readers)
{
    unsigned readers_us = (unsigned)(readers * 2 * cost_us);

    return speed_of(mb, 2 * cost_us - readers_us, readers_us, 0);
}

static void test_its_own_readers_are_no_load(void)
{
    begin(0);
    CU_ASSERT_DOUBLE_EQUAL(speed_with_readers(20000, 0.3), 250, 1);
    begin(0);
    CU_ASSERT(speed_with_readers(20000, 0.5) > 235);
    speed(6000, 0.9);
    CU_ASSERT_DOUBLE_EQUAL(speed(1000, 0.9), 25, 1);
}

/* MB/s over so many seconds. */
static double speed_during(unsigned seconds, double others)
{
    struct pace_sample began = sample;

    while (sample.now_us < began.now_us + seconds * 1000000)
        speed(1, others);
    return (double)(sample.bytes - began.bytes) / (double)(sample.now_us - began.now_us);
}

static void test_a_load_that_has_paused_is_still_one(void)
{
    begin(0);
    speed_during(10, 0.9);
    speed_during(2, 0);
    speed_during(3, 0.9);
    CU_ASSERT_DOUBLE_EQUAL(speed_during(10, 0.9), 25, 1);
}

static void test_a_load_that_just_fits_has_every_other_second(void)
{
    begin(0);
    CU_ASSERT_DOUBLE_EQUAL(speed_during(60, 0.5), (250 + 25) / 2., 5);
}

static void test_a_slow_processor_keeps_to_the_share(void)
{
    begin(0);
    cost_us = 16000;
    speed(500, 0.9);
    CU_ASSERT_DOUBLE_EQUAL(speed(1000, 0.9), 6.25, 0.2);
    pace.races_redo = true;
    CU_ASSERT_DOUBLE_EQUAL(speed(1000, 0.9), 13.2, 0.2);
}

static void test_commits_that_wait(void)
{
    begin(0);
    speed(10, 0);
    sample.commits_wait = true;
    CU_ASSERT_DOUBLE_EQUAL(speed(10, 0), 4, 0.1);
    sample.commits_wait = false;
    CU_ASSERT(speed(10, 0) > 240);
}

/* After two seconds of that. */
static unsigned rate_for(uint64_t total_bytes, double others)
{
    unsigned rate_mb = 0;

    for (unsigned i = 0; i < 11; i++) {
        sample.now_us += 200000;
        sample.all_us += 400000;
        sample.busy_us += (uint64_t)(others * 400000);
        rate_mb = pace_decide_rate(&pace, &sample, total_bytes);
    }
    return rate_mb;
}

static void test_a_server_that_copies_by_itself(void)
{
    begin(0);
    CU_ASSERT_EQUAL(rate_for(1000000000, 0.5), 0);
    CU_ASSERT_EQUAL(rate_for(1000000000, 0.9), 16);
    CU_ASSERT_EQUAL(rate_for(100000000, 0.9), 0);
    begin(10);
    CU_ASSERT_EQUAL(rate_for(1000000000, 0.1), 10);
    CU_ASSERT_EQUAL(rate_for(1000000000, 0.9), 10);
    sample.commits_wait = true;
    CU_ASSERT_EQUAL(rate_for(100000000, 0.1), 4);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("backup: pace", NULL, NULL);
    CU_ADD_TEST(suite, test_the_rate);
    CU_ADD_TEST(suite, test_a_busy_host);
    CU_ADD_TEST(suite, test_its_own_readers_are_no_load);
    CU_ADD_TEST(suite, test_a_load_that_has_paused_is_still_one);
    CU_ADD_TEST(suite, test_a_load_that_just_fits_has_every_other_second);
    CU_ADD_TEST(suite, test_a_slow_processor_keeps_to_the_share);
    CU_ADD_TEST(suite, test_commits_that_wait);
    CU_ADD_TEST(suite, test_a_server_that_copies_by_itself);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
