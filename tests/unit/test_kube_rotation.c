/* The operator's part when the Secret NAME-mha4rdb is edited, deleted or lost, and a pod's keys. */
#include "common/base/run.h"
#include "kube/pod/key_step.h"
#include "tests/unit/kube_fixture.h"

static json_t *secret_data(void)
{
    return object_at(stored("Secret", "shop-mha4rdb"), "data");
}

/* That pod's copy is now the Secret as it stands. */
static void report_secret(int instance, const char *passwords)
{
    char values[KUBE_SECRET_VALUES][KUBE_SECRET_BYTES], proof[KUBE_PROOF_BYTES];

    for (unsigned i = 0; i < KUBE_SECRET_VALUES; i++)
        secrets_decode(stored("Secret", "shop-mha4rdb"), kube_secret_names[i], values[i]);
    kube_secret_proof(values, proof);
    object_put(object_at(reports, names[instance]), "secret",
               json_pack("{s:s s:s}", "proof", proof, "passwords", passwords));
}

static void begin_with_new_programs(void)
{
    begin(3);
    for (int i = 0; i < 3; i++)
        report_secret(i, KUBE_PASSWORDS_SET);
    EXPECT("");
    CU_ASSERT(holds("UpToDate") && !object_at(plan, "passwords"));
}

static void edit_password(void)
{
    json_object_set_new(secret_data(), "db.password", json_string("bmV3"));
}

static void test_the_primary_waits_for_all_copies(void)
{
    begin_with_new_programs();
    edit_password();
    set(cluster.resource, "spec.settings", "{'max_connections': 9}");
    report_secret(0, KUBE_PASSWORDS_PENDING);
    report_secret(1, KUBE_PASSWORDS_PENDING);
    EXPECT("");
    CU_ASSERT(says("UpToDate", "RotatingSecret", "shop-2 does not have") && !object_at(plan, "passwords"));
    report_secret(2, KUBE_PASSWORDS_PENDING);
    EXPECT("");
    CU_ASSERT(object_is(plan, "passwords.setBy", "shop-0") && !object_flag(plan, "passwords.onPrimary"));
    report_secret(0, KUBE_PASSWORDS_SET);
    EXPECT("shop-1/eviction");
    CU_ASSERT(object_flag(plan, "passwords.onPrimary"));
}

static void test_it_is_in_effect_only_on_all_pods(void)
{
    begin_with_new_programs();
    report_secret(2, KUBE_PASSWORDS_PENDING);
    turn();
    CU_ASSERT(says("UpToDate", "RotatingSecret", "the server of shop-2") &&
              object_at(plan, "passwords.setBy"));
    set(object_at(leader, "members.2"), "well", "false");
    turn();
    CU_ASSERT(object_flag(plan, "passwords.onPrimary") && !object_at(plan, "passwords.setBy"));
    set(object_at(leader, "members.2"), "well", "true");
    report_secret(2, KUBE_PASSWORDS_SET);
    set(object_at(reports, "shop-1"), "secret.oldKey", "true");
    turn();
    CU_ASSERT(says("UpToDate", "RotatingSecret", "shop-1 keeps the old") && !object_at(plan, "passwords"));
}

static void test_a_removed_key_is_awaited(void)
{
    begin_with_new_programs();
    json_object_del(secret_data(), "root.password");
    turn();
    CU_ASSERT(!holds("UpToDate") && object_find(changes, "name", "shop-mha4rdb"));
}

static void test_a_lost_node_holds_nothing_up(void)
{
    begin_with_new_programs();
    edit_password();
    report_secret(0, KUBE_PASSWORDS_PENDING);
    report_secret(1, KUBE_PASSWORDS_PENDING);
    set(object_at(leader, "members.2"), "unreachable", "true");
    turn();
    CU_ASSERT(object_is(plan, "passwords.setBy", "shop-0"));
}

static void test_a_refused_value_stalls(void)
{
    begin_with_new_programs();
    edit_password();
    report_secret(1, KUBE_PASSWORDS_PENDING);
    set(object_at(reports, "shop-1"), "notes.secret", "'too long'");
    pass_seconds(35);
    CU_ASSERT(says("Stalled", "SecretRefused", "too long") && holds("Stalled") && holds("Ready"));
    json_object_set_new(secret_data(), "db.password", json_string("b2xk"));
    turn();
    CU_ASSERT(says("UpToDate", "RotatingSecret", ""));
}

