/* Objects that are made again or belong to somebody else, and the rule for egress. */
#include "kube/operator/owners.h"
#include "kube/operator/tokens.h"
#include "kube/reporter/slice.h"
#include "kube_fixture.h"

#define BEFORE "'2027-01-01T10:00:00Z'"
#define REMADE "'2027-01-01T11:00:00Z'"
#define LABELLED "'labels': {'mha4rdb.io/cluster': 'shop'}"
#define WRITTEN LABELLED ", 'annotations': {'mha4rdb.io/digest': '1'}"
#define EXTERNAL "'ownerReferences': [{'kind': 'ExternalSecret', 'name': 'vault', 'controller': true}]"

static void place_pod(int instance, const char *created)
{
    set(stored("Pod", names[instance]), "metadata.creationTimestamp", created);
    object_put(stored("Pod", names[instance]), "status.podIP", json_sprintf("10.0.0.%d", instance + 1));
}

static void replace_pod(int instance, const char *report)
{
    start_pod(instance);
    place_pod(instance, REMADE);
    set(stored("Pod", names[instance]), "metadata.uid", "'new'");
    json_auto_t *parsed = parse(report);
    object_put(stored("ConfigMap", "shop-reports.data"), names[instance], object_dump(parsed));
}

static void remake_account(int replicas)
{
    begin(replicas);
    for (int i = 0; i < INSTANCES_MAX; i++)
        if (stored("Pod", names[i]))
            place_pod(i, BEFORE);
    cluster.wall_time = "2027-01-01T11:00:01Z";
    primary = -1;
    forget("ServiceAccount", "shop-mha4rdb");
    turn();
    CU_ASSERT(says("Ready", "TokensRevoked", "") && json_array_size(changes) == 1);
    set(stored("ServiceAccount", "shop-mha4rdb"), "metadata.creationTimestamp", REMADE);
    set(stored("ServiceAccount", "shop-mha4rdb"), "metadata.uid", "'second'");
}

static void test_pods_with_revoked_tokens_are_replaced(void)
{
    remake_account(2);
    EXPECT("shop-1/eviction");
    CU_ASSERT(says("Ready", "TokensRevoked", "pod shop-0 shop-1 shop-arbiter-0") &&
              says("Redundant", "TokensRevoked", "") && says("UpToDate", "TokensRevoked", ""));
    forget("Pod", "shop-1");
    pass_seconds(30);
    EXPECT("");
    replace_pod(1, "{'uid': 'new', 'formation': 1, 'member': true, 'redundant': false}");
    EXPECT("");
    replace_pod(1, "{'uid': 'new', 'formation': 1, 'member': true, 'redundant': true}");
    EXPECT("shop-arbiter-0/eviction");
    replace_pod(ARBITER, "{}");
    EXPECT("shop-0/eviction");
}

static void test_a_primary_that_is_locked_out_gives_way(void)
{
    remake_account(3);
    set(stored("Pod", "shop-0"), "status.conditions", "[]");
    EXPECT("");
    pass_seconds(15);
    EXPECT("shop-1");
    set(stored("Pod", "shop-1"), "status.conditions", "[]");
    pass_seconds(30);
    EXPECT("");
}

static void test_renewed_tokens_restart_nothing(void)
{
    remake_account(3);
    cluster.wall_time = "2027-01-01T12:00:01Z";
    EXPECT("");
    end();
    remake_account(1);
    pass_seconds(40);
    EXPECT("");
    CU_ASSERT(says("Stalled", "TokensRevoked", "kubectl delete -n db pod shop-0"));
    primary = 0;
    EXPECT("");
    CU_ASSERT(says("Ready", "Serving", ""));
}

static void test_a_silent_replica_is_no_spare(void)
{
    begin(3);
    json_object_del(reports, "shop-2");
    pass_seconds(40);
    CU_ASSERT(says("Redundant", "Redundant", ""));
    pass_seconds(10);
    CU_ASSERT(says("Redundant", "NoReport", "shop-2 has not reported") && says("Ready", "Serving", ""));
}

