/* Remedies on hosts and in pods. Those of the checks are tested with the checks. */
#include <CUnit/Basic.h>
#include <string.h>

#include "common/base/remedy.h"
#include "common/net/control_client.h"
#include "common/status/finding.h"
#include "tests/unit/pod_pretend.h"

#define RESTART "systemctl restart x"

static void test_on_a_host(void)
{
    pod_pretend(NULL);
    CU_ASSERT_STRING_EQUAL(REMEDY(REMEDY_READ_LOG, "journalctl -u x", .node = "db2"), "journalctl -u x");
    CU_ASSERT_STRING_EQUAL(REMEDY(REMEDY_RESTART_SERVICE, RESTART, .condition = "once it is safe"),
                           RESTART "   (once it is safe)");
}

static void test_in_a_pod(void)
{
    pod_pretend("shop-0");
    CU_ASSERT_STRING_EQUAL(REMEDY(REMEDY_READ_LOG, "journalctl -u x", .node = "shop-1"),
                           "kubectl -n web logs shop-1");
    CU_ASSERT_STRING_EQUAL(REMEDY(REMEDY_RESTART_SERVICE, RESTART, .condition = "once it is safe"),
                           "kubectl -n web delete pod shop-0   (once it is safe)");
}

static void test_in_an_error(void)
{
    struct control_client *connection;
    struct error err;

    pod_pretend("shop-0");
    CU_ASSERT_EQUAL(control_client_connect("build/no-such.sock", 1000, &connection, &err), ERR_IO);
    CU_ASSERT_STRING_EQUAL(err.text,
                           "build/no-such.sock: no such socket. Is the agent running? See `kubectl -n web "
                           "logs shop-0`, or name another socket with -s");
}

/* A user's own words, say, which an error quotes. */
static void test_other_texts_stay(void)
{
    struct error err;

    pod_pretend("shop-0");
    error_set(&err, ERR_INVALID, "\"%s\" is no number", RESTART);
    CU_ASSERT_STRING_EQUAL(err.text, "\"" RESTART "\" is no number");
}

static void test_a_cut_condition_is_not_shown(void)
{
    struct findings list = {0};
    char command[REMEDY_BYTES - 8] = "";

    pod_pretend(NULL);
    memset(command, 'x', sizeof command - 1);
    finding_add(&list, FOUND(FINDING_MEMBER_SILENT),
                REMEDY(REMEDY_RESTART_SERVICE, command, .condition = "once it is safe"), "a problem");
    CU_ASSERT_STRING_EQUAL(list.items[0]->remedy, REMEDY_TOO_LONG);
    findings_free(&list);
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("remedies", NULL, NULL);
    CU_ADD_TEST(suite, test_on_a_host);
    CU_ADD_TEST(suite, test_in_a_pod);
    CU_ADD_TEST(suite, test_in_an_error);
    CU_ADD_TEST(suite, test_other_texts_stay);
    CU_ADD_TEST(suite, test_a_cut_condition_is_not_shown);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
