/* Members without a vote take over from a majority that is gone, and that comes back. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "common/group/generation.h"
#include "common/group/internal.h"
#include "common/group/unapplied.h"
#include "common/group/verify.h"
#include "group_fixture.h"

enum { EAST1, EAST2, WEST1, WEST2, ARBITER, COUNT };

#define NOON_S 1798804800u

static struct node nodes[COUNT];

static bool three_vote(struct node *all, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        if (!group_settled(all[i].group) || group_membership_voters(&all[i].group->membership) != 3)
            return false;
    return true;
}

static void start_sites(unsigned entries)
{
    expected = 0;
    plan(nodes, COUNT, true);
    for (unsigned i = 0; i < COUNT; i++)
        open_node(&nodes[i]);
    CU_ASSERT_FATAL(wait_until(all_formed, nodes, COUNT, WAIT_MS));
    propose_many(nodes, COUNT, 1);
    hand_over(nodes, COUNT, &nodes[EAST1]);
    group_wish_vote(nodes[EAST1].group, "db3", VOTE_UNWANTED);
    group_wish_vote(nodes[EAST1].group, "db4", VOTE_UNWANTED);
    CU_ASSERT_FATAL(wait_until(three_vote, nodes, COUNT, WAIT_MS));
    propose_many(nodes, COUNT, entries);
}

static void close_east(void)
{
    close_node(&nodes[EAST1]);
    close_node(&nodes[EAST2]);
    close_node(&nodes[ARBITER]);
}

static void close_all(void)
{
    for (unsigned i = 0; i < COUNT; i++) {
        CU_ASSERT_STRING_EQUAL(nodes[i].why, "");
        if (nodes[i].group)
            close_node(&nodes[i]);
    }
}

static void add_entry(void *context, const void *data, size_t size)
{
    struct group_founding *founding = context;

    memcpy((char *)founding->state + founding->state_size, data, size);
    founding->state_size += size;
}

static void take_over_at(struct node *node, uint32_t at_s, bool alone)
{
    static char state[APPLIED_MAX];
    struct group_founding founding = {alone ? 0 : 2, {"db3", "db4"}, state, node->applied_count, at_s};
    struct error err;

    memcpy(state, node->applied, node->applied_count);
    group_visit_unapplied(node->group, add_entry, &founding);
    CU_ASSERT_EQUAL_FATAL(group_found_generation(node->group, &founding, &err), ERR_OK);
}

static void take_over(struct node *node)
{
    take_over_at(node, NOON_S, false);
}

static bool all_follow_west(struct node *all, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct raft_status status;

        if (!all[i].group)
            continue;
        group_status(all[i].group, &status);
        if (!status.current || group_generation_s(all[i].group) == 0 ||
            (status.leader != group_id(all[WEST1].group) && status.leader != group_id(all[WEST2].group)))
            return false;
    }
    return true;
}

static void check_all_are_alike(void)
{
    CU_ASSERT_FATAL(wait_until(all_follow_west, nodes, COUNT, WAIT_MS));
    propose_many(nodes, COUNT, 2);
    for (unsigned i = 0; i < ARBITER; i++)
        if (nodes[i].group) {
            CU_ASSERT_EQUAL(nodes[i].applied_count, expected);
            CU_ASSERT_EQUAL(memcmp(nodes[i].applied, nodes[WEST1].applied, expected), 0);
        }
}

/* With more entries, which are committed and compacted: https://github.com/etcd-io/etcd/issues/20269 */
static void the_old_side_returns(void)
{
    char path[256], report[4096] = "";
    FILE *out = fmemopen(report, sizeof report, "w");
    unsigned shared;

    start_sites(3);
    shared = expected;
    close_node(&nodes[WEST1]);
    close_node(&nodes[WEST2]);
    propose_many(nodes, COUNT, 2 * GROUP_COMPACT_ENTRIES + 50);
    close_east();
    expected = shared;
    open_node(&nodes[WEST1]); /* it has applied nothing, and its log has it all */
    open_node(&nodes[WEST2]);
    take_over(&nodes[WEST1]);
    check_all_are_alike();
    for (unsigned i = 0; i < COUNT; i++)
        if (!nodes[i].group)
            open_node(&nodes[i]);
    nodes[EAST1].forgets = nodes[EAST2].forgets = true;
    check_all_are_alike();
    CU_ASSERT_EQUAL(group_membership_voters(&nodes[EAST1].group->membership), 2);
    snprintf(path, sizeof path, "%s/generation-0", nodes[EAST1].dir);
    CU_ASSERT_EQUAL(group_verify_store(path, out, stderr), GROUP_VERIFY_SOUND);
    fclose(out);
    CU_ASSERT_PTR_NOT_NULL(strstr(report, "snapshot    up to entry"));
    close_all();
    for (unsigned i = 0; i < COUNT; i++)
        open_node(&nodes[i]);
    check_all_are_alike();
    close_all();
}