static void test_old_programs_take_no_part(void)
{
    begin(3);
    report_secret(1, KUBE_PASSWORDS_PENDING);
    turn();
    CU_ASSERT(holds("UpToDate") && !object_at(plan, "passwords"));
}

/* Without carrying anything out. Returns what that key gets: "former", "new", or else the refusal. */
static const char *supply(const char *key)
{
    static struct error err;
    json_auto_t *secret = json_pack("{s:{s:s}}", "stringData", key, "");
    enum error_code code;

    cluster_read(&cluster);
    secrets_remember(&cluster);
    code = secrets_complete(&cluster, secret, stored("Secret", "shop-mha4rdb"), &err);
    cluster_free(&cluster);
    if (code != ERR_OK)
        return err.text;
    if (json_object_get(object_at(secret, "data"), key))
        return "former";
    return json_string_length(json_object_get(object_at(secret, "stringData"), key)) ? "new" : "";
}

static void test_values_that_are_missing(void)
{
    begin_with_new_programs();
    object_put(stored("Secret", "shop-mha4rdb"), "data", json_copy(secret_data()));
    json_object_del(secret_data(), "db.password");
    json_object_del(secret_data(), "backup.key");
    CU_ASSERT(secrets_lack_value(stored("Secret", "shop-mha4rdb"), stored("Secret", "shop-mha4rdb")));
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "new");
    CU_ASSERT_STRING_EQUAL(supply("backup.key"), "former");

    forget("Secret", "shop-mha4rdb");
    CU_ASSERT(strstr(supply("db.password"), "restore the Secret") != NULL);
    cluster.now_us += 10000000;
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "former");

    json_object_clear(cluster.memory);
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "new");
    CU_ASSERT(strstr(supply("backup.key"), "any backups need the old one") != NULL);

    json_object_del(cluster.objects, "Pod");
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "new");
}

static void lose_secret(void)
{
    forget("Secret", "shop-mha4rdb");
    json_object_clear(cluster.memory);
}

static void test_a_stopped_container_keeps_the_backup_key(void)
{
    begin_with_new_programs();
    lose_secret();
    forget("Pod", "shop-1");
    forget("Pod", "shop-2");
    for (const char *const *status = ARGV("{'state': {'terminated': {'reason': 'OOMKilled'}}}",
                                          "{'state': {'waiting': {}}, 'lastState': {'terminated': {}}}",
                                          "{'state': {'waiting': {}}, 'restartCount': 1}");
         *status; status++) {
        json_t *container = parse(*status);

        set(container, "name", "'database'");
        object_put(stored("Pod", "shop-0"), "status.containerStatuses", json_pack("[o]", container));
        CU_ASSERT(strstr(supply("backup.key"), "any backups need the old one") != NULL);
    }
    set(stored("Pod", "shop-0"), "status.containerStatuses",
        "[{'name': 'database', 'state': {'waiting': {}}}]");
    CU_ASSERT(!strstr(supply("backup.key"), "is missing"));
}

static void test_a_lost_secret_after_an_upgrade_of_the_operator(void)
{
    begin_with_new_programs();
    lose_secret();
    json_object_del(cluster.objects, "Pod");
    cluster.programs_image = "mha4rdb:2";
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "new");
}

static void test_a_lost_secret_with_old_programs(void)
{
    begin(3);
    lose_secret();
    cluster.programs_image = "mha4rdb:2";
    CU_ASSERT(strstr(supply("db.password"), "the volumes need the old one; restore the Secret, or copy") !=
              NULL);
    json_object_del(cluster.objects, "Pod");
    CU_ASSERT(
        strstr(supply("db.password"),
               "the volumes need the old one; restore the Secret, or set spec.programsImage to mha4rdb:2") !=
        NULL);
    set(cluster.resource, "spec.programsImage", "'mha4rdb:2'");
    CU_ASSERT_STRING_EQUAL(supply("db.password"), "new");
}

