/* The members' sites: the list in the state, who records them, and what is chosen by them. Whole clusters with sites are in
 * tests/sim/policy/sites-*.story. */
#include "agent/cluster/sites.h"
#include "tests/unit/policy_fixture.h"

static void place(uint64_t id, const char *site, bool distant)
{
    struct placement placement = {.site.distant = distant};

    snprintf(placement.name, sizeof placement.name, "%s", w.nodes[id - 1].name);
    snprintf(placement.site.name, sizeof placement.site.name, "%s", site);
    CU_ASSERT_PTR_NULL(placements_set(&w.state.placements, &placement));
}

static void test_the_list(void)
{
    struct placements list = {0};
    struct placement placement = {.site = {"east", true}};

    for (unsigned i = 0; i < PLACEMENTS_MAX; i++) {
        snprintf(placement.name, sizeof placement.name, "db%u", i);
        CU_ASSERT_PTR_NULL(placements_set(&list, &placement));
    }
    CU_ASSERT_PTR_NOT_NULL(
        placements_set(&list, &(struct placement){.name = "one-more", .site = {"west", false}}));
    CU_ASSERT_PTR_NULL(placements_set(&list, &(struct placement){.name = "one-more"}));
    CU_ASSERT_PTR_NULL(placements_set(&list, &(struct placement){.name = "db3", .site = {"west", false}}));
    CU_ASSERT_EQUAL(list.count, PLACEMENTS_MAX);
    CU_ASSERT_STRING_EQUAL(placements_find(&list, "db3")->name, "west");
    CU_ASSERT_FALSE(placements_find(&list, "db3")->distant);
    CU_ASSERT_PTR_NULL(placements_set(&list, &(struct placement){.name = "db0"}));
    CU_ASSERT_EQUAL(list.count, PLACEMENTS_MAX - 1);
    CU_ASSERT_STRING_EQUAL(placements_find(&list, "db0")->name, "");
    CU_ASSERT_TRUE(placements_find(&list, placement.name)->distant);
}

static void test_messages(void)
{
    const struct placement placement = {.name = "db1", .site = {"east", true}};
    char too_long[SITE_NAME_BYTES + 1] = "";
    struct placement back;
    Mha__Placement message;

    placement_to_message(&placement, &message);
    CU_ASSERT_TRUE(placement_from_message(&message, &back));
    CU_ASSERT_STRING_EQUAL(back.name, "db1");
    CU_ASSERT_TRUE(site_equals(&back.site, &placement.site));
    memset(too_long, 'x', SITE_NAME_BYTES);
    message.site = too_long;
    CU_ASSERT_FALSE(placement_from_message(&message, &back));
    placement_to_message(&placement, &message);
    message.name = too_long;
    CU_ASSERT_FALSE(placement_from_message(&message, &back));
    placement_to_message(&placement, &message);
    message.base.n_unknown_fields = 1;
    CU_ASSERT_FALSE(placement_from_message(&message, &back));
}

static void test_the_old_primary_reports_late(void)
{
    const struct policy_tracker tracker = {.closed_us = NOW_US};

    all_well();
    sync_is(1, 0);
    place(A, "east", false);
    place(B, "west", false);
    w.report[B].term--;
    CU_ASSERT_PTR_NULL(policy_awaited_elsewhere(&tracker, &w.input));
    w.state.history[w.state.history_count++] =
        (struct cluster_change){.kind = MHA__CHANGE_KIND__CHANGE_SWITCHOVER, .from = B, .to = A};
    CU_ASSERT_PTR_EQUAL(policy_awaited_elsewhere(&tracker, &w.input), &w.nodes[B - 1]);
}

static void test_the_leader_records_them(void)
{
    all_well();
    w.nodes[ARB - 1].tells_site = true;
    w.nodes[ARB - 1].site = "north";
    decide();
    CU_ASSERT_FALSE(w.out.propose); /* an older program could not read it */
    w.state.level = LEVEL_NEWEST;
    w.state.history[0].at_us = 1;
    decide();
    applied();
    CU_ASSERT_STRING_EQUAL(policy_site(&w.input, &w.nodes[ARB - 1])->name, "north");
    w.nodes[ARB - 1].tells_site = false;
    w.nodes[ARB - 1].site = NULL;
    decide();
    CU_ASSERT_FALSE(w.out.propose);
    w.input.node_count = 2;
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.placements.count, 0);
}

