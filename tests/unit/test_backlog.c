/* The estimate of how long a replica needs for its backlog, against a replica whose speed is known. */
#include <CUnit/Basic.h>

#include "dbworker/backlog/backlog.h"

#define MB 1000000ull
#define PROBE_US 250000u
#define FILE_BYTES (128 * MB)

static struct backlog backlog;
static struct probe_result probed;
static uint64_t now_us, written, worked;

static uint64_t place_of(uint64_t bytes)
{
    return (7 + bytes / FILE_BYTES) << PROBE_LOG_FILE_SHIFT | (4 + bytes % FILE_BYTES);
}

static void begin(void)
{
    backlog = (struct backlog){0};
    probed.applying = true;
    probed.log_is_compressed = false;
    probed.relay_log_bytes = probed.relay_log_applied = 0;
    probed.applier_delay_s = written = worked = 0;
    probed.rows_changed = 1;
}

/* Positions move by whole transactions of `size` bytes. Returns how long the rest would really take. */
static uint64_t run_ms(unsigned seconds, uint64_t writes_per_s, uint64_t applies_per_s, uint64_t size)
{
    for (unsigned i = 0; i < 4 * seconds; i++) {
        uint64_t before = worked;

        written += writes_per_s / 4;
        worked += applies_per_s / 4;
        if (worked > written / size * size)
            worked = written / size * size;
        probed.received_log = place_of(written / size * size);
        probed.applied_log = place_of(worked / size * size);
        probed.drained = probed.received_log == probed.applied_log;
        probed.rows_changed += (worked - before) / 100;
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    }
    return applies_per_s ? (written / size * size - worked) * 1000 / applies_per_s : 0;
}

static bool is_near(uint64_t true_ms)
{
    return true_ms > 1000 && 3 * backlog.drain_ms > 2 * true_ms && 2 * backlog.drain_ms < 3 * true_ms;
}

static void test_small_transactions(void)
{
    begin();
    CU_ASSERT_TRUE(is_near(run_ms(20, 300000, 200000, 500)));
    run_ms(12, 0, 200000, 500);
    CU_ASSERT_EQUAL(backlog.drain_ms, 0);
}

static void test_small_and_slow_transactions(void)
{
    begin();
    run_ms(1, 16000, 1200, 300);
    CU_ASSERT_TRUE(is_near(run_ms(2, 0, 1200, 300)));
}

static void test_large_transactions_over_several_files(void)
{
    begin();
    CU_ASSERT_TRUE(is_near(run_ms(30, 48 * MB, 30 * MB, 16 * MB)));
}

static void test_light_load_says_nothing_of_the_speed(void)
{
    begin();
    run_ms(1, 10000, 0, 500); /* a hiccup */
    run_ms(30, 10000, 20 * MB, 500);
    written += 80 * MB;
    probed.received_log = place_of(written);
    probed.drained = false;
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(4000));
}

static void test_a_late_position_says_nothing_of_the_speed(void)
{
    begin();
    for (unsigned i = 0; i < 40; i++) {
        run_ms(1, 8000, MB, 500);
        probed.applied_log = place_of(written - 1000);
        probed.received_log = place_of(written += 500);
        probed.drained = false;
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    }
    probed.received_log = place_of(written + 80000);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT(backlog.drain_ms < 200);
}

static void test_the_first_large_transaction_of_a_compressed_log(void)
{
    begin();
    probed.log_is_compressed = true;
    probed.relay_log_bytes = 1;
    run_ms(30, 10000, 20 * MB, 500);
    probed.received_log = place_of(written + 21 * MB);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(4500));
}

static void test_a_transaction_that_ends_its_file(void)
{
    begin();
    run_ms(1, 10000, 20 * MB, 500);
    probed.received_log = place_of(FILE_BYTES + 500);
    probed.relay_log_bytes += 200 * MB;
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(10000));
}