static bool has_followed(struct node *node, unsigned count)
{
    (void)count;
    return group_generation_s(node->group) == NOON_S;
}

static uint64_t term_of(const struct node *node)
{
    struct raft_status status;

    group_status(node->group, &status);
    return status.term;
}

/* It still leads, and has used more terms than the gap: https://github.com/patroni/patroni/issues/2587 */
static void the_old_side_was_only_cut_off(void)
{
    struct raft_status status;
    uint64_t old_term;
    unsigned shared;

    start_sites(3);
    shared = expected;
    close_node(&nodes[WEST1]);
    close_node(&nodes[WEST2]);
    for (unsigned i = 0; i < GENERATION_TERM_GAP + 5; i++)
        hand_over(nodes, COUNT, &nodes[leader(nodes, COUNT) == &nodes[EAST1] ? EAST2 : EAST1]);
    hand_over(nodes, COUNT, &nodes[EAST1]);
    propose_many(nodes, COUNT, 4);
    old_term = term_of(&nodes[EAST1]);
    expected = shared;
    nodes[EAST1].forgets = nodes[EAST2].forgets = true;
    open_node(&nodes[WEST1]);
    take_over(&nodes[WEST1]);
    CU_ASSERT_FATAL(wait_until(has_followed, &nodes[EAST1], 1, WAIT_MS));
    group_status(nodes[EAST1].group, &status);
    CU_ASSERT(status.role == RAFT_FOLLOWER && status.lease_until_us == 0 && status.held_until_us != 0);
    run_ms(3 * ELECTION_US / 1000);
    CU_ASSERT_FALSE(has_leader(nodes, COUNT)); /* one of two voters */
    close_node(&nodes[EAST2]);                 /* between its following and the snapshot */
    open_node(&nodes[EAST2]);
    open_node(&nodes[WEST2]);
    check_all_are_alike();
    CU_ASSERT(term_of(&nodes[WEST1]) > old_term);
    close_all();
}

static void two_at_once(void)
{
    start_sites(3);
    close_east();
    take_over(&nodes[WEST1]);
    take_over(&nodes[WEST2]);
    check_all_are_alike();
    CU_ASSERT_EQUAL(nodes[WEST1].group->membership.generation, nodes[WEST2].group->membership.generation);
    close_all();
}

/* Each is alone when it takes over. The first comes back after the second has been serving. */
static void the_later_takeover_wins(void)
{
    for (int has_lower_place = 0; has_lower_place < 2; has_lower_place++) {
        struct node *earlier, *later;
        uint64_t earlier_term;
        unsigned shared;

        start_sites(3);
        shared = expected;
        earlier =
            &nodes[(group_id(nodes[WEST1].group) < group_id(nodes[WEST2].group)) == has_lower_place ? WEST1
                                                                                                    : WEST2];
        later = &nodes[earlier == &nodes[WEST1] ? WEST2 : WEST1];
        close_east();
        close_node(later);
        take_over_at(earlier, NOON_S - 60, true);
        propose(earlier, 1, 'e');
        earlier_term = term_of(earlier);
        close_node(earlier);
        expected = shared;
        open_node(later);
        take_over_at(later, NOON_S, true);
        propose(later, 1, 'l');
        CU_ASSERT_NOT_EQUAL(term_of(later),
                            earlier_term); /* PostgreSQL would have two timelines of one number */
        open_node(earlier);
        earlier->forgets = later->forgets = true;
        CU_ASSERT_FATAL(wait_until(all_follow_west, nodes, COUNT, WAIT_MS));
        CU_ASSERT_EQUAL(later->applied[shared], 'l');
        CU_ASSERT_EQUAL(earlier->applied[shared], 'l');
        close_all();
    }
}

