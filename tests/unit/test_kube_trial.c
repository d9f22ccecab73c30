/* An update as a trial, and what the conditions tell of it. */
#include "kube/operator/trial.h"
#include "kube/operator/troubles.h"
#include "kube_fixture.h"

#define NO_IMAGE                                                       \
    "{'initContainerStatuses': [{'name': 'programs', 'ready': true}]," \
    " 'containerStatuses': [{'name': 'database', 'state': {'waiting': {'message': 'no such image'}}}]}"

static bool next_pod_gets(const char *image)
{
    return object_is(stored("StatefulSet", "shop"), "spec.template.spec.containers.0.image", image);
}

static json_t *member(int instance)
{
    return json_array_get(object_at(leader, "members"), (size_t)instance);
}

static void edit(const char *path, const char *value)
{
    set(cluster.resource, path, value);
    if (strcmp(value, "null") == 0) /* as the API server does */
        json_object_del(object_at(cluster.resource, "spec"), path + strlen("spec."));
    object_put(cluster.resource, "metadata.generation",
               json_integer(object_number(cluster.resource, "metadata.generation") + 1));
}

static void break_pod(int instance)
{
    set(stored("Pod", names[instance]), "status", NO_IMAGE);
    set(member(instance), "well", "false");
}

static void restore_pod(int instance)
{
    start_pod(instance);
    set(member(instance), "well", "true");
}

static void disconnect(int instance)
{
    set(stored("Pod", names[instance]), "status.conditions", "[]");
    set(member(instance), "well", "false");
    set(member(instance), "disconnected", "true");
}

static void begin_trial(int replicas)
{
    begin(replicas);
    CU_ASSERT(!holds("Reconciling") && !holds("Stalled"));
    edit("spec.image", "'mysql:new'");
    EXPECT("shop-1/eviction");
    CU_ASSERT(next_pod_gets("mysql:new") && holds("Reconciling"));
    start_pod(1);
}

static void test_others_get_the_old_spec(void)
{
    begin_trial(3);
    break_pod(1);
    EXPECT("");
    CU_ASSERT(next_pod_gets("mysql:8.4") && holds("Reconciling") && !holds("Stalled"));
    pass_seconds(30);
    CU_ASSERT(holds("Stalled") && !holds("Reconciling") &&
              says("Stalled", "TrialFailed", "shop-1: no such image"));

    forget("ConfigMap", "shop-plan");
    EXPECT("");
    CU_ASSERT(next_pod_gets("mysql:8.4"));
    pass_seconds(30);
    json_object_clear(cluster.memory); /* a new operator */
    EXPECT("");
    CU_ASSERT(holds("Stalled"));

    start_pod(2);
    set(stored("Pod", "shop-2"), "status", "{}");
    EXPECT("");
    start_pod(2);
    edit("spec.image", "null");
    EXPECT("shop-1");
    CU_ASSERT(holds("Reconciling") && !holds("Stalled"));
    restore_pod(1);
    EXPECT("");
    CU_ASSERT(holds("UpToDate") && !holds("Reconciling"));
}

/* Its value is part of the contract with 0.3.0's pods. */
static void test_the_revision_stays(void)
{
    json_auto_t *choices = parse("{'image': 'mysql:9', 'programsImage': 'mha4rdb:1'}");
    json_auto_t *digest = object_digest(choices);

    begin(1);
    edit("spec.image", "'mysql:9'");
    turn();
    CU_ASSERT(
        object_is(digest, "", object_annotation(stored("StatefulSet", "shop.spec.template"), KUBE_REVISION)));
}

static void test_the_login_decides(void)
{
    json_t *name;

    begin_trial(3);
    set(reports, "shop-1.notes.application", "'insecure transport'");
    pass_seconds(35);
    EXPECT("");
    CU_ASSERT(says("Stalled", "TrialFailed", "shop-1: insecure transport") &&
              says("Stalled", "TrialFailed", KUBE_SKIP_TRIAL));
    edit("spec.image", "'mysql:newer'");
    primary = 2; /* so that shop-0 would come first */
    EXPECT("shop-1/eviction");
    start_pod(1);
    EXPECT("");
    name = trial_name(&cluster, plan);
    object_put(cluster.resource, "metadata.annotations", json_pack("{s:o}", KUBE_SKIP_TRIAL, name));
    EXPECT("shop-0/eviction");
}

static void test_a_locked_account_is_not_the_specs_fault(void)
{
    begin_trial(3);
    set(reports, "shop-0.notes.application", "'locked'");
    set(reports, "shop-1.notes.application", "'locked'");
    EXPECT("");
    pass_seconds(10);
    EXPECT("shop-2/eviction");
    CU_ASSERT(object_is(cluster.resource, "status.workingSpec.image", "mysql:new"));
}

