/* Members that are to have no vote, and votes that move from some members to others. */
#include <CUnit/Basic.h>
#include <string.h>

#include "common/group/internal.h"
#include "group_fixture.h"

static const char *awaited; /* a letter for each node: v votes, - is voteless, ? is neither */

static bool votes_are_awaited(struct node *nodes, unsigned count)
{
    for (const struct node *node = nodes; node < nodes + count; node++)
        for (unsigned i = 0; node->group && i < count; i++) {
            const struct group_membership_member *member =
                group_membership_by_name(&node->group->membership, nodes[i].name);

            if (!group_settled(node->group) || awaited[i] != (member->voter      ? 'v'
                                                              : member->voteless ? '-'
                                                                                 : '?'))
                return false;
        }
    return true;
}

/* + wanted, ! needed, - unwanted. */
static void wish(struct node *nodes, unsigned count, const char *letters, const char *outcome)
{
    for (const struct node *node = nodes; node < nodes + count; node++)
        for (unsigned i = 0; node->group && i < count; i++)
            group_wish_vote(node->group, nodes[i].name,
                            letters[i] == '+'   ? VOTE_WANTED
                            : letters[i] == '!' ? VOTE_NEEDED
                                                : VOTE_UNWANTED);
    awaited = outcome;
    CU_ASSERT_FATAL(wait_until(votes_are_awaited, nodes, count, WAIT_MS));
}

static void start_five(struct node nodes[5])
{
    expected = 0;
    plan(nodes, 5, true);
    for (unsigned i = 0; i < 5; i++)
        open_node(&nodes[i]);
    CU_ASSERT_FATAL(wait_until(all_formed, nodes, 5, WAIT_MS));
    propose_many(nodes, 5, 2);
    hand_over(nodes, 5, &nodes[0]);
}

static void close_all(struct node nodes[5])
{
    for (unsigned i = 0; i < 5; i++) {
        CU_ASSERT_EQUAL(nodes[i].fatal, 0);
        close_node(&nodes[i]);
    }
}

/* https://github.com/etcd-io/etcd/issues/17180 */
static void nothing_waits_for_the_voteless(void)
{
    static struct node nodes[5];
    char text[256];

    start_five(nodes);
    wish(nodes, 5, "++--+", "vv--v");
    CU_ASSERT_STRING_EQUAL(group_changing(nodes[0].group, text, sizeof text), "");
    for (unsigned i = 0; i < 4; i++)
        close_node(&nodes[i]);
    open_node(&nodes[1]); /* two of five, and no wish is left */
    propose_many(nodes, 5, 2);
    open_node(&nodes[2]);
    propose_many(nodes, 5, 2);
    run_ms(2 * ELECTION_US / 1000);
    CU_ASSERT(votes_are_awaited(nodes, 5));
    CU_ASSERT_STRING_EQUAL(group_removed(nodes[2].group), "");
    CU_ASSERT_EQUAL(group_change_member(nodes[1].group, GROUP_REMOVE, "db4", NULL), ERR_OK);
    close_all(nodes);
}

static void there_and_back_by_one_voter(void)
{
    static struct node nodes[5];

    start_five(nodes);
    wish(nodes, 5, "++!-+", "vvv-v");
    hand_over(nodes, 5, &nodes[2]);
    wish(nodes, 5, "--+--", "--v--");
    wish(nodes, 5, "+-+--", "?-v--"); /* the second waits for a third */
    wish(nodes, 5, "!-+--", "v-v--");
    hand_over(nodes, 5, &nodes[0]);
    wish(nodes, 5, "++--+", "vv--v");
    propose_many(nodes, 5, 2);
    close_all(nodes);
}

/* Whatever the order of their identities: without a live one's vote there would be no majority. */
static void the_dead_lose_their_votes_first(void)
{
    static struct node nodes[5];

    start_five(nodes);
    close_node(&nodes[3]);
    close_node(&nodes[4]);
    run_ms(2 * ELECTION_US / 1000);
    hand_over(nodes, 5, &nodes[0]);
    wish(nodes, 5, "+----", "v----");
    propose_many(nodes, 5, 2);
    close_all(nodes);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_group_votes");
    suite = CU_add_suite("group: votes", NULL, NULL);
    CU_ADD_TEST(suite, nothing_waits_for_the_voteless);
    CU_ADD_TEST(suite, there_and_back_by_one_voter);
    CU_ADD_TEST(suite, the_dead_lose_their_votes_first);
    return fixture_end();
}
