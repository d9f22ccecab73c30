/* The servers' profiles, and what has to agree with them. */
#include <CUnit/Basic.h>
#include <regex.h>
#include <unistd.h>

#include "common/base/file.h"
#include "db/kind.h"
#include "db/profile.h"

static void test_kinds_and_samples(void)
{
    for (const struct db_profile *const *each = db_profiles, *profile; (profile = *each); each++) {
        const char *const samples[] = {profile->agent_sample, profile->settings_sample,
                                       profile->accounts_sample};
        const struct db_kind *kind = db_kind_find(profile->name);
        char path[128];

        CU_ASSERT_PTR_EQUAL(db_profile_find(profile->name), profile);
        CU_ASSERT(kind && kind->galera == profile->galera);
        for (unsigned i = 0; i < sizeof samples / sizeof samples[0]; i++) {
            snprintf(path, sizeof path, "packaging/samples/%s", samples[i]);
            CU_ASSERT_EQUAL(access(path, R_OK), 0);
        }
    }
    CU_ASSERT_PTR_NULL(db_profile_find("opengauss"));
}

static void test_upgrades(void)
{
    CU_ASSERT_STRING_EQUAL(db_profile_upgrade(&db_postgresql, 142000) ?: "", "15.13");
    CU_ASSERT_STRING_EQUAL(db_profile_upgrade(&db_postgresql, 160800) ?: "", "16.9");
    CU_ASSERT_STRING_EQUAL(db_profile_upgrade(&db_postgresql, 170000) ?: "", "17.5");
    CU_ASSERT_PTR_NULL(db_profile_upgrade(&db_postgresql, 161000));
    CU_ASSERT_PTR_NULL(db_profile_upgrade(&db_postgresql, 180000));
    CU_ASSERT_STRING_EQUAL(db_profile_upgrade(&db_galera, 100529) ?: "", "10.6");
}

/* The API server refuses an image by a pattern of its tag. `series` ends with NULL; each gets all last numbers. */
static void compare_with_schema(const struct db_profile *profile, const char *const *series)
{
    int name = (int)strcspn(profile->image, ":");
    char mark[64], pattern[256] = "", image[64];
    struct text schema = {0};
    const char *rule;
    regex_t refused;

    CU_ASSERT_EQUAL_FATAL(file_read("chart/templates/_schema.tpl", &schema, NULL), ERR_OK);
    snprintf(mark, sizeof mark, "(^|/)%.*s:", name, profile->image);
    rule = strstr(schema.data, mark);
    CU_ASSERT_FATAL(rule && sscanf(rule, "%255[^']", pattern) == 1);
    for (const char *const *oldest = profile->oldest; *oldest; oldest++)
        CU_ASSERT_PTR_NOT_NULL(
            memmem(rule, (size_t)(strstr(rule, " or later") - rule), *oldest, strlen(*oldest)));
    text_free(&schema);
    CU_ASSERT_EQUAL_FATAL(regcomp(&refused, pattern, REG_EXTENDED | REG_NOSUB), 0);
    for (; *series; series++)
        for (unsigned last = 0; last < 50; last++) {
            snprintf(image, sizeof image, "%.*s:%s.%u", name, profile->image, *series, last);
            CU_ASSERT_EQUAL(regexec(&refused, image, 0, NULL, 0) == 0,
                            db_profile_upgrade(profile, db_profile_number(image + name + 1)) != NULL);
        }
    regfree(&refused);
}

static void test_schema(void)
{
    compare_with_schema(&db_mariadb, (const char *const[]){"5", "10", "10.5", "10.6", "11", NULL});
    compare_with_schema(&db_mysql, (const char *const[]){"5.7", "8.0", "8.4", "9", NULL});
    compare_with_schema(&db_postgresql, (const char *const[]){"9", "14", "15", "16", "17", "18", NULL});
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    suite = CU_add_suite("the servers' profiles", NULL, NULL);
    CU_ADD_TEST(suite, test_kinds_and_samples);
    CU_ADD_TEST(suite, test_upgrades);
    CU_ADD_TEST(suite, test_schema);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