static void test_a_second_pod_with_the_new_spec_goes_back(void)
{
    begin_trial(3);
    start_pod(2);
    break_pod(1);
    break_pod(2);
    EXPECT("shop-2");
    CU_ASSERT(next_pod_gets("mysql:8.4"));
}

static void test_a_pod_that_cannot_be_created(void)
{
    begin_trial(3);
    forget("Pod", "shop-1");
    pass_seconds(35);
    CU_ASSERT(next_pod_gets("mysql:new") && says("Stalled", "TrialFailed", "does not exist"));
    set(stored("Pod", "shop-2"), "metadata.deletionTimestamp", "'now'");
    EXPECT("");
    CU_ASSERT(next_pod_gets("mysql:8.4"));
}

static void test_the_new_spec_may_be_the_cure(void)
{
    begin(5);
    for (int i = 1; i < 5; i++)
        break_pod(i);
    set(leader, "serving", "false");
    pass_seconds(35);
    CU_ASSERT(says("Stalled", "PodCannotStart", "no such image"));
    edit("spec.image", "'mysql:new'");
    EXPECT("shop-1");
    start_pod(1);
    EXPECT("shop-2");
    CU_ASSERT(next_pod_gets("mysql:new"));
}

static void test_the_programs_and_a_restart_are_remembered(void)
{
    begin(3);
    edit("spec.programsImage", "'mha4rdb:typo'");
    EXPECT("shop-1/eviction");
    start_pod(1);
    break_pod(1);
    set(stored("StatefulSet", "shop"), "spec.template.metadata.annotations", "{'" KUBE_RESTARTED "': 'now'}");
    edit("spec.programsImage", "null");
    EXPECT("shop-1");
    CU_ASSERT(object_is(plan, "programsImage", "mha4rdb:1") && object_is(plan, "restarted", "now"));
}

static void test_a_failed_trial_spares_the_primary(void)
{
    begin_trial(2);
    disconnect(1);
    pass_seconds(35);
    EXPECT("");
    CU_ASSERT(holds("Stalled"));
}

static void test_the_way_back_begins_with_the_primary(void)
{
    begin_trial(3);
    pass_seconds(12);
    start_pod(2);
    start_pod(0);
    disconnect(1);
    disconnect(2);
    pass_seconds(20);
    edit("spec.image", "null");
    EXPECT("shop-1");
    start_pod(1);
    set(stored("Pod", "shop-1"), "metadata.uid", "'another'");
    set(reports, "shop-1.uid", "'another'");
    disconnect(1);
    EXPECT("");
    pass_seconds(15);
    EXPECT("shop-0"); /* no eviction */
    CU_ASSERT(next_pod_gets("mysql:8.4") && !holds("Stalled"));
    restore_pod(2); /* one that follows shows that the primary is not the cause */
    EXPECT("");
}

/* Every pod has the new image, and shop-1 has lost its volume since. */
static void fail_to_copy(const char *image)
{
    begin_trial(3);
    pass_seconds(12);
    start_pod(2);
    start_pod(0);
    disconnect(1);
    set(member(1), "disconnected", "false");
    edit("spec.image", image);
    EXPECT("shop-1");
    start_pod(1);
    set(stored("Pod", "shop-1"), "status.conditions", "[]");
    pass_seconds(35);
    EXPECT(""); /* a copy may take hours */
    set(member(1), "copiesFail", "true");
}

static void test_the_way_back_begins_with_a_donor(void)
{
    fail_to_copy("null");
    EXPECT("shop-2");
    CU_ASSERT(next_pod_gets("mysql:8.4"));
    start_pod(2);
    set(member(2), "well", "false");
    EXPECT(""); /* not the primary, while the donor starts */
    set(member(2), "well", "true");
    EXPECT("");
}

static void test_a_donor_that_cannot_start_is_not_restarted_again(void)
{
    fail_to_copy("null");
    EXPECT("shop-2");
    start_pod(2);
    break_pod(2);
    EXPECT("");
    set(member(1), "copying", "true");
    EXPECT("");
}

static void test_a_busy_donor_spares_the_primary(void)
{
    fail_to_copy("null");
    set(member(2), "well", "false");
    EXPECT("");
}

static void test_an_ordinary_update_spares_the_donors(void)
{
    begin_trial(3);
    set(member(2), "well", "false"); /* or it would be next */
    pass_seconds(12);
    disconnect(1);
    set(member(1), "disconnected", "false");
    set(member(1), "copiesFail", "true");
    set(member(2), "well", "true");
    EXPECT("");
    CU_ASSERT(object_is(plan, "proven.image", "mysql:new"));
}

