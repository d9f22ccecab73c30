#include "vipd/segment.h"

#include <netinet/ip.h>
#include <netinet/tcp.h>
#include <string.h>

#define TTL 64

/* The sum of RFC 1071, over an even number of bytes. */
static uint32_t add_words(uint32_t sum, const void *data, size_t size)
{
    const uint8_t *bytes = data;

    for (size_t i = 0; i < size; i += 2)
        sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
    return sum;
}

static uint16_t finish_sum(uint32_t sum)
{
    while (sum >> 16)
        sum = (sum & 0xffff) + (sum >> 16);
    return htons((uint16_t)~sum);
}

static void write_segment(const struct segment_ends *ends, const struct tcphdr *flags,
                          uint8_t out[SEGMENT_BYTES])
{
    struct iphdr ip = {.version = 4,
                       .ihl = sizeof ip / 4,
                       .tot_len = htons(SEGMENT_BYTES),
                       .frag_off = htons(IP_DF),
                       .ttl = TTL,
                       .protocol = IPPROTO_TCP,
                       .saddr = ends->from.s_addr,
                       .daddr = ends->to.s_addr};
    struct tcphdr tcp = *flags;
    uint32_t sum = IPPROTO_TCP + sizeof tcp;

    tcp.source = htons(ends->from_port);
    tcp.dest = htons(ends->to_port);
    tcp.doff = sizeof tcp / 4;
    sum = add_words(sum, &ip.saddr, 2 * sizeof ip.saddr);
    tcp.check = finish_sum(add_words(sum, &tcp, sizeof tcp));
    ip.check = finish_sum(add_words(0, &ip, sizeof ip));
    memcpy(out, &ip, sizeof ip);
    memcpy(out + sizeof ip, &tcp, sizeof tcp);
}

bool segment_refuse(const uint8_t *packet, size_t size, uint8_t out[SEGMENT_BYTES])
{
    struct tcphdr tcp, answer = {.rst = 1};
    struct iphdr ip;
    size_t header, length;

    if (size < sizeof ip)
        return false;
    memcpy(&ip, packet, sizeof ip);
    header = (size_t)ip.ihl * 4;
    length = ntohs(ip.tot_len);
    if (ip.version != 4 || ip.protocol != IPPROTO_TCP || header < sizeof ip || size < header + sizeof tcp ||
        length < header + sizeof tcp || (ntohs(ip.frag_off) & (IP_MF | IP_OFFMASK)))
        return false;
    memcpy(&tcp, packet + header, sizeof tcp);
    if (tcp.rst || (size_t)tcp.doff * 4 < sizeof tcp || length < header + (size_t)tcp.doff * 4)
        return false;
    if (tcp.ack) {
        answer.seq = tcp.ack_seq;
    } else {
        uint32_t data = (uint32_t)(length - header - (size_t)tcp.doff * 4);
        answer.ack = 1;
        answer.ack_seq = htonl(ntohl(tcp.seq) + data + tcp.syn + tcp.fin);
    }
    write_segment(&(struct segment_ends){.from.s_addr = ip.daddr,
                                         .to.s_addr = ip.saddr,
                                         .from_port = ntohs(tcp.dest),
                                         .to_port = ntohs(tcp.source)},
                  &answer, out);
    return true;
}

void segment_tickle(const struct segment_ends *ends, enum tickle kind, uint8_t out[SEGMENT_BYTES])
{
    const struct tcphdr flags = {.ack = 1, .syn = kind == TICKLE_SYN_ACK};

    write_segment(ends, &flags, out);
}
