/* The operator's decisions on volumes whose claims have no marks. */
#include "kube_fixture.h"

#define EMPTY "{'formation': 1, 'member': false, 'found': false, 'data': false}"
#define MEMBER "{'formation': 4, 'member': true, 'found': true, 'data': true}"
#define MISPLACED "{'formation': 4, 'member': true, 'found': true, 'data': true, 'owner': 'shop-2'}"

/* The resource is applied to a namespace that has nothing of it. shop-0 is to say who the members were. */
static void begin_anew(int replicas)
{
    begin(replicas);
    json_object_clear(cluster.objects);
    json_object_clear(cluster.memory);
    json_object_clear(reports);
    json_object_del(cluster.resource, "status");
    set(leader, "leads", "false");
    set(leader, "serving", "false");
    set(cluster.resource, "spec.restore", "{'cluster': 'old', 'claimName': 'backups'}");
    EXPECT("");
}

static void find_volume(int instance, const char *volume)
{
    start_pod(instance);
    set(reports, names[instance], "{'uid': 'p'}");
    object_put(object_at(reports, names[instance]), "formation", json_incref(object_at(plan, "formation")));
    set(object_at(reports, names[instance]), "volume", volume);
}

static void find_survivor(void)
{
    find_volume(0, MEMBER);
    set(reports, "shop-0.member", "true");
}

static bool is_lost(void)
{
    pass_seconds(3);
    return says("Ready", "MajorityLost", "kubectl annotate");
}

static long long formation_after_reform(void)
{
    set(cluster.resource, "metadata.annotations", "{'mha4rdb.io/reform': 'accept-data-loss'}");
    turn();
    return object_number(plan, "formation");
}

static void test_one_snapshot_is_a_lost_majority(void)
{
    begin_anew(3);
    find_survivor();
    find_volume(1, EMPTY);
    CU_ASSERT(!is_lost() && object_flag(plan, "formed") && formation_after_reform() == 1);
    find_volume(2, EMPTY);
    CU_ASSERT(is_lost() && formation_after_reform() == 5);

    /* While the pods restart, nothing says that there is data. */
    json_object_clear(reports);
    pass_seconds(3);
    CU_ASSERT(!object_flag(plan, "formed") && !object_flag(plan, "restore"));
    for (int i = 0; i < 3; i++)
        find_volume(i, EMPTY);
    turn();
    CU_ASSERT(object_flag(plan, "restore"));
}

static void test_kept_volumes_are_not_lost(void)
{
    begin_anew(2);
    find_survivor();
    find_volume(1, EMPTY);
    CU_ASSERT(!is_lost());
    find_volume(ARBITER, MEMBER);
    CU_ASSERT(!is_lost() && object_number(plan, "formation") == 1);
    find_volume(ARBITER, EMPTY);
    CU_ASSERT(is_lost());
}

static void test_another_pods_snapshot(void)
{
    begin_anew(1);
    json_object_clear(leader);
    find_volume(0, MISPLACED);
    CU_ASSERT(is_lost() && formation_after_reform() == 5 && !object_flag(plan, "restore"));
}

static void test_a_group_that_has_just_formed_is_not_lost(void)
{
    begin_anew(3);
    for (int i = 0; i < 3; i++)
        find_volume(i, EMPTY);
    set(reports, "shop-0.member", "true");
    CU_ASSERT(!is_lost() && object_flag(plan, "formed"));
}

static void test_marks_do_not_speak_for_empty_volumes(void)
{
    begin(3);
    set(leader, "leads", "false");
    set(leader, "serving", "false");
    CU_ASSERT(!is_lost());
    find_volume(1, EMPTY);
    find_volume(2, EMPTY);
    CU_ASSERT(is_lost());
}

static void test_another_groups_volume_is_not_admitted(void)
{
    begin(3);
    set(leader, "joiners", "[{'name': 'shop-1', 'id': 'new'}]");
    set(object_at(leader, "members.1"), "well", "false");
    lose_volume(1);
    find_volume(1, MEMBER);
    EXPECT("");
    pass_seconds(30);
    CU_ASSERT(says("Stalled", "PodNotReady", "from another group") && object_number(plan, "formation") == 1);
    find_volume(1, "{'formation': 1, 'member': false, 'data': true}");
    EXPECT("");
    find_volume(1, EMPTY);
    EXPECT("replace shop-1");
}

static bool pod_spec_has(const char *text)
{
    turn();
    return strstr(object_annotation(stored("StatefulSet", "shop.spec.template"), KUBE_GROUP "/spec"), text);
}

static void test_what_pods_are_told(void)
{
    begin_anew(1);
    CU_ASSERT(pod_spec_has("defaultImage") && !pod_spec_has("hugePages"));
    set(cluster.resource, "spec.image", "'mysql:8.4'");
    set(cluster.resource, "spec.resources.limits", "{'hugepages-2Mi': '0', 'memory': '1Gi'}");
    CU_ASSERT(!pod_spec_has("defaultImage") && !pod_spec_has("hugePages"));
    set(cluster.resource, "spec.resources.limits", "{'hugepages-2Mi': '512Mi'}");
    CU_ASSERT(pod_spec_has("hugePages"));
}

static void test_a_probe_timeout_restarts_the_databases(void)
{
    begin(3);
    set(cluster.resource, "spec.raftConfig.probeTimeout", "'20s'");
    EXPECT("shop-1/eviction");
    CU_ASSERT(pod_spec_has("20s"));
    for (int i = 0; i < 3; i++)
        start_pod(i);
    pass_seconds(10); /* its trial */
    EXPECT("");
    CU_ASSERT(says("UpToDate", "ProgramsTooOld", "probeTimeout"));
    set(reports, "shop-0.volume", MEMBER);
    EXPECT("");
    CU_ASSERT(says("UpToDate", "UpToDate", ""));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: volumes", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_one_snapshot_is_a_lost_majority);
    CU_ADD_TEST(suite, test_kept_volumes_are_not_lost);
    CU_ADD_TEST(suite, test_another_pods_snapshot);
    CU_ADD_TEST(suite, test_a_group_that_has_just_formed_is_not_lost);
    CU_ADD_TEST(suite, test_marks_do_not_speak_for_empty_volumes);
    CU_ADD_TEST(suite, test_another_groups_volume_is_not_admitted);
    CU_ADD_TEST(suite, test_what_pods_are_told);
    CU_ADD_TEST(suite, test_a_probe_timeout_restarts_the_databases);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