static void a_clock_that_is_behind(void)
{
    start_sites(3);
    close_east();
    take_over(&nodes[WEST1]);
    check_all_are_alike();
    take_over_at(&nodes[WEST2], 0, false);
    CU_ASSERT_EQUAL(group_generation_s(nodes[WEST2].group), NOON_S + 1);
    check_all_are_alike();
    CU_ASSERT_EQUAL(group_generation_s(nodes[WEST1].group), NOON_S + 1);
    close_all();
}

/* Only the founder has the state: https://github.com/etcd-io/etcd/pull/13213 */
static void nobody_leads_without_the_state(void)
{
    struct group_founding all = {3, {"db1", "db3", "db4"}, nodes[WEST1].applied, 0, NOON_S};
    struct error err;

    start_sites(3);
    close_node(&nodes[EAST2]);
    close_node(&nodes[ARBITER]);
    all.state_size = nodes[WEST1].applied_count;
    CU_ASSERT_EQUAL_FATAL(group_found_generation(nodes[WEST1].group, &all, &err), ERR_OK);
    CU_ASSERT_FATAL(wait_until(has_followed, &nodes[WEST2], 1, WAIT_MS));
    close_node(&nodes[WEST1]);
    CU_ASSERT_FATAL(wait_until(has_followed, &nodes[EAST1], 1, WAIT_MS));
    run_ms(5 * ELECTION_US / 1000);
    CU_ASSERT_FALSE(has_leader(nodes, COUNT));
    open_node(&nodes[WEST1]);
    CU_ASSERT_PTR_EQUAL(leader(nodes, COUNT), &nodes[WEST1]);
    check_all_are_alike();
    close_all();
}

/* Its key is not the cluster's. It may be anywhere, and must not be able to end a log. */
static void an_arbiter_ends_no_generation(void)
{
    start_sites(3);
    close_east();
    take_over(&nodes[WEST1]);
    open_node(&nodes[ARBITER]);
    check_all_are_alike();
    close_node(&nodes[WEST1]);
    close_node(&nodes[WEST2]);
    open_node(&nodes[EAST1]);
    run_ms(2 * ELECTION_US / 1000);
    CU_ASSERT_EQUAL(group_generation_s(nodes[EAST1].group), 0);
    CU_ASSERT_PTR_NOT_NULL(strstr(trouble(&nodes[EAST1], "xarb", NULL), "db1 has not followed"));
    CU_ASSERT_FALSE(has_leader(nodes, COUNT));
    close_all();
}

static bool is_replaced(struct node *all, unsigned count)
{
    return group_change_member(leader(all, count)->group, GROUP_REPLACE, "db1", NULL) == ERR_OK;
}

static bool knows_removal(struct node *node, unsigned count)
{
    return has_followed(node, count) && group_removed(node->group)[0];
}

/* https://github.com/etcd-io/etcd/issues/20893 */
static void lost_hosts_are_replaced_and_removed(void)
{
    static struct node *const wiped = &nodes[EAST1];

    start_sites(2 * GROUP_COMPACT_ENTRIES + 50);
    close_east();
    take_over(&nodes[WEST2]);
    check_all_are_alike();
    CU_ASSERT_EQUAL(group_change_member(leader(nodes, COUNT)->group, GROUP_REMOVE, "db2", NULL), ERR_OK);
    empty_dir(wiped->dir);
    open_node(wiped);
    wait_until(is_replaced, nodes, COUNT, WAIT_MS);
    check_all_are_alike();
    open_node(&nodes[EAST2]);
    CU_ASSERT(wait_until(knows_removal, &nodes[EAST2], 1, WAIT_MS));
    close_all();
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_group_generation");
    suite = CU_add_suite("group: generations", NULL, NULL);
    CU_ADD_TEST(suite, the_old_side_returns);
    CU_ADD_TEST(suite, the_old_side_was_only_cut_off);
    CU_ADD_TEST(suite, two_at_once);
    CU_ADD_TEST(suite, the_later_takeover_wins);
    CU_ADD_TEST(suite, a_clock_that_is_behind);
    CU_ADD_TEST(suite, nobody_leads_without_the_state);
    CU_ADD_TEST(suite, an_arbiter_ends_no_generation);
    CU_ADD_TEST(suite, lost_hosts_are_replaced_and_removed);
    return fixture_end();
}
