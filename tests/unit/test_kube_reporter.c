/* What a pod publishes, and which orders it obeys. */
#include <CUnit/Basic.h>

#include "common/status/galera.h"
#include "kube/api/object.h"
#include "kube/reporter/report.h"
#include "kube/reporter/slice.h"
#include "kube/reporter/strays.h"

static const struct kube_pod pod = {
    .cluster = "shop", .namespace = "db", .name = "shop-0", .address = "10.0.0.1", .node = "n1"};

static bool overwrites(json_t *slice, long long formation, long long epoch)
{
    json_auto_t *endpoints = slice_writers(&pod);
    json_auto_t *patch = slice_patch(slice, endpoints, formation, epoch);

    CU_ASSERT(!patch || object_is(patch, "metadata.resourceVersion", "7"));
    json_object_update_recursive(slice, patch);
    return patch != NULL;
}

static void test_a_lower_epoch_never_wins(void)
{
    json_auto_t *slice = json_pack("{s:{s:s}}", "metadata", "resourceVersion", "7");

    CU_ASSERT(overwrites(slice, 1, 10));
    CU_ASSERT(!overwrites(slice, 1, 10));
    json_object_del(slice, "endpoints");
    CU_ASSERT(!overwrites(slice, 1, 9));
    CU_ASSERT(overwrites(slice, 1, 10));
    CU_ASSERT(overwrites(slice, 2, 1));
    CU_ASSERT(!overwrites(slice, 1, 11));
}

static bool reads_at(const Mha__StatusReply *status, const char *address)
{
    json_auto_t *members = json_pack("{s:s}", "shop-1", "10.0.0.7");
    json_auto_t *endpoints = slice_readers(&pod, status, members);

    return json_array_size(endpoints) == 1 && object_is(endpoints, "0.addresses.0", address);
}

static void test_readers_fall_back_to_the_primary(void)
{
    Mha__DbObservation database = {.state = MHA__DB_STATE__DB_UP, .receiving = true, .applying = true};
    Mha__NodeStatus node = {.name = (char *)"shop-1",
                            .role = (char *)"replica",
                            .database_host = (char *)"10.0.0.2",
                            .reachable = true,
                            .database = &database};
    Mha__StatusReply status = {.n_nodes = 1, .nodes = (Mha__NodeStatus *[]){&node}};

    CU_ASSERT(reads_at(&status, "10.0.0.2"));
    node.database_host = (char *)"shop-1.shop-members.db.svc";
    CU_ASSERT(reads_at(&status, "10.0.0.7"));
    status.nodes[0]->database->lag_ms = 3600000; /* a new volume that replays the whole log */
    CU_ASSERT(reads_at(&status, "10.0.0.1"));
    status.nodes[0]->database->lag_ms = 0;
    status.nodes[0]->database->applying = false;
    CU_ASSERT(reads_at(&status, "10.0.0.1"));
}

static void test_only_ready_galera_nodes_get_readers(void)
{
    Mha__DbObservation database = {
        .state = MHA__DB_STATE__DB_UP,
        .receiving = true,
        .applying = true,
        .galera = &(Mha__GaleraState){.primary = true, .ready = true, .local_state = WSREP_SYNCED}};
    Mha__NodeStatus node = {.role = (char *)"replica", .reachable = true, .database = &database};
    Mha__StatusReply status = {0};

    CU_ASSERT(!report_is_reader(&status, &node));
    node.in_sync = true;
    CU_ASSERT(report_is_reader(&status, &node));
    node.database->galera->local_state = WSREP_JOINED;
    CU_ASSERT(!report_is_reader(&status, &node));
}

static bool names_most_advanced(const Mha__StatusReply *status, const char *name)
{
    json_auto_t *report = report_make(&(struct status_view){.status = status});

    return object_is(report, "mostAdvanced", name);
}

static void test_the_most_advanced_is_named_once_all_wait(void)
{
    static const char *const names[] = {"shop-0", "shop-1", "shop-2"};
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    Mha__NodeStatus nodes[3], *list[3];
    Mha__DbObservation databases[3];
    Mha__GaleraState states[3];

    for (unsigned i = 0; i < 3; i++) {
        mha__node_status__init(list[i] = &nodes[i]);
        mha__db_observation__init(nodes[i].database = &databases[i]);
        mha__galera_state__init(databases[i].galera = &states[i]);
        nodes[i].name = (char *)names[i];
        nodes[i].reachable = true;
        states[i].phase = MHA__GALERA_PHASE__GALERA_WAITING;
    }
    status.nodes = list;
    status.n_nodes = 3;
    CU_ASSERT(names_most_advanced(&status, ""));
    states[0].uuid = states[1].uuid = (char *)"history";
    states[1].seqno = 9;
    CU_ASSERT(names_most_advanced(&status, "shop-1"));
    states[2].phase = MHA__GALERA_PHASE__GALERA_RECOVERING;
    CU_ASSERT(names_most_advanced(&status, ""));
}

