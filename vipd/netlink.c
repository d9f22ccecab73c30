#include "vipd/netlink.h"

#include <errno.h>
#include <linux/if_arp.h>
#include <linux/ipv6.h>
#include <linux/rtnetlink.h>
#include <netlink/attr.h>
#include <netlink/msg.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>

#include "common/base/io.h"

#define EVENT_BUFFER_BYTES 32768 /* the kernel's largest dump packet */
#define LOOPBACK 1               /* the index of "lo" in each network namespace */
/* The longest election time; a lease by DHCP has more, and is renewed by half. */
#define NETLINK_LEASED_S 60u
#define SAME_ADDRESS_MAX 16 /* prefix lengths under which one address may have to be removed */
/* Events that are read before the clock is looked at again. */
#define EVENT_PACKETS_AT_ONCE 64
#define ADDRESS_PROTOCOL 11 /* IFA_PROTO, which older headers lack */
#define ROUTE_METRIC 65535  /* behind whatever the host has */
#define ROUTE_LONGER_S 2    /* the kernel may be a second late with the address */

/* Single-threaded, and nothing is kept from one packet to the next. */
static char packet[EVENT_BUFFER_BYTES] __attribute__((aligned(8)));

static bool kernel_keeps_marks(void)
{
    struct utsname kernel;
    unsigned major, minor;

    return uname(&kernel) == 0 && sscanf(kernel.release, "%u.%u", &major, &minor) == 2 &&
           (major > 5 || (major == 5 && minor >= 18));
}

/* -1 with errno. */
static int open_socket(uint32_t groups, uint32_t *port)
{
    struct sockaddr_nl own = {.nl_family = AF_NETLINK, .nl_groups = groups};
    socklen_t size = sizeof own;
    int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);

    if (fd >= 0 &&
        (bind(fd, (struct sockaddr *)&own, size) < 0 || getsockname(fd, (struct sockaddr *)&own, &size) < 0))
        io_close(&fd);
    *port = own.nl_pid;
    return fd;
}

enum error_code netlink_open(struct netlink *netlink, struct error *err)
{
    *netlink = (struct netlink){.keeps_marks = kernel_keeps_marks(), .message = nlmsg_alloc()};
    netlink->events = open_socket(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR, &netlink->port);
    netlink->requests = open_socket(0, &netlink->port);
    if (netlink->requests >= 0 && netlink->events >= 0 && netlink->message)
        return ERR_OK;
    error_set(err, ERR_IO,
              "no route netlink socket: %s; vipd needs Linux with CONFIG_NET and AF_NETLINK "
              "allowed by its unit",
              strerror(errno));
    netlink_close(netlink);
    return ERR_IO;
}

void netlink_close(struct netlink *netlink)
{
    io_close(&netlink->requests);
    io_close(&netlink->events);
    nlmsg_free(netlink->message);
    netlink->message = NULL;
}

static struct nlattr *find_inside(const struct nlattr *outer, int type)
{
    return outer ? nla_find(nla_data(outer), nla_len(outer), type) : NULL;
}

/* The value of an attribute that has `size` bytes, or any number for 0; else NULL. `fixed`: what precedes the
 * attributes. */
static const void *find_attribute(struct nlmsghdr *header, int fixed, int type, int size)
{
    const struct nlattr *found = nlmsg_find_attr(header, fixed, type);

    return found && (size == 0 || nla_len(found) == size) ? nla_data(found) : NULL;
}

