/* What an arbiter hands on is taken if a database host has sealed it for that very place, and not otherwise. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "common/group/seal.h"
#include "group_fixture.h"

static const struct keyring old_key = {1, {{1}}, {0}}, both_keys = {2, {{1}, {2}}, {0}},
                            new_key = {1, {{2}}, {0}};

enum change { NOTHING, BYTE, INDEX, TERM, TERM_BEFORE, KIND, GROUP, UNSEALED, NOOP_WITH_DATA, CHANGES };

static bool is_taken(const struct keyring *sealed_by, const struct keyring *opened_by, enum change change,
                     unsigned known)
{
    const struct raft_entry made[] = {{8, 2, RAFT_ENTRY_COMMAND, "pause", 5},
                                      {9, 3, RAFT_ENTRY_NOOP, NULL, 0}};
    struct raft_message append = {.log_index = 7, .log_term = 2, .entries = made, .entry_count = 2};
    struct raft_entry *entries = seal_entries((struct sealer){sealed_by, "shop"}, &append);
    bool taken;

    ((uint8_t *)entries[0].data)[entries[0].size - 1] ^= change == BYTE;
    entries[0].index += change == INDEX;
    entries[0].term += change == TERM;
    append.log_term -= change == TERM_BEFORE;
    if (change == KIND)
        entries[0].kind = RAFT_ENTRY_MEMBERSHIP;
    if (change == UNSEALED)
        entries[0] = made[0];
    if (change == NOOP_WITH_DATA)
        entries[1] = (struct raft_entry){9, 3, RAFT_ENTRY_NOOP, "x", 1};
    taken = seal_open_entries((struct sealer){opened_by, change == GROUP ? "shop.jobs" : "shop"}, &append,
                              entries, known, true);
    CU_ASSERT(!taken || (entries[0].size == 5 && memcmp(entries[0].data, "pause", 5) == 0));
    free(entries);
    return taken;
}

static void an_entry_fits_only_its_place(void)
{
    for (enum change change = NOTHING; change < CHANGES; change++)
        CU_ASSERT_EQUAL(is_taken(&old_key, &old_key, change, 0), change == NOTHING);
}

static void one_common_key_is_enough(void)
{
    CU_ASSERT(is_taken(&both_keys, &old_key, NOTHING, 0) && is_taken(&both_keys, &new_key, NOTHING, 0));
    CU_ASSERT(is_taken(&old_key, &both_keys, NOTHING, 0) && is_taken(&new_key, &both_keys, NOTHING, 0));
    CU_ASSERT(!is_taken(&old_key, &new_key, NOTHING, 0));
    CU_ASSERT(is_taken(&old_key, &new_key, NOTHING, 1) && is_taken(&old_key, &new_key, UNSEALED, 1));
}

static void a_snapshot_fits_only_its_place(void)
{
    const struct sealer sealer = {&old_key, "shop"};
    uint8_t bytes[GROUP_SEAL_BYTES + 10] = {0}, digest[SHA256_DIGEST_LENGTH];

    SHA256(bytes + GROUP_SEAL_BYTES, 10, digest);
    seal_snapshot(sealer, 7, 2, digest, bytes);
    CU_ASSERT(seal_fits_snapshot(sealer, &(struct raft_snapshot){7, 2, bytes, sizeof bytes, NULL}));
    CU_ASSERT(!seal_fits_snapshot(sealer, &(struct raft_snapshot){8, 2, bytes, sizeof bytes, NULL}));
    CU_ASSERT(!seal_fits_snapshot(sealer, &(struct raft_snapshot){7, 3, bytes, sizeof bytes, NULL}));
    CU_ASSERT(!seal_fits_snapshot(sealer, &(struct raft_snapshot){7, 2, bytes, sizeof bytes - 1, NULL}));
}

static void the_arbiter_hands_on_a_snapshot_and_entries(void)
{
    struct node *nodes = calloc(3, sizeof *nodes);

    expected = 0;
    start(nodes);
    hand_over(nodes, 3, &nodes[0]);
    close_node(&nodes[1]);
    propose_many(nodes, 3, 4 * GROUP_COMPACT_ENTRIES + 10);
    propose(nodes, 3, 'z');
    close_node(&nodes[0]);
    open_node(&nodes[1]);
    CU_ASSERT(wait_until(all_applied, nodes, 3, WAIT_MS));
    CU_ASSERT(nodes[1].restored > 0 && memcmp(nodes[1].applied, nodes[0].applied, expected) == 0);
    stop(nodes);
    free(nodes);
}

static const uint8_t next_key[NET_KEY_BYTES] = {10};
static const char *awaited_reason; /* NULL: none */