static void test_hosts_never_have_the_own_old_address(void)
{
    json_auto_t *slices =
        json_pack("{s:{s:[{s:s s:[s]} {s:s s:[s]}]}}", "shop-members-x", "endpoints", "hostname", "shop-0",
                  "addresses", "10.0.0.9", "hostname", "shop-1", "addresses", "10.0.0.2");
    json_auto_t *members = slice_member_addresses(&pod, slices);
    struct text text = {0};

    slice_hosts(&pod, members, &text);
    CU_ASSERT(strstr(text.data, "\n10.0.0.1 shop-0.shop-members.db.svc shop-0\n10.0.0.2 shop-1.") != NULL);
    CU_ASSERT(!strstr(text.data, "10.0.0.9"));
    text_free(&text);
}

static bool chooses(const char *addresses, const char *families, const char *first, const char *second)
{
    struct kube_pod chosen = {0};
    struct error err;

    return kube_pod_choose_addresses(&chosen, addresses, families, &err) == ERR_OK &&
           strcmp(chosen.address, first) == 0 && strcmp(chosen.second_address, second) == 0;
}

static void test_a_pod_takes_the_services_families(void)
{
    struct kube_pod lacking = {0};
    struct error err;

    CU_ASSERT(chooses("10.0.0.1", NULL, "10.0.0.1", ""));
    CU_ASSERT(chooses("fd00::1", NULL, "fd00::1", ""));
    CU_ASSERT(chooses("10.0.0.1,fd00::1", "IPv6", "fd00::1", ""));
    CU_ASSERT(chooses("fd00::1,10.0.0.1", "IPv4,IPv6", "10.0.0.1", "fd00::1"));
    CU_ASSERT(kube_pod_choose_addresses(&lacking, "10.0.0.1", "IPv4,IPv6", &err) == ERR_INVALID);
    CU_ASSERT(strstr(err.text, "have IPv6, but this pod's network gave it only 10.0.0.1") != NULL);
}

static json_t *member(const char *name, const char *uid, const char *address)
{
    return json_pack("{s:s s:{s:s} s:[s]}", "hostname", name, "targetRef", "uid", uid, "addresses", address);
}

static bool second_family_has(const json_t *pairs, const char *first, const char *second)
{
    const struct kube_pod dual = {.namespace = "db",
                                  .name = "shop-0",
                                  .address = "10.0.0.1",
                                  .second_address = "fd00::1",
                                  .node = "n1"};
    json_auto_t *firsts = json_pack("[{s:[s]}]", "addresses", first);
    json_auto_t *seconds = slice_in_second_family(&dual, firsts, pairs);

    return json_array_size(seconds) == 1 && object_is(seconds, "0.addresses.0", second);
}

static void test_the_second_family_leads_to_the_same_pods(void)
{
    json_auto_t *slices =
        json_pack("{s:{s:[o o]} s:{s:[o o]}}", "a", "endpoints", member("shop-1", "u1", "fd00::2"),
                  member("shop-2", "earlier", "fd00::3"), "b", "endpoints",
                  member("shop-1", "u1", "10.0.0.2"), member("shop-2", "u2", "10.0.0.3"));
    json_auto_t *pairs = slice_pair_addresses(&pod, slices);
    json_auto_t *members = slice_member_addresses(&pod, slices);
    struct text text = {0};

    CU_ASSERT(second_family_has(NULL, "10.0.0.1", "fd00::1"));
    CU_ASSERT(second_family_has(pairs, "10.0.0.2", "fd00::2"));
    CU_ASSERT(second_family_has(pairs, "10.0.0.3", "fd00::1"));
    slice_hosts(&pod, members, &text);
    CU_ASSERT(strstr(text.data, "\n10.0.0.2 shop-1.") && !strstr(text.data, "fd00"));
    text_free(&text);
}

static bool obeys(const char *leader, int term, const char *id)
{
    Mha__Stranger joiner = {.id = 0xab, .name = (char *)"shop-1"};
    Mha__StatusReply status = {.self = (char *)"shop-0",
                               .leader = (char *)leader,
                               .has_quorum = true,
                               .term = 4,
                               .n_strangers = 1,
                               .strangers = (Mha__Stranger *[]){&joiner}};
    json_auto_t *order =
        json_pack("{s:s s:s s:s s:i}", "verb", "replace", "node", "shop-1", "id", id, "term", term);

    return report_order_is_due(&status, order);
}