static void report_link(struct nlmsghdr *header, const struct netlink_callbacks *callbacks)
{
    const struct ifinfomsg *info = nlmsg_data(header);
    const char *name = find_attribute(header, sizeof *info, IFLA_IFNAME, 0);
    const uint8_t *mac = find_attribute(header, sizeof *info, IFLA_ADDRESS, MAC_BYTES);
    const uint32_t *event = find_attribute(header, sizeof *info, IFLA_EVENT, sizeof *event);
    const struct nlattr *v6 = find_inside(
        find_inside(nlmsg_find_attr(header, sizeof *info, IFLA_AF_SPEC), AF_INET6), IFLA_INET6_CONF);
    struct netlink_link link = {0};

    if (!name || info->ifi_family != AF_UNSPEC || !callbacks->link)
        return; /* AF_BRIDGE tells of ports, not of links */
    snprintf(link.name, sizeof link.name, "%s", name);
    link.index = info->ifi_index;
    link.there = header->nlmsg_type == RTM_NEWLINK;
    link.up = (info->ifi_flags & IFF_UP) && (info->ifi_flags & IFF_LOWER_UP);
    link.moved = event && (*event == IFLA_EVENT_BONDING_FAILOVER || *event == IFLA_EVENT_NOTIFY_PEERS);
    link.ipv6_errno = !v6 ? EINVAL : ((const int32_t *)nla_data(v6))[DEVCONF_DISABLE_IPV6] ? EACCES : 0;
    link.ethernet = info->ifi_type == ARPHRD_ETHER && !(info->ifi_flags & IFF_NOARP) && mac;
    if (link.ethernet)
        memcpy(link.mac, mac, sizeof link.mac);
    callbacks->link(callbacks->context, &link);
}

/* Every release has marked what it leases. Without marks a short lifetime tells: a host's own address has
 * none, or a longer one from DHCP. Only an IPv4 address that was leased for a pause looks like that, and goes
 * by itself; an IPv6 address shows by its flags too. */
static bool is_leased(const struct netlink *netlink, struct nlmsghdr *header)
{
    const struct ifaddrmsg *info = nlmsg_data(header);
    const uint8_t *mark = find_attribute(header, sizeof *info, ADDRESS_PROTOCOL, 1);
    const struct ifa_cacheinfo *lifetime =
        find_attribute(header, sizeof *info, IFA_CACHEINFO, sizeof *lifetime);

    if (!lifetime || lifetime->ifa_valid == UINT32_MAX)
        return false; /* some kernels keep the mark when the lifetime is changed by hand */
    if (mark || netlink->keeps_marks)
        return mark && *mark == NETLINK_PROTOCOL_MARK;
    if (info->ifa_family == AF_INET6)
        return (info->ifa_flags & IFA_F_NODAD) && lifetime->ifa_prefered == 0;
    return lifetime->ifa_valid <= NETLINK_LEASED_S;
}

static void report_address(const struct netlink *netlink, struct nlmsghdr *header,
                           const struct netlink_callbacks *callbacks)
{
    const struct ifaddrmsg *info = nlmsg_data(header);
    const bool v6 = info->ifa_family == AF_INET6;
    const void *local = find_attribute(header, sizeof *info, IFA_LOCAL, v6 ? 16 : 4);

    if (!local && v6) /* it has IFA_LOCAL only with a peer */
        local = find_attribute(header, sizeof *info, IFA_ADDRESS, 16);
    if (!local || (!v6 && info->ifa_family != AF_INET))
        return;
    callbacks->address(callbacks->context,
                       &(struct netlink_ip){.index = (int)info->ifa_index,
                                            .address = ip_address_from_bytes(info->ifa_family, local),
                                            .prefix_length = info->ifa_prefixlen,
                                            .there = header->nlmsg_type == RTM_NEWADDR,
                                            .leased = is_leased(netlink, header),
                                            .secondary = !v6 && (info->ifa_flags & IFA_F_SECONDARY),
                                            .loopback = info->ifa_scope == RT_SCOPE_HOST ||
                                                        info->ifa_index == LOOPBACK ||
                                                        (v6 && info->ifa_scope == RT_SCOPE_LINK)});
}

static void report_message(const struct netlink *netlink, struct nlmsghdr *header,
                           const struct netlink_callbacks *callbacks)
{
    if (header->nlmsg_type == RTM_NEWLINK || header->nlmsg_type == RTM_DELLINK)
        report_link(header, callbacks);
    else if (header->nlmsg_type == RTM_NEWADDR || header->nlmsg_type == RTM_DELADDR)
        report_address(netlink, header, callbacks);
}

/* One packet from the kernel (nobody else is listened to) into `packet`. Its length, or -errno. */
static int receive_packet(int fd)
{
    struct sockaddr_nl from;
    socklen_t from_size = sizeof from;
    ssize_t size;

    do {
        size = recvfrom(fd, packet, sizeof packet, MSG_DONTWAIT, (struct sockaddr *)&from, &from_size);
    } while ((size < 0 && errno == EINTR) || (size >= 0 && from.nl_pid != 0));
    return size < 0 ? -errno : (int)size;
}

