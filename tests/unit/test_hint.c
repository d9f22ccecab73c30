/* Advice on hosts and in pods. */
#include <CUnit/Basic.h>
#include <stdlib.h>

#include "common/base/error.h"
#include "common/base/hint.h"
#include "common/status/finding.h"

static void expect_remedy(const char *node, const char *written, const char *shown)
{
    struct findings list = {0};

    finding_add(&list, FOUND(FINDING_MEMBER_SILENT, .node = node), written, "a problem");
    CU_ASSERT_STRING_EQUAL(list.items[0]->remedy, shown);
    findings_free(&list);
}

static void test_on_a_host(void)
{
    unsetenv("MHA4RDB_POD");
    expect_remedy("db2", "ssh db2 systemctl start mha4rdb-agent", "ssh db2 systemctl start mha4rdb-agent");
}

static void test_in_a_pod(void)
{
    struct error err;
    char small[20] = "see journalctl -u x";

    setenv("MHA4RDB_POD", "shop-0", 1);
    setenv("MHA4RDB_NAMESPACE", "web", 1);
    expect_remedy("shop-1", "ssh shop-1 systemctl start mha4rdb-agent   (and more)",
                  "kubectl -n web logs shop-1");
    expect_remedy("", "systemctl restart mha4rdb-backup", "kubectl -n web delete pod shop-0");
    expect_remedy("", "mhactl status   (and journalctl -u x)",
                  "mhactl status   (and kubectl -n web logs shop-0)");
    expect_remedy("", "mhactl rebuild", "mhactl rebuild");
    error_set(&err, ERR_IO, "no agent (refused); see `systemctl status x` and `journalctl -u x`");
    CU_ASSERT_STRING_EQUAL(err.text, "no agent (refused); see `kubectl -n web logs shop-0`");
    hint_adapt(small, sizeof small, "");
    CU_ASSERT_STRING_EQUAL(small, "see kubectl -n web ");
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite("hints", NULL, NULL);
    CU_add_test(suite, "on a host", test_on_a_host);
    CU_add_test(suite, "in a pod", test_in_a_pod);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
