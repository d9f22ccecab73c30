/* What the operator makes of a bucket's role and encryption. */
#include "kube_fixture.h"

static void update_the_only_pod(void)
{
    turn();
    turn();
    CU_ASSERT(!holds("UpToDate"));
    start_pod(0);
    pass_seconds(30);
}

static void test_a_role_reaches_the_account_and_new_pods(void)
{
    begin(1);
    set(cluster.resource, "spec.serviceAccountAnnotations", "{'eks.amazonaws.com/role-arn': 'shop'}");
    EXPECT("shop-0/eviction");
    CU_ASSERT_STRING_EQUAL(
        object_annotation(stored("ServiceAccount", "shop-mha4rdb"), "eks.amazonaws.com/role-arn"), "shop");
}

static void test_old_programs_are_not_up_to_date(void)
{
    begin(1);
    set(cluster.resource, "spec.backup.bucket",
        "{'name': 'b', 'secretName': 's3', 'serverSideEncryption': 'AES256'}");
    update_the_only_pod();
    CU_ASSERT(
        says("UpToDate", "ProgramsTooOld", "serverSideEncryption; set spec.programsImage to mha4rdb:1"));
    set(reports, "shop-0.volume", "{}");
    pass_seconds(1);
    CU_ASSERT(holds("UpToDate"));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: buckets", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_a_role_reaches_the_account_and_new_pods);
    CU_ADD_TEST(suite, test_old_programs_are_not_up_to_date);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
