/* The policy of a cluster without a database, and what it says of one more failure. */
#include "agent/cluster/level.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/verdict.h"
#include "agent/queue/queue.h"
#include "jobs_control.pb-c.h"
#include "tests/unit/policy_fixture.h"

static Mha__JobsSummary summary;
static Mha__JobsMember members[NODES], *pointers[NODES];
static struct verdict verdict;
static char sentence[512];

/* With two hosts there is an arbiter. */
static void queue_is_well(unsigned hosts)
{
    if (hosts == 2)
        all_well();
    else
        group_is_well(hosts, DB_WAITS_ONE);
    w.input.settings.kind = db_kind_find("none");
    w.state.level = LEVEL_NEWEST;
    sync_is(1, 0);
    mha__jobs_summary__init(&summary);
    for (unsigned i = 0; i < w.input.node_count; i++) {
        mha__jobs_member__init(pointers[i] = &members[i]);
        members[i].name = (char *)w.nodes[i].name;
        members[i].voter = members[i].connected = true;
    }
    summary.members = pointers;
    summary.n_members = w.input.node_count;
    w.input.jobs = &summary;
}

static void judge(void)
{
    verdict_make(&w.input, NULL, 0, &verdict);
    queue_mode.summary(&w.input, sentence, sizeof sentence);
}

static void decide_for_queue(void)
{
    w.input.jobs = NULL;
    policy_track(&w.tracker, &w.input);
    queue_mode.decide(&w.tracker, &w.input, &w.out);
}

static void test_the_queues_voters_count(void)
{
    queue_is_well(2);
    judge();
    CU_ASSERT_STRING_EQUAL(verdict.redundancy_lost, "");
    CU_ASSERT(!strstr(verdict.if_one_fails, "queue stops") && strstr(sentence, "on most members' disks"));
    members[ARB - 1].connected = false;
    judge();
    CU_ASSERT(strstr(verdict.redundancy_lost, "2 of the 3 votes") &&
              strstr(verdict.redundancy_lost, "arb: its"));
    CU_ASSERT(strstr(verdict.if_one_fails, "If a fails: the queue stops") &&
              strstr(verdict.if_one_fails, "If b fails: the queue stops") &&
              strstr(verdict.if_one_fails, "If arb fails: the queue goes on"));

    queue_is_well(2);
    members[ARB - 1].troubled = true; /* its disk is full */
    judge();
    CU_ASSERT(strstr(verdict.redundancy_lost, "2 of the 3 votes") != NULL);

    queue_is_well(5);
    members[E - 1].connected = false;
    judge();
    CU_ASSERT_STRING_EQUAL(verdict.redundancy_lost, "");
    w.db[D].state = MHA__DB_STATE__DB_HUNG; /* the summary does not know yet */
    judge();
    CU_ASSERT(strstr(verdict.redundancy_lost, "3 of the 4 votes") != NULL);
}

static void test_members_that_the_queue_lacks(void)
{
    queue_is_well(2);
    summary.n_members = 2;
    members[B - 1].voter = false;
    judge();
    CU_ASSERT(verdict.redundancy_lost[0] && strstr(verdict.if_one_fails, "If a fails: the queue stops"));
    CU_ASSERT(strstr(sentence, "may be on one disk only") != NULL);

    queue_is_well(5);
    summary.n_members = 3;
    judge();
    CU_ASSERT(strstr(sentence, "may be on only 2 disks") != NULL);
    summary.n_members = 0;
    judge();
    CU_ASSERT(strstr(verdict.redundancy_lost, "does not say") && strstr(verdict.if_one_fails, "may stop"));
    CU_ASSERT_STRING_EQUAL(sentence, "a serves the job queue.");
}

static void test_the_primary_stays_while_its_queue_serves(void)
{
    queue_is_well(2);
    decide_for_queue();
    CU_ASSERT(w.out.vip_hold && w.out.lease_epoch == TERM && !w.out.transfer_to);

    queue_is_well(2);
    w.db[A].state = MHA__DB_STATE__DB_HUNG;
    decide_for_queue();
    CU_ASSERT(!w.out.vip_hold && !w.out.lease_epoch);

    queue_is_well(2);
    w.db[A].state = w.db[B].state = MHA__DB_STATE__DB_HUNG; /* nobody could do better */
    decide_for_queue();
    CU_ASSERT(w.out.vip_hold && w.out.lease_epoch == TERM);
}

static void test_only_a_host_that_serves_takes_over(void)
{
    struct cluster_command command;

    queue_is_well(2);
    CU_ASSERT(queue_mode.request_switchover(&w.input, 0, 0, &command, sentence, sizeof sentence) &&
              command.node == B);
    CU_ASSERT(!queue_mode.request_switchover(&w.input, ARB, 0, &command, sentence, sizeof sentence));
    b_leads_the_next_term();
    decide_for_queue();
    CU_ASSERT(w.out.propose && w.out.command.kind == COMMAND_PROMOTE && w.out.command.node == B);
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    decide_for_queue();
    CU_ASSERT(!w.out.promotable && !w.out.propose);
}

static void test_the_primary_stays_in_its_site(void)
{
    queue_is_well(3);
    w.report[C].vip = &w.vip_b;
    CU_ASSERT_EQUAL(queue_best_other(&w.input)->id, B);
    placements_set(&w.state.placements, &(struct placement){.name = "a", .site.name = "east"});
    placements_set(&w.state.placements, &(struct placement){.name = "c", .site.name = "east"});
    CU_ASSERT_EQUAL(queue_best_other(&w.input)->id, C);
    w.db[C].state = MHA__DB_STATE__DB_HUNG;
    CU_ASSERT_EQUAL(queue_best_other(&w.input)->id, B);
}

/* An agent without a database refuses these before it forwards them, but the leader does not rely on that. */
static void test_no_primary_is_chosen_by_hand(void)
{
    struct cluster_command command;
    char forced[128] = "", first[128] = "", loss[128] = "";

    queue_is_well(2);
    CU_ASSERT_FALSE(queue_mode.request_failover(&w.input, B, true, &command, forced, sizeof forced));
    CU_ASSERT_FALSE(queue_mode.request_init(&w.input, B, true, &command, first, sizeof first));
    queue_mode.explain_force(&w.input, B, loss, sizeof loss);
    CU_ASSERT_STRING_EQUAL(forced, "this cluster has no database, only the job queue");
    CU_ASSERT_STRING_EQUAL(first, forced);
    CU_ASSERT_STRING_EQUAL(loss, forced);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"the queue's voters count", test_the_queues_voters_count},
        {"members that the queue lacks", test_members_that_the_queue_lacks},
        {"the primary stays while its queue serves", test_the_primary_stays_while_its_queue_serves},
        {"the primary stays in its site", test_the_primary_stays_in_its_site},
        {"only a host that serves takes over", test_only_a_host_that_serves_takes_over},
        {"no primary is chosen by hand", test_no_primary_is_chosen_by_hand}};

    return run_policy_tests("queue policy", tests, sizeof tests / sizeof tests[0]);
}