static bool is_needed(const char *kind, const char *name, const char *metadata)
{
    json_auto_t *object =
        parse(SPRINTF("{'kind': '%s', 'metadata': {'name': '%s', %s}}", kind, name, metadata));

    CU_ASSERT_FATAL(object != NULL);
    return owners_is_needed(object);
}

static void test_only_what_a_cluster_needs_is_kept(void)
{
    CU_ASSERT(is_needed("ConfigMap", "shop-plan", WRITTEN) && !is_needed("ConfigMap", "shop-plan", LABELLED));
    CU_ASSERT(!is_needed("Secret", "shop-app", WRITTEN ", " EXTERNAL));
    CU_ASSERT(is_needed("Secret", "shop-ca", "'labels': {'app.kubernetes.io/managed-by': 'mha4rdb'}"));
    CU_ASSERT(is_needed("Secret", "shop-tls",
                        WRITTEN ", 'ownerReferences': [{'apiVersion': 'mha4rdb.io/v1', 'name': 'shop'}]"));
    CU_ASSERT(is_needed("Pod", "shop-6", LABELLED ", 'ownerReferences': [{'kind': 'StatefulSet'}]"));
    CU_ASSERT(is_needed("Pod", "shop-arbiter-0", LABELLED) && !is_needed("Pod", "shop-10", LABELLED));
    CU_ASSERT(!is_needed("Pod", "shop-0", LABELLED ", " EXTERNAL));
    CU_ASSERT(is_needed("PersistentVolumeClaim", "data-shop-0", LABELLED ", " EXTERNAL));
    CU_ASSERT(!is_needed("PersistentVolumeClaim", "backups", LABELLED));
}

/* "written", "borrowed", or why not. */
static const char *fate_of(const char *kind, const char *name, const char *text)
{
    static struct error err;
    json_auto_t *wanted = render_objects(&cluster, plan);
    json_auto_t *existing = parse(text);
    json_t *object;
    bool borrowed;
    size_t i;

    CU_ASSERT_FATAL(existing != NULL);
    object_put(existing, "metadata.name", json_string(name));
    json_array_foreach (wanted, i, object)
        if (object_is(object, "kind", kind) && object_is(object, "metadata.name", name))
            return owners_check(&cluster, object, existing, &borrowed, &err) != ERR_OK ? err.text
                   : borrowed                                                          ? "borrowed"
                                                                                       : "written";
    return "not wanted";
}

static void test_whose_it_is(void)
{
    static const struct {
        const char *kind, *name, *existing, *fate;
    } cases[] = {
        {"Service", "shop-primary", "{}", "is not this cluster's"},
        {"Service", "shop-primary", "{'metadata': {" LABELLED "}}", "written"},
        {"Service", "shop-primary", "{'metadata': {" LABELLED ", " EXTERNAL "}}", "ExternalSecret vault"},
        {"Secret", "shop-app", "{}", "written"},
        {"Secret", "shop-app", "{'metadata': {'labels': {'mha4rdb.io/cluster': 'original'}}}", "written"},
        {"Secret", "shop-app", "{'immutable': true, 'data': {'password': 'YQ=='}}", "borrowed"},
        {"Secret", "shop-app", "{'metadata': {" WRITTEN ", " EXTERNAL "}}", "no usable password"},
        {"Secret", "shop-app", "{'metadata': {'ownerReferences': [{}]}, 'data': {'password': 'YQ=='}}",
         "borrowed"},
        {"Secret", "shop-app",
         "{'metadata': {'ownerReferences': [{}], 'labels': {'app.kubernetes.io/managed-by': 'mha4rdb'}}}",
         "written"},
    };
    json_auto_t *slice = parse("{'metadata': {}}");

    begin(1);
    cluster_read(&cluster);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++)
        CU_ASSERT(strstr(fate_of(cases[i].kind, cases[i].name, cases[i].existing), cases[i].fate) != NULL);
    cluster.name = "shop-2";
    CU_ASSERT(strstr(fate_of("Secret", "shop-2-app", "{'metadata': {" LABELLED "}}"), "the cluster shop") !=
              NULL);
    cluster_free(&cluster);
    CU_ASSERT(slice_is_foreign(slice) && !slice_is_foreign(stored("EndpointSlice", "shop-primary")));
}

