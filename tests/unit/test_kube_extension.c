/* The user's templates for pods and Services. */
#include "kube/operator/extension.h"
#include "kube_fixture.h"

static json_t *pod_of(const char *set_name)
{
    return object_at(stored("StatefulSet", set_name), "spec.template.spec");
}

static json_t *named(const json_t *object, const char *list, const char *name)
{
    return object_find(object_at(object, list), "name", name);
}

/* "": it is accepted. */
static const char *refusal_of(const char *field, const char *value)
{
    static struct error err;
    json_auto_t *bare = NULL;

    json_object_del(object_at(cluster.resource, "spec"), "podTemplate");
    json_object_del(object_at(cluster.resource, "spec"), "serviceTemplates");
    set(object_at(cluster.resource, "spec"), field, value);
    cluster_read(&cluster);
    bare = plan_make(&cluster);
    if (refusal_check(&cluster, bare, &err) == ERR_OK)
        err.text[0] = '\0';
    cluster_free(&cluster);
    return err.text;
}

static void test_pods_are_extended(void)
{
    json_t *database;

    begin(2);
    set(cluster.resource, "spec.podTemplate",
        "{'metadata': {'annotations': {'a.b/c': '${name}'}}, 'spec': {'runtimeClassName': 'gvisor',"
        " 'volumes': [{'name': 'words', 'emptyDir': {}}], 'containers': [{'name': 'side', 'command': ['a', "
        "'b']},"
        " {'name': 'database', 'env': [{'name': 'TZ', 'value': 'UTC'}], 'readinessProbe': {'timeoutSeconds': "
        "9},"
        "  'volumeMounts': [{'name': 'tmp', 'mountPath': '/var/tmp'}]}]}}");
    EXPECT("shop-1/eviction");
    database = object_at(pod_of("shop"), "containers.0");
    CU_ASSERT(object_is(database, "name", "database") &&
              object_is(pod_of("shop"), "containers.1.command.1", "b"));
    CU_ASSERT(named(database, "env", "TZ") && named(database, "env", "MHA4RDB_POD"));
    CU_ASSERT(object_number(database, "readinessProbe.timeoutSeconds") == 9 &&
              object_at(database, "readinessProbe.httpGet"));
    CU_ASSERT(object_find(object_at(database, "volumeMounts"), "mountPath", "/tmp") &&
              object_find(object_at(database, "volumeMounts"), "mountPath", "/var/tmp"));
    CU_ASSERT(named(pod_of("shop"), "volumes", "words") && named(pod_of("shop"), "volumes", "input"));
    CU_ASSERT_STRING_EQUAL(object_annotation(stored("StatefulSet", "shop.spec.template"), "a.b/c"),
                           "${name}");
    CU_ASSERT(!object_at(pod_of("shop-arbiter"), "runtimeClassName")); /* the trial comes first */

    start_pod(1);
    pass_seconds(12);
    CU_ASSERT(object_is(pod_of("shop-arbiter"), "runtimeClassName", "gvisor") &&
              object_number(pod_of("shop-arbiter"), "containers.0.readinessProbe.timeoutSeconds") == 9);
    CU_ASSERT(!object_at(pod_of("shop-arbiter"), "containers.1") &&
              !named(pod_of("shop-arbiter"), "volumes", "words") &&
              !named(pod_of("shop-arbiter"), "containers.0.env", "TZ"));
}

static void test_services_are_extended_without_a_restart(void)
{
    begin(3);
    set(cluster.resource, "spec.serviceType", "'ClusterIP'");
    set(cluster.resource, "spec.serviceTemplates.primary",
        "{'metadata': {'annotations': {'internal': 'true'}},"
        " 'spec': {'type': 'NodePort', 'ports': [{'name': 'sql', 'nodePort': 30306}]}}");
    EXPECT("");
    CU_ASSERT_STRING_EQUAL(object_annotation(stored("Service", "shop-primary"), "internal"), "true");
    CU_ASSERT(object_is(stored("Service", "shop-primary"), "spec.type", "NodePort") &&
              object_number(stored("Service", "shop-primary"), "spec.ports.0.nodePort") == 30306 &&
              object_number(stored("Service", "shop-primary"), "spec.ports.0.port") == 3306);
    CU_ASSERT(object_is(stored("Service", "shop-replicas"), "spec.type", "ClusterIP") && holds("UpToDate"));
}

