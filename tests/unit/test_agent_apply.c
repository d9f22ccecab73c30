/* What an agent logs of the entries that it replays after its start. */
#include <string.h>

#include "agent/agent.h"
#include "common/group/internal.h"
#include "tests/unit/capture.h"

static struct raft_group group; /* without members: no node has a name */
static struct agent agent;
static bool opened;

static void apply(const struct cluster_command *command)
{
    uint8_t bytes[CLUSTER_COMMAND_BYTES_MAX];
    size_t size = cluster_command_pack(command, agent.state.level, bytes, sizeof bytes);

    CU_ASSERT_EQUAL(agent_apply(&agent, agent.applied_index + 1, 0, bytes, size, &(struct error){0}), ERR_OK);
}

static void replay_a_promotion_then_go_on(void)
{
    memset(&agent, 0, sizeof agent);
    cluster_state_init(&agent.state);
    agent.group = &group;
    agent.known_index = opened ? 2 : 1;
    apply(&(struct cluster_command){.kind = COMMAND_PROMOTE,
                                    .node = 1,
                                    .epoch = 7,
                                    .text = "its reason",
                                    .sync = {.version = 1, .count = 1, .members = {{1, 1}}}});
    if (opened)
        apply(&(struct cluster_command){.kind = COMMAND_OPENED, .node = 1, .epoch = 7, .position = "0-1-1"});
    CU_ASSERT_EQUAL(agent.state.primary.opened, opened);
    apply(&(struct cluster_command){.kind = COMMAND_RESUME});
    apply(&(struct cluster_command){.kind = COMMAND_RESUME});
}

static void test_a_promotion_that_was_not_opened(void)
{
    const char *line;

    opened = false;
    line = strstr(capture(replay_a_promotion_then_go_on), "epoch 7: its reason");
    CU_ASSERT_PTR_NOT_NULL_FATAL(line);
    CU_ASSERT_PTR_NULL(strstr(line + 1, "epoch 7: its reason"));
}

static void test_a_promotion_that_was_opened(void)
{
    opened = true;
    CU_ASSERT_PTR_NULL(strstr(capture(replay_a_promotion_then_go_on), "its reason"));
}

int main(void)
{
    unsigned failures;
    CU_pSuite suite;

    CU_initialize_registry();
    suite = CU_add_suite("replayed entries", NULL, NULL);
    CU_add_test(suite, "a promotion that was not opened is logged once",
                test_a_promotion_that_was_not_opened);
    CU_add_test(suite, "one that was opened is not logged again", test_a_promotion_that_was_opened);
    CU_basic_set_mode(CU_BRM_VERBOSE);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures ? 1 : 0;
}