/* A transaction of 200 MB ends its file, and a relay log of that size is deleted at the same moment. */
static void end_file_amid_purge(uint64_t deleted)
{
    begin();
    probed.relay_log_applied = 10 * MB;
    probed.relay_log_bytes = deleted + 10 * MB;
    run_ms(1, 10000, 20 * MB, 500);
    probed.received_log = place_of(FILE_BYTES + 500);
    probed.relay_log_bytes = 210 * MB;
    probed.drained = false;
    backlog_update(&backlog, &probed, now_us += PROBE_US);
}

static void test_it_ends_its_file_while_a_relay_log_is_deleted(void)
{
    end_file_amid_purge(200 * MB);
    CU_ASSERT_TRUE(is_near(10000));
    end_file_amid_purge(190 * MB);
    for (unsigned i = 0; i < 2; i++)
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(10000));
}

static void test_it_ends_its_file_and_a_relay_log_is_deleted_late(void)
{
    begin();
    probed.relay_log_applied = 10 * MB;
    probed.relay_log_bytes = 310 * MB;
    run_ms(1, 10000, 20 * MB, 500);
    probed.received_log = place_of(FILE_BYTES + 500);
    probed.relay_log_bytes += 200 * MB;
    probed.drained = false;
    for (unsigned i = 0; i < 3; i++)
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    probed.relay_log_bytes -= 300 * MB;
    for (unsigned i = 0; i < 4; i++) {
        backlog_update(&backlog, &probed, now_us += PROBE_US);
        CU_ASSERT_TRUE(is_near(10000));
    }
}

/* The applier was still at the one before, whose relay log therefore stays. */
static void test_a_transaction_that_ends_its_file_counts_once(void)
{
    begin();
    run_ms(1, 10000, 20 * MB, 500);
    probed.received_log = place_of(written += 100 * MB);
    probed.relay_log_bytes = 100 * MB;
    probed.drained = false;
    for (unsigned i = 0; i < 20; i++)
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    probed.received_log = place_of(FILE_BYTES + 500);
    probed.relay_log_bytes += 100 * MB;
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    probed.applied_log = place_of(written);
    for (unsigned i = 0; i < 4; i++)
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(5000));
}

static void test_old_relay_logs_are_no_backlog(void)
{
    begin();
    probed.relay_log_bytes = 900 * MB;
    run_ms(1, 10000, 20 * MB, 500);
    run_ms(1, 10000, 0, 500);
    probed.received_log = place_of(FILE_BYTES + 500);
    probed.relay_log_bytes += 1000;
    for (unsigned i = 0; i < 4; i++) {
        backlog_update(&backlog, &probed, now_us += PROBE_US);
        CU_ASSERT(backlog.drain_ms < 1500);
    }
}

static void test_it_is_not_counted_down_at_a_lock(void)
{
    begin();
    run_ms(10, 4 * MB, 2 * MB, 500);
    for (unsigned i = 0; i < 20; i++) {
        run_ms(1, 0, 0, 500);
        CU_ASSERT_TRUE(is_near(10000));
    }
}

static void test_what_arrives_behind_a_long_statement_counts_whole(void)
{
    begin();
    run_ms(1, 2000, 0, 2000);
    for (unsigned i = 0; i < 40; i++) {
        probed.received_log = place_of(written += 5 * MB);
        probed.rows_changed += 10000;
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    }
    CU_ASSERT_TRUE(is_near(10000));
}

static void test_a_worker_that_starts_amid_a_backlog(void)
{
    begin();
    run_ms(10, 40 * MB, 10 * MB, MB);
    backlog = (struct backlog){0};
    probed.relay_log_applied = 3 * MB;
    probed.relay_log_bytes = written - worked + probed.relay_log_applied;
    CU_ASSERT_TRUE(is_near(run_ms(2, 0, 10 * MB, MB)));
}

static void test_a_large_transaction_after_slow_small_ones(void)
{
    begin();
    run_ms(1, 10000, 20 * MB, 500);
    run_ms(3, 200000, 100000, 500);
    probed.received_log = place_of(written + 80 * MB);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(is_near(3000 + 4000));
}

