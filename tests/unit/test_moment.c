/* Times as people type them. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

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

/* As UTC, or the complaint. */
static bool future_is(const char *now, const char *text, const char *expected)
{
    struct error err;
    uint64_t us;

    return strstr(moment_parse_future(text, parsed(now), &us, &err) == ERR_OK ? moment_format(us).text
                                                                              : err.text,
                  expected);
}

static void test_times_to_come(void)
{
    static const char *const cases[][2] = {
        {"+10m", "2026-12-26T13:25:00Z"},
        {"now", "2026-12-26T13:15:00Z"},
        {"2:00", "2026-12-27T01:00:00Z"},
        {"14:15", "2026-12-27T13:15:00Z"},
        {"14:15:01", "2026-12-26T13:15:01Z"},
        {"14:00 UTC", "2026-12-26T14:00:00Z"},
        {"01:00+12:00", "2026-12-27T13:00:00Z"},
        {"2027-01-03 02:00", "2027-01-03T01:00:00Z"},
        {"2027-07-03T02:00", "2027-07-03T00:00:00Z"},
        {"2027-03-28 03:00", "2027-03-28T01:00:00Z"},
        {"2027-10-31T02:30+01:00", "2027-10-31T01:30:00Z"},
        {"2027-03-28 02:30", "does not exist"},
        {"2027-10-31 02:30", "comes twice"},
        {"2026-12-26 14:14", "in the past"},
        {"27-01-03 02:00", "in the past"},
        {"2027-02-30 02:00", "not a time"},
        {"2027-01-03", "not a time"},
        {"2:00 pm", "not a time"},
        {"24:00", "not a time"},
        {"+10", "not a time"},
        {"", "not a time"},
    };

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++)
        CU_assertImplementation(future_is("2026-12-26T13:15Z", cases[i][0], cases[i][1]), __LINE__,
                                cases[i][0], __FILE__, "", CU_FALSE);
    CU_ASSERT(future_is("2027-03-27T12:00Z", "04:00", "2027-03-28T02:00:00Z"));
    CU_ASSERT(future_is("2027-03-28T12:00Z", "02:30", "2027-03-29T00:30:00Z"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS || !(suite = CU_add_suite("moment", NULL, NULL)) ||
        !CU_ADD_TEST(suite, test_forms_of_one_moment) || !CU_ADD_TEST(suite, test_nothing_is_guessed) ||
        !CU_ADD_TEST(suite, test_spans) || !CU_ADD_TEST(suite, test_times_to_come) ||
        !CU_ADD_TEST(suite, test_the_local_offset_is_suggested))
        return 2;
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