/* C is to be rebuilt; A is the primary, B and D follow it. */
static void c_needs_a_donor(void)
{
    group_is_well(4, DB_WAITS_COUNT);
    sync_is(2, 1);
    usable(&w.db[C], 103);
    w.db[C].received = w.db[C].executed = (char *)"0-1-10,0-3-11";
    CU_ASSERT_PTR_NULL(cluster_state_apply(
        &w.state, &(struct cluster_command){
                      .kind = COMMAND_EXCLUSION, .node = C, .aside = MHA__ASIDE_KIND__ASIDE_REBUILD}));
    w.raft.role = RAFT_FOLLOWER;
    seen_from(C);
}

/* `expected`: after no failure, after one, and so on. */
static void donors_are(const char *expected)
{
    char donors[8] = "";

    for (unsigned i = 0; expected[i]; i++) {
        w.input.rebuild_failures = i;
        decide();
        donors[i] = policy_node_name(&w.input, w.out.rebuild_from)[0];
    }
    CU_ASSERT_STRING_EQUAL(donors, expected);
}

static void test_a_donor_nearby(void)
{
    c_needs_a_donor();
    w.db[D].lag_ms = 500;
    donors_are("bdab");
    place(A, "east", false);
    place(B, "east", false);
    place(C, "west", false);
    place(D, "west", false);
    donors_are("dbad");
    place(A, "west", false);
    donors_are("dabd");
    place(B, "south", true);
    place(D, "east", false);
    donors_are("adba");
    place(A, "east", false);
    donors_are("dabd");
}

/* A has died, and B leads. C stands by in a third site, and holds as much. */
static void b_is_promoted_beside_c(void)
{
    group_is_well(3, DB_WAITS_ONE);
    sync_is(2, 1);
    place(A, "east", false);
    place(B, "west", false);
    place(C, "north", false);
    b_leads_the_next_term();
    w.db[B].frozen_term = w.db[C].frozen_term = TERM + 1;
}

static void test_a_standby_steps_in(void)
{
    b_is_promoted_beside_c();
    decide();
    applied();
    CU_ASSERT_PTR_NOT_NULL(cluster_sync_find(&w.state.sync, C));
    CU_ASSERT_TRUE(policy_commits_span_sites(&w.input));

    b_is_promoted_beside_c();
    w.db[C].received = w.db[C].executed = (char *)"0-1-9";
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.sync.acks, 0);

    b_is_promoted_beside_c(); /* the state would refuse the whole promotion */
    w.state.restore = (struct cluster_restore){.id = 9, .node = C};
    policy_sync_after_promotion(&w.input, &w.out.command.sync);
    CU_ASSERT_EQUAL(w.out.command.sync.count, 1);
}

/* It was given the leadership, and the member has frozen sooner than it. */
static void test_a_neighbour_waits_for_its_own_freeze(void)
{
    group_is_well(3, DB_WAITS_ONE);
    sync_is(2, 1);
    w.state.sync.members[1] = (struct sync_member){C, 103};
    b_leads_the_next_term();
    w.db[C].frozen_term = TERM + 1;
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, C);
    place(A, "east", false);
    place(B, "east", false);
    place(C, "west", false);
    decide();
    CU_ASSERT_EQUAL(w.out.transfer_to, 0);
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FREEZE);
    w.db[B].frozen_term = TERM + 1;
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.primary.node, B);
    CU_ASSERT_TRUE(policy_commits_span_sites(&w.input));
}

/* MariaDB. C, in the other site, has received everything and applied little. It has just joined beside the neighbour B. */
static void c_joins_with_a_backlog(void)
{
    group_is_well(3, DB_WAITS_ONE);
    sync_is(2, 1);
    acknowledgers_at_a("b");
    place(A, "east", false);
    place(B, "east", false);
    place(C, "west", false);
    w.db[C].standing_by = w.db[C].standby_account = true;
    w.db[C].acknowledging = false;
    w.db[C].executed = (char *)"0-1-2";
    w.db[C].drain_ms = 600000;
    for (unsigned i = 0; i < 3 && !w.out.propose; i++) {
        later(100000);
        decide();
    }
    applied();
    CU_ASSERT_PTR_NOT_NULL_FATAL(cluster_sync_find(&w.state.sync, C));
    acknowledgers_at_a("bc");
}

