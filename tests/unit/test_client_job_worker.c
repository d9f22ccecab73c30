/* One worker of `mhactl job work`, against a queue's replies and the clock. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "client/ctl/job_worker.h"

#define S UINT64_C(1000000)

static struct worker_rules rules;
static struct job_worker worker;

static void hear(uint64_t now_us, const char *text)
{
    job_worker_receive(&worker, now_us, text, strlen(text));
}

static bool said(const char *text)
{
    bool same = strcmp(worker.output.data, text) == 0;

    if (!same)
        fprintf(stderr, "it said: %s\n", worker.output.data);
    text_clear(&worker.output);
    return same;
}

static void connect_worker(void)
{
    job_worker_free(&worker);
    rules = (struct worker_rules){.tube = "mail", .tries = 3, .delay_s = 10};
    worker = (struct job_worker){.rules = &rules};
    job_worker_begin(&worker, S);
    hear(S, "WATCHING 2\r\nWATCHING 1\r\n");
    CU_ASSERT(said("watch mail\r\nignore default\r\nreserve-with-timeout 30\r\n"));
}

static void hear_figures(unsigned ttr_s, unsigned releases, unsigned buries)
{
    const char *figures =
        SPRINTF("---\nid: 7\npri: 5\nttr: %u\nreserves: 9\ntimeouts: 4\nreleases: %u\nburies: %u\n", ttr_s,
                releases, buries);

    hear(S, SPRINTF("TOUCHED\r\nOK %zu\r\n%s\r\n", strlen(figures), figures));
}

static void run_job(unsigned ttr_s, unsigned releases, unsigned buries)
{
    connect_worker();
    hear(S, "RESERVED 7 2\r\nhi\r\n");
    CU_ASSERT(said("touch 7\r\nstats-job 7\r\n"));
    hear_figures(ttr_s, releases, buries);
    CU_ASSERT(worker.phase == WORKER_RUNNING && worker.job == 7);
}

static void test_a_payload_is_any_bytes_in_any_pieces(void)
{
    static const char reply[] = "RESERVED 7 12\r\n\0\r\nDELETED\r\n\r\n";

    connect_worker();
    for (size_t i = 0; i < sizeof reply - 1; i++) {
        CU_ASSERT_EQUAL(worker.phase, WORKER_RESERVING);
        job_worker_receive(&worker, S, reply + i, 1);
    }
    CU_ASSERT(worker.payload.size == 12 && memcmp(worker.payload.data, "\0\r\nDELETED\r\n", 12) == 0);
}

static void test_failures_wait_longer_and_are_buried(void)
{
    static const struct {
        unsigned releases, buries;
        const char *command;
    } cases[] = {{0, 0, "release 7 5 10\r\n"},
                 {1, 0, "release 7 5 20\r\n"},
                 {2, 0, "bury 7 5\r\n"},
                 {2, 1, "release 7 5 10\r\n"}, /* kicked */
                 {4, 1, "bury 7 5\r\n"}};

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        run_job(60, cases[i].releases, cases[i].buries);
        job_worker_finish(&worker, S, "ended with exit status 2");
        CU_ASSERT(said(cases[i].command));
        hear(S, "BURIED\r\n");
        CU_ASSERT(strstr(worker.note, "exit status 2; it is buried") && said("reserve-with-timeout 30\r\n"));
    }
    connect_worker();
    rules.tries = 1000;
    hear(S, "RESERVED 7 0\r\n\r\n");
    hear_figures(60, 900, 0);
    job_worker_finish(&worker, S, "failed");
    CU_ASSERT(said("touch 7\r\nstats-job 7\r\nrelease 7 5 3600\r\n"));
}

static void test_a_reservation_counts_from_the_touch(void)
{
    run_job(3, 0, 0);
    CU_ASSERT_EQUAL(job_worker_step(&worker, S), 2 * S);
    CU_ASSERT(job_worker_step(&worker, 2 * S) == 4 * S && said("touch 7\r\n"));
    hear(3 * S, "TOUCHED\r\n");
    CU_ASSERT(job_worker_step(&worker, 3 * S) == 5 * S && said("touch 7\r\n"));
    CU_ASSERT(job_worker_step(&worker, 5 * S) == 0 && worker.phase == WORKER_OFFLINE);
    CU_ASSERT(strstr(worker.note, "its command is ended") != NULL);
    job_worker_finish(&worker, 5 * S, NULL);
    CU_ASSERT(said(""));

    run_job(86400, 0, 0);
    CU_ASSERT_EQUAL(worker.due_us, S + WORKER_SILENCE_S * S);
    job_worker_step(&worker, 4 * S);
    hear(4 * S, "NOT_FOUND\r\n");
    CU_ASSERT(worker.phase == WORKER_OFFLINE && strstr(worker.note, "cancelled"));
}

