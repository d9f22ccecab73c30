/* How setup waits for a PostgreSQL server that lets nobody in yet. A script stands in for runuser. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/server.h"

static char folder[] = "/tmp/mha-setup-XXXXXX", script[64], calls[64];

/* pg_isready does `refusal` the first two times. psql answers with the number of those calls. */
static int calls_until_asked(const char *refusal)
{
    const struct setup_host host = {.server = &db_postgresql};
    FILE *file = fopen(script, "w");
    struct text rows = {0};
    struct error err;
    int count;

    CU_ASSERT_PTR_NOT_NULL_FATAL(file);
    fprintf(file,
            "#!/bin/sh\ncase $* in */psql*) exec wc -l <%s; esac\necho >>%s\n"
            "[ $(wc -l <%s) -gt 2 ] || { %s; }\n",
            calls, calls, calls, refusal);
    fclose(file);
    chmod(script, 0700);
    CU_ASSERT_EQUAL_FATAL(server_ask(&host, "", &rows, &err), ERR_OK);
    count = atoi(rows.data);
    text_free(&rows);
    unlink(calls);
    unlink(script);
    return count;
}

static void test_it_waits_while_connections_are_rejected(void)
{
    CU_ASSERT_EQUAL(calls_until_asked("echo rejecting connections; exit 1"), 3);
    CU_ASSERT_EQUAL(calls_until_asked("echo a warning >&2; echo rejecting connections; exit 1"), 3);
}

static void test_it_waits_for_nothing_else(void)
{
    CU_ASSERT_EQUAL(calls_until_asked("echo no response; exit 2"), 1);
    CU_ASSERT_EQUAL(calls_until_asked("exit 139"), 1);
    CU_ASSERT_EQUAL(calls_until_asked("echo runuser: may not be used by non-root users >&2; exit 1"), 1);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;
    char path[128];

    if (!mkdtemp(folder) || CU_initialize_registry() != CUE_SUCCESS)
        return 1;
    snprintf(script, sizeof script, "%s/runuser", folder);
    snprintf(calls, sizeof calls, "%s/calls", folder);
    snprintf(path, sizeof path, "%s:/usr/bin:/bin", folder);
    setenv("PATH", path, 1);
    suite = CU_add_suite("setup and its server", NULL, NULL);
    CU_ADD_TEST(suite, test_it_waits_while_connections_are_rejected);
    CU_ADD_TEST(suite, test_it_waits_for_nothing_else);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    rmdir(folder);
    return failures != 0;
}