static void test_an_untried_spec_spares_the_donors(void)
{
    fail_to_copy("'mysql:untried'");
    EXPECT("");
}

static void test_a_standstill(void)
{
    begin(3);
    disconnect(2);
    set(member(2), "health", "'not replicating'");
    set(member(2), "doing", "'it has diverged; run: mhactl rebuild --node shop-2'");
    pass_seconds(590);
    CU_ASSERT(holds("Reconciling") && says("Redundant", "NotRedundant",
                                           "shop-2: not replicating; it has diverged; run: kubectl mha4rdb "
                                           "rebuild shop -n db --node shop-2"));
    pass_seconds(15);
    CU_ASSERT(holds("Stalled") && says("Stalled", "NoProgress", "diverged"));
    set(member(2), "doing", "'copying'");
    turn();
    CU_ASSERT(holds("Reconciling"));
    set(member(2), "health", "'ok'"); /* as 0.3.0 reports it */
    set(member(2), "doing", "null");
    turn();
    CU_ASSERT(says("Redundant", "NotRedundant", "shop-2: it lags, or does not replicate"));
}

static void test_no_primary_is_explained(void)
{
    begin(3);
    set(leader, "serving", "false");
    set(leader, "epoch", "0");
    set(leader, "summary", "'Waiting for the first start.'");
    set(member(1), "health", "'no plugin'");
    turn();
    CU_ASSERT(says("Ready", "NoPrimary", "shop-1: no plugin"));
    set(leader, "leads", "false");
    turn();
    CU_ASSERT(says("Ready", "NoPrimary", "have not elected a leader"));
}

static void test_only_commands_are_reworded(void)
{
    char text[SENTENCE_BYTES] = "mhactl check; `mhactl backup now`, /bin/mhactl status, mhactl ";

    begin(1);
    troubles_reword_commands(&cluster, text);
    CU_ASSERT_STRING_EQUAL(text, "kubectl mha4rdb check shop -n db; `kubectl mha4rdb backup shop -n db now`, "
                                 "/bin/mhactl status, mhactl ");
}

static void test_a_size_is_taken_back(void)
{
    static const char request[] = "spec.resources.requests.storage";

    begin(3);
    edit("spec.storage.size", "'2Ti'");
    EXPECT("");
    CU_ASSERT(object_is(cluster.resource, "status.volumeSize", "1Gi"));
    edit("spec.storage.size", "'2Gi'");
    EXPECT("");
    CU_ASSERT(object_is(stored("StatefulSet", "shop"), SET_VOLUME_SIZE, "2Gi") &&
              object_is(stored("PersistentVolumeClaim", "data-shop-1"), request, "2Gi"));
    set(stored("PersistentVolumeClaim", "data-shop-1"), "status.capacity.storage", "'10Gi'");
    turn();
    CU_ASSERT(object_is(cluster.resource, "status.volumeSize", "2Gi"));

    set(stored("Pod", "shop-2"), "status",
        "{'conditions': [{'type': 'PodScheduled', 'status': 'False', 'message': 'unbound'}]}");
    set(stored("PersistentVolumeClaim", "data-shop-2"), "status", "{'phase': 'Pending'}");
    turn();
    CU_ASSERT(says("Redundant", "NotRedundant", "run: kubectl describe -n db pvc data-shop-2") &&
              !says("Redundant", "NotRedundant", "delete"));
    set(stored("PersistentVolumeClaim", "data-shop-2"), request, "'2Ti'");
    turn();
    CU_ASSERT(says("Redundant", "NotRedundant", "run: kubectl delete -n db pvc data-shop-2"));
}

static void test_a_single_pod_is_tried_too(void)
{
    begin(1);
    edit("spec.image", "'mysql:new'");
    EXPECT("shop-0/eviction");
    start_pod(0);
    EXPECT("");
    CU_ASSERT(!holds("UpToDate") && !object_at(cluster.resource, "status.workingSpec.image"));
    break_pod(0);
    pass_seconds(20);
    edit("spec.image", "'mysql:newer'");
    EXPECT("shop-0");
    CU_ASSERT(object_at(cluster.resource, "status.workingSpec") != NULL);
}

static void test_a_restart_spares_the_only_good_primary(void)
{
    begin(2);
    set(stored("StatefulSet", "shop"), "spec.template.metadata.annotations", "{'" KUBE_RESTARTED "': 'now'}");
    turn();
    start_pod(1);
    disconnect(1);
    pass_seconds(20);
    EXPECT("");
}