static void test_small_transactions_behind_a_large_one(void)
{
    begin();
    probed.relay_log_bytes = 1;
    run_ms(1, 10000, 20 * MB, 500);
    written += 40 * MB;
    run_ms(2, 2 * MB, 0, 500);
    CU_ASSERT_TRUE(is_near(2000 + 3500));
}

static void test_a_large_transaction_is_counted_down(void)
{
    begin();
    run_ms(1, 100 * MB, 0, 100 * MB);
    CU_ASSERT_TRUE(is_near(run_ms(3, 0, 20 * MB, 100 * MB)));
    run_ms(1, 0, 20 * MB, 100 * MB);
    CU_ASSERT_EQUAL(backlog.drain_ms, 1 + 5000 / 3);
}

static void test_a_large_transaction_that_is_slower_than_assumed(void)
{
    begin();
    run_ms(1, 100 * MB, 0, 100 * MB);
    CU_ASSERT_TRUE(is_near(run_ms(5, 0, 14 * MB, 100 * MB)));
}

#define ROWS 200000ull

static void probe(void)
{
    probed.received_log = place_of(written);
    probed.applied_log = place_of(worked);
    probed.drained = worked == written;
    backlog_update(&backlog, &probed, now_us += PROBE_US);
}

static void begin_compressed(void)
{
    begin();
    probed.log_is_compressed = true;
    probed.relay_log_bytes = 1;
    probe();
}

/* The source changes that many rows, while the applier stands still, and commits them as that many bytes. */
static void commit_rows(uint64_t rows, uint64_t rows_per_s, uint64_t bytes)
{
    for (uint64_t open = PROBE_LARGE_ROWS; open < rows; open += rows_per_s / 4) {
        backlog_note_source_rows(&backlog, open, now_us);
        probe();
    }
    backlog_note_source_rows(&backlog, rows, now_us);
    backlog_note_source_rows(&backlog, 0, now_us);
    written += bytes;
    probe();
}

static void change_rows(unsigned seconds, uint64_t rows_per_s)
{
    for (unsigned i = 0; i < 4 * seconds; i++) {
        probed.rows_changed += rows_per_s / 4;
        probe();
    }
}

static void test_rows_count_whatever_their_bytes(void)
{
    const uint64_t bytes[] = {ROWS, 10 * ROWS, 100 * ROWS};

    for (unsigned i = 0; i < 3; i++) {
        begin_compressed();
        commit_rows(ROWS, 50000, bytes[i]);
        CU_ASSERT_TRUE(is_near(4000));
    }
}

static void test_the_speed_of_the_source_counts(void)
{
    begin_compressed();
    commit_rows(ROWS, 10000, ROWS);
    CU_ASSERT_TRUE(is_near(14000));
    begin_compressed();
    commit_rows(ROWS, 1000, ROWS); /* a client that sends row after row */
    CU_ASSERT_TRUE(is_near(14000));
}

static void test_it_is_unmeasured_until_it_is_within_a_factor_of_two(void)
{
    const uint64_t per_s[] = {3000, 8000, 50000, 300000};

    for (unsigned i = 0; i < 4; i++) {
        begin_compressed();
        commit_rows(30 * per_s[i], 15000, 8 * MB);
        change_rows(2, 0);
        CU_ASSERT_TRUE(backlog.unmeasured);
        for (uint64_t left_ms = 29750; left_ms > 20000; left_ms -= 250) {
            probed.rows_changed += per_s[i] / 4;
            probe();
            CU_ASSERT(backlog.unmeasured ||
                      (backlog.drain_ms > left_ms / 2 && backlog.drain_ms < left_ms * 2));
        }
        CU_ASSERT_FALSE(backlog.unmeasured);
    }
}

static void test_its_rows_show_its_progress_and_speed(void)
{
    const uint64_t per_s[] = {5000, 20000, 50000, 200000};

    for (unsigned i = 0; i < 4; i++) {
        begin_compressed();
        commit_rows(40 * per_s[i], 50000, 20 * MB);
        for (uint64_t left_s = 35; left_s > 0; left_s -= 5) {
            change_rows(5, per_s[i]);
            CU_ASSERT(left_s > 25 || (backlog.drain_ms > 500 * left_s && backlog.drain_ms < 1250 * left_s));
        }
    }
}

