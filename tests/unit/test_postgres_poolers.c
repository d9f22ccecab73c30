/* The list of poolers, and that one which is down or never answers holds nobody up.
 * tests/cluster/test_pgbouncer.py has the real PgBouncer. */
#include <CUnit/Basic.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "common/net/sockets.h"
#include "db/pooler_list.h"
#include "db/postgres/poolers.h"

static void test_the_list(void)
{
    static const char *const wrong[] = {"192.0.2.50", "192.0.2.50:0", "192.0.2.50:65536", ":6432",
                                        "a:1;b:2",    "/tmp:6432",    "[::1]:1 [0::1]:1", "a:1 a:1"};
    struct pooler_list list;
    char many[256] = "";
    struct error err;

    CU_ASSERT(pooler_list_parse(" ", &list, &err) == ERR_OK && list.count == 0);
    CU_ASSERT(pooler_list_parse("192.0.2.50:6432,[2001:db8::50]:1 ,\tapp-1.example:2, ", &list, &err) ==
              ERR_OK);
    CU_ASSERT_EQUAL_FATAL(list.count, 3);
    CU_ASSERT_STRING_EQUAL(list.addresses[1].host, "2001:db8::50");
    CU_ASSERT_EQUAL(list.addresses[2].port, 2);
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_EQUAL(pooler_list_parse(wrong[i], &list, &err), ERR_INVALID);
    for (unsigned port = 1; port <= POOLERS_MAX + 1; port++)
        text_append(many, sizeof many, "a:%u ", port);
    CU_ASSERT(pooler_list_parse(many, &list, &err) == ERR_INVALID && strstr(err.text, "more than 16"));
}

static void test_one_that_never_answers(void)
{
    static struct db_settings settings = {.pooler_pause_ms = 60000, .pooler_resume_ms = 10};
    static struct poolers *poolers; /* it lasts, like its thread */
    char path[] = "/tmp/mha-pooler-XXXXXX";
    int file = mkstemp(path), mute;
    struct findings found = {0};
    struct pg_session waiter;

    CU_ASSERT_FATAL(file >= 0 && write(file, "password\n", 9) == 9 && close(file) == 0);
    CU_ASSERT_FATAL(sockets_listen("127.0.0.1", 0, 16, &mute) == 0 &&
                    pg_session_init(&waiter, &settings, ""));
    snprintf(settings.poolers, sizeof settings.poolers, "127.0.0.1:%u", sockets_local_port(mute));
    snprintf(settings.pooler_password_file, sizeof settings.pooler_password_file, "%s", path);
    poolers = poolers_start(&settings);
    CU_ASSERT_PTR_NOT_NULL_FATAL(poolers);

    /* Only an open server owes a RESUME without having paused. */
    poolers_observe(poolers, POOLERS_SERVER_FOLLOWS);
    CU_ASSERT_EQUAL(poll(&(struct pollfd){.fd = mute, .events = POLLIN}, 1, 100), 0);
    poolers_observe(poolers, POOLERS_SERVER_OPEN);
    CU_ASSERT_EQUAL(poll(&(struct pollfd){.fd = mute, .events = POLLIN}, 1, 10000), 1);

    waiter.deadline_us = clock_now_us() + 2000000;
    poolers_pause(poolers, &waiter);
    poolers_check(poolers, &(struct check_request){0}, &waiter, &found);
    CU_ASSERT(clock_now_us() < waiter.deadline_us);
    CU_ASSERT(found.count == 1 && !found.items[0]->fatal &&
              strstr(found.items[0]->problem, settings.poolers));
    findings_free(&found);

    /* The RESUME fails now, and the regular check says so. */
    close(mute);
    waiter.deadline_us = clock_now_us() + 20000000;
    do {
        findings_free(&found);
        poolers_check(poolers, &(struct check_request){.regular = true}, &waiter, &found);
    } while (clock_now_us() < waiter.deadline_us && found.count == 1 &&
             !strstr(found.items[0]->problem, "cannot be resumed"));
    CU_ASSERT(found.count == 1 && strstr(found.items[0]->problem, "cannot be resumed"));
    findings_free(&found);
    pg_session_end(&waiter);
    unlink(path);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("poolers", NULL, NULL);
    CU_ADD_TEST(suite, test_the_list);
    CU_ADD_TEST(suite, test_one_that_never_answers);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
