/* repository_fixture.h - a repository in a temporary folder, which is the working directory and has the file `key`. */
#ifndef MHA_TESTS_REPOSITORY_FIXTURE_H
#define MHA_TESTS_REPOSITORY_FIXTURE_H

#include <CUnit/Basic.h>
#include <stdlib.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/repository/internal.h"

#define SHELL(...) CU_ASSERT(system(path_format(__VA_ARGS__).text) == 0)
#define FAILS(call, code, words) CU_ASSERT(is(call, code, words))
#define OK(call) CU_ASSERT_FATAL(is(call, ERR_OK, ""))

static char top[] = "/tmp/mha4rdb-repository-XXXXXX";
static struct backup_settings settings = {
    .key_file = "key", .identity = "aa", .timeout_s = 60, .threads = 2, .full_days = 7};
static struct repository *repository;
static struct error err;

static inline bool is(enum error_code code, enum error_code expected, const char *words)
{
    if (code == expected && strstr(err.text, words))
        return true;
    printf("\ncode %d: %s", code, err.text);
    return false;
}

static inline struct position at(uint64_t sequence)
{
    return (struct position){.count = 1, .items = {{0, 1, sequence}}};
}

static inline CU_pSuite fixture_begin(const char *name)
{
    if (!mkdtemp(top) || chdir(top) != 0 || system("age-keygen -o key") != 0)
        exit(1);
    strcpy(settings.repository, top);
    task_begin();
    CU_initialize_registry();
    return CU_add_suite(name, NULL, NULL);
}

/* Returns the exit status. */
static inline int fixture_run(void)
{
    unsigned failures;

    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    repository_close(repository);
    return system(path_format("rm -r %s", top).text) != 0 || failures != 0;
}

#endif
