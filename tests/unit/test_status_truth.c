/* What the status shortens or looks up must stay true. */
#include "agent/cluster/former.h"
#include "client/ctl/ctl.h"
#include "tests/unit/policy_fixture.h"

#define UUID "-e5e1-11f1-a23b-0277aabbccdd"

static Mha__NodeStatus node = MHA__NODE_STATUS__INIT, *nodes[] = {&node};

/* A status with the fixture's state, and the one member A. */
static bool prints(void (*print)(const struct ctl *, const Mha__StatusReply *), const char *expected)
{
    Mha__StatusReply status = MHA__STATUS_REPLY__INIT;
    char text[4096] = "";
    struct ctl ctl = {.out = fmemopen(text, sizeof text, "w")};

    node.id = A;
    node.name = (char *)"db1";
    node.database = &w.db[A];
    status.n_nodes = 1;
    status.nodes = nodes;
    status.state = cluster_state_to_message(&w.state);
    print(&ctl, &status);
    fclose(ctl.out);
    mha__cluster_state__free_unpacked(status.state, NULL);
    return strstr(text, expected) != NULL;
}

static void test_a_position_shows_the_part_that_moves(void)
{
    static const char *const cases[][3] = {
        {"1@0/2E3A150,2@0/52443A8,3@0/7000148", "3@0/52443F0", " 3@0/7000148 "},
        {"1@0/2E3A150,2@0/52443A8", "3@0/52443F0", " 2@0/52443A8 "},
        {"aaaaaaaa" UUID ":1-100000,bbbbbbbb" UUID ":1-200000,cccccccc" UUID ":1-300001",
         "cccccccc" UUID ":7", " cccccccc:300001,... "},
        {"0-1-100000000,10-1-200000000,1-2-300000001", "1-2-7", " 1-2-300000001,... "},
        {"0-1-5,1-2-9", "1-2-7", " 0-1-5,1-2-9 "},
    };

    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        all_well();
        w.db[A].received = (char *)cases[i][0];
        strcpy(w.state.primary.epoch_position, cases[i][1]);
        CU_ASSERT(prints(status_print, cases[i][2]));
    }
}

static void test_the_history_names_a_former_member(void)
{
    struct former_names seen = {0};
    struct cluster_command command;

    all_well();
    w.state.history[0].from = B;
    w.state.history[0].to = A;
    w.nodes[B - 1].name = "db2";
    w.state.level = LEVEL_OPERATIONS;
    CU_ASSERT_FALSE(former_names_step(&seen, &w.input, &command));
    w.nodes[B - 1] = (struct policy_node){.id = G, .name = "db7"};
    CU_ASSERT(prints(history_print, " unknown "));
    w.state.level = LEVEL_SETTINGS;
    CU_ASSERT_FALSE(former_names_step(&seen, &w.input, &command));
    w.state.level = LEVEL_OPERATIONS;
    CU_ASSERT(former_names_step(&seen, &w.input, &command) && !cluster_state_apply(&w.state, &command));
    CU_ASSERT(prints(history_print, " db2 "));
    CU_ASSERT_FALSE(former_names_step(&seen, &w.input, &command));
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a position shows the part that moves", test_a_position_shows_the_part_that_moves},
        {"the history names a former member", test_the_history_names_a_former_member},
    };

    return run_policy_tests("truth of the status", tests, sizeof tests / sizeof tests[0]);
}