#define EACH_MESSAGE(header, left)                                                    \
    for (struct nlmsghdr *header = (struct nlmsghdr *)packet; nlmsg_ok(header, left); \
         header = nlmsg_next(header, &left))

bool netlink_read(struct netlink *netlink, const struct netlink_callbacks *callbacks)
{
    for (int i = 0; i < EVENT_PACKETS_AT_ONCE; i++) {
        int left = receive_packet(netlink->events);

        if (left < 0)
            return left != -ENOBUFS;
        EACH_MESSAGE (header, left) {
            if (header->nlmsg_pid != netlink->port) /* else we asked for it ourselves */
                report_message(netlink, header, callbacks);
        }
    }
    return true;
}

bool netlink_discard(struct netlink *netlink)
{
    for (int i = 0; i < EVENT_PACKETS_AT_ONCE; i++)
        if (receive_packet(netlink->events) == -EAGAIN)
            return true;
    return false;
}

/* Sends the message, and reads the answers up to their end; 0 or the kernel's errno. `callbacks` may be NULL. */
static int ask_kernel(struct netlink *netlink, const struct netlink_callbacks *callbacks)
{
    const struct nlmsghdr *request = nlmsg_hdr(netlink->message);

    if (send(netlink->requests, request, request->nlmsg_len, 0) < 0)
        return errno;
    for (;;) {
        int left = receive_packet(netlink->requests);

        if (left < 0)
            return -left;
        EACH_MESSAGE (header, left) {
            if (header->nlmsg_seq != netlink->sequence)
                continue; /* of a request that was given up */
            if (header->nlmsg_type == NLMSG_DONE)
                return 0;
            if (header->nlmsg_type == NLMSG_ERROR)
                return -((const struct nlmsgerr *)nlmsg_data(header))->error;
            if (callbacks)
                report_message(netlink, header, callbacks);
        }
    }
}

/* Starts the message afresh. It has room for a page, and no request comes near that. */
static void begin_message(struct netlink *netlink, int type, int flags, void *fixed, size_t size)
{
    nlmsg_hdr(netlink->message)->nlmsg_len = NLMSG_HDRLEN;
    nlmsg_put(netlink->message, netlink->port, ++netlink->sequence, type, 0, NLM_F_REQUEST | flags);
    nlmsg_append(netlink->message, fixed, size, NLMSG_ALIGNTO);
}

int netlink_dump(struct netlink *netlink, const struct netlink_callbacks *callbacks)
{
    int problem;

    begin_message(netlink, RTM_GETLINK, NLM_F_DUMP, &(struct ifinfomsg){0}, sizeof(struct ifinfomsg));
    if (callbacks->link && (problem = ask_kernel(netlink, callbacks)) != 0)
        return problem;
    begin_message(netlink, RTM_GETADDR, NLM_F_DUMP, &(struct ifaddrmsg){0}, sizeof(struct ifaddrmsg));
    return ask_kernel(netlink, callbacks);
}

static void note_ipv6(void *context, const struct netlink_link *link)
{
    *(int *)context = link->ipv6_errno;
}

int netlink_check_ipv6(struct netlink *netlink, int index)
{
    int problem = 0;

    begin_message(netlink, RTM_GETLINK, NLM_F_ACK, &(struct ifinfomsg){.ifi_index = index},
                  sizeof(struct ifinfomsg));
    ask_kernel(netlink, &(struct netlink_callbacks){note_ipv6, NULL, &problem});
    return problem;
}

static void begin_address(struct netlink *netlink, int type, int index, const struct ip_address *address,
                          unsigned prefix_length)
{
    bool for_host = type == RTM_NEWADDR && address->family == AF_INET && ip_address_is_loopback(address);
    struct ifaddrmsg fixed = {.ifa_family = (uint8_t)address->family,
                              .ifa_prefixlen = (uint8_t)prefix_length,
                              .ifa_scope = for_host ? RT_SCOPE_HOST : RT_SCOPE_UNIVERSE,
                              .ifa_index = (uint32_t)index};

    begin_message(netlink, type, NLM_F_ACK | (type == RTM_NEWADDR ? NLM_F_CREATE | NLM_F_REPLACE : 0), &fixed,
                  sizeof fixed);
    nla_put(netlink->message, IFA_LOCAL, (int)ip_address_size(address), address->bytes);
}