/* Its agent is locked out too. */
static void test_a_server_that_refuses_root_is_named(void)
{
    begin_with_new_programs();
    report_secret(2, KUBE_PASSWORDS_PENDING);
    set(object_at(reports, "shop-2"), "notes.secret", "'it refuses root.password'");
    set(object_at(leader, "members.2"), "well", "false");
    turn();
    CU_ASSERT(says("UpToDate", "PodNotReady", "shop-2: it refuses root.password"));
}

/* Each letter is a key. The third member is down, unless the old key may go; `other` NULL: ours does not answer. */
static enum key_step step_keys(const char *own, const char *other, char wanted, bool needs_old,
                               uint64_t waited_ms)
{
    const char *const letters[] = {own, other ?: "", ""};
    struct keyring rings[3] = {0};
    uint64_t fingerprints[3][KEYRING_KEYS_MAX];
    Mha__MemberKeys members[3];
    Mha__KeyState state = {.n_members = 3,
                           .members = (Mha__MemberKeys *[]){members, members + 1, members + 2},
                           .needs_old_key = (char *)(needs_old ? "not connected" : "")};

    for (unsigned i = 0; i < 3; i++) {
        for (unsigned k = 0; letters[i][k]; k++) {
            keyring_put(&rings[i], k, &(struct key_line){.key = {(uint8_t)letters[i][k]}});
            fingerprints[i][k] = keyring_fingerprint(&rings[i], k);
        }
        members[i] = (Mha__MemberKeys){
            .self = i == 0, .fingerprints = fingerprints[i], .n_fingerprints = rings[i].count};
    }
    return key_step_choose(&rings[0], key_fingerprint((uint8_t[NET_KEY_BYTES]){(uint8_t)wanted}),
                           other ? &state : NULL, waited_ms);
}

static void test_one_edit_of_the_key(void)
{
    CU_ASSERT(step_keys("A", NULL, 'A', true, 0) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("A", NULL, 'B', true, 0) == KEY_STEP_SET_NEXT);
    CU_ASSERT(step_keys("AB", "AB", 'B', true, KEY_STEP_WAIT_MS) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", NULL, 'B', false, KEY_STEP_WAIT_MS) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", "AB", 'B', false, 0) == KEY_STEP_DROP_OLD);
}

static void test_a_second_edit_of_the_key_cuts_nobody_off(void)
{
    CU_ASSERT(step_keys("AB", "B", 'C', true, 0) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", NULL, 'C', true, 0) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", "BC", 'C', true, 0) == KEY_STEP_SET_NEXT);
    CU_ASSERT(step_keys("AB", "AB", 'C', true, 0) == KEY_STEP_SET_NEXT);
    CU_ASSERT(step_keys("AB", "B", 'A', true, 0) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", "BA", 'A', true, 0) == KEY_STEP_DROP_NEXT);
    /* After three edits each can wait for the other. */
    CU_ASSERT(step_keys("AB", "DB", 'C', true, 0) == KEY_STEP_NONE);
    CU_ASSERT(step_keys("AB", "DB", 'C', true, KEY_STEP_WAIT_MS) == KEY_STEP_SET_NEXT);
}

int main(void)
{
    CU_initialize_registry();
    CU_pSuite suite = CU_add_suite_with_setup_and_teardown("rotation", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_the_primary_waits_for_all_copies);
    CU_ADD_TEST(suite, test_it_is_in_effect_only_on_all_pods);
    CU_ADD_TEST(suite, test_a_removed_key_is_awaited);
    CU_ADD_TEST(suite, test_a_lost_node_holds_nothing_up);
    CU_ADD_TEST(suite, test_a_refused_value_stalls);
    CU_ADD_TEST(suite, test_old_programs_take_no_part);
    CU_ADD_TEST(suite, test_values_that_are_missing);
    CU_ADD_TEST(suite, test_a_stopped_container_keeps_the_backup_key);
    CU_ADD_TEST(suite, test_a_lost_secret_after_an_upgrade_of_the_operator);
    CU_ADD_TEST(suite, test_a_lost_secret_with_old_programs);
    CU_ADD_TEST(suite, test_a_server_that_refuses_root_is_named);
    CU_ADD_TEST(suite, test_one_edit_of_the_key);
    CU_ADD_TEST(suite, test_a_second_edit_of_the_key_cuts_nobody_off);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    unsigned failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
