/* Which statements in MariaDB's log change no data. */
#include <CUnit/Basic.h>

#include "db/mysql/mariadb.h"

static void test_no_data(void)
{
    static const char *const statements[] = {
        "FLUSH TABLES",
        "flush status",
        "ANALYZE TABLE shop.t",
        "use `shop`; ANALYZE TABLE t",
        "use `a``b; c`; OPTIMIZE\n TABLES t, u",
        "/* cron's */ -- by night\n # and\n\tREPAIR/**/TABLE t",
    };

    for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++)
        CU_ASSERT_TRUE(mariadb_changes_no_data(statements[i]));
}

static void test_data(void)
{
    static const char *const statements[] = {
        "",
        "use `shop`",
        "use `shop`; DROP TABLE t",
        "ANALYZE UPDATE t SET v = 1",
        "ANALYZE FORMAT=JSON DELETE FROM t",
        "FLUSHED",
        "/*!99999 FLUSH TABLES */ DELETE FROM t",
        "/*M!100000 FLUSH TABLES */",
        "/* FLUSH TABLES",
        "INSERT INTO t VALUES ('FLUSH TABLES')",
        "OPTIMIZE",
    };

    for (size_t i = 0; i < sizeof statements / sizeof statements[0]; i++)
        CU_ASSERT_FALSE(mariadb_changes_no_data(statements[i]));
}

int main(void)
{
    CU_pSuite suite;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 2;
    suite = CU_add_suite("mariadb", NULL, NULL);
    CU_add_test(suite, "statements that change no data", test_no_data);
    CU_add_test(suite, "statements that may", test_data);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    return CU_get_number_of_failures() != 0 || CU_get_error() != CUE_SUCCESS;
}
