/* What the arbiter's key cannot get by a greeting: another member's messages, or an address that is not its own. */
#include <CUnit/Basic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/group/wire.h"
#include "group_fixture.h"
#include "tests/unit/net_port.h"

static struct liar {
    struct net *net;
    struct net_link *link;
    struct net_conn *conn; /* on which a member waits for its answer */
    struct wire_hello hello;
    bool welcomed;
} liar;

static struct wire_bytes pack_greeting(void)
{
    struct wire_bytes bytes;

    CU_ASSERT_EQUAL_FATAL(wire_pack_hello(&liar.hello, &bytes, NULL), ERR_OK);
    return bytes;
}

static void on_link_up(void *context, struct net_link *link)
{
    struct wire_bytes bytes = pack_greeting();

    (void)context;
    net_link_send(link, bytes.data, bytes.size);
    free(bytes.data);
}

static void on_answer(void *context, struct net_link *link, const uint8_t *data, size_t size)
{
    static struct wire_frame frame;

    (void)context;
    (void)link;
    CU_ASSERT_EQUAL_FATAL(wire_unpack_frame(data, size, &frame, NULL), ERR_OK);
    liar.welcomed = !frame.hello.refused[0];
    wire_free_frame(&frame);
}

static void on_link_down(void *context, struct net_link *link, const char *why)
{
    (void)context;
    (void)link;
    (void)why;
}

static void on_accepted(void *context, struct net_conn *conn)
{
    (void)context;
    (void)conn;
}

static void on_frame(void *context, struct net_conn *conn, const uint8_t *data, size_t size)
{
    (void)context;
    (void)data;
    (void)size;
    liar.conn = conn;
}

static void on_closed(void *context, struct net_conn *conn, const char *why)
{
    (void)context;
    (void)why;
    if (liar.conn == conn)
        liar.conn = NULL;
}

/* It calls db1 as soon as the loop runs. */
static void begin_liar(const struct node *db1, const char *name, uint64_t id)
{
    static const struct net_callbacks callbacks = {on_accepted, on_frame,  on_closed,
                                                   on_link_up,  on_answer, on_link_down};
    static const struct node arbiter = {.is_arbiter = true};
    struct keyring keyring = keyring_of(&arbiter);
    struct net_group *group;

    liar = (struct liar){.hello = {.version = WIRE_VERSION, .cluster = "shop", .to = "db1", .id = id}};
    snprintf(liar.hello.name, sizeof liar.hello.name, "%s", name);
    CU_ASSERT_EQUAL_FATAL(net_new(base, &liar.net, NULL), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(net_listen(liar.net, loopback(0).address, NULL), ERR_OK);
    snprintf(liar.hello.address, sizeof liar.hello.address, "%s", loopback(net_port(liar.net)).address);
    CU_ASSERT_EQUAL_FATAL(net_group_new(liar.net, "shop", keyring.keys[0], &callbacks, NULL, &group, NULL),
                          ERR_OK);
    CU_ASSERT_EQUAL_FATAL(net_group_set_keys(group, &keyring, NULL), ERR_OK);
    CU_ASSERT_EQUAL_FATAL(net_link_new(group, db1->nodes[0].address, NULL, &liar.link, NULL), ERR_OK);
}

static bool is_welcomed(struct node *nodes, unsigned count)
{
    (void)nodes;
    (void)count;
    return liar.welcomed;
}

static bool is_dialled(struct node *nodes, unsigned count)
{
    (void)nodes;
    (void)count;
    return liar.conn != NULL;
}

static void list_member(const char *name, uint64_t id, const char *address, bool arbiter)
{
    struct group_membership_member member = {.id = id, .arbiter = arbiter, .voter = true};

    snprintf(member.name, sizeof member.name, "%s", name);
    snprintf(member.address, sizeof member.address, "%s", address);
    CU_ASSERT_EQUAL_FATAL(group_membership_add(&liar.hello.membership, &member, NULL), ERR_OK);
}

static bool admits_db2(struct node *nodes, unsigned count)
{
    struct error err;

    (void)count;
    return group_member_count(nodes->group) == 2 ||
           group_change_member(nodes->group, GROUP_ADD, "db2", &err) == ERR_OK;
}

static void a_vouched_identity_goes_to_the_host_that_joins_with_it(void)
{
    static struct node nodes[2];

    expected = 0;
    plan(nodes, 2, false);
    nodes[0].node_count = 1;
    open_node(&nodes[0]);
    propose_many(nodes, 1, 4);
    nodes[1].nodes[1].joins = true;
    open_node(&nodes[1]);

    begin_liar(&nodes[0], "xarb", group_id(nodes[1].group));
    liar.hello.formed = true;
    liar.hello.membership_index = 1 << 30;
    list_member("db1", group_id(nodes[0].group), nodes[0].nodes[0].address, false);
    list_member("xarb", liar.hello.id, liar.hello.address, true);
    CU_ASSERT_FATAL(wait_until(is_welcomed, nodes, 2, WAIT_MS));

    CU_ASSERT(wait_until(admits_db2, nodes, 2, WAIT_MS));
    CU_ASSERT(wait_until(all_applied, nodes, 2, WAIT_MS));
    net_free(liar.net);
    close_node(&nodes[0]);
    close_node(&nodes[1]);
}

static bool is_answer_dealt_with(struct node *nodes, unsigned count)
{
    bool connected;

    (void)count;
    trouble(nodes, "xarb", &connected);
    return connected || !liar.conn;
}

/* It announces one address, and another while it is being tried at the first. */
static void an_address_counts_only_if_the_member_answers_there(void)
{
    static struct node nodes[3];
    struct group_member member;
    struct wire_bytes bytes;

    start(nodes);
    begin_liar(&nodes[0], "xarb", group_id(nodes[2].group));
    close_node(&nodes[2]);
    CU_ASSERT_FATAL(wait_until(is_dialled, nodes, 3, 2 * WAIT_MS));

    memcpy(liar.hello.address, nodes[1].nodes[1].address, sizeof liar.hello.address);
    liar.welcomed = false;
    net_link_reset(liar.link);
    CU_ASSERT_FATAL(wait_until(is_welcomed, nodes, 3, WAIT_MS));
    bytes = pack_greeting();
    if (liar.conn)
        net_conn_send(liar.conn, bytes.data, bytes.size);
    free(bytes.data);
    CU_ASSERT(wait_until(is_answer_dealt_with, nodes, 3, WAIT_MS));
    for (unsigned i = 0; i < 3; i++) {
        group_member_at(nodes[0].group, i, &member);
        CU_ASSERT(!member.arbiter || strcmp(member.address, nodes[2].nodes[2].address) == 0);
    }
    net_free(liar.net);
    stop(nodes);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_group_rights");
    suite = CU_add_suite("group: rights", NULL, NULL);
    CU_ADD_TEST(suite, a_vouched_identity_goes_to_the_host_that_joins_with_it);
    CU_ADD_TEST(suite, an_address_counts_only_if_the_member_answers_there);
    return fixture_end();
}
