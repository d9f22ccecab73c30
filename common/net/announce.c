#include "common/net/announce.h"

#include <errno.h>
#include <linux/filter.h>
#include <linux/if_arp.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <netinet/icmp6.h>
#include <netinet/ip6.h>
#include <string.h>
#include <sys/ioctl.h>

#include "common/base/io.h"
#include "common/base/ip_checksum.h"

#define PACKETS_AT_ONCE 64
#define INTERFACES_MAX 64
#define NDP_HOPS 255 /* with fewer it has passed a router, and does not count */

/* RFC 826 for IPv4 over Ethernet. */
struct arp_packet {
    uint16_t hardware, protocol;
    uint8_t hardware_size, protocol_size;
    uint16_t operation;
    uint8_t sender_mac[MAC_BYTES], sender[4], target_mac[MAC_BYTES], target[4];
};

/* RFC 4861 4.3 and 4.4. A probe ends before the option. */
struct ndp_packet {
    struct ip6_hdr ip;
    struct icmp6_hdr icmp;
    uint8_t target[16];
    uint8_t option, option_size, mac[MAC_BYTES];
};

static bool is_v6(const struct announce *announce)
{
    return announce->address.family == AF_INET6;
}

/* Three instructions. A load beyond the end of a short packet drops it too. */
#define REQUIRE(width, offset, value)                                                               \
    BPF_STMT(BPF_LD | (width) | BPF_ABS, offset), BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0), \
        BPF_STMT(BPF_RET | BPF_K, 0)

/* The filter is all the parsing there is: what passes claims the address. */
static int attach_filter(const struct announce *announce)
{
    struct sock_filter arp[] = {
        REQUIRE(BPF_W, offsetof(struct arp_packet, sender), ip_address_word(&announce->address, 0)),
        REQUIRE(BPF_W, offsetof(struct arp_packet, hardware), ARPHRD_ETHER << 16 | ETH_P_IP),
        BPF_STMT(BPF_RET | BPF_K, sizeof(struct arp_packet)),
    };
    struct sock_filter ndp[] = {
        REQUIRE(BPF_H, offsetof(struct ndp_packet, ip.ip6_nxt), IPPROTO_ICMPV6 << 8 | NDP_HOPS),
        REQUIRE(BPF_H, offsetof(struct ndp_packet, icmp), ND_NEIGHBOR_ADVERT << 8),
        REQUIRE(BPF_W, offsetof(struct ndp_packet, target), ip_address_word(&announce->address, 0)),
        REQUIRE(BPF_W, offsetof(struct ndp_packet, target) + 4, ip_address_word(&announce->address, 1)),
        REQUIRE(BPF_W, offsetof(struct ndp_packet, target) + 8, ip_address_word(&announce->address, 2)),
        REQUIRE(BPF_W, offsetof(struct ndp_packet, target) + 12, ip_address_word(&announce->address, 3)),
        BPF_STMT(BPF_RET | BPF_K, sizeof(struct arp_packet)),
    };
    struct sock_fprog program = {.len = (is_v6(announce) ? sizeof ndp : sizeof arp) / sizeof arp[0],
                                 .filter = is_v6(announce) ? ndp : arp};

    return setsockopt(announce->fd, SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program);
}

enum error_code announce_open(struct announce *announce, struct ip_address address, struct error *err)
{
    *announce = (struct announce){.address = address, .group = -1};
    if (is_v6(announce)) /* a host without IPv6 has no such socket, and says so when the address is added */
        announce->group = socket(AF_INET6, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    /* Protocol 0: nothing is received before the filter is in place and the socket is bound. */
    announce->fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (announce->fd >= 0 && attach_filter(announce) == 0)
        return ERR_OK;
    error_set(err, ERR_IO, "no packet socket for %s: %s; start vipd as root or with CAP_NET_RAW",
              is_v6(announce) ? "neighbour discovery" : "ARP", strerror(errno));
    announce_close(announce);
    return ERR_IO;
}

void announce_close(struct announce *announce)
{
    io_close(&announce->fd);
    io_close(&announce->group);
}

/* RFC 4291 2.7.1. */
static struct in6_addr solicited_node(const struct announce *announce)
{
    struct in6_addr group = {.s6_addr = {0xff, 0x02, [11] = 0x01, 0xff}};

