#include "vipd/unprivileged/segment.h"

#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/tcp.h>
#include <string.h>

#include "common/base/ip_checksum.h"

#define TTL 64

struct segment {
    struct segment_ends ends;
    struct tcphdr tcp;
    size_t data_bytes;
};

static size_t write_v4(const struct segment_ends *ends, uint8_t *out)
{
    struct iphdr ip = {.version = 4,
                       .ihl = sizeof ip / 4,
                       .tot_len = htons(sizeof ip + sizeof(struct tcphdr)),
                       .frag_off = htons(IP_DF),
                       .ttl = TTL,
                       .protocol = IPPROTO_TCP};

    memcpy(&ip.saddr, ends->from.bytes, sizeof ip.saddr);
    memcpy(&ip.daddr, ends->to.bytes, sizeof ip.daddr);
    ip.check = ip_checksum_finish(ip_checksum_add(0, &ip, sizeof ip));
    memcpy(out, &ip, sizeof ip);
    return sizeof ip;
}

static size_t write_v6(const struct segment_ends *ends, uint8_t *out)
{
    struct ip6_hdr ip = {.ip6_flow = htonl(6u << 28),
                         .ip6_plen = htons(sizeof(struct tcphdr)),
                         .ip6_nxt = IPPROTO_TCP,
                         .ip6_hlim = TTL};

    memcpy(&ip.ip6_src, ends->from.bytes, sizeof ip.ip6_src);
    memcpy(&ip.ip6_dst, ends->to.bytes, sizeof ip.ip6_dst);
    memcpy(out, &ip, sizeof ip);
    return sizeof ip;
}

static size_t write_segment(const struct segment_ends *ends, const struct tcphdr *flags,
                            uint8_t out[SEGMENT_BYTES])
{
    size_t header = ends->from.family == AF_INET6 ? write_v6(ends, out) : write_v4(ends, out);
    size_t addresses = 2 * (size_t)ip_address_size(&ends->from); /* they end either header */
    struct tcphdr tcp = *flags;
    uint32_t sum = ip_checksum_add(IPPROTO_TCP + sizeof tcp, out + header - addresses, addresses);

    tcp.source = htons(ends->from_port);
    tcp.dest = htons(ends->to_port);
    tcp.doff = sizeof tcp / 4;
    tcp.check = ip_checksum_finish(ip_checksum_add(sum, &tcp, sizeof tcp));
    memcpy(out + header, &tcp, sizeof tcp);
    return header + sizeof tcp;
}

/* The size of the IP header, and in `length` that of the whole packet; 0: no TCP header follows. */
static size_t read_ip(const uint8_t *packet, size_t size, struct segment_ends *ends, size_t *length)
{
    struct ip6_hdr v6;
    struct iphdr v4;

    if (size >= sizeof v6 && packet[0] >> 4 == 6) {
        memcpy(&v6, packet, sizeof v6);
        ends->from = ip_address_from_bytes(AF_INET6, &v6.ip6_src);
        ends->to = ip_address_from_bytes(AF_INET6, &v6.ip6_dst);
        *length = sizeof v6 + ntohs(v6.ip6_plen);
        /* Mapped addresses have no business on the wire. */
        return v6.ip6_nxt == IPPROTO_TCP && ends->from.family == AF_INET6 && ends->to.family == AF_INET6
                   ? sizeof v6
                   : 0;
    }
    if (size < sizeof v4)
        return 0;
    memcpy(&v4, packet, sizeof v4);
    ends->from = ip_address_from_bytes(AF_INET, &v4.saddr);
    ends->to = ip_address_from_bytes(AF_INET, &v4.daddr);
    *length = ntohs(v4.tot_len);
    if (v4.version != 4 || v4.protocol != IPPROTO_TCP || v4.ihl < sizeof v4 / 4 ||
        (ntohs(v4.frag_off) & (IP_MF | IP_OFFMASK)))
        return 0;
    return (size_t)v4.ihl * 4;
}

static bool read_segment(const uint8_t *packet, size_t size, struct segment *out)
{
    size_t length = 0, header = read_ip(packet, size, &out->ends, &length), tcp_header;

    if (header == 0 || size < header + sizeof out->tcp)
        return false;
    memcpy(&out->tcp, packet + header, sizeof out->tcp);
    tcp_header = (size_t)out->tcp.doff * 4;
    if (tcp_header < sizeof out->tcp || length < header + tcp_header)
        return false;
    out->ends.from_port = ntohs(out->tcp.source);
    out->ends.to_port = ntohs(out->tcp.dest);
    out->data_bytes = length - header - tcp_header;
    return true;
}

bool segment_read_ends(const uint8_t *packet, size_t size, struct segment_ends *out)
{
    struct segment segment;

    if (!read_segment(packet, size, &segment))
        return false;
    *out = segment.ends;
    return true;
}

size_t segment_refuse(const uint8_t *packet, size_t size, uint8_t out[SEGMENT_BYTES])
{
    struct tcphdr answer = {.rst = 1};
    struct segment got;

    if (!read_segment(packet, size, &got) || got.tcp.rst)
        return 0;
    if (got.tcp.ack) {
        answer.seq = got.tcp.ack_seq;
    } else {
        answer.ack = 1;
        answer.ack_seq = htonl(ntohl(got.tcp.seq) + (uint32_t)got.data_bytes + got.tcp.syn + got.tcp.fin);
    }
    return write_segment(
        &(struct segment_ends){got.ends.to, got.ends.from, got.ends.to_port, got.ends.from_port}, &answer,
        out);
}

size_t segment_tickle(const struct segment_ends *ends, enum tickle kind, uint8_t out[SEGMENT_BYTES])
{
    const struct tcphdr flags = {.ack = 1, .syn = kind == TICKLE_SYN_ACK};

    return write_segment(ends, &flags, out);
}
