/* What one turn of the event loop brings is written and sent together, and a disk that is too full for all of
 * it refuses what does not fit. */
#include <CUnit/Basic.h>
#include <string.h>

#include "group_fixture.h"

#define MANY 200 /* few enough that nobody makes a snapshot */
#define LARGE_BYTES (32 * 1024)

static void open_on_memory(struct node *nodes, unsigned count, bool arbiter, size_t entry_bytes)
{
    expected = 0;
    plan(nodes, count, arbiter);
    for (unsigned i = 0; i < count; i++) {
        if (!nodes[i].is_arbiter)
            nodes[i].disk = memory_new();
        nodes[i].entry_bytes = entry_bytes;
        open_node(&nodes[i]);
    }
    CU_ASSERT_FATAL(wait_until(all_formed, nodes, count, WAIT_MS));
    CU_ASSERT_FATAL(wait_until(all_connected, nodes, count, WAIT_MS));
}

static void close_all(struct node *nodes, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        CU_ASSERT_EQUAL(nodes[i].fatal, 0);
        close_node(&nodes[i]);
        if (nodes[i].disk)
            memory_free(nodes[i].disk);
    }
}

/* As often as the disk is written to: records, marks and syncs, of votes and promises too. */
static void entries_share_a_write(void)
{
    struct node nodes[3];
    unsigned before[2];

    open_on_memory(nodes, 3, true, 0);
    propose(nodes, 3, 'a');
    for (unsigned i = 0; i < 2; i++)
        before[i] = memory_operations(nodes[i].disk);
    propose_many(nodes, 3, MANY);
    for (unsigned i = 0; i < 2; i++)
        CU_ASSERT(memory_operations(nodes[i].disk) - before[i] < MANY / 10);
    close_all(nodes, 3);
}

/* All in one turn, until there is no room. */
static unsigned propose_until_refused(struct node *node)
{
    static const char data[LARGE_BYTES] = "l";
    enum error_code code = ERR_OK;
    unsigned taken = 0;
    uint64_t index;

    while (code == ERR_OK && taken < 100) {
        code = group_propose(node->group, data, sizeof data, &index, NULL);
        taken += code == ERR_OK;
    }
    CU_ASSERT_EQUAL(code, ERR_BUSY);
    return taken;
}

static void full_disk_takes_what_fits(void)
{
    struct node node[1];

    open_on_memory(node, 1, false, LARGE_BYTES);
    CU_ASSERT_FATAL(wait_until(has_leader, node, 1, WAIT_MS));
    memory_set_capacity(node->disk, memory_used(node->disk));
    expected = propose_until_refused(node);
    CU_ASSERT(expected >= 5);
    CU_ASSERT(wait_until(all_applied, node, 1, WAIT_MS));
    CU_ASSERT_EQUAL(node->applied_count, expected);
    CU_ASSERT_EQUAL(propose_until_refused(node), 0);
    run_ms(50);
    close_all(node, 1);
}

/* A member without room for what the leader sends at once lives on, and has all once there is room. */
static void full_disk_of_a_follower(void)
{
    static const char data[LARGE_BYTES] = "l";
    struct node nodes[3];
    struct node *lead, *other;
    uint64_t index;

    open_on_memory(nodes, 3, true, LARGE_BYTES);
    lead = leader(nodes, 3);
    other = lead == &nodes[0] ? &nodes[1] : &nodes[0];
    memory_set_capacity(other->disk, memory_used(other->disk));
    for (unsigned turn = 0; turn < 4; turn++) {
        for (unsigned i = 0; i < 5; i++)
            CU_ASSERT_EQUAL(group_propose(lead->group, data, sizeof data, &index, NULL), ERR_OK);
        expected += 5;
        CU_ASSERT(wait_until(all_applied, lead, 1, WAIT_MS));
    }
    run_ms(2 * ELECTION_US / 1000);
    CU_ASSERT_EQUAL(other->fatal, 0);
    CU_ASSERT(other->applied_count < expected);
    memory_set_capacity(other->disk, UINT64_MAX);
    CU_ASSERT(wait_until(all_applied, nodes, 3, WAIT_MS));
    close_all(nodes, 3);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_replica_turns");
    suite = CU_add_suite("replica: what a turn brings", NULL, NULL);
    CU_ADD_TEST(suite, entries_share_a_write);
    CU_ADD_TEST(suite, full_disk_takes_what_fits);
    CU_ADD_TEST(suite, full_disk_of_a_follower);
    return fixture_end();
}