static void borrow(const char *data)
{
    cluster_read(&cluster);
    CU_ASSERT_STRING_EQUAL(
        fate_of("Secret", "shop-app", SPRINTF("{'metadata': {" EXTERNAL "}, 'data': {%s}}", data)),
        "borrowed");
    cluster_free(&cluster);
}

static void test_a_borrowed_secret_is_read_again(void)
{
    begin(1);
    set(cluster.resource, "spec.application", "{'user': 'app', 'database': 'app'}");
    borrow("'password': 'YQ=='");
    EXPECT("");
    CU_ASSERT(says("Ready", "Serving", ""));
    borrow("'password': 'YQ==', 'username': 'd2Vi'");
    EXPECT("");
    CU_ASSERT(says("Ready", "WrongCredentials", "ExternalSecret vault, so set it to app"));
    pass_seconds(10);
    owners_add_borrowed(&cluster);
    turn();
    CU_ASSERT(object_is(changes, "0.name", "shop-app"));
    owners_forget_unwanted(&cluster, changes);
    CU_ASSERT(object_at(cluster.memory, OWNERS_BORROWED ".shop-app") != NULL);
    owners_forget_unwanted(&cluster, NULL);
    CU_ASSERT(!object_at(cluster.memory, OWNERS_BORROWED ".shop-app"));
}

/* The TCP ports that the pods may not dial outside the cluster. */
static const char *closed_ports(void)
{
    static char text[64];
    const json_t *policy;
    json_t *range;
    size_t i;

    turn();
    policy = stored("NetworkPolicy", "shop-mha4rdb.spec");
    text[0] = '\0';
    CU_ASSERT(object_is(policy, "policyTypes.1", "Egress") == (object_at(policy, "egress") != NULL));
    if (!object_at(policy, "egress"))
        return "no rule";
    CU_ASSERT(json_equal(object_at(policy, "egress.0.to.0.podSelector"), object_at(policy, "podSelector")));
    CU_ASSERT(!object_at(policy, "egress.0.ports") && !object_at(policy, "egress.1.to"));
    for (int port = 1; port <= 65535; port++) {
        bool open = false;

        json_array_foreach (object_at(policy, "egress.1.ports"), i, range)
            open |= port >= object_number(range, "port") && port <= object_number(range, "endPort");
        if (!open)
            text_append(text, sizeof text, "%d ", port);
    }
    return text;
}

static void test_egress(void)
{
    begin(3);
    set(cluster.resource, "spec.networkPolicy", "{'enabled': true}");
    CU_ASSERT_STRING_EQUAL(closed_ports(), "no rule");
    set(cluster.resource, "spec.networkPolicy.egress", "true");
    CU_ASSERT_STRING_EQUAL(closed_ports(), "3306 ");
    set(cluster.resource, "spec.engine", "'galera'");
    CU_ASSERT_STRING_EQUAL(closed_ports(), "3306 4444 4567 4568 ");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: objects", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_pods_with_revoked_tokens_are_replaced);
    CU_ADD_TEST(suite, test_a_primary_that_is_locked_out_gives_way);
    CU_ADD_TEST(suite, test_renewed_tokens_restart_nothing);
    CU_ADD_TEST(suite, test_a_silent_replica_is_no_spare);
    CU_ADD_TEST(suite, test_only_what_a_cluster_needs_is_kept);
    CU_ADD_TEST(suite, test_whose_it_is);
    CU_ADD_TEST(suite, test_a_borrowed_secret_is_read_again);
    CU_ADD_TEST(suite, test_egress);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