static void test_refusals_name_the_field(void)
{
    static const char *const cases[][3] = {
        {"podTemplate.spec", "{'hostNetwork': true}", "remove spec.hostNetwork from spec.podTemplate"},
        {"podTemplate.spec", "{'volumes': [{'name': 'v', 'hostPath': {'path': '/'}}]}",
         "spec.volumes.v.hostPath"},
        {"podTemplate.spec",
         "{'initContainers': [{'name': 'automount', 'securityContext': {'privileged': true}}]}",
         "privileged"},
        {"podTemplate.spec", "{'containers': [{'name': 's', 'ports': [{'hostPort': 80}]}]}",
         "ports.0.hostPort"},
        {"podTemplate.spec", "{'containers': [{'name': 'database', 'livenessProbe': {}}]}", "only the agent"},
        {"podTemplate.spec", "{'containers': [{'name': 'database', 'image': 'x'}]}", "database.image"},
        {"podTemplate.spec", "{'containers': [{'name': 'database', 'command': ['sh']}]}", "database.command"},
        {"podTemplate.spec", "{'containers': {'name': 'database'}}", "spec.containers"},
        {"podTemplate.spec", "{'serviceAccountName': 'admin'}", "serviceAccountName"},
        {"podTemplate.spec", "{'automountServiceAccountToken': false}", "automount"},
        {"podTemplate.spec", "{'hostAliases': [{'ip': '10.0.0.1'}]}", "hostAliases"},
        {"podTemplate.spec",
         "{'containers': [{'name': 'database', 'volumeMounts': [{'mountPath': "
         "'/var/run/secrets/kubernetes.io/serviceaccount'}]}]}",
         "token"},
        {"podTemplate.metadata.labels", "{'mha4rdb.io/member': 'x'}", "reserved"},
        {"serviceTemplates.replicas.spec", "{'externalIPs': ['10.0.0.1']}",
         "from spec.serviceTemplates.replicas"},
        {"serviceTemplates.replicas.spec", "{'externalTrafficPolicy': 'Local'}", "name no node"},
        {"serviceTemplates.primary.spec", "{'selector': {'a': 'b'}}", "spec.selector"},
        {"serviceTemplates.primary.spec", "{'ports': [{'port': 3306}]}", "the port sql"},
        {"serviceTemplates.primary.spec", "{'ports': [{'name': 'sql', 'port': 1}]}", "spec.ports.sql.port"},
    };

    begin(3);
    set(cluster.resource, "spec.raftConfig", "{'electionTimeout': '1s', 'heartbeatInterval': '100ms'}");
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'app'}");
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        CU_assertImplementation(strstr(refusal_of(cases[i][0], cases[i][1]), cases[i][2]) != NULL, __LINE__,
                                cases[i][1], __FILE__, "", CU_FALSE);
    CU_ASSERT_STRING_EQUAL(
        refusal_of("podTemplate.spec",
                   "{'hostNetwork': false, 'automountServiceAccountToken': true, 'volumes': [],"
                   " 'enableServiceLinks': false, 'nodeSelector': {'hostPath': 'yes'},"
                   " 'containers': [{'name': 's', 'livenessProbe': {}}]}"),
        "");
}

static void test_a_failing_sidecar_fails_the_trial(void)
{
    begin(3);
    set(cluster.resource, "spec.podTemplate", "{'spec': {'containers': [{'name': 'side'}]}}");
    EXPECT("shop-1/eviction");
    start_pod(1);
    set(stored("Pod", "shop-1"), "status",
        "{'containerStatuses': [{'name': 'database', 'state': {'running': {}}},"
        " {'name': 'side', 'state': {'waiting': {'message': 'no such image'}}}]}");
    pass_seconds(35);
    CU_ASSERT(says("Stalled", "TrialFailed", "shop-1, container side: no such image"));
    json_object_del(object_at(cluster.resource, "spec"), "podTemplate");
    EXPECT("shop-1");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: templates", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_pods_are_extended);
    CU_ADD_TEST(suite, test_services_are_extended_without_a_restart);
    CU_ADD_TEST(suite, test_refusals_name_the_field);
    CU_ADD_TEST(suite, test_a_failing_sidecar_fails_the_trial);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