/* For a route that is there the kernel takes the new lifetime, and says EEXIST. An interface that is down
 * takes none. IPv6's is not removed with the address: the clients are still to be told. IPv4's has no lifetime, and
 * goes with its source address. */
static void put_route(struct netlink *netlink, int index, const struct ip_address *address,
                      unsigned prefix_length, uint32_t lifetime_s, unsigned number)
{
    const bool v6 = address->family == AF_INET6;
    const struct ip_address network = ip_address_network(address, prefix_length);
    struct rtmsg fixed = {.rtm_family = (uint8_t)address->family,
                          .rtm_dst_len = (uint8_t)prefix_length,
                          .rtm_table = RT_TABLE_MAIN,
                          .rtm_protocol = RTPROT_KERNEL,
                          .rtm_scope = v6 ? RT_SCOPE_UNIVERSE : RT_SCOPE_LINK,
                          .rtm_type = RTN_UNICAST};

    begin_message(netlink, RTM_NEWROUTE, NLM_F_ACK | NLM_F_CREATE, &fixed, sizeof fixed);
    nla_put(netlink->message, RTA_DST, (int)ip_address_size(&network), network.bytes);
    nla_put_u32(netlink->message, RTA_OIF, (uint32_t)index);
    nla_put_u32(netlink->message, RTA_PRIORITY, ROUTE_METRIC + number);
    if (v6)
        nla_put_u32(netlink->message, RTA_EXPIRES, lifetime_s + ROUTE_LONGER_S);
    else
        nla_put(netlink->message, RTA_PREFSRC, (int)ip_address_size(address), address->bytes);
    ask_kernel(netlink, NULL);
}

int netlink_put(struct netlink *netlink, int index, const struct ip_address *address, unsigned prefix_length,
                uint32_t lifetime_s, unsigned number)
{
    const bool v6 = address->family == AF_INET6;
    const struct ifa_cacheinfo lifetime = {.ifa_valid = lifetime_s, .ifa_prefered = v6 ? 0 : lifetime_s};
    int problem;

    begin_address(netlink, RTM_NEWADDR, index, address, v6 || index == LOOPBACK ? prefix_length : 32);
    nla_put(netlink->message, IFA_CACHEINFO, sizeof lifetime, &lifetime);
    nla_put_u8(netlink->message, ADDRESS_PROTOCOL, NETLINK_PROTOCOL_MARK);
    if (v6)
        nla_put_u32(netlink->message, IFA_FLAGS, IFA_F_NODAD | IFA_F_NOPREFIXROUTE);
    problem = ask_kernel(netlink, NULL);
    if (problem == 0 && prefix_length < 8 * ip_address_size(address) && index != LOOPBACK)
        put_route(netlink, index, address, prefix_length, lifetime_s, number);
    return problem;
}

static void note_prefix(void *context, const struct netlink_ip *ip)
{
    *(unsigned *)context = ip->prefix_length;
}

/* IPv4 takes the first that matches, whatever its prefix length; IPv6 has to be asked for that. */
int netlink_remove(struct netlink *netlink, int index, const struct ip_address *address, unsigned *removed)
{
    for (int i = 0; i < SAME_ADDRESS_MAX; i++) {
        unsigned prefix_length = 32;
        int problem = 0;

        if (address->family == AF_INET6) {
            begin_address(netlink, RTM_GETADDR, index, address, 0);
            problem = ask_kernel(netlink, &(struct netlink_callbacks){NULL, note_prefix, &prefix_length});
        }
        begin_address(netlink, RTM_DELADDR, index, address, prefix_length);
        if (problem == 0)
            problem = ask_kernel(netlink, NULL);
        /* The last two: there is no IPv6 on the interface, or on the host. */
        if (problem == EADDRNOTAVAIL || problem == ENODEV || problem == ENXIO || problem == EOPNOTSUPP)
            return 0;
        if (problem)
            return problem;
        ++*removed;
    }
    return EBUSY;
}