static bool c_fetches_again(void)
{
    seen_from(C);
    w.raft.role = RAFT_FOLLOWER;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_FOLLOW);
    return w.out.order.fetch_again;
}

static void test_a_backlog_is_dropped_only_beside_another_copy(void)
{
    c_joins_with_a_backlog();
    CU_ASSERT_TRUE(c_fetches_again());

    c_joins_with_a_backlog();
    w.nodes[B - 1].heard_us = w.nodes[B - 1].reported_us = w.input.now_us - 2 * E_US;
    CU_ASSERT_FALSE(c_fetches_again());

    c_joins_with_a_backlog(); /* B came later, and may lack what C was counted on for */
    w.state.sync.members[2] = w.state.sync.members[1];
    w.state.sync.members[1] = (struct sync_member){C, 103};
    CU_ASSERT_FALSE(c_fetches_again());

    c_joins_with_a_backlog();
    place(C, "east", false);
    CU_ASSERT_FALSE(c_fetches_again());
}

/* It may have seen B a moment ago, and be dropping its relay log now. */
static void test_a_standbys_relay_log_does_not_count(void)
{
    c_joins_with_a_backlog();
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    acknowledgers_at_a("c");
    for (unsigned i = 0; i < 8; i++) {
        later(100000);
        decide();
        CU_ASSERT_FALSE(w.out.propose);
    }
    w.db[C].standing_by = w.db[C].standby_account = false;
    w.db[C].acknowledging = true;
    decide();
    applied();
    CU_ASSERT_PTR_NULL(cluster_sync_find(&w.state.sync, B));
}

/* Returns what it had received before. */
static char *c_fetches_for_100_s(void)
{
    char *all;

    c_joins_with_a_backlog();
    all = w.db[C].received;
    w.db[C].standing_by = w.db[C].standby_account = false;
    w.db[C].acknowledging = true;
    w.db[C].received = w.db[C].executed;
    for (unsigned i = 0; i < 1000; i++) {
        w.db[C].received_log++;
        later(100000);
        decide();
        CU_ASSERT_FALSE(w.out.propose || w.out.order.op != DB_OP_NONE);
    }
    return all;
}

static void test_the_neighbour_acknowledges_until_the_backlog_is_back(void)
{
    char *all = c_fetches_for_100_s();

    w.db[C].received = all;
    decide();
    CU_ASSERT_EQUAL(w.out.order.op, DB_OP_SET_ACKNOWLEDGING);
    CU_ASSERT_STRING_EQUAL(w.out.order.node, "b");
}

static void test_no_commit_waits_for_a_backlog(void)
{
    c_fetches_for_100_s();
    w.db[B].state = MHA__DB_STATE__DB_DOWN;
    decide();
    later(100000);
    decide();
    applied();
    CU_ASSERT_EQUAL(w.state.sync.acks, 0);
}

int main(void)
{
    static const struct policy_test tests[] = {
        {"the list of sites", test_the_list},
        {"a site as a message", test_messages},
        {"the leader records the sites", test_the_leader_records_them},
        {"a rebuild takes a donor nearby", test_a_donor_nearby},
        {"a standby elsewhere steps in at a promotion", test_a_standby_steps_in},
        {"a neighbour waits for its own freeze", test_a_neighbour_waits_for_its_own_freeze},
        {"a backlog is dropped only beside another copy", test_a_backlog_is_dropped_only_beside_another_copy},
        {"no commit waits for a backlog", test_no_commit_waits_for_a_backlog},
        {"a standby's relay log does not count", test_a_standbys_relay_log_does_not_count},
        {"the neighbour acknowledges until the backlog is back",
         test_the_neighbour_acknowledges_until_the_backlog_is_back},
        {"a switchover waits for an old primary whose report is late", test_the_old_primary_reports_late},
    };

    return run_policy_tests("policy: sites", tests, sizeof tests / sizeof tests[0]);
}
