/* Requests that name a site, and the votes of distant hosts. */
#include "agent/cluster/site_requests.h"
#include "agent/cluster/votes.h"
#include "tests/unit/policy_fixture.h"

static char error[1024];

/* A letter for each node: e is east, w is west, and f is the distant site "far". */
static void sites_are(const char *letters)
{
    w.state.level = LEVEL_DOUBT;
    for (unsigned i = 0; letters[i]; i++) {
        struct placement placement = {.site.distant = letters[i] == 'f'};

        w.nodes[i].site = letters[i] == 'e' ? "east" : letters[i] == 'w' ? "west" : "far";
        w.nodes[i].distant = placement.site.distant;
        w.nodes[i].tells_site = true;
        snprintf(placement.name, sizeof placement.name, "%s", w.nodes[i].name);
        snprintf(placement.site.name, sizeof placement.site.name, "%s", w.nodes[i].site);
        placements_set(&w.state.placements, &placement);
    }
}

static uint64_t chosen_in(const char *site)
{
    uint64_t node = 0;

    return policy_choose_in_site(&w.input, site, &node, error, sizeof error) ? node : 0;
}

static void test_switchover_to_a_site(void)
{
    group_is_well(4, DB_WAITS_ONE);
    sites_are("ewew");
    w.report[D].vip = &w.vip_b;
    sync_is(2, 1);
    CU_ASSERT_EQUAL(chosen_in("west"), B);
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"d", 5};
    CU_ASSERT_EQUAL(chosen_in("west"), D);
    w.nodes[D - 1].heard_us = 0;
    CU_ASSERT_EQUAL(chosen_in("west"), B);
    CU_ASSERT_STRING_EQUAL(error, "");
    w.nodes[B - 1].heard_us = 0;
    CU_ASSERT_EQUAL(chosen_in("west"), 0);
    CU_ASSERT(strstr(error, "b is unreachable") && strstr(error, "d is unreachable"));
    CU_ASSERT_EQUAL(chosen_in("east"), 0);
    CU_ASSERT_STRING_EQUAL(error, "the primary, a, is in east already");
    CU_ASSERT_EQUAL(chosen_in("north"), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "a site called \"north\""));
    all_well();
    w.state.level = LEVEL_DOUBT;
    CU_ASSERT_EQUAL(chosen_in(""), 0); /* hosts without a site are in none */
}

/* A letter for each node but the leader: + wanted, ! needed, - unwanted, = unchanged, . as usual. */
static const char *wishes(void)
{
    static const char letters[] = {[VOTE_USUAL] = '.',
                                   [VOTE_UNCHANGED] = '=',
                                   [VOTE_WANTED] = '+',
                                   [VOTE_NEEDED] = '!',
                                   [VOTE_UNWANTED] = '-'};
    static char text[NODES];
    unsigned used = 0;

    for (unsigned i = 0; i < w.input.node_count; i++)
        if (!w.nodes[i].self)
            text[used++] = letters[policy_wish_vote(&w.input, &w.out, &w.nodes[i])];
    text[used] = '\0';
    return text;
}

/* A is the primary, and the last node is the arbiter. */
static void layout_is(const char *letters)
{
    unsigned count = (unsigned)strlen(letters);

    group_is_well(count, DB_WAITS_ONE);
    sites_are(letters);
    sync_is(letters[0] == letters[1] ? 2 : 1, letters[0] == letters[1]);
    w.db[A].acks = w.state.sync.acks;
    acknowledgers_at_a(w.state.sync.acks ? "b" : "");
    for (unsigned i = 0; i < count; i++)
        w.nodes[i].learner = letters[i] != letters[0];
    w.nodes[count] = (struct policy_node){
        .id = count + 1, .name = "arb", .arbiter = true, .heard_us = NOW_US, .tells_site = true, .site = ""};
    w.input.node_count++;
}

static void test_who_votes(void)
{
    layout_is("eeff");
    CU_ASSERT_STRING_EQUAL(wishes(), "+--+");
    layout_is("ffee");
    CU_ASSERT_STRING_EQUAL(wishes(), "+--+");
    layout_is("fee");
    CU_ASSERT_STRING_EQUAL(wishes(), "---");
    layout_is("eeef");
    CU_ASSERT_STRING_EQUAL(wishes(), "++--");
    w.nodes[C - 1].learner = true; /* the arbiter is needed until it has caught up */
    CU_ASSERT_STRING_EQUAL(wishes(), "++-=");
    layout_is("eee");
    CU_ASSERT_STRING_EQUAL(wishes(), "+++");
    w.raft.ready = false;
    CU_ASSERT_STRING_EQUAL(wishes(), "===");
}

static void test_a_newcomer_waits_for_its_site(void)
{
    layout_is("eef");
    w.state.level = LEVEL_FIRST;
    w.state.placements.count = 0;
    CU_ASSERT_STRING_EQUAL(wishes(), "+-+");
    w.nodes[C - 1].tells_site = false;
    CU_ASSERT_STRING_EQUAL(wishes(), "+=+");
}