static void test_a_result_may_follow_a_touch(void)
{
    run_job(60, 0, 0);
    job_worker_step(&worker, 4 * S);
    job_worker_finish(&worker, 4 * S, NULL);
    hear(4 * S, "TOUCHED\r\nDELETED\r\n");
    CU_ASSERT(said("touch 7\r\ndelete 7\r\nreserve-with-timeout 30\r\n"));
    CU_ASSERT_STRING_EQUAL(worker.note, "job 7: done");
}

static void test_a_stop_lets_the_job_finish(void)
{
    run_job(60, 0, 0);
    job_worker_stop(&worker, S);
    CU_ASSERT_EQUAL(worker.phase, WORKER_RUNNING);
    job_worker_finish(&worker, S, NULL);
    hear(S, "DELETED\r\n");
    CU_ASSERT(worker.phase == WORKER_DONE && said("delete 7\r\n"));
    job_worker_begin(&worker, S);
    job_worker_stop(&worker, S);
    CU_ASSERT_EQUAL(worker.phase, WORKER_DONE);
}

static void test_a_stop_awaits_a_job_that_is_on_its_way(void)
{
    connect_worker();
    job_worker_stop(&worker, S);
    CU_ASSERT_EQUAL(job_worker_step(&worker, S), 2 * S);
    hear(S, "RESERVED 7 2\r\nhi\r\n");
    hear_figures(60, 0, 0);
    job_worker_step(&worker, 3 * S);
    job_worker_finish(&worker, 3 * S, NULL);
    hear(3 * S, "DELETED\r\n");
    CU_ASSERT(worker.phase == WORKER_DONE && said("touch 7\r\nstats-job 7\r\ndelete 7\r\n"));

    connect_worker();
    job_worker_stop(&worker, S);
    CU_ASSERT(job_worker_step(&worker, 2 * S) == 0 && worker.phase == WORKER_DONE && !worker.note[0]);
}

static void test_the_queues_count_of_failures_goes_first(void)
{
    static const unsigned failures[] = {0, 1, 7}, attempts[] = {1, 2, 3};

    for (size_t i = 0; i < sizeof failures / sizeof failures[0]; i++) {
        const char *figures =
            SPRINTF("---\nttr: 60\nreleases: 1\nburies: 1\nkicks: 1\nfailures: %u\n", failures[i]);

        connect_worker();
        hear(S, SPRINTF("RESERVED 7 0\r\n\r\nTOUCHED\r\nOK %zu\r\n%s\r\n", strlen(figures), figures));
        CU_ASSERT_EQUAL(worker.attempt, attempts[i]);
    }
}

static void test_a_new_connection_watches_again(void)
{
    connect_worker();
    hear(31 * S, "TIMED_OUT\r\nRESERVED 8 100\r\nhalf");
    CU_ASSERT(said("reserve-with-timeout 30\r\n"));
    CU_ASSERT(job_worker_step(&worker, 72 * S) == 73 * S && job_worker_step(&worker, 73 * S) == 0);
    job_worker_begin(&worker, 74 * S);
    hear(74 * S, "WATCHING 2\r\n");
    CU_ASSERT(said("watch mail\r\nignore default\r\n"));
}

static void test_other_replies_end_the_connection(void)
{
    static const char *const replies[] = {"HTTP/1.1 400 \033[2J\r\n", "RESERVED 7 99999999999\r\n",
                                          "RESERVED 0 1\r\n", "DELETED\r\n"};

    for (size_t i = 0; i < sizeof replies / sizeof replies[0]; i++) {
        connect_worker();
        hear(S, replies[i]);
        CU_ASSERT(worker.phase == WORKER_OFFLINE && strstr(worker.trouble, "not expected") &&
                  !strchr(worker.trouble, '\033'));
    }
    connect_worker();
    hear(S, SPRINTF("%300s", ""));
    CU_ASSERT_EQUAL(worker.phase, WORKER_OFFLINE);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("job worker", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_a_payload_is_any_bytes_in_any_pieces) ||
        !CU_ADD_TEST(suite, test_failures_wait_longer_and_are_buried) ||
        !CU_ADD_TEST(suite, test_a_reservation_counts_from_the_touch) ||
        !CU_ADD_TEST(suite, test_a_result_may_follow_a_touch) ||
        !CU_ADD_TEST(suite, test_a_stop_lets_the_job_finish) ||
        !CU_ADD_TEST(suite, test_a_stop_awaits_a_job_that_is_on_its_way) ||
        !CU_ADD_TEST(suite, test_the_queues_count_of_failures_goes_first) ||
        !CU_ADD_TEST(suite, test_a_new_connection_watches_again) ||
        !CU_ADD_TEST(suite, test_other_replies_end_the_connection))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    job_worker_free(&worker);
    return failures ? 1 : 0;
}
