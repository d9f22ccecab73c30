/* Times as people type them. */
#include <CUnit/Basic.h>
#include <stdlib.h>

#include "common/base/moment.h"

#define QUARTER_PAST_US 1798290900000000ull /* 2026-12-26T13:15:00Z */

static uint64_t parsed(const char *text)
{
    uint64_t us = 0;

    return moment_parse(text, &us, NULL) == ERR_OK ? us : 0;
}

static void test_forms_of_one_moment(void)
{
    static const char *const forms[] = {"2026-12-26T13:15:00Z",         "2026-12-26 13:15 UTC",
                                        "2026-12-26 14:15:00+01",       " 2026-12-26 14:15:00 +0100\r",
                                        "2026-12-26T07:45-05:30",       "20261226T131500Z",
                                        "2026-12-27 00:15:00.000+11:00"};

    for (unsigned i = 0; i < sizeof forms / sizeof forms[0]; i++)
        CU_ASSERT_EQUAL(parsed(forms[i]), QUARTER_PAST_US);
    CU_ASSERT_EQUAL(parsed("2026-12-26T13:15:00,123456789Z"), QUARTER_PAST_US + 123456);
    CU_ASSERT_EQUAL(parsed(moment_format(QUARTER_PAST_US + 50).text), QUARTER_PAST_US + 50);
    CU_ASSERT_STRING_EQUAL(moment_format(QUARTER_PAST_US).text, forms[0]);
}

static void test_nothing_is_guessed(void)
{
    static const char *const wrong[] = {"",
                                        "yesterday",
                                        "2026-12-26",
                                        "2026-12-26 13:15",
                                        "2026-12-26 13:15 CST",
                                        "2026-12-26 13:15 UTC+1",
                                        "2026-02-30 13:15Z",
                                        "26-12-26 13:15Z",
                                        "2026-12-26 1:15 pm UTC"};

    for (unsigned i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        CU_ASSERT_EQUAL(parsed(wrong[i]), 0);
}

static void test_the_local_offset_is_suggested(void)
{
    struct error err;
    uint64_t us;

    setenv("TZ", "NST3:30NDT,M3.2.0,M11.1.0", 1);
    CU_ASSERT(moment_parse("2026-12-26 13:15", &us, &err) && strstr(err.text, "-03:30"));
    CU_ASSERT(moment_parse("2026-07-26 13:15", &us, &err) && strstr(err.text, "-02:30"));
}

static void test_spans(void)
{
    uint64_t us = 0;

    CU_ASSERT(moment_parse_span("2h", &us) && us == 7200000000ull);
    CU_ASSERT(moment_parse_span("30 min", &us) && us == 1800000000ull);
    CU_ASSERT(!moment_parse_span("2", &us) && !moment_parse_span("-2h", &us) &&
              !moment_parse_span("2 months", &us));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("moment", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_forms_of_one_moment) || !CU_ADD_TEST(suite, test_nothing_is_guessed) ||
        !CU_ADD_TEST(suite, test_spans) || !CU_ADD_TEST(suite, test_the_local_offset_is_suggested))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