static void test_a_correction_begins_with_a_broken_primary(void)
{
    begin_trial(3);
    disconnect(1);
    disconnect(2);
    pass_seconds(35);
    EXPECT("");
    CU_ASSERT(says("Stalled", "TrialFailed", KUBE_SKIP_TRIAL));
    set(reports, "shop-0.notes.application", "'insecure transport'");
    EXPECT("shop-0");
}

static void test_without_a_primary_the_trial_can_be_skipped(void)
{
    begin(3);
    set(leader, "serving", "false");
    edit("spec.podLabels", "{'mesh': 'off'}");
    EXPECT("");
    CU_ASSERT(says("Reconciling", "NoPrimary", KUBE_SKIP_TRIAL));
}

static void test_programs_that_never_ran_are_taken_back(void)
{
    cluster = (struct cluster){.objects = json_object(),
                               .memory = json_object(),
                               .programs_image = "mha4rdb:1",
                               .family = "IPv4",
                               .wall_time = "now"};
    cluster.resource =
        parse("{'kind': 'MysqlCluster', 'metadata': {'name': 'shop', 'namespace': 'db', 'uid': 'r'},"
              " 'spec': {'engine': 'mysql', 'replicas': 1, 'programsImage': 'typo'}}");
    pass_seconds(3);
    CU_ASSERT(object_is(plan, "programsImage", "typo"));
    edit("spec.programsImage", "null");
    turn();
    CU_ASSERT(object_is(plan, "programsImage", "mha4rdb:1"));
}

static void test_a_claim_that_has_not_grown_asks_for_less(void)
{
    static const char request[] = "spec.resources.requests.storage";
    json_t *claim;

    begin(1);
    claim = stored("PersistentVolumeClaim", "data-shop-0");
    set(claim, request, "'1Gi'");
    set(claim, "status.capacity.storage", "'10Gi'");
    turn();
    edit("spec.storage.size", "'2Ti'");
    EXPECT("");
    CU_ASSERT(object_is(claim, request, "2Ti") && object_is(cluster.resource, "status.volumeSize", "1Gi"));
    edit("spec.storage.size", "'1Gi'");
    EXPECT("");
    CU_ASSERT(object_is(claim, request, "10738466816") && holds("UpToDate"));
}

static void test_a_new_operator_goes_on_with_the_trial(void)
{
    begin(3);
    edit("spec.image", "'mysql:new'");
    turn();
    json_object_clear(cluster.memory);
    turn();
    CU_ASSERT(cluster.warming && next_pod_gets("mysql:new"));
    EXPECT("shop-1/eviction");
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite_with_setup_and_teardown("kube: trials", NULL, NULL, NULL, end);
    CU_ADD_TEST(suite, test_others_get_the_old_spec);
    CU_ADD_TEST(suite, test_the_revision_stays);
    CU_ADD_TEST(suite, test_the_login_decides);
    CU_ADD_TEST(suite, test_a_locked_account_is_not_the_specs_fault);
    CU_ADD_TEST(suite, test_a_second_pod_with_the_new_spec_goes_back);
    CU_ADD_TEST(suite, test_a_pod_that_cannot_be_created);
    CU_ADD_TEST(suite, test_the_new_spec_may_be_the_cure);
    CU_ADD_TEST(suite, test_the_programs_and_a_restart_are_remembered);
    CU_ADD_TEST(suite, test_a_failed_trial_spares_the_primary);
    CU_ADD_TEST(suite, test_the_way_back_begins_with_the_primary);
    CU_ADD_TEST(suite, test_the_way_back_begins_with_a_donor);
    CU_ADD_TEST(suite, test_an_untried_spec_spares_the_donors);
    CU_ADD_TEST(suite, test_a_donor_that_cannot_start_is_not_restarted_again);
    CU_ADD_TEST(suite, test_a_busy_donor_spares_the_primary);
    CU_ADD_TEST(suite, test_an_ordinary_update_spares_the_donors);
    CU_ADD_TEST(suite, test_a_standstill);
    CU_ADD_TEST(suite, test_no_primary_is_explained);
    CU_ADD_TEST(suite, test_only_commands_are_reworded);
    CU_ADD_TEST(suite, test_a_size_is_taken_back);
    CU_ADD_TEST(suite, test_a_single_pod_is_tried_too);
    CU_ADD_TEST(suite, test_a_restart_spares_the_only_good_primary);
    CU_ADD_TEST(suite, test_a_correction_begins_with_a_broken_primary);
    CU_ADD_TEST(suite, test_without_a_primary_the_trial_can_be_skipped);
    CU_ADD_TEST(suite, test_programs_that_never_ran_are_taken_back);
    CU_ADD_TEST(suite, test_a_claim_that_has_not_grown_asks_for_less);
    CU_ADD_TEST(suite, test_a_new_operator_goes_on_with_the_trial);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