static void test_its_commit_is_counted_down_but_no_lock(void)
{
    begin_compressed();
    commit_rows(ROWS, 50000, 100 * MB);
    change_rows(1, 50000);
    change_rows(5, 0);
    CU_ASSERT_TRUE(is_near(5000));
    change_rows(3, 50000);
    CU_ASSERT_TRUE(is_near(2000));
    change_rows(1, 0);
    CU_ASSERT_DOUBLE_EQUAL(backlog.drain_ms, 1000, 100);
}

static void test_the_next_ones_are_as_slow_as_the_last(void)
{
    begin_compressed();
    commit_rows(ROWS, 50000, 20 * MB);
    commit_rows(ROWS, 50000, 20 * MB);
    commit_rows(ROWS, 10000, 20 * MB); /* the source has become as slow as the replica is */
    change_rows(20, 10000);
    worked = 20 * MB;
    probe();
    CU_ASSERT_TRUE(is_near(40000));
}

static void test_a_rollback_adds_nothing(void)
{
    begin_compressed();
    commit_rows(ROWS, 50000, 0);
    written += 200000;
    probe();
    CU_ASSERT(backlog.drain_ms < 1100);
}

static void test_other_transactions_beside_an_open_one(void)
{
    begin();
    probed.relay_log_bytes = 1;
    backlog_note_source_rows(&backlog, ROWS, now_us);
    CU_ASSERT_TRUE(is_near(run_ms(15, 40 * MB, 20 * MB, MB)));
}

static void test_an_open_one_counts_once_at_most(void)
{
    begin_compressed();
    backlog_note_source_rows(&backlog, 10 * ROWS, now_us);
    for (unsigned i = 0; i < 4; i++) {
        written += 2 * MB;
        change_rows(1, 0);
        CU_ASSERT(backlog.drain_ms < 45000);
    }
    change_rows(2, 0);
    CU_ASSERT_TRUE(is_near(2000));
    backlog_note_source_rows(&backlog, 0, now_us);
    written += 2 * MB;
    change_rows(4, 0);
    CU_ASSERT_TRUE(is_near(42000));
}

static void test_what_a_purge_hid_of_it_counts_once(void)
{
    begin_compressed();
    probed.relay_log_applied = 10 * MB;
    probed.relay_log_bytes = 48 * MB;
    probe();
    backlog_note_source_rows(&backlog, ROWS, now_us);
    backlog_note_source_rows(&backlog, 0, now_us);
    written = FILE_BYTES + 500;
    probed.relay_log_bytes = 50 * MB;
    probe();
    change_rows(1, 50000);
    CU_ASSERT_TRUE(is_near(3800));
}

static void test_a_place_that_catches_up_after_its_rows(void)
{
    begin_compressed();
    written += 30000;
    probe();
    backlog_note_source_rows(&backlog, ROWS, now_us);
    backlog_note_source_rows(&backlog, 0, now_us);
    written += 20 * MB;
    probe();
    change_rows(4, 50000);
    worked = 30000;
    probe();
    CU_ASSERT(backlog.drain_ms < 1000);
    worked = written;
    probe();
    written += 150000;
    probe();
    CU_ASSERT(backlog.drain_ms < 1000);
}

static void test_rows_that_were_not_reported_are_an_overrun(void)
{
    begin_compressed();
    commit_rows(ROWS, 50000, ROWS);
    change_rows(4, 50000);
    CU_ASSERT_EQUAL(backlog.overrun_ms, 0);
    change_rows(3, 50000);
    CU_ASSERT(backlog.overrun_ms > 1000);
    begin_compressed();
    written += ROWS;
    change_rows(4, 50000);
    CU_ASSERT(backlog.overrun_ms > 2000);
    worked = written;
    probe();
    CU_ASSERT_EQUAL(backlog.overrun_ms, 0);
}