static void test_an_order_is_for_one_term_and_identity(void)
{
    CU_ASSERT(obeys("shop-0", 4, "00000000000000ab"));
    CU_ASSERT(!obeys("shop-2", 4, "00000000000000ab"));
    CU_ASSERT(!obeys("shop-0", 3, "00000000000000ab"));
    CU_ASSERT(!obeys("shop-0", 4, "00000000000000ac"));
}

static unsigned count_sweeps(struct strays *strays, bool targeted, unsigned from_ms, unsigned until_ms)
{
    unsigned count = 0;

    for (uint64_t ms = from_ms; ms < until_ms; ms += 50) {
        strays_see_slice(strays, targeted, ms * 1000);
        count += strays_take_sweep(strays, ms * 1000);
    }
    return count;
}

static void test_clients_are_disconnected_only_after_the_slice_has_left(void)
{
    struct strays strays = {0};

    CU_ASSERT_EQUAL(count_sweeps(&strays, false, 0, 10000), 0);
    CU_ASSERT_EQUAL(count_sweeps(&strays, true, 10000, 20000), 0);
    CU_ASSERT_EQUAL(count_sweeps(&strays, false, 20000, 21000), 1);
    CU_ASSERT_EQUAL(count_sweeps(&strays, true, 21000, 30000), 0);
    CU_ASSERT_EQUAL(count_sweeps(&strays, false, 30000, 30000 + STRAYS_GONE_MS), 3);
    CU_ASSERT_EQUAL(count_sweeps(&strays, false, 30000 + STRAYS_GONE_MS, 60000), 0);
}

/* Without the right to read nodes: https://github.com/kubernetes/kubernetes/issues/40610. A node may lack the label:
 * https://github.com/redis/docs/pull/1753. */
static void test_the_zone_is_that_of_this_very_pod(void)
{
    static const char *const zones[][2] = {
        {"eu-west-1a", "eu-west-1a"},
        {"0", "0"},
        {"", ""},
        {"a\"; b\n", "a___b_"},
        {"0123456789012345678901234567890123456789012345678901234567890123456789",
         "012345678901234567890123456789012345678901234567890123456789012"}};
    const struct kube_pod own = {.name = "shop-0", .uid = "new"};
    json_auto_t *slices =
        json_pack("{s:{s:[o]} s:{s:[{s:{s:s s:s} s:s}]}}", "shop-primary", "endpoints",
                  json_pack("{s:{s:s}}", "targetRef", "name", "shop-0"), "shop-members-x", "endpoints",
                  "targetRef", "name", "shop-0", "uid", "old", "zone", "former");
    json_t *endpoint = json_pack("{s:{s:s s:s}}", "targetRef", "name", "shop-0", "uid", "new");
    char site[SITE_NAME_BYTES];

    CU_ASSERT(!slice_own_zone(&own, slices, site));
    json_array_append_new(object_at(slices, "shop-members-x.endpoints"), endpoint);
    CU_ASSERT(slice_own_zone(&own, slices, site) && !site[0]);
    for (size_t i = 0; i < sizeof zones / sizeof zones[0]; i++) {
        object_put(endpoint, "zone", json_string(zones[i][0]));
        CU_ASSERT(slice_own_zone(&own, slices, site));
        CU_ASSERT_STRING_EQUAL(site, zones[i][1]);
    }
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("kube: the reporter", NULL, NULL);
    CU_ADD_TEST(suite, test_a_lower_epoch_never_wins);
    CU_ADD_TEST(suite, test_readers_fall_back_to_the_primary);
    CU_ADD_TEST(suite, test_hosts_never_have_the_own_old_address);
    CU_ADD_TEST(suite, test_an_order_is_for_one_term_and_identity);
    CU_ADD_TEST(suite, test_clients_are_disconnected_only_after_the_slice_has_left);
    CU_ADD_TEST(suite, test_only_ready_galera_nodes_get_readers);
    CU_ADD_TEST(suite, test_the_most_advanced_is_named_once_all_wait);
    CU_ADD_TEST(suite, test_a_pod_takes_the_services_families);
    CU_ADD_TEST(suite, test_the_second_family_leads_to_the_same_pods);
    CU_ADD_TEST(suite, test_the_zone_is_that_of_this_very_pod);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