static void test_when_a_vote_is_taken(void)
{
    layout_is("eeff");
    w.nodes[C - 1].learner = w.nodes[D - 1].learner = false;
    CU_ASSERT_STRING_EQUAL(wishes(), "+--+");
    w.nodes[D - 1].tells_site = false; /* it is gone, and its committed site counts */
    CU_ASSERT_STRING_EQUAL(wishes(), "+--+");
    w.out.propose = true;
    CU_ASSERT_STRING_EQUAL(wishes(), "+==+");
    w.out.propose = false;
    sync_is(3, 1);
    CU_ASSERT_STRING_EQUAL(wishes(), "+==+");
    sync_is(2, 1);
    w.state.primary.epoch--;
    CU_ASSERT_STRING_EQUAL(wishes(), "+==+");
}

static void ask_for_switchover(uint64_t to)
{
    struct cluster_command command;

    CU_ASSERT_FATAL(policy_request_switchover(&w.input, to, 10 * E_US, &command, error, sizeof error));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &command));
}

/* Until it proposes something, with a server that does as it is told. */
static void decide_until_proposal(void)
{
    for (unsigned i = 0; i < 20 && (i == 0 || !w.out.propose); i++) {
        later(10000);
        decide();
        CU_ASSERT_NOT_EQUAL(w.out.order.op, DB_OP_CLOSE);
        w.db[C].receiving = w.out.order.op != DB_OP_SET_ACKNOWLEDGING; /* it changes its account */
        if (w.out.order.op == DB_OP_SET_ACKNOWLEDGING)
            acknowledgers_at_a(w.out.order.node);
        if (w.out.order.op == DB_OP_SET_COMMIT_RULE)
            w.db[A].acks = w.out.order.acks;
        w.db[A].acknowledging_clients = (unsigned)w.db[A].n_acknowledgers;
    }
}

static void test_the_target_votes_and_then_joins(void)
{
    static const char *const layouts[] = {"eef", "fee"}; /* k is 1, and 0 */

    for (unsigned i = 0; i < 2; i++) {
        layout_is(layouts[i]);
        decide_until_proposal();
        CU_ASSERT_FALSE(w.out.propose && w.out.command.kind == COMMAND_SYNC);
        CU_ASSERT_NOT_EQUAL(chosen_in(i ? "east" : "far"), 0);
        ask_for_switchover(C);
        decide_until_proposal();
        CU_ASSERT_STRING_EQUAL(w.out.waiting_for, "switchover: waiting until c has a vote");
        CU_ASSERT_EQUAL(wishes()[1], '!');
        w.nodes[C - 1].learner = false;
        decide_until_proposal();
        applied();
        CU_ASSERT_PTR_NOT_NULL(cluster_sync_find(&w.state.sync, C));
        CU_ASSERT_EQUAL(w.state.sync.acks, 1);
    }
}

static void test_a_target_that_gets_no_vote(void)
{
    layout_is("eef");
    ask_for_switchover(C);
    decide();
    later(8 * E_US);
    decide();
    applied();
    CU_ASSERT_STRING_EQUAL(w.state.last_request_outcome,
                           "failed: the target could not be given a vote in time: c");
    w.out.propose = false;
    CU_ASSERT_STRING_EQUAL(wishes(), "+-+");
}

static void test_a_plain_switchover_stays_near(void)
{
    struct cluster_command command;

    layout_is("eef");
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"c", 5};
    w.nodes[C - 1].learner = false;
    sync_is(3, 1);
    CU_ASSERT(policy_request_switchover(&w.input, 0, E_US, &command, error, sizeof error));
    CU_ASSERT_EQUAL(command.node, B);
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    CU_ASSERT_FALSE(policy_request_switchover(&w.input, 0, E_US, &command, error, sizeof error));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "mhactl switchover --to-site far"));
}

static struct site_failover_plan plan;

static bool is_planned(const char *site, bool others_are_off)
{
    struct site_failover asked = {.site = site, .others_are_off = others_are_off};

    return policy_plan_site_failover(&w.input, &asked, &plan, error, sizeof error);
}

