/* What MySQL tells in forms of its own. */
#include <CUnit/Basic.h>
#include <string.h>

#include "db/mysql/mariadb.h"
#include "db/mysql/mysqld.h"

#define FIRST "5e6101b3-fb12-11f1-8a77-02fc00000001"
#define SECOND "12345678-fb12-11f1-8a77-02fc00000002"

static void expect(const char *owned, const char *wanted)
{
    struct position position;
    char text[512];

    CU_ASSERT_TRUE_FATAL(mysqld_parse_owned(owned, &position));
    CU_ASSERT_TRUE_FATAL(position_format(&position, text, sizeof text));
    CU_ASSERT_STRING_EQUAL(text, wanted);
}

/* As 9.7 wrote it, and the same with a UUID that begins like a thread's number. */
static void test_owned(void)
{
    struct position position;

    expect("", "");
    expect(FIRST ":5#15:4#14", FIRST ":4-5");
    expect(FIRST ":8#22:7#20" FIRST ":load_1:1#23" FIRST ":zz:1#21", FIRST ":7-8:load_1:1:zz:1");
    expect(SECOND ":9#4" FIRST ":7#20", SECOND ":9," FIRST ":7");
    expect(FIRST ":7#20" SECOND ":9#4", SECOND ":9," FIRST ":7");
    CU_ASSERT_FALSE(mysqld_parse_owned(FIRST ":7#20:", &position));
    CU_ASSERT_FALSE(mysqld_parse_owned(FIRST ":7#20 and more", &position));
}

/* The samples are for those whose applier starts with them. */
static void test_version(void)
{
    struct findings found = {.count = 0};

    mysqld_check_version(80027, &found);
    mysqld_check_version(90700, &found);
    CU_ASSERT_EQUAL(found.count, 0);
    mysqld_check_version(80026, &found);
    CU_ASSERT_EQUAL_FATAL(found.count, 1);
    CU_ASSERT_TRUE(found.items[0]->fatal);
    CU_ASSERT_PTR_NOT_NULL(strstr(found.items[0]->problem, "8.0.26"));
    findings_free(&found);
}

/* MariaDB 12.3 can keep its log in InnoDB, and then SET GLOBAL rpl_semi_sync_master_enabled = 1 is error
 * 4248. */
static void test_log_without_semi_sync(void)
{
    struct findings found = {.count = 0};

    mariadb_check.variable("binlog_storage_engine", "", &found);
    CU_ASSERT_EQUAL(found.count, 0);
    mariadb_check.variable("binlog_storage_engine", "innodb", &found);
    CU_ASSERT_EQUAL_FATAL(found.count, 1);
    CU_ASSERT_TRUE(found.items[0]->fatal);
    findings_free(&found);
}

static void test_timeouts(void)
{
    CU_ASSERT_TRUE(session_timed_out(&(struct session){.last_errno = 3024}));
    CU_ASSERT_TRUE(session_timed_out(&(struct session){.last_errno = 3547}));
    CU_ASSERT_FALSE(session_timed_out(&(struct session){.last_errno = 1045}));
}

int main(void)
{
    CU_pSuite suite;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 2;
    suite = CU_add_suite("mysqld", NULL, NULL);
    CU_add_test(suite, "what waits to be committed, of several servers and with tags", test_owned);
    CU_add_test(suite, "versions that cannot use the samples", test_version);
    CU_add_test(suite, "MariaDB: a log without semi-synchronous replication", test_log_without_semi_sync);
    CU_add_test(suite, "which errors are timeouts", test_timeouts);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() != 0 || CU_get_error() != CUE_SUCCESS;
}
