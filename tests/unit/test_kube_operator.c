/* The operator's decisions, on a cluster that is written down as the cache would hold it. */
#include "kube_fixture.h"

static void test_objects(void)
{
    const json_t *pod;

    begin(1);
    CU_ASSERT(!stored("PodDisruptionBudget", "shop-mha4rdb") && says("Redundant", "NotRedundant", ""));
    CU_ASSERT(stored("Secret", "shop-app") && !stored("Secret", "shop-app.metadata.ownerReferences"));
    set(cluster.resource, "spec.masterService", "'mysql-master'");
    EXPECT("");
    CU_ASSERT(stored("Service", "mysql-master") && !stored("Service", "shop-primary"));
    set(cluster.resource, "spec.podLabels", "{'team': '${name}', 'mha4rdb.io/cluster': 'other'}");
    EXPECT("shop-0/eviction");
    pod = stored("StatefulSet", "shop.spec.template");
    CU_ASSERT_STRING_EQUAL(object_label(pod, "team"), "${name}");
    CU_ASSERT_STRING_EQUAL(object_label(pod, KUBE_CLUSTER_LABEL), "shop");
    CU_ASSERT_STRING_EQUAL(object_label(pod, "app"), "mysql-cluster");
    CU_ASSERT(object_is(pod, "spec.containers.0.image", "mysql:8.4"));
}

static bool runs_image(const char *image)
{
    turn();
    return object_is(stored("StatefulSet", "shop"), "spec.template.spec.containers.0.image", image);
}

/* Also when only its volumes are left. */
static void test_a_cluster_keeps_its_default_image(void)
{
    begin(1);
    set(cluster.resource, "spec.engine", "'mariadb'");
    CU_ASSERT(runs_image("mariadb:11.8"));
    forget("ConfigMap", "shop-plan");
    CU_ASSERT(runs_image("mariadb:11.8"));

    json_object_del(plan, "defaults"); /* 0.3.0's operator ran meanwhile */
    object_put(stored("ConfigMap", "shop-plan"), "data.plan", object_dump(plan));
    CU_ASSERT(runs_image("mariadb:11.8"));

    /* as 0.3.0 left them */
    json_object_del(stored("PersistentVolumeClaim", "data-shop-0.metadata.annotations"), KUBE_DEFAULTS);
    forget("ConfigMap", "shop-plan");
    CU_ASSERT(runs_image("mariadb:11.4"));
    json_object_del(plan, "defaults");
    object_put(stored("ConfigMap", "shop-plan"), "data.plan", object_dump(plan));
    forget("PersistentVolumeClaim", "data-shop-0");
    CU_ASSERT(runs_image("mariadb:11.4"));
}

static void test_update_takes_the_primary_last(void)
{
    begin(3);
    cluster.programs_image = "mha4rdb:2";
    EXPECT("");
    set(cluster.resource, "spec.image", "'mysql:9'");
    EXPECT("shop-1/eviction");
    forget("Pod", "shop-1");
    EXPECT("");
    CU_ASSERT(says("Redundant", "NotRedundant", "shop-1"));
    start_pod(1);
    set(reports, "shop-1.uid", "'the pod before'");
    EXPECT("");
    set(reports, "shop-1.uid", "'p'");
    EXPECT("");
    pass_seconds(10);
    EXPECT("shop-2/eviction");
    start_pod(2);
    set(leader, "quiet", "false");
    EXPECT("");
    set(leader, "quiet", "true");
    EXPECT("switchover ");
    primary = 1;
    EXPECT("shop-0/eviction");
    start_pod(0);
    EXPECT("");
    CU_ASSERT(says("UpToDate", "UpToDate", "") && object_is(plan, "programsImage", "mha4rdb:1"));
    set(reports, "shop-0.notes.settings", "'of a replica'");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "SettingsPending", "of a replica"));
}

static void test_image_that_does_not_start(void)
{
    begin(3);
    set(cluster.resource, "spec.image", "'mysql:typo'");
    EXPECT("shop-1/eviction");
    start_pod(1);
    set(stored("Pod", "shop-1"), "status",
        "{'initContainerStatuses': [{'name': 'programs', 'ready': true}],"
        " 'containerStatuses': [{'name': 'database', 'state': {'waiting': {'message': 'no such image'}}}]}");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Updating", "shop-1: no such image"));
    set(stored("Pod", "shop-1.status.containerStatuses.0"), "lastState.terminated.reason", "'OOMKilled'");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Updating", "limits.memory"));
    set(cluster.resource, "spec.image", "'mysql:9'");
    EXPECT("shop-1");
}

