/* Which parts of the list of clients leave for whom. */
#include <CUnit/Basic.h>

#include "agent/vip/relay.h"

#define PART_MAX (RELAY_PART_BYTES / sizeof(uint64_t))

static struct relay relay;
static struct relay_message message;

static void say(uint32_t part, uint64_t first, size_t count)
{
    Mha__VipClients clients = MHA__VIP_CLIENTS__INIT;
    Mha__VipClientsPart one = MHA__VIP_CLIENTS_PART__INIT, *pointer = &one;
    uint64_t numbers[PART_MAX + 1];

    for (size_t i = 0; i < count; i++)
        numbers[i] = first + i;
    one.part = part;
    one.clients = numbers;
    one.n_clients = count;
    clients.parts = &pointer;
    clients.n_parts = 1;
    relay_take(&relay, &clients);
}

static void begin(unsigned node_count)
{
    static const uint64_t nodes[] = {7, 8, 9};

    relay_forget(&relay);
    relay_reach(&relay, NULL, 0);
    relay_reach(&relay, nodes, node_count);
}

static void test_what_found_no_room_stays_owed(void)
{
    begin(2);
    say(3, 100, 2);
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 0, &message));
    relay_sent(&relay, 0, &message);
    CU_ASSERT_FALSE(relay_next(&relay, 0, &message));
    say(3, 100, 5); /* the other node gets the newest form alone */
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 1, &message));
    CU_ASSERT_EQUAL(message.clients.n_parts, 1);
    CU_ASSERT_EQUAL(message.parts[0].part, 3);
    CU_ASSERT_EQUAL(message.parts[0].n_clients, 5);
    CU_ASSERT_EQUAL(message.parts[0].clients[4], 104);
    relay_sent(&relay, 1, &message);
    CU_ASSERT_FALSE(relay_next(&relay, 1, &message));
    CU_ASSERT_TRUE(relay_next(&relay, 0, &message));
}

static void test_what_is_the_same_is_not_sent_again(void)
{
    begin(1);
    say(0, 1, 1);
    say(1, 0, 0); /* nobody: the last holder may have said somebody */
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 0, &message));
    CU_ASSERT_EQUAL(message.clients.n_parts, 2);
    relay_sent(&relay, 0, &message);
    say(0, 1, 1);
    say(1, 0, 0);
    CU_ASSERT_FALSE(relay_next(&relay, 0, &message));
}

static void test_who_comes_is_owed_all(void)
{
    static const uint64_t nodes[] = {8, 7};

    begin(1);
    say(0, 1, 1);
    say(200, 1, 1);
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 0, &message));
    relay_sent(&relay, 0, &message);
    relay_reach(&relay, nodes, 2);
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 0, &message));
    CU_ASSERT_EQUAL(message.clients.n_parts, 2);
    CU_ASSERT_FALSE(relay_next(&relay, 1, &message));
    relay_forget(&relay);
    CU_ASSERT_FALSE(relay_next(&relay, 0, &message));
}

static void test_a_message_has_its_size(void)
{
    unsigned messages = 0, parts = 0;

    begin(1);
    for (uint32_t i = 0; i < RELAY_PARTS; i++)
        say(i, i, PART_MAX);
    while (relay_next(&relay, 0, &message)) {
        CU_ASSERT_TRUE(mha__vip_clients__get_packed_size(&message.clients) <= RELAY_MESSAGE_BYTES);
        relay_sent(&relay, 0, &message);
        parts += (unsigned)message.clients.n_parts;
        messages++;
    }
    CU_ASSERT_EQUAL(parts, RELAY_PARTS);
    CU_ASSERT_EQUAL(messages, RELAY_PARTS); /* two do not fit */
}

static void test_what_no_vipd_says_is_passed_over(void)
{
    begin(1);
    say(RELAY_PARTS, 1, 1);
    CU_ASSERT_FALSE(relay_next(&relay, 0, &message));
    say(0, 1, PART_MAX + 1);
    CU_ASSERT_EQUAL(relay.list.parts[0].size, 0);
}

static void test_ipv6_clients_pass_whole(void)
{
    uint8_t bytes[RELAY_PART_BYTES] = {[RELAY_PART_BYTES - 1] = 7};
    Mha__VipClients clients = MHA__VIP_CLIENTS__INIT;
    Mha__VipClientsPart one = MHA__VIP_CLIENTS_PART__INIT, *pointer = &one;

    begin(1);
    clients.parts = &pointer;
    clients.n_parts = 1;
    one.part = RELAY_PARTS - 1;
    one.clients6 = (ProtobufCBinaryData){RELAY_CLIENT6_BYTES + 1, bytes};
    relay_take(&relay, &clients);
    CU_ASSERT_EQUAL(relay.list.parts[one.part].size, 0);
    one.clients6.len = sizeof bytes;
    relay_take(&relay, &clients);
    CU_ASSERT_TRUE_FATAL(relay_next(&relay, 0, &message));
    CU_ASSERT_FATAL(message.parts[0].n_clients == 0 && message.parts[0].clients6.len == sizeof bytes);
    CU_ASSERT_EQUAL(message.parts[0].clients6.data[sizeof bytes - 1], 7);
    relay_forget(&relay);
    CU_ASSERT_PTR_NULL(relay.list.parts[one.part].clients);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("relay", NULL, NULL);
    CU_add_test(suite, "what found no room stays owed", test_what_found_no_room_stays_owed);
    CU_add_test(suite, "what is the same is not sent again", test_what_is_the_same_is_not_sent_again);
    CU_add_test(suite, "who comes is owed all", test_who_comes_is_owed_all);
    CU_add_test(suite, "a message has its size", test_a_message_has_its_size);
    CU_add_test(suite, "what no vipd says is passed over", test_what_no_vipd_says_is_passed_over);
    CU_add_test(suite, "IPv6 clients pass whole", test_ipv6_clients_pass_whole);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
