/* Remedies on hosts and in pods. Those of the checks are tested with the checks. */
#include <CUnit/Basic.h>
#include <stdlib.h>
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

static void test_messages_for_hosts_are_reworded(void)
{
    static const char *const cases[][2] = {
        {"it has diverged; run: mhactl rebuild --node shop-2",
         "it has diverged; run: kubectl mha4rdb rebuild shop -n web --node shop-2"},
        {"shop-0: shop-1 has a new identity: its mha4rdb data_dir was wiped or replaced. Restore the old "
         "one, or "
         "run `mhactl member replace shop-1`; shop-2: ok",
         "shop-0: shop-1 has a new identity: its volume was wiped or replaced. Restore the old one; the "
         "operator "
         "manages the members; shop-2: ok"},
        {"no pg_hba.conf entry (a; b); the role x needs the password of password_file, and a line in "
         "pg_hba.conf: "
         "local x.",
         "no pg_hba.conf entry (a; b); the passwords must be those in the cluster's Secret."},
        {"in agent.conf, database: replication_tls = true;   (on every node; and a restart of mha4rdb-agent)",
         "set spec.tls.enabled, or remove what demands TLS"},
        {"SELECT 1;   (or replication_tls = false in agent.conf, on all nodes alike)",
         "SELECT 1;   (the operator writes the agent's settings)"},
        {"take init_connect out of my.cnf   (and a restart)",
         "take init_connect out of spec.settings   (and a restart)"},
        {"REINDEX DATABASE app;   (in that database on the primary, if all hosts have this version; "
         "otherwise "
         "first give them the same glibc or ICU)",
         "REINDEX DATABASE app;   (in that database, with kubectl mha4rdb sql shop -n web DATABASE, if all "
         "pods "
         "have this version; otherwise first set spec.image to an exact version)"},
        {"/etc/mha4rdb/agent.conf:3: /mha4rdb/bin/mhactl failed",
         "/etc/mha4rdb/agent.conf:3: /mha4rdb/bin/mhactl failed"},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[REMEDY_BYTES], cut[24];

        snprintf(text, sizeof text, "%s", cases[i][0]);
        for (int times = 0; times < 2; times++) {
            remedy_reword("shop", "web", text, sizeof text);
            CU_assertImplementation(strcmp(text, cases[i][1]) == 0, __LINE__, text, __FILE__, "", CU_FALSE);
        }
        snprintf(cut, sizeof cut, "%.23s", cases[i][0]);
        remedy_reword("shop", "web", cut, sizeof cut);
        CU_ASSERT(strnlen(cut, sizeof cut) < sizeof cut);
    }
}

static void test_findings_are_reworded_only_in_a_pod(void)
{
    struct findings list = {0};

    setenv("MHA4RDB_CLUSTER", "shop", 1);
    pod_pretend(NULL);
    finding_add(&list, FOUND(FINDING_MEMBER_SILENT), "mhactl status", "see mhactl check");
    pod_pretend("shop-0");
    finding_add(&list, FOUND(FINDING_MEMBER_SILENT), "mhactl status", "see mhactl check");
    unsetenv("MHA4RDB_CLUSTER");
    CU_ASSERT_STRING_EQUAL(list.items[0]->remedy, "mhactl status");
    CU_ASSERT_STRING_EQUAL(list.items[1]->remedy, "kubectl mha4rdb status shop -n web");
    CU_ASSERT_STRING_EQUAL(list.items[1]->problem, "see kubectl mha4rdb check shop -n web");
    findings_free(&list);
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("remedies", NULL, NULL);
    CU_ADD_TEST(suite, test_on_a_host);
    CU_ADD_TEST(suite, test_in_a_pod);
    CU_ADD_TEST(suite, test_in_an_error);
    CU_ADD_TEST(suite, test_messages_for_hosts_are_reworded);
    CU_ADD_TEST(suite, test_findings_are_reworded_only_in_a_pod);
    CU_ADD_TEST(suite, test_other_texts_stay);
    CU_ADD_TEST(suite, test_a_cut_condition_is_not_shown);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