static void test_two_broken_replicas_do_not_wait_for_each_other(void)
{
    begin(3);
    for (int i = 1; i <= 2; i++) {
        set(stored("Pod", names[i]), "status.conditions", "[]");
        set(json_array_get(object_at(leader, "members"), (size_t)i), "well", "false");
    }
    set(cluster.resource, "spec.resources.limits.memory", "'2Gi'");
    set(stored("Pod", "shop-1"), "metadata.resourceVersion", "'7'");
    EXPECT("shop-1");
    CU_ASSERT(object_number(changes, "0.verb") == API_DELETE &&
              object_is(changes, "0.body.preconditions.resourceVersion", "7"));
    forget("Pod", "shop-1");
    EXPECT("");
}

static void test_an_update_spares_galeras_majority(void)
{
    begin(3);
    for (int i = 1; i <= 2; i++) { /* a donor and its joiner */
        set(stored("Pod", names[i]), "status.conditions", "[]");
        set(json_array_get(object_at(leader, "members"), (size_t)i), "well", "false");
        set(json_array_get(object_at(leader, "members"), (size_t)i), "inComponent", "true");
    }
    set(object_at(leader, "members.2"), "health", "'receiving a whole copy'");
    set(cluster.resource, "spec.resources.limits.memory", "'2Gi'");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Updating", "shop-2: receiving a whole copy"));
    set(object_at(leader, "members.2"), "inComponent", "false");
    EXPECT("shop-2");
}

static void test_galera_servers_leave_one_at_a_time(void)
{
    begin(3);
    set(cluster.resource, "spec.replicas", "1");
    EXPECT("remove shop-2");
    json_array_remove(object_at(leader, "members"), 2);
    set(leader, "outsiders", "true");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "Scaling", "shop-2 to end") && object_number(plan, "size") == 2);
    json_object_del(leader, "outsiders");
    EXPECT("remove shop-1");
}

static void test_only_a_reformed_galera_is_initialised(void)
{
    begin(3);
    set(leader, "mostAdvanced", "'shop-2'");
    EXPECT("");
    for (int i = 0; i < 3; i++)
        set(object_at(reports, names[i]), "formation", "2");
    EXPECT("init shop-2");
}

static void test_an_update_spares_a_successor_with_a_note(void)
{
    begin(3);
    set(cluster.resource, "spec.image", "'mysql:9'");
    set(reports, "shop-2.redundant", "false");
    set(object_at(leader, "members.1"), "health", "'backups: no copy restores'");
    set(object_at(leader, "members.1"), "onlyNoted", "true");
    EXPECT("");
    set(object_at(leader, "members.1"), "onlyNoted", "false");
    EXPECT("shop-1/eviction");
}

static void test_a_stalled_update_spares_a_lagging_replica(void)
{
    begin(3);
    set(cluster.resource, "spec.settings.max_conections", "300");
    EXPECT("shop-1/eviction");
    start_pod(1);
    for (int i = 1; i <= 2; i++) {
        set(stored("Pod", names[i]), "status.conditions", "[]");
        set(json_array_get(object_at(leader, "members"), (size_t)i), "well", "false");
    }
    EXPECT("");
    set(cluster.resource, "spec.settings", "{'max_connections': 300}");
    EXPECT("shop-1");
}

static void test_a_failover_during_an_update_keeps_its_quorum(void)
{
    begin(3);
    set(cluster.resource, "spec.image", "'mysql:9'");
    set(stored("Pod", "shop-1"), "metadata.deletionTimestamp", "'now'");
    set(stored("Pod", "shop-0"), "status.conditions", "[]");
    set(reports, "shop-0.notes.start", "'the server was killed'");
    primary = 2;
    set(leader, "serving", "false");
    EXPECT("");
    set(leader, "leads", "false");
    EXPECT("");
    start_pod(1);
    EXPECT("shop-0");
}

static void test_scaling_without_a_leader(void)
{
    begin(1);
    set(leader, "leads", "false");
    set(leader, "serving", "false");
    set(leader, "members",
        "[{'name': 'shop-0'}, {'name': 'shop-1'}]"); /* added just as its pod was taken away */
    EXPECT("");
    CU_ASSERT(object_number(plan, "size") == 2);
    set(leader, "members", "[{'name': 'shop-0'}]");
    set(cluster.resource, "spec.replicas", "3");
    EXPECT("");
    CU_ASSERT(says("Ready", "NoPrimary", ""));
}

