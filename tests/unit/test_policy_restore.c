/* A restore over the cluster: what the replicated state lets through, and what counts afterwards. */
#include "agent/cluster/restore.h"
#include "tests/unit/policy_fixture.h"

static char error[POLICY_WHY_BYTES];

/* Through the log's and the snapshot's formats. */
static bool commits(struct cluster_command command)
{
    uint8_t bytes[CLUSTER_COMMAND_BYTES_MAX];
    size_t size = cluster_command_pack(&command, w.state.level, bytes, sizeof bytes);
    bool done = cluster_command_unpack(bytes, size, &command) && !cluster_state_apply(&w.state, &command);
    Mha__ClusterState *message = cluster_state_to_message(&w.state);

    CU_ASSERT_TRUE(cluster_state_from_message(message, &w.state));
    mha__cluster_state__free_unpacked(message, NULL);
    return done;
}

static bool promotes(uint64_t node, Mha__ChangeKind kind)
{
    return commits((struct cluster_command){
        .kind = COMMAND_PROMOTE,
        .change = kind,
        .node = node,
        .epoch = w.state.primary.epoch + 1,
        .replaces_epoch = w.state.primary.epoch,
        .sync = {.version = w.state.sync.version + 1, .count = 1, .members = {{.node = node}}}});
}

static bool step_commits(enum cluster_command_kind kind)
{
    return commits((struct cluster_command){.kind = kind, .id = w.state.restore.id, .epoch = TERM});
}

static void b_is_being_restored(void)
{
    struct cluster_command command;

    all_well();
    w.state.level = LEVEL_OPERATIONS;
    CU_ASSERT_TRUE_FATAL(policy_request_restore(&w.input, B, true, false, &command, error, sizeof error));
    CU_ASSERT_TRUE(commits(command));
    sync_is(1, 0);
}

static void test_older_level(void)
{
    struct cluster_command command;

    all_well();
    w.state.level = w.report[B].feature_level = LEVEL_SETTINGS;
    w.report[B].program_version = (char *)"0.2.0";
    CU_ASSERT_FALSE(policy_request_restore(&w.input, B, false, false, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "its agent is 0.2.0"));
}

static void test_only_after_the_stop(void)
{
    b_is_being_restored();
    CU_ASSERT_FALSE(promotes(B, MHA__CHANGE_KIND__CHANGE_RESTORE));
    CU_ASSERT_FALSE(promotes(B, MHA__CHANGE_KIND__CHANGE_FAILOVER));
    CU_ASSERT_TRUE(step_commits(COMMAND_RESTORE_STOP));
    CU_ASSERT_FALSE(promotes(A, MHA__CHANGE_KIND__CHANGE_RESTART));
    CU_ASSERT_TRUE(promotes(B, MHA__CHANGE_KIND__CHANGE_RESTORE));
    CU_ASSERT_EQUAL(w.state.restored_epoch, TERM + 1);
    CU_ASSERT_EQUAL(w.state.restore.id, 0);
}

static void test_late_commands(void)
{
    b_is_being_restored();
    CU_ASSERT_TRUE(promotes(A, MHA__CHANGE_KIND__CHANGE_RESTART));
    CU_ASSERT_FALSE(step_commits(COMMAND_RESTORE_STOP));

    b_is_being_restored();
    CU_ASSERT_TRUE(step_commits(COMMAND_RESTORE_STOP) && step_commits(COMMAND_RESTORE_END));
    CU_ASSERT_FALSE(promotes(B, MHA__CHANGE_KIND__CHANGE_RESTORE));
}

/* Its position is even the primary's. */
static void test_old_data(void)
{
    all_well();
    sync_is(1, 0);
    w.state.restored_epoch = w.db[B].written_epoch = TERM;
    CU_ASSERT_PTR_NOT_NULL(policy_eligible_replica(&w.input, &w.nodes[B - 1]));
    w.db[B].written_epoch = TERM - 1;
    CU_ASSERT_PTR_NULL(policy_eligible_replica(&w.input, &w.nodes[B - 1]));
    CU_ASSERT_TRUE(policy_is_suspect(&w.input, &w.nodes[B - 1], error, sizeof error));
    CU_ASSERT_EQUAL(policy_needs_rebuild(&w.input, &w.nodes[B - 1]), NEED_ABANDONED);
}

static void test_kept_data_in_place(void)
{
    Mha__KeptData kept = MHA__KEPT_DATA__INIT, *list = &kept;
    Mha__NodeReport *report;
    struct cluster_command command;

    all_well();
    sync_is(1, 0);
    report = (Mha__NodeReport *)w.nodes[B - 1].report;
    report->restored = kept.number = 7;
    report->kept = &list;
    report->n_kept = 1;
    CU_ASSERT_EQUAL(policy_needs_rebuild(&w.input, &w.nodes[B - 1]), NEED_ABANDONED);
    kept.in_place = true;
    CU_ASSERT_EQUAL(policy_needs_rebuild(&w.input, &w.nodes[B - 1]), NEED_NONE);
    CU_ASSERT_PTR_NULL(policy_eligible_replica(&w.input, &w.nodes[B - 1]));
    CU_ASSERT_FALSE(policy_request_rebuild(&w.input, B, 0, 0, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "the only copy"));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"an older agent is named", test_older_level},
        {"the restored node is promoted only after the stop, and then no other is", test_only_after_the_stop},
        {"late commands are void", test_late_commands},
        {"data from before a restore counts for nothing", test_old_data},
        {"a node with the data of an undo that was given up is not rebuilt", test_kept_data_in_place},
    };

    return run_policy_tests("policy: restore", tests, sizeof tests / sizeof tests[0]);
}
