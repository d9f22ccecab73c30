/* Who gets a listener's memory, who waits for it, and who loses it. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/net/memory_budget.h"
#include "net_fixture.h"
#include "tests/unit/net_port.h"

#define HANDSHAKES_MAX 4
#define GUESTS 104

static struct guest {
    struct budget_slot slot;
    unsigned admitted, evicted; /* as which one; 0: not */
} guests[GUESTS];
static struct memory_budget *budget;
static unsigned admitted, evicted;

static void admit(void *owner)
{
    ((struct guest *)owner)->admitted = ++admitted;
}

static void evict(void *owner)
{
    struct guest *guest = owner;

    guest->evicted = ++evicted;
    memory_budget_leave(budget, &guest->slot);
}

static void begin(void)
{
    static const struct budget_rules rules = {HANDSHAKES_MAX * BUDGET_HANDSHAKE_BYTES, 1000, admit, evict};

    budget = memory_budget_new(base, &rules);
    admitted = evicted = 0;
    for (unsigned i = 0; i < GUESTS; i++)
        guests[i] = (struct guest){.slot = {.owner = &guests[i]}};
}

static void end(void)
{
    for (unsigned i = 0; i < GUESTS; i++)
        memory_budget_leave(budget, &guests[i].slot);
    memory_budget_free(budget);
}

static void a_burst_is_let_in_by_turns(void)
{
    begin();
    for (unsigned i = 0; i < 2 * HANDSHAKES_MAX; i++)
        CU_ASSERT_EQUAL(memory_budget_enter(budget, &guests[i].slot), i < HANDSHAKES_MAX);
    for (unsigned i = 0; i < HANDSHAKES_MAX; i++) {
        CU_ASSERT(memory_budget_is_wanted(budget));
        memory_budget_leave(budget, &guests[i].slot);
        CU_ASSERT(wait_for(&admitted, i + 1, WAIT_MS) && guests[HANDSHAKES_MAX + i].admitted == i + 1);
    }
    CU_ASSERT(evicted == 0 && !memory_budget_is_wanted(budget));
    end();
}

static void a_crowd_that_stalls_keeps_nobody_out(void)
{
    uint64_t begun_us = clock_now_us();

    begin();
    for (unsigned i = 0; i < GUESTS; i++)
        memory_budget_enter(budget, &guests[i].slot);
    memory_budget_hold(budget, &guests[0].slot, BUDGET_STAYS, BUDGET_HANDSHAKE_BYTES);
    CU_ASSERT(wait_for(&evicted, 1, WAIT_MS) && guests[1].evicted == 1);
    CU_ASSERT(clock_now_us() >= begun_us + MS_TO_US(BUDGET_TIMEOUT_MS));
    /* With the whole timeout for each, this would take 13 s. */
    CU_ASSERT(wait_for(&admitted, GUESTS - HANDSHAKES_MAX, WAIT_MS));
    CU_ASSERT(!guests[0].evicted && evicted == GUESTS - HANDSHAKES_MAX);
    end();
}

static void one_that_stalls_hurries_nobody(void)
{
    uint64_t begun_us;

    begin();
    memory_budget_enter(budget, &guests[0].slot);
    CU_ASSERT_FALSE(wait_for(&evicted, 1, BUDGET_TIMEOUT_MS));
    begun_us = clock_now_us();
    for (unsigned i = 1; i < GUESTS; i++)
        memory_budget_enter(budget, &guests[i].slot);
    CU_ASSERT(wait_for(&evicted, 2, WAIT_MS) && guests[0].evicted == 1);
    CU_ASSERT(clock_now_us() >= begun_us + MS_TO_US(BUDGET_TIMEOUT_MS));
    end();
}

static void a_few_may_rest(void)
{
    begin();
    for (unsigned i = 0; i <= BUDGET_RESTING_KEPT; i++)
        memory_budget_hold(budget, &guests[i].slot, BUDGET_RESTS, 1);
    memory_budget_hold(budget, &guests[20].slot, BUDGET_STALLS,
                       (HANDSHAKES_MAX - 1) * BUDGET_HANDSHAKE_BYTES);
    CU_ASSERT_FALSE(memory_budget_enter(budget, &guests[21].slot));
    CU_ASSERT(wait_for(&admitted, 1, WAIT_MS));
    CU_ASSERT(guests[0].evicted == 1 && guests[20].evicted == 2 && evicted == 2);
    end();
}