    memcpy(group.s6_addr + 13, announce->address.bytes + 13, 3);
    return group;
}

/* Best effort: the kernel joins with the address at the latest. */
static void change_group(const struct announce *announce, int how)
{
    const struct ipv6_mreq request = {solicited_node(announce), (unsigned)announce->index};

    if (announce->group >= 0 && announce->index)
        setsockopt(announce->group, IPPROTO_IPV6, how, &request, sizeof request);
}

int announce_bind(struct announce *announce, int index, const uint8_t *mac)
{
    const struct sockaddr_ll where = {.sll_family = AF_PACKET,
                                      .sll_protocol = htons(is_v6(announce) ? ETH_P_IPV6 : ETH_P_ARP),
                                      .sll_ifindex = index};

    if (mac)
        memcpy(announce->mac, mac, sizeof announce->mac);
    if (mac && announce->index == index)
        return 0;
    change_group(announce, IPV6_LEAVE_GROUP);
    announce->index = 0;
    if (!mac)
        return 0;
    if (bind(announce->fd, (const struct sockaddr *)&where, sizeof where) < 0)
        return errno;
    announce->index = index;
    change_group(announce, IPV6_JOIN_GROUP);
    return 0;
}

static int send_to_mac(const struct announce *announce, const uint8_t mac[MAC_BYTES], const void *data,
                       size_t size)
{
    struct sockaddr_ll to = {.sll_family = AF_PACKET,
                             .sll_protocol = htons(is_v6(announce) ? ETH_P_IPV6 : ETH_P_ARP),
                             .sll_ifindex = announce->index,
                             .sll_halen = MAC_BYTES};

    if (!announce->index)
        return ENODEV;
    memcpy(to.sll_addr, mac, MAC_BYTES);
    return sendto(announce->fd, data, size, MSG_DONTWAIT, (struct sockaddr *)&to, sizeof to) < 0 ? errno : 0;
}

/* `target_mac` is zero in a request, where it is unknown by definition. */
static int send_arp(const struct announce *announce, uint16_t operation, bool probe)
{
    static const uint8_t everyone[MAC_BYTES] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
    struct arp_packet arp = {.hardware = htons(ARPHRD_ETHER),
                             .protocol = htons(ETH_P_IP),
                             .hardware_size = MAC_BYTES,
                             .protocol_size = sizeof arp.sender,
                             .operation = htons(operation)};

    memcpy(arp.sender_mac, announce->mac, MAC_BYTES);
    memcpy(arp.target, announce->address.bytes, sizeof arp.target);
    if (!probe)
        memcpy(arp.sender, announce->address.bytes, sizeof arp.sender);
    if (operation == ARPOP_REPLY)
        memcpy(arp.target_mac, everyone, MAC_BYTES);
    return send_to_mac(announce, everyone, &arp, sizeof arp);
}

static int send_ndp(const struct announce *announce, bool probe)
{
    struct ndp_packet ndp = {.option = ND_OPT_TARGET_LINKADDR, .option_size = 1};
    const size_t size = probe ? offsetof(struct ndp_packet, option) : sizeof ndp;
    const uint16_t payload = (uint16_t)(size - sizeof ndp.ip);
    uint8_t group_mac[MAC_BYTES] = {0x33, 0x33}; /* RFC 2464 7 */

    ndp.ip.ip6_flow = htonl(6u << 28);
    ndp.ip.ip6_plen = htons(payload);
    ndp.ip.ip6_nxt = IPPROTO_ICMPV6;
    ndp.ip.ip6_hlim = NDP_HOPS;
    ndp.ip.ip6_dst = probe ? solicited_node(announce) : (struct in6_addr){.s6_addr = {0xff, 0x02, [15] = 1}};
    ndp.icmp.icmp6_type = probe ? ND_NEIGHBOR_SOLICIT : ND_NEIGHBOR_ADVERT;
    if (!probe) {
        memcpy(&ndp.ip.ip6_src, announce->address.bytes, sizeof ndp.ip.ip6_src);
        ndp.icmp.icmp6_data32[0] = ND_NA_FLAG_OVERRIDE;
    }
    memcpy(ndp.target, announce->address.bytes, sizeof ndp.target);
    memcpy(ndp.mac, announce->mac, MAC_BYTES);
    /* The two addresses of the pseudo-header stand right before the message. */
    ndp.icmp.icmp6_cksum = ip_checksum_finish(
        ip_checksum_add(payload + IPPROTO_ICMPV6, (const uint8_t *)&ndp + offsetof(struct ip6_hdr, ip6_src),
                        2 * sizeof(struct in6_addr) + payload));
    memcpy(group_mac + 2, ndp.ip.ip6_dst.s6_addr + 12, 4);
    return send_to_mac(announce, group_mac, &ndp, size);
}

int announce_send(struct announce *announce)
{
    int problem = is_v6(announce) ? send_ndp(announce, false) : send_arp(announce, ARPOP_REQUEST, false);
    int problem_reply = is_v6(announce) ? 0 : send_arp(announce, ARPOP_REPLY, false);

    return problem ? problem : problem_reply;
}

int announce_probe(struct announce *announce)
{
    return is_v6(announce) ? send_ndp(announce, true) : send_arp(announce, ARPOP_REQUEST, true);
}

/* Linux asks its neighbours by any interface of theirs, with any address of its own (ip-sysctl,
 * arp_announce): where two of this host's are on one network, that is no other host. netdevice(7); interfaces
 * without an IPv4 address do not speak ARP. An IPv6 address is advertised by its own interface alone. */
static bool is_of_this_host(const struct announce *announce, const uint8_t mac[MAC_BYTES])
{
    struct ifreq interfaces[INTERFACES_MAX];
    struct ifconf list = {.ifc_len = sizeof interfaces, .ifc_req = interfaces};

    if (memcmp(mac, announce->mac, MAC_BYTES) == 0)
        return true;
    if (is_v6(announce) || ioctl(announce->fd, SIOCGIFCONF, &list) < 0)
        return false;
    for (unsigned i = 0; i < (unsigned)list.ifc_len / sizeof interfaces[0]; i++)
        if (ioctl(announce->fd, SIOCGIFHWADDR, &interfaces[i]) == 0 &&
            memcmp(interfaces[i].ifr_hwaddr.sa_data, mac, MAC_BYTES) == 0)
            return true;
    return false;
}

bool announce_hear(struct announce *announce, uint8_t mac[MAC_BYTES])
{
    bool heard = false;

    for (int i = 0; i < PACKETS_AT_ONCE; i++) {
        struct arp_packet arp; /* of an advertisement only the frame's sender is wanted */
        struct sockaddr_ll from;
        socklen_t from_size = sizeof from;
        ssize_t size =
            recvfrom(announce->fd, &arp, sizeof arp, MSG_DONTWAIT, (struct sockaddr *)&from, &from_size);
        const uint8_t *sender = is_v6(announce) ? from.sll_addr : arp.sender_mac;

        if (size < 0)
            break; /* no more; or the link went down, and netlink tells of that */
        if (size == sizeof arp && announce->index && from.sll_ifindex == announce->index &&
            !is_of_this_host(announce, sender)) {
            memcpy(mac, sender, MAC_BYTES);
            heard = true;
        }
    }
    return heard;
}
