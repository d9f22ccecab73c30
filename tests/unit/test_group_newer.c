/* A member whose program is too old for what the others agreed on: it votes and stores, so that they can go
 * on, but applies nothing and makes nobody wait for its reads. With a newer program it catches up. */
#include <CUnit/Basic.h>
#include <string.h>

#include "group_fixture.h"

static bool first_is_stuck(struct node *nodes, unsigned count)
{
    (void)count;
    return group_cannot_apply(nodes[0].group)[0] != '\0';
}

static struct node *last_applies_all(struct node *nodes)
{
    return nodes[1].applied_count == expected ? &nodes[1] : NULL;
}

static bool second_applied(struct node *nodes, unsigned count)
{
    (void)count;
    return last_applies_all(nodes) != NULL;
}

static void agree(struct node *nodes, char what)
{
    uint64_t index;
    struct error err;

    while (group_propose(leader(nodes, 3)->group, &what, 1, &index, &err) != ERR_OK)
        run_ms(10);
    expected++;
    CU_ASSERT(wait_until(second_applied, nodes, 3, WAIT_MS));
}

static void an_older_member(void)
{
    struct node nodes[3];
    struct raft_status status;
    uint64_t read;
    struct error err;

    expected = 0;
    start(nodes);
    propose_many(nodes, 3, 3);
    nodes[0].newer = 'N';
    hand_over(nodes, 3, &nodes[1]);
    agree(nodes, 'N');
    CU_ASSERT(wait_until(first_is_stuck, nodes, 3, WAIT_MS));
    CU_ASSERT_PTR_NOT_NULL(strstr(group_cannot_apply(nodes[0].group), "a newer program's"));
    CU_ASSERT_STRING_EQUAL(group_cannot_apply(nodes[1].group), "");
    CU_ASSERT_EQUAL(nodes[0].fatal, 0);

    close_node(&nodes[2]); /* the two that are left need its vote and its disk */
    agree(nodes, 'a');
    agree(nodes, 'b');
    CU_ASSERT_EQUAL(nodes[0].applied_count, 3);
    CU_ASSERT_EQUAL(nodes[0].fatal, 0);
    group_status(nodes[0].group, &status);
    CU_ASSERT_FALSE(status.ready || status.current);
    CU_ASSERT_EQUAL(group_read(nodes[0].group, &read, &err), ERR_NEWER);

    close_node(&nodes[0]);
    open_node(&nodes[0]); /* its disk says the same */
    CU_ASSERT(wait_until(first_is_stuck, nodes, 3, WAIT_MS));
    close_node(&nodes[0]);
    nodes[0].newer = 0; /* a newer program */
    open_node(&nodes[0]);
    CU_ASSERT(wait_until(all_applied, nodes, 2, WAIT_MS));
    close_node(&nodes[0]);
    close_node(&nodes[1]);
}

/* What it lacks may come as a snapshot that it cannot read either. */
static void an_older_member_and_a_snapshot(void)
{
    struct node nodes[3];

    expected = 0;
    start(nodes);
    hand_over(nodes, 3, &nodes[1]);
    close_node(&nodes[0]);
    agree(nodes, 'N');
    for (unsigned i = 0; i < 2 * GROUP_COMPACT_ENTRIES + 2; i++)
        agree(nodes, 'x');
    CU_ASSERT(nodes[1].packed > 0);
    nodes[0].newer = 'N';
    open_node(&nodes[0]);
    CU_ASSERT(wait_until(first_is_stuck, nodes, 3, WAIT_MS));
    CU_ASSERT_EQUAL(nodes[0].fatal, 0);
    close_node(&nodes[2]);
    agree(nodes, 'a');
    close_node(&nodes[0]);
    nodes[0].newer = 0;
    open_node(&nodes[0]);
    CU_ASSERT(wait_until(all_applied, nodes, 2, WAIT_MS));
    close_node(&nodes[0]);
    close_node(&nodes[1]);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_replica_newer");
    suite = CU_add_suite("replica: a newer program's entries", NULL, NULL);
    CU_ADD_TEST(suite, an_older_member);
    CU_ADD_TEST(suite, an_older_member_and_a_snapshot);
    return fixture_end();
}