static void test_a_takeover(void)
{
    layout_is("eeff");
    CU_ASSERT_FALSE(is_planned("far", false));
    CU_ASSERT_STRING_EQUAL(error, "a is the primary and is serving; use mhactl switchover");
    seen_from(C);
    w.raft = (struct raft_status){.term = TERM, .waits_for = ""};
    w.db[A].received = w.db[A].executed = (char *)"0-1-15";
    w.db[D].received = (char *)"0-1-12";
    w.nodes[A - 1].heard_us = w.nodes[A - 1].reported_us = NOW_US - 9 * E_US;
    CU_ASSERT_FALSE(is_planned("far", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "2 of the 3 voters are reachable"));
    w.nodes[B - 1].heard_us = w.nodes[B - 1].reported_us = NOW_US - 9 * E_US;
    w.report[D].hears_leader = true;
    CU_ASSERT_FALSE(is_planned("far", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "d is reachable and hears a leader"));
    w.report[D].hears_leader = false;
    CU_ASSERT_FALSE(is_planned("east", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "run this on a database host in east"));
    CU_ASSERT(is_planned("far", false));
    CU_ASSERT(plan.command.node == D && plan.command.old_primary_is_off && plan.voter_count == 2);
    CU_ASSERT_PTR_NOT_NULL(strstr(plan.loss, "a, as last reported 9 s ago: 3 transactions are missing"));
    CU_ASSERT_PTR_NOT_NULL(strstr(plan.loss, "arb may be running"));
    w.nodes[D - 1].heard_us = w.nodes[D - 1].reported_us = NOW_US - 9 * E_US;
    CU_ASSERT_FALSE(is_planned("far", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(error, "unreachable: d."));
    CU_ASSERT(is_planned("far", true));
    CU_ASSERT(plan.command.node == C && plan.voter_count == 1);
    w.raft.held_until_us = NOW_US + 1;
    CU_ASSERT_FALSE(is_planned("far", true));
}

/* As seen from `self`, which has no leader. The first `gone` hosts, and the arbiter, are silent. */
static void site_is_lost(const char *letters, uint64_t self, unsigned gone)
{
    layout_is(letters);
    seen_from(self);
    w.raft = (struct raft_status){.term = TERM, .waits_for = ""};
    for (unsigned i = 0; i < w.input.node_count; i++)
        if (i < gone || w.nodes[i].arbiter)
            w.nodes[i].heard_us = w.nodes[i].reported_us = NOW_US - 9 * E_US;
}

static void take_over_as_planned(void)
{
    for (unsigned i = 0; i < plan.lift_count; i++)
        CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &plan.lifts[i]));
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &plan.command));
    CU_ASSERT(policy_promotable(&w.input, &w.nodes[plan.command.node - 1], error, sizeof error));
}

/* The usual remedies need a leader. */
static void test_a_takeover_by_hosts_that_are_kept_out(void)
{
    struct cluster_command aside = {.kind = COMMAND_EXCLUSION,
                                    .node = C,
                                    .aside = MHA__ASIDE_KIND__ASIDE_DRAIN,
                                    .by_operator = true,
                                    .text = CLUSTER_MAINTENANCE};

    site_is_lost("eeff", C, 2);
    w.state.priorities[w.state.priority_count++] = (struct cluster_priority){"d", PRIORITY_NEVER};
    w.db[D].received = (char *)"0-1-12";
    CU_ASSERT(is_planned("far", false) && plan.command.node == C && plan.lift_count == 0);
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &aside));
    CU_ASSERT_FATAL(is_planned("far", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(plan.loss, "The priority of d would be raised from \"never\" to 1"));
    take_over_as_planned();
    CU_ASSERT_PTR_NOT_NULL(cluster_exclusion_find(&w.state, C));

    site_is_lost("eef", C, 2);
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &aside));
    CU_ASSERT_FATAL(is_planned("far", false));
    CU_ASSERT_PTR_NOT_NULL(strstr(plan.loss, "The maintenance of c would end"));
    take_over_as_planned();

    site_is_lost("eef", C, 2);
    aside.aside = MHA__ASIDE_KIND__ASIDE_REBUILD;
    aside.text[0] = '\0';
    CU_ASSERT_PTR_NULL(cluster_state_apply(&w.state, &aside));
    w.report[C].rebuild_unfinished = true;
    CU_ASSERT_FALSE(is_planned("far", false));
    w.report[C].rebuild_unfinished = false;
    CU_ASSERT_FATAL(is_planned("far", false));
    take_over_as_planned();
}

/* Its site has fewer votes than the one that is lost. */
static void test_a_takeover_by_the_primary(void)
{
    site_is_lost("eww", A, 0);
    for (unsigned id = B; id <= C; id++)
        w.nodes[id - 1] = (struct policy_node){.id = id, .name = w.nodes[id - 1].name};
    w.db[A].open = false;
    CU_ASSERT(is_planned("east", false) && plan.command.node == A);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"a switchover to a site", test_switchover_to_a_site},
        {"who votes", test_who_votes},
        {"a newcomer waits for its site", test_a_newcomer_waits_for_its_site},
        {"when a vote is taken", test_when_a_vote_is_taken},
        {"the target votes and then joins", test_the_target_votes_and_then_joins},
        {"a target that gets no vote", test_a_target_that_gets_no_vote},
        {"a plain switchover stays near", test_a_plain_switchover_stays_near},
        {"a takeover", test_a_takeover},
        {"a takeover by hosts that are kept out", test_a_takeover_by_hosts_that_are_kept_out},
        {"a takeover by the primary", test_a_takeover_by_the_primary},
    };

    return run_policy_tests("policy: requests for sites", tests, sizeof tests / sizeof tests[0]);
}