static void test_more_work_than_its_rows(void)
{
    begin_compressed();
    commit_rows(ROWS, 50000, ROWS);
    change_rows(60, 50000);
    CU_ASSERT(backlog.drain_ms > 20000);
}

static void test_a_late_position_does_not_hide_its_progress(void)
{
    begin();
    run_ms(1, 10000, 20 * MB, 500);
    probed.drained = false;
    probed.received_log = place_of(written += 500);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    probed.received_log = place_of(written + 100 * MB);
    for (unsigned i = 0; i < 12; i++) {
        probed.rows_changed += 10000;
        backlog_update(&backlog, &probed, now_us += PROBE_US);
    }
    CU_ASSERT_TRUE(is_near(2000));
}

static void test_a_wait_is_forgotten_amid_large_transactions(void)
{
    begin();
    probed.relay_log_bytes = 1;
    run_ms(1, 2000, 0, 500);
    run_ms(10, 0, 0, 500);
    run_ms(1, 0, MB, 500);
    run_ms(30, 30 * MB, 20 * MB, MB);
    CU_ASSERT_TRUE(is_near(run_ms(2, 40000, 20 * MB, 500)));
}

static void test_a_transaction_that_is_arriving(void)
{
    begin();
    run_ms(1, 10000, 20 * MB, 500);
    probed.received_log = place_of(written + 80 * MB);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    CU_ASSERT_TRUE(probed.drained && is_near(4000));
}

static void test_probes_in_quick_succession(void)
{
    begin();
    probed.relay_log_bytes = 1;
    run_ms(1, 10000, 20 * MB, 500);
    probed.drained = false;
    for (unsigned i = 0; i < 100; i++) {
        probed.received_log = place_of(written += 800000);
        backlog_update(&backlog, &probed, now_us += 20000);
    }
    CU_ASSERT_TRUE(is_near(4000));
}

static void test_a_burst_of_slow_ones_that_a_probe_cuts_in_two(void)
{
    begin();
    run_ms(1, 1000, MB, 250);
    probed.drained = false;
    probed.received_log = place_of(written += 600000);
    backlog_update(&backlog, &probed, now_us += PROBE_US);
    written += 2400000;
    CU_ASSERT_TRUE(is_near(run_ms(2, 0, 240000, 250)));
}

static void test_a_new_kind_of_load(void)
{
    begin();
    run_ms(10, 40 * MB, 30 * MB, MB);
    run_ms(10, 0, 30 * MB, MB);
    CU_ASSERT_TRUE(is_near(run_ms(30, 2 * MB, MB, 500)));
}

static void test_a_stopped_applier_keeps_its_speed(void)
{
    begin();
    run_ms(10, 3 * MB, 2 * MB, 500);
    probed.applying = false;
    run_ms(10, 3 * MB, 0, 500);
    CU_ASSERT_TRUE(is_near(20000));
}

static void test_a_transaction_that_takes_long(void)
{
    begin();
    run_ms(1, 2000, 0, 2000);
    run_ms(60, 0, 0, 2000);
    CU_ASSERT(backlog.drain_ms >= 29000);
}

