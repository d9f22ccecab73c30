/* The segments that vipd sends: as RFC 9293 has them, with sums that a receiver accepts. */
#include <CUnit/Basic.h>
#include <arpa/inet.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>

#include "vipd/unprivileged/segment.h"

#define V4_BYTES 40

struct packet {
    struct iphdr ip;
    struct tcphdr tcp;
    uint8_t data[16];
};

static struct packet client_sends(struct tcphdr flags, size_t data)
{
    struct packet packet = {.ip = {.version = 4,
                                   .ihl = 5,
                                   .protocol = IPPROTO_TCP,
                                   .saddr = htonl(0xc0000214),
                                   .daddr = htonl(0xc000020a)},
                            .tcp = flags};

    packet.ip.tot_len = htons((uint16_t)(sizeof packet.ip + sizeof packet.tcp + data));
    packet.tcp.source = htons(40000);
    packet.tcp.dest = htons(3306);
    packet.tcp.doff = 5;
    return packet;
}

/* 0xffff: the sum fits (RFC 1071). */
static uint16_t sum(uint32_t start, const void *data, size_t size)
{
    const uint8_t *bytes = data;

    for (size_t i = 0; i < size; i += 2)
        start += (uint32_t)(bytes[i] * 256 + bytes[i + 1]);
    while (start > 0xffff)
        start = start / 65536 + start % 65536;
    return (uint16_t)start;
}

static struct packet checked(const uint8_t bytes[SEGMENT_BYTES])
{
    struct packet packet = {0};

    memcpy(&packet, bytes, V4_BYTES);
    CU_ASSERT_EQUAL(sum(0, &packet.ip, sizeof packet.ip), 0xffff);
    CU_ASSERT_EQUAL(
        sum(IPPROTO_TCP + sizeof packet.tcp + sum(0, &packet.ip.saddr, 8), &packet.tcp, sizeof packet.tcp),
        0xffff);
    CU_ASSERT_EQUAL(ntohs(packet.ip.tot_len), V4_BYTES);
    return packet;
}

static void test_a_new_connection_is_refused(void)
{
    struct packet syn = client_sends((struct tcphdr){.syn = 1, .seq = htonl(0xffffffff)}, 0), answer;
    uint8_t out[SEGMENT_BYTES];

    CU_ASSERT_TRUE_FATAL(segment_refuse((const uint8_t *)&syn, sizeof syn, out));
    answer = checked(out);
    CU_ASSERT(answer.tcp.rst && answer.tcp.ack && answer.tcp.seq == 0 && answer.tcp.ack_seq == 0);
    CU_ASSERT(answer.ip.saddr == syn.ip.daddr && answer.ip.daddr == syn.ip.saddr);
    CU_ASSERT(answer.tcp.source == syn.tcp.dest && answer.tcp.dest == syn.tcp.source);
}

static void test_an_old_one_is_reset(void)
{
    struct packet data = client_sends((struct tcphdr){.ack = 1, .seq = htonl(7), .ack_seq = htonl(99)}, 10),
                  answer;
    uint8_t out[SEGMENT_BYTES];

    CU_ASSERT_TRUE_FATAL(segment_refuse((const uint8_t *)&data, sizeof data, out));
    answer = checked(out);
    CU_ASSERT(answer.tcp.rst && !answer.tcp.ack && answer.tcp.seq == htonl(99));
    /* a client that is fenced off without an ACK: all that it sent is counted */
    data = client_sends((struct tcphdr){.fin = 1, .seq = htonl(7)}, 10);
    CU_ASSERT_TRUE_FATAL(segment_refuse((const uint8_t *)&data, sizeof data, out));
    answer = checked(out);
    CU_ASSERT(answer.tcp.rst && answer.tcp.ack && answer.tcp.ack_seq == htonl(18));
}

