/* How long commits have waited, as the dbworker reports it: a primary is given up by this figure. */
#include <CUnit/Basic.h>

#include "common/base/clock.h"
#include "dbworker/worker.h"

static enum error_code write_logged(struct adapter *adapter, struct error *err)
{
    (void)adapter;
    (void)err;
    CU_FAIL("commits that wait need no write to show it");
    return ERR_OK;
}

static struct worker worker = {.kind = &(const struct adapter_kind){.write_logged = write_logged}};

static uint64_t reported_ms(void)
{
    Mha__DbObservation out = MHA__DB_OBSERVATION__INIT;

    worker_report_commits(&worker, &out);
    return out.acknowledgement_wait_ms;
}

static void probe(uint64_t ago_us, uint64_t acknowledged)
{
    worker.state = MHA__DB_STATE__DB_UP;
    worker.has_probed = true;
    worker.probed.waiting_commits = 1;
    worker.probed.acknowledged = acknowledged;
    worker.view_us = clock_now_us() - ago_us;
    worker_see_commits(&worker, worker.view_us, false);
}

static void test_only_what_was_seen(void)
{
    worker.base = event_base_new();
    CU_ASSERT_TRUE_FATAL(worker_commits_start(&worker));
    probe(3000000, 1);
    probe(1000000, 1);
    CU_ASSERT_TRUE(reported_ms() >= 2000);
    worker.view_is_old = true; /* no connection is free: commits may well go on */
    CU_ASSERT_EQUAL(reported_ms(), 0);
}

int main(void)
{
    unsigned failures;

    CU_initialize_registry();
    CU_add_test(CU_add_suite("dbworker: commits", NULL, NULL), "only what was seen", test_only_what_was_seen);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