static void test_another_source(void)
{
    begin();
    run_ms(30, 48 * MB, 30 * MB, MB);
    written = worked = 0;
    run_ms(1, 4000, 30 * MB, 500);
    CU_ASSERT_EQUAL(backlog.drain_ms, 0);
    CU_ASSERT_TRUE(is_near(run_ms(10, 48 * MB, 30 * MB, MB)));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("backlog", NULL, NULL);
    CU_add_test(suite, "small transactions", test_small_transactions);
    CU_add_test(suite, "small and slow transactions", test_small_and_slow_transactions);
    CU_add_test(suite, "large transactions over several files", test_large_transactions_over_several_files);
    CU_add_test(suite, "light load says nothing of the speed", test_light_load_says_nothing_of_the_speed);
    CU_add_test(suite, "a late position says nothing of the speed",
                test_a_late_position_says_nothing_of_the_speed);
    CU_add_test(suite, "the first large transaction of a compressed log",
                test_the_first_large_transaction_of_a_compressed_log);
    CU_add_test(suite, "a transaction that ends its file", test_a_transaction_that_ends_its_file);
    CU_add_test(suite, "it ends its file while a relay log is deleted",
                test_it_ends_its_file_while_a_relay_log_is_deleted);
    CU_add_test(suite, "it ends its file and a relay log is deleted late",
                test_it_ends_its_file_and_a_relay_log_is_deleted_late);
    CU_add_test(suite, "a transaction that ends its file counts once",
                test_a_transaction_that_ends_its_file_counts_once);
    CU_add_test(suite, "old relay logs are no backlog", test_old_relay_logs_are_no_backlog);
    CU_add_test(suite, "it is not counted down at a lock", test_it_is_not_counted_down_at_a_lock);
    CU_add_test(suite, "what arrives behind a long statement counts whole",
                test_what_arrives_behind_a_long_statement_counts_whole);
    CU_add_test(suite, "a worker that starts amid a backlog", test_a_worker_that_starts_amid_a_backlog);
    CU_add_test(suite, "a large transaction after slow small ones",
                test_a_large_transaction_after_slow_small_ones);
    CU_add_test(suite, "small transactions behind a large one", test_small_transactions_behind_a_large_one);
    CU_add_test(suite, "a large transaction is counted down", test_a_large_transaction_is_counted_down);
    CU_add_test(suite, "a large transaction that is slower than assumed",
                test_a_large_transaction_that_is_slower_than_assumed);
    CU_add_test(suite, "rows count whatever their bytes", test_rows_count_whatever_their_bytes);
    CU_add_test(suite, "the speed of the source counts", test_the_speed_of_the_source_counts);
    CU_add_test(suite, "it is unmeasured until it is within a factor of two",
                test_it_is_unmeasured_until_it_is_within_a_factor_of_two);
    CU_add_test(suite, "its rows show its progress and speed", test_its_rows_show_its_progress_and_speed);
    CU_add_test(suite, "its commit is counted down but no lock", test_its_commit_is_counted_down_but_no_lock);
    CU_add_test(suite, "the next ones are as slow as the last", test_the_next_ones_are_as_slow_as_the_last);
    CU_add_test(suite, "a rollback adds nothing", test_a_rollback_adds_nothing);
    CU_add_test(suite, "other transactions beside an open one", test_other_transactions_beside_an_open_one);
    CU_add_test(suite, "an open one counts once at most", test_an_open_one_counts_once_at_most);
    CU_add_test(suite, "what a purge hid of it counts once", test_what_a_purge_hid_of_it_counts_once);
    CU_add_test(suite, "a place that catches up after its rows", test_a_place_that_catches_up_after_its_rows);
    CU_add_test(suite, "rows that were not reported are an overrun",
                test_rows_that_were_not_reported_are_an_overrun);
    CU_add_test(suite, "more work than its rows", test_more_work_than_its_rows);
    CU_add_test(suite, "a late position does not hide its progress",
                test_a_late_position_does_not_hide_its_progress);
    CU_add_test(suite, "a wait is forgotten amid large transactions",
                test_a_wait_is_forgotten_amid_large_transactions);
    CU_add_test(suite, "a transaction that is arriving", test_a_transaction_that_is_arriving);
    CU_add_test(suite, "probes in quick succession", test_probes_in_quick_succession);
    CU_add_test(suite, "a burst of slow ones that a probe cuts in two",
                test_a_burst_of_slow_ones_that_a_probe_cuts_in_two);
    CU_add_test(suite, "a new kind of load", test_a_new_kind_of_load);
    CU_add_test(suite, "a stopped applier keeps its speed", test_a_stopped_applier_keeps_its_speed);
    CU_add_test(suite, "a transaction that takes long", test_a_transaction_that_takes_long);
    CU_add_test(suite, "another source", test_another_source);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
