/* Members whose address in `nodes` is out of date, or is newer than the log's. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <string.h>

#include "group_fixture.h"
#include "tests/unit/net_port.h"

#define ARBITER 2

static void begin(struct node nodes[3])
{
    expected = 0;
    start(nodes);
    propose_many(nodes, 3, 1);
}

/* Closes the arbiter and gives it another port, which no file names yet. */
static void listen_elsewhere(struct node *arbiter)
{
    struct net *net;

    CU_ASSERT_EQUAL_FATAL(net_new(base, &net, NULL), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(net_listen(net, loopback(0).address, NULL), ERR_OK);
    close_node(arbiter);
    arbiter->net = net;
}

static void edit_file(struct node *node, const struct node *arbiter)
{
    snprintf(node->nodes[ARBITER].address, GROUP_ADDRESS_BYTES, "%s",
             loopback(net_port(arbiter->net)).address);
}

static bool all_know_address(struct node *nodes, unsigned count)
{
    unsigned known = 0;

    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < group_member_count(nodes[i].group); k++) {
            struct group_member member;
            group_member_at(nodes[i].group, k, &member);
            known += member.arbiter && member.voter &&
                     strcmp(member.address, nodes[ARBITER].nodes[ARBITER].address) == 0;
        }
    return known == count;
}

static bool is_replaced(struct node *nodes, unsigned count)
{
    const struct node *lead = leader_now(nodes, count);
    struct error err;

    if (lead)
        group_change_member(lead->group, GROUP_REPLACE, "xarb", &err);
    return group_formed(nodes[ARBITER].group) && all_know_address(nodes, count) &&
           all_connected(nodes, count);
}

static bool knows_it_is_out(struct node *nodes, unsigned count)
{
    (void)count;
    return strstr(group_removed(nodes->group), "mhactl leave") &&
           strstr(trouble(nodes, "db1", NULL), "has been replaced");
}

static void replaced_at_another_address(void)
{
    static struct node nodes[3], old;

    begin(nodes);
    listen_elsewhere(&nodes[ARBITER]);
    old = nodes[ARBITER];
    old.net = NULL;
    snprintf(nodes[ARBITER].dir, sizeof old.dir, "%.120s-new", old.dir);
    edit_file(&nodes[ARBITER], &nodes[ARBITER]);
    open_node(&nodes[ARBITER]);
    CU_ASSERT_FATAL(wait_until(is_replaced, nodes, 3, WAIT_MS));
    propose_many(nodes, 3, 1);

    close_node(&nodes[0]);
    open_node(&nodes[0]);
    CU_ASSERT(all_know_address(nodes, 3)); /* at once, by its log */

    propose_many(nodes, 3, 2 * GROUP_COMPACT_ENTRIES + 50); /* which then forgets the old address */
    close_node(&nodes[0]);
    open_node(&nodes[0]);
    CU_ASSERT(wait_until(all_know_address, nodes, 3, WAIT_MS));

    open_node(&old);
    CU_ASSERT(wait_until(knows_it_is_out, &old, 1, WAIT_MS));
    propose_many(nodes, 3, 1);
    CU_ASSERT(all_know_address(nodes, 3));
    close_node(&old);
    stop(nodes);
}

/* db1's file is edited, and db2's is forgotten. */
static void moved_by_editing_files(void)
{
    static struct node nodes[3];

    begin(nodes);
    listen_elsewhere(&nodes[ARBITER]);
    edit_file(&nodes[ARBITER], &nodes[ARBITER]);
    close_node(&nodes[0]);
    edit_file(&nodes[0], &nodes[ARBITER]);
    open_node(&nodes[0]);
    CU_ASSERT(all_know_address(nodes, 1));
    open_node(&nodes[ARBITER]);
    CU_ASSERT(wait_until(all_know_address, nodes, 3, WAIT_MS));
    CU_ASSERT(wait_until(all_connected, nodes, 3, WAIT_MS));
    stop(nodes);
}

static bool says_unreachable(struct node *nodes, unsigned count)
{
    char text[512];

    (void)count;
    return group_is_unreachable(nodes->group, text, sizeof text) && strstr(text, "none of them can connect");
}

static void listens_in_the_wrong_place(void)
{
    static struct node nodes[3];

    begin(nodes);
    listen_elsewhere(&nodes[ARBITER]);
    open_node(&nodes[ARBITER]);
    CU_ASSERT(wait_until(says_unreachable, &nodes[ARBITER], 1, WAIT_MS));
    CU_ASSERT(!says_unreachable(&nodes[0], 1));
    stop(nodes);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_group_addresses");
    suite = CU_add_suite("group: addresses", NULL, NULL);
    CU_ADD_TEST(suite, replaced_at_another_address);
    CU_ADD_TEST(suite, moved_by_editing_files);
    CU_ADD_TEST(suite, listens_in_the_wrong_place);
    return fixture_end();
}
