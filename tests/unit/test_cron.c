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

static void test_what_cron_would_read_differently(void)
{
    static const char *const refused[] = {"0 4 1-7 * */7",      "0 0 */2 * 1", "0 0 *,10 * 2",
                                          "0 0 */2 * */3",      "0 3 * * 5-0", "0 3 * * fri-sun",
                                          "0 3 * * 1,SAT-sun/1"};
    static const char *const alike[] = {"0 0 */2 * *", "0 0 * * */2",    "0 0 1-31/2 * 1", "0 0 1,15 * 5",
                                        "0 3 */1 * 7", "0 0 10,* * 2",   "0 3 * * 5-7",    "0 3 * * sun-sat",
                                        "@weekly",     "*/5 */2 1 */3 1"};
    struct cron cron;
    struct error err;

    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        CU_assertImplementation(cron_check(refused[i], &err) == ERR_INVALID &&
                                    strstr(err.text, "ambiguous") &&
                                    cron_parse(refused[i], &cron, NULL) == ERR_OK,
                                __LINE__, refused[i], __FILE__, "", CU_FALSE);
    for (size_t i = 0; i < sizeof alike / sizeof alike[0]; i++)
        CU_assertImplementation(cron_check(alike[i], NULL) == ERR_OK, __LINE__, alike[i], __FILE__, "",
                                CU_FALSE);
    /* One that is stored keeps its days. */
    cron_parse("0 4 1-7 * */7", &cron, NULL);
    CU_ASSERT(cron_next(&cron, at("2027-01-01 04:00")) == at("2027-01-02 04:00"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("cron", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_neighbours) || !CU_ADD_TEST(suite, test_mistakes) ||
        !CU_ADD_TEST(suite, test_what_cron_would_read_differently))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