static void test_scaling_adds_before_it_removes(void)
{
    begin(3);
    primary = 2;
    set(cluster.resource, "spec.replicas", "2");
    EXPECT("");
    set(leader, "joiners", "[{'name': 'shop-5', 'id': '5'}, {'name': 'shop-arbiter-0', 'id': 'a'}]");
    EXPECT("add shop-arbiter-0");
    join(ARBITER);
    EXPECT("switchover shop-0");
    primary = 0;
    EXPECT("remove shop-2");
    CU_ASSERT(object_number(stored("StatefulSet", "shop"), "spec.replicas") == 3);
    json_array_remove(object_at(leader, "members"), 2);
    EXPECT("");
    CU_ASSERT(object_number(stored("StatefulSet", "shop"), "spec.replicas") == 2);
    CU_ASSERT_STRING_EQUAL(object_annotation(stored("PersistentVolumeClaim", "data-shop-2"), KUBE_JOINED),
                           "false");
}

static void test_only_a_new_claim_replaces_a_member(void)
{
    begin(3);
    set(leader, "joiners", "[{'name': 'shop-1', 'id': 'new'}]");
    set(object_at(leader, "members.1"), "well", "false");
    EXPECT("");
    CU_ASSERT(says("UpToDate", "PodNotReady", "delete its claim"));
    lose_volume(1);
    EXPECT("replace shop-1");
}

static void test_a_pod_that_is_not_ready_is_explained(void)
{
    begin(3);
    set(stored("Pod", "shop-1"), "status.conditions", "[]");
    EXPECT("");
    CU_ASSERT(says("Redundant", "NotRedundant", "shop-1: the pod is not ready"));
    set(object_at(leader, "members.1"), "well", "false");
    set(object_at(leader, "members.1"), "health", "'database down'");
    EXPECT("");
    CU_ASSERT(says("Redundant", "NotRedundant", "shop-1: database down"));
    set(reports, "shop-1.volumeFull", "true");
    EXPECT("");
    CU_ASSERT(says("Redundant", "NotRedundant", "shop-1: its volume is full; raise spec.storage.size"));
}

static void test_forming_again_takes_the_users_word(void)
{
    static const char word[] = "{'mha4rdb.io/reform': 'accept-data-loss'}";

    begin(3);
    set(cluster.resource, "spec.restore", "{'cluster': 'old', 'claimName': 'backups'}");
    set(leader, "leads", "false");
    set(leader, "serving", "false");
    lose_volume(1);
    set(cluster.resource, "metadata.annotations", word);
    EXPECT("");
    lose_volume(2);
    EXPECT("");
    CU_ASSERT(object_flag(plan, "formed") && says("Ready", "MajorityLost", "kubectl annotate"));
    set(cluster.resource, "metadata.annotations", word);
    EXPECT("shop-0/eviction");
    CU_ASSERT(object_number(plan, "formation") == 2 && !object_flag(plan, "formed") &&
              !object_flag(plan, "restore"));
}

static void test_made_again_on_its_claims(void)
{
    json_t *claims;

    begin(5);
    claims = object_pick(cluster.objects, "PersistentVolumeClaim");
    json_decref(cluster.objects);
    cluster.objects = claims;
    set(cluster.resource, "spec.replicas", "1");
    EXPECT("");
    CU_ASSERT(object_flag(plan, "formed") && object_number(plan, "size") == 5);
}

static void test_ready_needs_the_service_and_a_fresh_report(void)
{
    begin(2);
    CU_ASSERT(says("Redundant", "Redundant", ""));
    set(stored("EndpointSlice", "shop-primary"), "endpoints", "[{'addresses': ['10.0.0.9']}]");
    EXPECT("");
    CU_ASSERT(says("Ready", "ServiceBehind", ""));
    set(stored("Pod", "shop-0"), "status.containerStatuses", "[]");
    EXPECT("");
    CU_ASSERT(says("Ready", "NoPrimary", "has stopped"));
    start_pod(0);
    primary = -1;
    cluster.now_us += REPORT_FRESH_S * 1000000;
    set(cluster.resource, "spec.image", "'mysql:9'");
    EXPECT("");
    CU_ASSERT(says("Ready", "NoReport", ""));
    json_object_clear(cluster.memory); /* a new operator cannot know the report's age */
    EXPECT("");
    forget("Pod", "shop-0");
    forget("Pod", "shop-1");
    EXPECT("");
    CU_ASSERT(!stored("EndpointSlice", "shop-primary.endpoints.0"));
}

