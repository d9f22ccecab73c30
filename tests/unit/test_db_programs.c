/* Which program of a MariaDB rebuild is missing. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "db/mysql/mariadb.h"

static char first[] = "/tmp/mha-programs-XXXXXX", second[] = "/tmp/mha-programs-XXXXXX";
static char both[128];

static void put(const char *folder, const char *name, mode_t mode)
{
    char path[128];
    FILE *file;

    snprintf(path, sizeof path, "%s/%s", folder, name);
    file = fopen(path, "w");
    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    fclose(file);
    chmod(path, mode);
}

static void take(const char *folder, const char *name)
{
    char path[128];

    snprintf(path, sizeof path, "%s/%s", folder, name);
    unlink(path);
}

static void test_all_folders_are_searched(void)
{
    CU_ASSERT_STRING_EQUAL(mariadb_missing_program(""), "mariadb-backup");
    CU_ASSERT_STRING_EQUAL(mariadb_missing_program(both), "mariadb-backup");
    put(second, "mariadb-backup", 0755);
    CU_ASSERT_STRING_EQUAL(mariadb_missing_program(both), "mbstream");
    put(first, "mbstream", 0755);
    CU_ASSERT_PTR_NULL(mariadb_missing_program(both));
    CU_ASSERT_STRING_EQUAL(mariadb_missing_program(first), "mariadb-backup");
    take(second, "mariadb-backup");
    put(first, "mariabackup", 0755); /* its older name */
    CU_ASSERT_PTR_NULL(mariadb_missing_program(both));
    take(first, "mariabackup");
    take(first, "mbstream");
}

static void test_what_cannot_be_run_is_none(void)
{
    put(first, "mariadb-backup", 0644);
    put(first, "mbstream", 0755);
    CU_ASSERT_STRING_EQUAL(mariadb_missing_program(both), "mariadb-backup");
    take(first, "mariadb-backup");
    take(first, "mbstream");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    if (!mkdtemp(first) || !mkdtemp(second) || CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    snprintf(both, sizeof both, "/nowhere::%s:%s", first, second);
    suite = CU_add_suite("db_programs", NULL, NULL);
    CU_ADD_TEST(suite, test_all_folders_are_searched);
    CU_ADD_TEST(suite, test_what_cannot_be_run_is_none);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    rmdir(first);
    rmdir(second);
    return failures != 0;
}
