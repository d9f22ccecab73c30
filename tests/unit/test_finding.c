/* The list of findings: levels, remedies that do not fit, and what a message has no room for. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "common/base/secret.h"
#include "common/status/finding.h"

#define ANY_BYTES 1000000

static struct findings found;

static void add_many(unsigned count, bool fatal, const char *remedy)
{
    for (unsigned i = 0; i < count; i++)
        finding_add(&found, FOUND(FINDING_ACCOUNT_WRITES, .fatal = fatal), remedy, "%s %u",
                    fatal ? "fatal" : "warning", i);
}

static void test_table_gives_subject_and_level(void)
{
    finding_add(&found, FOUND(FINDING_DISK), "free some", "full");
    CU_ASSERT_PTR_NULL(findings_first_fatal(&found));
    finding_add(&found, FOUND(FINDING_SETTING, .subject = "sync_binlog"), "", "slow");
    CU_ASSERT_PTR_NULL(findings_first_fatal(&found));
    finding_add(&found, FOUND(FINDING_VERSION, .node = "db2"), "upgrade", "old");
    CU_ASSERT_PTR_EQUAL(findings_first_fatal(&found), found.items[2]);
    CU_ASSERT_STRING_EQUAL(found.items[0]->subject, "disk");
    CU_ASSERT_STRING_EQUAL(found.items[0]->node, "");
    CU_ASSERT_STRING_EQUAL(found.items[1]->subject, "sync_binlog");
    CU_ASSERT_STRING_EQUAL(found.items[2]->node, "db2");
    findings_remove(&found, findings_find(&found, FINDING_SETTING));
    CU_ASSERT_FALSE(findings_have(&found, FINDING_SETTING));
    CU_ASSERT_EQUAL(findings_find(&found, FINDING_VERSION), 1);
    findings_free(&found);
}

static void test_problem_shows_no_secret(void)
{
    secret_keep("open sesame");
    finding_add(&found, FOUND(FINDING_ACCOUNT_REFUSED), "", "near '%s'", "open sesame");
    CU_ASSERT_STRING_EQUAL(found.items[0]->problem, "near '***'");
    findings_free(&found);
}

static void test_remedy_is_whole_or_absent(void)
{
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "%*s", REMEDY_BYTES - 2, "DELETE FROM t WHERE id = 1;");
    add_many(1, false, remedy);
    CU_ASSERT_STRING_EQUAL(found.items[0]->remedy, remedy);
    snprintf(remedy, sizeof remedy, "%*s", REMEDY_BYTES + 13, "DELETE FROM t WHERE id = 1;");
    add_many(1, false, remedy);
    CU_ASSERT_STRING_EQUAL(found.items[1]->remedy, REMEDY_TOO_LONG);
    findings_free(&found);
}

static void test_warnings_go_first(void)
{
    add_many(48, false, "");
    findings_shorten(&found, 48, ANY_BYTES);
    CU_ASSERT_FALSE(findings_have(&found, FINDING_LIST_INCOMPLETE));
    add_many(1, true, "");
    findings_shorten(&found, 48, ANY_BYTES);
    CU_ASSERT_EQUAL_FATAL(found.count, 48);
    CU_ASSERT_STRING_EQUAL(found.items[45]->problem, "warning 45");
    CU_ASSERT_STRING_EQUAL(found.items[46]->problem, "fatal 0");
    CU_ASSERT_EQUAL(findings_find(&found, FINDING_LIST_INCOMPLETE), 47);
    CU_ASSERT_PTR_NOT_NULL(strstr(found.items[47]->problem, "2 more (0 fatal)"));
    findings_free(&found);
}

static void test_fatal_findings_go_last(void)
{
    add_many(3, false, "");
    add_many(5, true, "");
    findings_shorten(&found, 4, ANY_BYTES);
    CU_ASSERT_EQUAL_FATAL(found.count, 4);
    CU_ASSERT_STRING_EQUAL(found.items[0]->problem, "fatal 0");
    CU_ASSERT_PTR_NOT_NULL(strstr(found.items[3]->problem, "5 more (2 fatal)"));
    findings_free(&found);
}

/* The agent raises doubts about the data from some settings that are only warnings. */
static void test_settings_outlast_later_findings(void)
{
    for (unsigned i = 0; i < 2; i++)
        finding_add(&found, FOUND(FINDING_SETTING, .subject = "zero_damaged_pages"), "", "it is on");
    add_many(5, true, "");
    findings_shorten(&found, 4, ANY_BYTES);
    CU_ASSERT_STRING_EQUAL(found.items[1]->subject, "zero_damaged_pages");
    CU_ASSERT_STRING_EQUAL(found.items[2]->problem, "fatal 0");
    findings_shorten(&found, 3, ANY_BYTES);
    CU_ASSERT_STRING_EQUAL(found.items[1]->problem, "fatal 0");
    findings_free(&found);
}

static void test_list_fits_its_message(void)
{
    char remedy[REMEDY_BYTES];

    snprintf(remedy, sizeof remedy, "%900s", "long");
    for (size_t bytes_max = 2000; bytes_max < 3000; bytes_max++) {
        Mha__DbReply reply = MHA__DB_REPLY__INIT;

        add_many(10, false, remedy);
        add_many(1, true, remedy);
        findings_shorten(&found, 48, bytes_max);
        reply.n_findings = found.count;
        reply.findings = found.items;
        CU_ASSERT(mha__db_reply__get_packed_size(&reply) <= bytes_max);
        CU_ASSERT(findings_first_fatal(&found) && findings_have(&found, FINDING_LIST_INCOMPLETE));
        findings_free(&found);
    }
}

static void test_incomplete_list_proves_nothing(void)
{
    struct error err;

    CU_ASSERT(findings_none(&found) && findings_require_complete(&found, &err) == ERR_OK);
    found.incomplete = true;
    CU_ASSERT(!findings_none(&found) && findings_require_complete(&found, &err) == ERR_NO_MEMORY);
    findings_free(&found);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("findings", NULL, NULL);
    CU_ADD_TEST(suite, test_table_gives_subject_and_level);
    CU_ADD_TEST(suite, test_problem_shows_no_secret);
    CU_ADD_TEST(suite, test_remedy_is_whole_or_absent);
    CU_ADD_TEST(suite, test_warnings_go_first);
    CU_ADD_TEST(suite, test_fatal_findings_go_last);
    CU_ADD_TEST(suite, test_settings_outlast_later_findings);
    CU_ADD_TEST(suite, test_list_fits_its_message);
    CU_ADD_TEST(suite, test_incomplete_list_proves_nothing);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