static void test_both_families(void)
{
    begin(1);
    CU_ASSERT(!stored("Service", "shop-primary.spec.ipFamilies") &&
              !stored("EndpointSlice", "shop-primary-2"));
    set(cluster.resource, "spec.ipFamilies", "['IPv6', 'IPv4']");
    EXPECT("");
    CU_ASSERT(object_is(stored("Service", "shop-members"), "spec.ipFamilyPolicy", "RequireDualStack"));
    CU_ASSERT(object_is(stored("Service", "shop-replicas"), "spec.ipFamilies.0", "IPv6"));
    CU_ASSERT(object_is(stored("EndpointSlice", "shop-replicas"), "addressType", "IPv6"));
    CU_ASSERT(object_is(stored("EndpointSlice", "shop-replicas-2"), "addressType", "IPv4"));
    CU_ASSERT(object_find(stored("StatefulSet", "shop.spec.template.spec.containers.0.env"), "value",
                          "IPv6,IPv4") != NULL);
    set(stored("Pod", "shop-0"), "status.podIPs", "[{'ip': '10.0.0.1'}, {'ip': 'fd00::1'}]");
    set(stored("EndpointSlice", "shop-primary"), "endpoints", "[{'addresses': ['fd00::1']}]");
    EXPECT("");
    CU_ASSERT(says("Ready", "ServiceBehind", ""));
    set(stored("EndpointSlice", "shop-primary-2"), "endpoints", "[{'addresses': ['10.0.0.1']}]");
    EXPECT("");
    CU_ASSERT(says("Ready", "Serving", ""));
    set(stored("Service", "shop-primary"), "spec.ipFamilies", "['IPv6']");
    EXPECT("");
    CU_ASSERT(says("Ready", "ServiceBroken", "each of spec.ipFamilies"));
    primary = -1;
    forget("Pod", "shop-0");
    EXPECT("");
    CU_ASSERT(!stored("EndpointSlice", "shop-primary-2.endpoints.0"));
}

static void test_volumes_grow(void)
{
    begin(3);
    set(cluster.resource, "spec.storage.size", "'1024Mi'");
    turn();
    CU_ASSERT(json_array_size(changes) == 0);
    set(cluster.resource, "spec.storage.size", "'1.5G'");
    turn();
    CU_ASSERT(object_is(changes, "0.body.propagationPolicy", "Orphan"));
    EXPECT("");
    CU_ASSERT(object_is(stored("StatefulSet", "shop"), SET_VOLUME_SIZE, "1.5G"));
    CU_ASSERT(
        object_is(stored("PersistentVolumeClaim", "data-shop-2"), "spec.resources.requests.storage", "1.5G"));
    CU_ASSERT(says("UpToDate", "GrowingVolumes", "shop-0"));
}

static void test_secrets_are_generated_once(void)
{
    json_auto_t *secret = parse("{'stringData': {'db.password': '', 'cluster.key': ''}}");
    json_auto_t *existing = parse("{'data': {'db.password': 'b3du'}}");
    json_t *data = object_at(secret, "stringData");
    struct error err;

    begin(3);
    cluster_read(&cluster);
    CU_ASSERT(secrets_complete(&cluster, secret, existing, &err) == ERR_REFUSED);
    cluster_free(&cluster);
    CU_ASSERT(secrets_complete(&(struct cluster){0}, secret, existing, &err) == ERR_OK);
    CU_ASSERT(json_object_size(data) == 1 && json_string_length(json_object_get(data, "cluster.key")) == 64);
}

static void test_a_users_secret_follows_the_service(void)
{
    json_auto_t *secret = parse("{'stringData': {'username': 'app', 'host': 'new.db.svc', 'port': '3306'}}");
    json_auto_t *existing = parse("{'data': {'username': 'd2Vi', 'host': 'b2xk', 'port': 'MQ=='}}");
    json_auto_t *wanted = parse("{'host': 'new.db.svc', 'port': '3306'}");
    struct error err;

    CU_ASSERT(secrets_complete(&(struct cluster){0}, secret, existing, &err) == ERR_OK);
    CU_ASSERT(json_equal(object_at(secret, "stringData"), wanted));
}

