/* Cron schedules. */
#include <CUnit/Basic.h>

#include "common/base/cron.h"

static time_t at(const char *text)
{
    struct tm parts = {0};

    CU_ASSERT_PTR_NOT_NULL(strptime(text, "%Y-%m-%d %H:%M", &parts));
    return timegm(&parts);
}

static void test_neighbours(void)
{
    /* A schedule, and two of its times in a row. 2026-12-28 is a Monday. */
    static const char *const cases[][3] = {
        {"* * * * *", "2026-12-31 23:59", "2027-01-01 00:00"},
        {" 05\t02  ? * *\r\n", "2026-12-28 02:05", "2026-12-29 02:05"},
        {"*/25 * * * *", "2026-12-28 02:50", "2026-12-28 03:00"},
        {"10/20 1-9/4,22 * * *", "2026-12-28 09:50", "2026-12-28 22:10"},
        {"0 */24 * * *", "2026-12-28 00:00", "2026-12-29 00:00"},
        {"0 3 * * MON-fri", "2026-12-25 03:00", "2026-12-28 03:00"},
        {"0 3 * * fri-sun", "2026-12-27 03:00", "2027-01-01 03:00"},
        {"0 3 * * 1/2", "2026-12-25 03:00", "2026-12-28 03:00"},
        {"0 3 */1 * 7", "2026-12-20 03:00", "2026-12-27 03:00"},
        {"0 0 30 * mon", "2026-12-28 00:00", "2026-12-30 00:00"},
        {"0 0 31 * *", "2027-01-31 00:00", "2027-03-31 00:00"},
        {"0 0 29 feb *", "2096-02-29 00:00", "2104-02-29 00:00"},
        {"30 2 * * *", "1969-12-31 02:30", "1970-01-01 02:30"},
        {"@weekly\n", "2026-12-20 00:00", "2026-12-27 00:00"},
        {"@monthly", "2026-12-01 00:00", "2027-01-01 00:00"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        time_t first = at(cases[i][1]), second = at(cases[i][2]);
        struct cron cron;
        bool right = cron_parse(cases[i][0], &cron, NULL) == ERR_OK && cron_next(&cron, first) == second &&
                     cron_next(&cron, second - 1) == second && cron_last(&cron, second - 1) == first &&
                     cron_last(&cron, second) == second;

        CU_assertImplementation(right, __LINE__, cases[i][0], __FILE__, "", CU_FALSE);
    }
}

static void test_mistakes(void)
{
    static const char *const cases[][2] = {
        {"", "not a schedule"},
        {"0 2 * *", "not a schedule"},
        {"0 0 2 * * *", "not a schedule"},
        {"@reboot", "not a schedule"},
        {"@daily 2", "not a schedule"},
        {"60 * * * *", "minute"},
        {"*/0 * * * *", "minute"},
        {"*/90 * * * *", "minute"},
        {"4294967296 * * * *", "minute"},
        {"1, * * * *", "minute"},
        {"-1 * * * *", "minute"},
        {"0 22-2 * * *", "hour"},
        {"0 0 0 * *", "day of the month"},
        {"0 0 * mon *", "for the month"},
        {"0 0 * * 1#2", "weekday"},
        {"0 0 30 2 *", "does not exist"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct cron cron;
        struct error err;

        CU_assertImplementation(cron_parse(cases[i][0], &cron, &err) == ERR_INVALID &&
                                    strstr(err.text, cases[i][1]),
                                __LINE__, cases[i][0], __FILE__, "", CU_FALSE);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("cron", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_neighbours) || !CU_ADD_TEST(suite, test_mistakes))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
