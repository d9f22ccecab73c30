/* Callbacks read step.input between two steps, so it never points to a report that has been freed.
 * The dbworker is played by this very program. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "agent/agent.h"
#include "common/base/clock.h"
#include "common/group/internal.h"
#include "db/kind.h"

#define NOWHERE "/nonexistent"

static struct raft_group group; /* not formed yet */
static struct agent agent;
static struct agent_settings settings;
static unsigned turns;

/* One observation at its start, and another for the first request. The second ends it. */
static int play_worker(void)
{
    Mha__DbReply reply = MHA__DB_REPLY__INIT;
    Mha__DbObservation observation = MHA__DB_OBSERVATION__INIT;
    uint8_t bytes[4096];

    reply.observation = &observation;
    do {
        observation.observed_us = clock_now_us();
        observation.written_epoch++;
        send(3, bytes, mha__db_reply__pack(&reply, bytes), MSG_NOSIGNAL);
    } while (recv(3, bytes, sizeof bytes, 0) > 0 && observation.written_epoch < 2);
    return 0;
}

static void count_turn(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what, (void)arg;
    turns++;
}

static void wait_for_turn(unsigned number)
{
    while (turns < number)
        event_base_loop(agent.base, EVLOOP_ONCE);
}

static void take_report(uint64_t term)
{
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    Mha__NodeReport report = MHA__NODE_REPORT__INIT;
    Mha__DbObservation observation = MHA__DB_OBSERVATION__INIT;
    uint8_t bytes[256];

    report.term = term;
    report.database = &observation;
    message.body_case = MHA__AGENT_MESSAGE__BODY_REPORT;
    message.report = &report;
    agent_take_report(&agent, 2,
                      mha__agent_message__unpack(NULL, mha__agent_message__pack(&message, bytes), bytes));
}

static void test_the_report_of_a_peer(void)
{
    take_report(1);
    agent_gather(&agent);
    take_report(2);
    CU_ASSERT_EQUAL(agent.step.input.nodes[1].report->term, 2);
}

static void test_the_observation_of_the_worker(void)
{
    agent_spawn_worker(&agent);
    wait_for_turn(1);
    agent_gather(&agent);
    dbworker_lease(agent.worker, 1, 1, false);
    wait_for_turn(2);
    CU_ASSERT_EQUAL(agent.step.input.db->written_epoch, 2);

    dbworker_lease(agent.worker, 1, 2, false);
    wait_for_turn(3);
    CU_ASSERT_PTR_NULL(agent.worker);
    CU_ASSERT_PTR_NULL(agent.step.input.db);
}

static void ignore_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what, (void)arg;
}

static void set_up_agent(const char *program)
{
    static const struct rebuild_child_config rebuild = {NOWHERE, NOWHERE, NOWHERE, NOWHERE};

    group = (struct raft_group){.name = "db1",
                                .id = 1,
                                .nodes = {{.name = "db1"}, {.name = "db2"}},
                                .node_count = 2,
                                .peers = {{.name = "db2", .id = 2, .trouble = "it has no link"}},
                                .peer_count = 1};
    settings = (struct agent_settings){.data_dir = NOWHERE, .database.kind = db_kind_find("mariadb")};
    agent = (struct agent){.base = event_base_new(),
                           .settings = &settings,
                           .group = &group,
                           .config_path = NOWHERE,
                           .dbworker_program = program};
    agent.turn = evtimer_new(agent.base, count_turn, NULL);
    agent.worker_timer = evtimer_new(agent.base, ignore_timer, NULL);
    step_init(&agent.step);
    agent.step.facts.settings.kind = settings.database.kind;
    agent.step.facts.settings.probe_timeout_us = 60000000;
    cluster_state_init(&agent.state);
    rebuild_child_new(agent.base, &rebuild, &(struct rebuild_child_callbacks){0}, NULL, &agent.rebuild,
                      &(struct error){0});
}

int main(int argc, char **argv)
{
    unsigned failures;
    CU_pSuite suite;

    if (argc > 1)
        return play_worker();
    set_up_agent(getenv("MHA_SELF") ?: argv[0]);
    CU_initialize_registry();
    suite = CU_add_suite("the input between two steps", NULL, NULL);
    CU_add_test(suite, "the report of a peer", test_the_report_of_a_peer);
    CU_add_test(suite, "the observation of the worker", test_the_observation_of_the_worker);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