static void test_what_is_not_answered(void)
{
    struct packet packet = client_sends((struct tcphdr){.rst = 1}, 0);
    uint8_t out[SEGMENT_BYTES];

    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
    packet = client_sends((struct tcphdr){.syn = 1}, 0);
    for (size_t size = 0; size < V4_BYTES; size++)
        CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, size, out));
    packet.ip.frag_off = htons(1);
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
    packet = client_sends((struct tcphdr){.syn = 1}, 0);
    packet.tcp.doff = 4;
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
    packet.tcp.doff = 15; /* longer than the packet says that it is */
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
    packet = client_sends((struct tcphdr){.syn = 1}, 0);
    packet.ip.ihl = 4;
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
    packet.ip.ihl = 15;
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&packet, sizeof packet, out));
}

static void test_a_tickle_fits_no_connection(void)
{
    const struct segment_ends ends = {{{192, 0, 2, 10}, AF_INET}, {{192, 0, 2, 20}, AF_INET}, 3306, 40000};
    uint8_t out[SEGMENT_BYTES];
    struct packet tickle;

    segment_tickle(&ends, TICKLE_SYN_ACK, out);
    tickle = checked(out);
    CU_ASSERT(tickle.tcp.ack && tickle.tcp.syn && !tickle.tcp.rst && !tickle.tcp.fin);
    segment_tickle(&ends, TICKLE_ACK, out);
    tickle = checked(out);
    CU_ASSERT(tickle.tcp.ack && !tickle.tcp.syn && !tickle.tcp.rst && !tickle.tcp.fin);
    CU_ASSERT(tickle.tcp.source == htons(3306) && tickle.tcp.dest == htons(40000));
}

static void test_ipv6_is_refused_alike(void)
{
    struct {
        struct ip6_hdr ip;
        struct tcphdr tcp;
    } syn = {.tcp = {.source = htons(40000), .dest = htons(3306), .seq = htonl(7), .doff = 5, .syn = 1}},
      answer;
    uint8_t out[SEGMENT_BYTES];

    syn.ip.ip6_flow = htonl(6u << 28);
    syn.ip.ip6_plen = htons(sizeof syn.tcp);
    syn.ip.ip6_nxt = IPPROTO_TCP;
    inet_pton(AF_INET6, "2001:db8::20", &syn.ip.ip6_src);
    inet_pton(AF_INET6, "2001:db8::10", &syn.ip.ip6_dst);
    CU_ASSERT_EQUAL_FATAL(segment_refuse((const uint8_t *)&syn, sizeof syn, out), sizeof answer);
    memcpy(&answer, out, sizeof answer);
    CU_ASSERT(answer.tcp.rst && answer.tcp.ack_seq == htonl(8) && answer.tcp.dest == syn.tcp.source);
    CU_ASSERT(memcmp(&answer.ip.ip6_dst, &syn.ip.ip6_src, 16) == 0);
    CU_ASSERT_EQUAL(sum(IPPROTO_TCP + sizeof answer.tcp, out + 8, sizeof answer - 8), 0xffff);
    for (size_t size = 0; size < sizeof syn; size++)
        CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&syn, size, out));
    syn.ip.ip6_nxt = IPPROTO_FRAGMENT;
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&syn, sizeof syn, out));
    syn.ip.ip6_nxt = IPPROTO_TCP;
    inet_pton(AF_INET6, "::ffff:192.0.2.20", &syn.ip.ip6_src);
    CU_ASSERT_FALSE(segment_refuse((const uint8_t *)&syn, sizeof syn, out));
}

int main(void)
{
    CU_pSuite suite;
    unsigned failures;

    CU_initialize_registry();
    suite = CU_add_suite("segments", NULL, NULL);
    CU_add_test(suite, "a new connection is refused", test_a_new_connection_is_refused);
    CU_add_test(suite, "an old one is reset", test_an_old_one_is_reset);
    CU_add_test(suite, "what is not answered", test_what_is_not_answered);
    CU_add_test(suite, "a tickle fits no connection", test_a_tickle_fits_no_connection);
    CU_add_test(suite, "IPv6 is refused alike", test_ipv6_is_refused_alike);
    CU_basic_set_mode(CU_BRM_NORMAL);
    CU_basic_run_tests();
    failures = CU_get_number_of_failures();
    CU_cleanup_registry();
    return failures != 0;
}