static bool all_say_so(struct node *nodes, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        char why[ERROR_TEXT_BYTES] = "";

        if (nodes[i].group &&
            (group_needs_old_key(nodes[i].group, why, sizeof why) != (awaited_reason != NULL) ||
             !strstr(why, awaited_reason ?: "")))
            return false;
    }
    return true;
}

static bool old_key_is_needed(struct node nodes[3], const char *reason)
{
    awaited_reason = reason;
    return wait_until(all_say_so, nodes, 3, WAIT_MS);
}

static void add_next_key(struct node *node)
{
    struct keyring keyring;

    node->next_key = next_key;
    keyring = keyring_of(node);
    CU_ASSERT_EQUAL(group_set_keys(node->group, &keyring, NULL), ERR_OK);
}

/* db2 is connected and has the new key, but its disk takes no more entries. */
static void the_old_key_is_needed_until_all_hosts_have_caught_up(void)
{
    static const char data[60000] = "l";
    struct node *nodes = calloc(3, sizeof *nodes);
    struct memory_disk *disk = memory_new();
    char why[ERROR_TEXT_BYTES];
    uint64_t index;

    expected = 0;
    plan(nodes, 3, true);
    nodes[1].disk = disk;
    for (unsigned i = 0; i < 3; i++) {
        nodes[i].entry_bytes = sizeof data;
        open_node(&nodes[i]);
    }
    CU_ASSERT_FATAL(wait_until(all_formed, nodes, 3, WAIT_MS));
    hand_over(nodes, 3, &nodes[0]);
    memory_set_capacity(disk, memory_used(disk));
    while (expected < 20) {
        CU_ASSERT_EQUAL(group_propose(nodes[0].group, data, sizeof data, &index, NULL), ERR_OK);
        expected++;
        CU_ASSERT_FATAL(wait_until(all_applied, nodes, 1, WAIT_MS));
    }
    add_next_key(&nodes[0]);
    CU_ASSERT(group_needs_old_key(nodes[0].group, why, sizeof why) &&
              strstr(why, "has not shown the new key"));
    add_next_key(&nodes[1]);
    add_next_key(&nodes[2]);
    CU_ASSERT(old_key_is_needed(nodes, "db2 has not caught up"));
    memory_set_capacity(disk, UINT64_MAX);
    CU_ASSERT(old_key_is_needed(nodes, NULL));
    CU_ASSERT_EQUAL(nodes[1].applied_count, expected);
    close_node(&nodes[1]);
    CU_ASSERT(old_key_is_needed(nodes, "db2 is not connected"));
    stop(nodes);
    memory_free(disk);
    free(nodes);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_group_seal");
    suite = CU_add_suite("seal", NULL, NULL);
    CU_ADD_TEST(suite, an_entry_fits_only_its_place);
    CU_ADD_TEST(suite, one_common_key_is_enough);
    CU_ADD_TEST(suite, a_snapshot_fits_only_its_place);
    CU_ADD_TEST(suite, the_arbiter_hands_on_a_snapshot_and_entries);
    CU_ADD_TEST(suite, the_old_key_is_needed_until_all_hosts_have_caught_up);
    return fixture_end();
}