static void test_ready_waits_for_a_new_password(void)
{
    char proof[KUBE_PROOF_BYTES];

    begin(3);
    set(stored("Secret", "shop-app"), "data.password", "'bmV3'");
    kube_password_proof("key", "old", proof);
    object_put(leader, "passwordProof", json_string(proof));
    turn();
    CU_ASSERT(says("Ready", "WrongCredentials", "new password"));
    kube_password_proof("key", "new", proof);
    object_put(leader, "passwordProof", json_string(proof));
    turn();
    CU_ASSERT(says("Ready", "Serving", ""));
    json_object_set_new(object_at(stored("Secret", "shop-mha4rdb"), "data"), "cluster.key",
                        json_string("bmV3"));
    turn();
    CU_ASSERT(says("Ready", "Serving", ""));
    json_object_set_new(object_at(stored("Secret", "shop-mha4rdb"), "data"), "cluster.key",
                        json_string("b2xk"));
    kube_password_proof("new", "new", proof); /* the primary is one edit of the key behind */
    object_put(leader, "passwordProof", json_string(proof));
    turn();
    CU_ASSERT(says("Ready", "Serving", ""));
    set(stored("Secret", "shop-app"), "data.password", "'b2xk'");
    turn();
    CU_ASSERT(says("Ready", "WrongCredentials", "new password"));
}

static void test_network_policy(void)
{
    const json_t *rules;

    begin(3);
    set(cluster.resource, "spec.networkPolicy", "{'enabled': true}");
    EXPECT("");
    rules = stored("NetworkPolicy", "shop-mha4rdb.spec.ingress");
    CU_ASSERT(json_array_size(rules) == 3 && object_number(rules, "2.ports.0.port") == 8008);
    CU_ASSERT(json_equal(object_at(rules, "0.from.0.podSelector"),
                         stored("NetworkPolicy", "shop-mha4rdb.spec.podSelector")));
    CU_ASSERT(object_number(rules, "1.ports.0.port") == 3306 && object_at(rules, "1.from.0.podSelector"));
    set(cluster.resource, "spec.networkPolicy.clients", "[{'ipBlock': {'cidr': '192.0.2.0/24'}}]");
    EXPECT("");
    CU_ASSERT(json_equal(stored("NetworkPolicy", "shop-mha4rdb.spec.ingress.1.from"),
                         object_at(cluster.resource, "spec.networkPolicy.clients")));
}

static void test_edited_objects_are_explained(void)
{
    static const struct {
        const char *path, *value, *type, *reason, *words;
    } edits[] = {
        {"Service.shop-primary.spec.selector", "{'a': 'b'}", "Ready", "ServiceBroken", "selector"},
        {"Service.shop-primary.spec.ports", "[{'name': 'mysql', 'port': 3306}]", "Ready", "ServiceBroken",
         "port"},
        {"Service.shop-replicas.spec.ports", "[{'name': 'sql', 'port': 1}]", "UpToDate", "ServiceBroken",
         "service shop-replicas"},
        {"Service", "{}", "Ready", "ServiceBroken", "shop-primary is missing"},
        {"EndpointSlice.left",
         "{'metadata': {'labels': {'kubernetes.io/service-name': 'shop-primary'}}, 'endpoints': [{}]}",
         "Ready", "ServiceBroken", "endpoints"},
        {"Secret.shop-app.data.password", "'c2VjcmV0Cg=='", "Ready", "WrongCredentials", "line break"},
        {"Secret.shop-app.data.password", "'77u/YQ=='", "Ready", "WrongCredentials", "byte order mark"},
        {"Secret.shop-app.data.password", "'w6QgYiA='", "Ready", "Serving", ""},
        {"Secret.shop-app.data.username", "'d2Vi'", "Ready", "WrongCredentials", "application.user"},
        {"Secret.shop-app.data.database", "'d2Vi'", "Ready", "WrongCredentials", "application.database"},
    };

    for (size_t i = 0; i < sizeof edits / sizeof edits[0]; i++) {
        begin(1);
        set(cluster.objects, edits[i].path, edits[i].value);
        turn();
        CU_ASSERT(says(edits[i].type, edits[i].reason, edits[i].words));
        end();
    }
}

static void test_edits_of_the_statefulset(void)
{
    begin(3);
    set(stored("StatefulSet", "shop"), "metadata.generation", "2");
    turn();
    CU_ASSERT(object_is(changes, "0.kind", "StatefulSet"));
    EXPECT("");
    set(stored("StatefulSet", "shop"), "spec.template.metadata.annotations", "{'" KUBE_RESTARTED "': 'now'}");
    EXPECT("shop-1/eviction");
    for (int i = 0; i < 3; i++)
        start_pod(i);
    forget("StatefulSet", "shop");
    EXPECT("");
}