static void the_largest_goes_but_not_the_last(void)
{
    begin();
    memory_budget_hold(budget, &guests[0].slot, BUDGET_STALLS, 1000);
    memory_budget_hold(budget, &guests[1].slot, BUDGET_STAYS, HANDSHAKES_MAX * BUDGET_HANDSHAKE_BYTES);
    memory_budget_trim(budget);
    CU_ASSERT_EQUAL(evicted, 0);
    memory_budget_hold(budget, &guests[0].slot, BUDGET_STALLS, 1001);
    memory_budget_trim(budget);
    CU_ASSERT(evicted == 1 && guests[1].evicted);
    memory_budget_hold(budget, &guests[0].slot, BUDGET_STALLS, 2 * HANDSHAKES_MAX * BUDGET_HANDSHAKE_BYTES);
    memory_budget_trim(budget);
    CU_ASSERT_EQUAL(evicted, 1);
    end();
}

static void limited_sides(struct side *server, struct side *client)
{
    struct error err;

    side_open(server, "shop", key_one, NULL);
    CU_ASSERT_FATAL(net_limit_memory(server->net, &err) == ERR_OK &&
                    net_listen(server->net, "127.0.0.1:0", &err) == ERR_OK);
    side_open(client, "shop", key_one, NULL);
    side_dial(client, "127.0.0.1", net_port(server->net));
    CU_ASSERT_FATAL(wait_for(&client->up, 1, WAIT_MS) && wait_for(&server->accepted, 1, WAIT_MS));
}

static const char frame[NET_LIMITED_FRAME_BYTES_MAX + 1];

static void a_limited_listener_takes_shorter_frames(void)
{
    struct side server = {0}, client = {0};

    limited_sides(&server, &client);
    net_link_send(client.link, frame, NET_LIMITED_FRAME_BYTES_MAX);
    CU_ASSERT(wait_for(&server.frames, 1, WAIT_MS));
    net_link_send(client.link, frame, sizeof frame);
    CU_ASSERT(wait_for(&server.closed, 1, WAIT_MS) && server.frames == 1);
    net_free(client.net);
    net_free(server.net);
}

static void the_longest_queue_is_closed(void)
{
    struct side server = {0}, client = {0}, other = {0};
    struct net_conn *first;

    limited_sides(&server, &client);
    first = server.conn;
    side_open(&other, "shop", key_one, NULL);
    side_dial(&other, "127.0.0.1", net_port(server.net));
    CU_ASSERT_FATAL(wait_for(&server.accepted, 2, WAIT_MS));
    CU_ASSERT(net_conn_send(first, frame, sizeof frame) && net_conn_send(first, frame, sizeof frame));
    CU_ASSERT(net_conn_send(server.conn, frame, 1) && !net_conn_sent(server.conn));
    CU_ASSERT(wait_for(&other.link_frames, 1, WAIT_MS) && wait_for(&client.down, 1, WAIT_MS));
    CU_ASSERT(strstr(server.why, "its memory") && client.link_frames == 0);
    net_free(other.net);
    net_free(client.net);
    net_free(server.net);
}

int main(void)
{
    CU_pSuite suite;

    fixture_begin("test_net_memory_budget");
    suite = CU_add_suite("room", NULL, NULL);
    CU_ADD_TEST(suite, a_burst_is_let_in_by_turns);
    CU_ADD_TEST(suite, a_crowd_that_stalls_keeps_nobody_out);
    CU_ADD_TEST(suite, one_that_stalls_hurries_nobody);
    CU_ADD_TEST(suite, a_few_may_rest);
    CU_ADD_TEST(suite, the_largest_goes_but_not_the_last);
    CU_ADD_TEST(suite, a_limited_listener_takes_shorter_frames);
    CU_ADD_TEST(suite, the_longest_queue_is_closed);
    return fixture_end();
}
