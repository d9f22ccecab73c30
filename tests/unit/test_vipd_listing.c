/* The list of an address's clients as changes: whoever takes in all that is sent has the list, and little is
 * sent. */
#include <CUnit/Basic.h>
#include <stdlib.h>
#include <string.h>

#include "vipd.pb-c.h"
#include "vipd/unprivileged/listing.h"

#define ROOM 3072

static struct listing listing = {.family = AF_INET};

/* The other side: what it was sent last of each part. */
static struct {
    size_t count;
    uint64_t clients[LISTING_PART_MAX];
} known[LISTING_PARTS];

/* How many packets came. */
static unsigned take_in(bool refresh, unsigned most)
{
    static uint8_t packet[ROOM];
    unsigned packets = 0;
    size_t size;

    while (packets < most && (size = listing_next(&listing, refresh, packet, sizeof packet)) > 0) {
        Mha__VipClients *clients = mha__vip_clients__unpack(NULL, size, packet);
        CU_ASSERT_PTR_NOT_NULL_FATAL(clients);
        for (size_t i = 0; i < clients->n_parts; i++) {
            const Mha__VipClientsPart *part = clients->parts[i];
            CU_ASSERT_FATAL(part->part < LISTING_PARTS && part->n_clients <= LISTING_PART_MAX);
            known[part->part].count = part->n_clients;
            if (part->n_clients)
                memcpy(known[part->part].clients, part->clients, part->n_clients * sizeof part->clients[0]);
        }
        mha__vip_clients__free_unpacked(clients, NULL);
        packets++;
        refresh = false;
    }
    return packets;
}

static bool is_known(uint64_t client)
{
    for (unsigned i = 0; i < LISTING_PARTS; i++)
        for (size_t k = 0; k < known[i].count; k++)
            if (known[i].clients[k] == client)
                return true;
    return false;
}

static size_t known_count(void)
{
    size_t count = 0;

    for (unsigned i = 0; i < LISTING_PARTS; i++)
        count += known[i].count;
    return count;
}

static uint64_t client(unsigned i)
{
    return 0xc0000200ull << 32 | (uint64_t)(10000 + i) << 16 | 3306;
}

static void add(uint64_t number)
{
    const struct segment_ends ends =
        listing_read_client(&(struct ip_address){.family = AF_INET}, (const uint8_t *)&number);

    listing_add(&listing, &ends);
}

static void list(unsigned first, unsigned end)
{
    listing_begin(&listing);
    for (unsigned i = end; i-- > first;) /* the kernel's order is any */
        add(client(i));
    listing_end(&listing);
}

static void test_the_other_side_has_the_list(void)
{
    listing_forget(&listing);
    list(0, 1000);
    take_in(false, UINT32_MAX);
    CU_ASSERT_EQUAL(known_count(), 1000);
    list(0, 1000);
    CU_ASSERT_EQUAL(take_in(false, UINT32_MAX), 0);
    list(1, 1001);
    CU_ASSERT_EQUAL(take_in(false, UINT32_MAX), 1);
    CU_ASSERT(known_count() == 1000 && is_known(client(1000)) && !is_known(client(0)));
    list(0, 0);
    take_in(false, UINT32_MAX);
    CU_ASSERT_EQUAL(known_count(), 0);
}

static void test_a_lost_packet_is_made_good(void)
{
    list(0, 1000);
    while (listing_next(&listing, false, (uint8_t[ROOM]){0}, ROOM) > 0)
        ;
    CU_ASSERT_EQUAL(known_count(), 0);
    for (int i = 0; i < 10; i++)
        take_in(true, 1);
    CU_ASSERT_EQUAL(known_count(), 1000);
}

static void test_as_many_as_there_may_be(void)
{
    listing_forget(&listing);
    listing_begin(&listing);
    for (unsigned i = 0; i < LISTING_CLIENTS_MAX + 10; i++)
        add((uint64_t)i << 32 | 0x12340cea);
    listing_end(&listing);
    take_in(false, UINT32_MAX);
    CU_ASSERT(known_count() > LISTING_CLIENTS_MAX - LISTING_CLIENTS_MAX / 100);
}

static void test_as_many_of_ipv6(void)
{
    static uint8_t packet[ROOM];
    const struct ip_address vip = {{0x20, 0x01, 0x0d, 0xb8, [15] = 0x10}, AF_INET6};
    struct segment_ends ends = {vip, vip, 3306, 40000};
    size_t size, count = 0;

    listing.family = AF_INET6;
    listing_forget(&listing);
    listing_begin(&listing);
    for (uint32_t i = 0; i < LISTING_CLIENTS_MAX; i++) {
        memcpy(ends.to.bytes + 8, &i, sizeof i);
        listing_add(&listing, &ends);
    }
    listing_end(&listing);
    while ((size = listing_next(&listing, false, packet, sizeof packet)) > 0) {
        Mha__VipClients *clients = mha__vip_clients__unpack(NULL, size, packet);

        CU_ASSERT_PTR_NOT_NULL_FATAL(clients);
        for (size_t i = 0; i < clients->n_parts; i++) {
            ends = listing_read_client(&vip, clients->parts[i]->clients6.data);
            CU_ASSERT(ends.from_port == 3306 && ends.to_port == 40000 &&
                      ip_address_in_network(&ends.to, &vip, 64));
            count += clients->parts[i]->clients6.len / LISTING_CLIENT_BYTES;
        }
        mha__vip_clients__free_unpacked(clients, NULL);
    }
    CU_ASSERT(count > LISTING_CLIENTS_MAX - LISTING_CLIENTS_MAX / 100 && count <= LISTING_CLIENTS_MAX);
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("lists of clients", NULL, NULL);
    CU_add_test(suite, "the other side has the list", test_the_other_side_has_the_list);
    CU_add_test(suite, "a lost packet is made good", test_a_lost_packet_is_made_good);
    CU_add_test(suite, "as many as there may be", test_as_many_as_there_may_be);
    CU_add_test(suite, "as many of IPv6", test_as_many_of_ipv6);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