static void test_backed_up_needs_a_primary(void)
{
    begin(3);
    set(cluster.resource, "spec.backup.claimName", "'backups'");
    set(leader, "backup.ok", "true");
    turn();
    CU_ASSERT(says("BackedUp", "BackedUp", ""));
    set(leader, "serving", "false");
    turn();
    CU_ASSERT(says("BackedUp", "NoPrimary", ""));
}

static void test_only_pending_claims_are_to_be_deleted(void)
{
    begin(3);
    for (int i = 1; i <= 2; i++)
        set(stored("Pod", names[i]), "status",
            "{'conditions': [{'type': 'PodScheduled', 'status': 'False', 'message': 'unbound'}]}");
    store("PersistentVolumeClaim", "data-shop-2",
          parse("{'spec': {'storageClassName': 'typo'}, 'status': {'phase': 'Pending'}}"));
    set(cluster.resource, "spec.storage.storageClass", "'fast'");
    turn();
    CU_ASSERT(says("UpToDate", "PodNotReady",
                   "typo, but the spec asks for fast; run: kubectl delete -n db pvc data-shop-2"));
    set(cluster.resource, "spec.storage.storageClass", "'typo'");
    set(cluster.resource, "spec.backup.claimName", "'backups'");
    turn();
    CU_ASSERT(says("UpToDate", "Updating", "the claim backups must be Bound first"));
}

static void test_zones(void)
{
    static const char preferred[] =
        "spec.template.spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution";

    begin(2);
    CU_ASSERT(!object_at(cluster.resource, "status.zones"));
    set(object_at(leader, "members.0"), "zone", "'a'");
    set(object_at(leader, "members.2"), "zone", "'c'");
    EXPECT("");
    CU_ASSERT(object_is(cluster.resource, "status.zones.shop-0", "a") &&
              object_is(cluster.resource, "status.zones.shop-arbiter-0", "c") &&
              json_object_size(object_at(cluster.resource, "status.zones")) == 2);
    for (unsigned arbiter = 0; arbiter < 2; arbiter++)
        CU_ASSERT(object_find(object_at(stored("StatefulSet", arbiter ? "shop-arbiter" : "shop"), preferred),
                              "podAffinityTerm.topologyKey", "topology.kubernetes.io/zone") != NULL);
    end();
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: the operator", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_objects);
    CU_ADD_TEST(suite, test_a_cluster_keeps_its_default_image);
    CU_ADD_TEST(suite, test_update_takes_the_primary_last);
    CU_ADD_TEST(suite, test_image_that_does_not_start);
    CU_ADD_TEST(suite, test_scaling_adds_before_it_removes);
    CU_ADD_TEST(suite, test_only_a_new_claim_replaces_a_member);
    CU_ADD_TEST(suite, test_a_pod_that_is_not_ready_is_explained);
    CU_ADD_TEST(suite, test_forming_again_takes_the_users_word);
    CU_ADD_TEST(suite, test_made_again_on_its_claims);
    CU_ADD_TEST(suite, test_ready_needs_the_service_and_a_fresh_report);
    CU_ADD_TEST(suite, test_volumes_grow);
    CU_ADD_TEST(suite, test_a_failover_during_an_update_keeps_its_quorum);
    CU_ADD_TEST(suite, test_two_broken_replicas_do_not_wait_for_each_other);
    CU_ADD_TEST(suite, test_a_stalled_update_spares_a_lagging_replica);
    CU_ADD_TEST(suite, test_an_update_spares_a_successor_with_a_note);
    CU_ADD_TEST(suite, test_ready_waits_for_a_new_password);
    CU_ADD_TEST(suite, test_a_users_secret_follows_the_service);
    CU_ADD_TEST(suite, test_network_policy);
    CU_ADD_TEST(suite, test_scaling_without_a_leader);
    CU_ADD_TEST(suite, test_secrets_are_generated_once);
    CU_ADD_TEST(suite, test_edited_objects_are_explained);
    CU_ADD_TEST(suite, test_edits_of_the_statefulset);
    CU_ADD_TEST(suite, test_backed_up_needs_a_primary);
    CU_ADD_TEST(suite, test_only_pending_claims_are_to_be_deleted);
    CU_ADD_TEST(suite, test_an_update_spares_galeras_majority);
    CU_ADD_TEST(suite, test_galera_servers_leave_one_at_a_time);
    CU_ADD_TEST(suite, test_only_a_reformed_galera_is_initialised);
    CU_ADD_TEST(suite, test_both_families);
    CU_ADD_TEST(suite, test_zones);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
