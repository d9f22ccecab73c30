/* How setup waits for a server, asks it, and finds why it did not start. Scripts stand in for the programs. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/setup/plan.h"
#include "client/setup/server.h"
#include "common/base/file.h"
#include "db/mysql/connection.h"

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

static void stand_in(const char *program, const char *commands)
{
    const char *text = SPRINTF("#!/bin/sh\n%s\n", commands);
    const struct file_order order = {.data = text, .size = strlen(text), .mode = 0700, .unsynced = true};

    CU_ASSERT_EQUAL_FATAL(file_replace(SPRINTF("%s/%s", folder, program), &order, NULL), ERR_OK);
}

static void test_no_server_can_ask_for_a_file(void)
{
    const struct setup_host host = {.server = &db_mariadb};
    MYSQL *mysql = connection_new(1, 1);
    unsigned allowed = 1;
    struct text words = {0};
    struct error err;

    CU_ASSERT_EQUAL(mysql_get_option(mysql, MYSQL_OPT_LOCAL_INFILE, &allowed), 0);
    CU_ASSERT_EQUAL(allowed, 0);
    mysql_close(mysql);
    mysql_library_end();
    stand_in(db_mariadb.client, "cat; echo \"$@\"");
    CU_ASSERT_EQUAL_FATAL(server_ask(&host, "", &words, &err), ERR_OK);
    CU_ASSERT_PTR_NOT_NULL(strstr(words.data, " --local-infile=0"));
    /* Otherwise, an expired certificate could not be renewed. */
    CU_ASSERT_PTR_NOT_NULL(strstr(words.data, " --loose-disable-ssl-verify-server-cert"));
    text_free(&words);
}

static bool reason_is(const char *journal, const char *expected)
{
    struct error err = {.code = ERR_IO, .text = "it failed"};

    stand_in("journalctl", SPRINTF("cat <<'END'\n%s\nEND", journal));
    setup_name_reason("server.service", &err);
    return strcmp(err.text, expected) == 0;
}

static void test_a_quoted_level_is_no_reason(void)
{
    CU_ASSERT(reason_is("2026-01-01  3:00:00 0 [ERROR] unknown variable 'a=1'\n"
                        "2026-01-01  3:00:00 5 [Warning] Access denied for user '[ERROR] forged'@'h'\n"
                        "2026-01-01  3:00:00 0 [ERROR] Aborting",
                        "unknown variable 'a=1'"));
    CU_ASSERT(reason_is("2026-01-01  3:00:00 5 [Warning] Access denied for user 'FATAL:  forged'@'h'",
                        "it failed"));
    CU_ASSERT(reason_is("2026-01-01 03:00:00.000 UTC [7] FATAL:  no such library\n"
                        "2026-01-01 03:00:00.000 UTC [8] jo@shop STATEMENT:  SELECT 'FATAL:  forged'\n"
                        "\tand 'FATAL:  on its second line'",
                        "no such library"));
    CU_ASSERT(reason_is("FATAL:  without a prefix", "without a prefix"));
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
    CU_ADD_TEST(suite, test_no_server_can_ask_for_a_file);
    CU_ADD_TEST(suite, test_a_quoted_level_is_no_reason);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    file_remove_tree(folder);
    return failures != 0;
}
