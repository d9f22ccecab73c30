#include "vipd/netlink.h"

#include <errno.h>
#include <linux/if_arp.h>
#include <linux/ipv6.h>
#include <linux/rtnetlink.h>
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

struct request {
    struct nlmsghdr header;
    union {
        struct ifinfomsg link;
        struct ifaddrmsg address;
        struct rtmsg route;
    };
    char room[128]; /* for attributes */
};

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
    *netlink = (struct netlink){.keeps_marks = kernel_keeps_marks()};
    netlink->events = open_socket(RTMGRP_LINK | RTMGRP_IPV4_IFADDR | RTMGRP_IPV6_IFADDR, &netlink->port);
    netlink->requests = open_socket(0, &netlink->port);
    if (netlink->requests >= 0 && netlink->events >= 0)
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
}

static const struct rtattr *find_from(const struct rtattr *at, int left, unsigned type)
{
    for (; RTA_OK(at, left); at = RTA_NEXT(at, left))
        if ((at->rta_type & NLA_TYPE_MASK) == type)
            return at;
    return NULL;
}

static const struct rtattr *find_inside(const struct rtattr *outer, unsigned type)
{
    return outer ? find_from(RTA_DATA(outer), (int)RTA_PAYLOAD(outer), type) : NULL;
}

/* The value of an attribute that has `size` bytes, or any number for 0; else NULL. `fixed`: what precedes the
 * attributes. */
static const void *find(const struct nlmsghdr *header, size_t fixed, unsigned type, size_t size)
{
    const struct rtattr *found = find_from((const void *)((const char *)header + NLMSG_SPACE(fixed)),
                                           (int)header->nlmsg_len - (int)NLMSG_SPACE(fixed), type);

    return found && (size == 0 || RTA_PAYLOAD(found) == size) ? RTA_DATA(found) : NULL;
}

static void report_link(const struct nlmsghdr *header, const struct netlink_callbacks *callbacks)
{
    const struct ifinfomsg *info = NLMSG_DATA(header);
    const char *name = find(header, sizeof *info, IFLA_IFNAME, 0);
    const uint8_t *mac = find(header, sizeof *info, IFLA_ADDRESS, MAC_BYTES);
    const uint32_t *event = find(header, sizeof *info, IFLA_EVENT, sizeof *event);
    const struct rtattr *families = find(header, sizeof *info, IFLA_AF_SPEC, 0);
    const struct rtattr *v6 =
        find_inside(find_inside(families ? families - 1 : NULL, AF_INET6), IFLA_INET6_CONF);
    struct netlink_link link = {0};

    if (!name || info->ifi_family != AF_UNSPEC || !callbacks->link)
        return; /* AF_BRIDGE tells of ports, not of links */
    snprintf(link.name, sizeof link.name, "%s", name);
    link.index = info->ifi_index;
    link.there = header->nlmsg_type == RTM_NEWLINK;
    link.up = (info->ifi_flags & IFF_UP) && (info->ifi_flags & IFF_LOWER_UP);
    link.moved = event && (*event == IFLA_EVENT_BONDING_FAILOVER || *event == IFLA_EVENT_NOTIFY_PEERS);
    link.ipv6_errno = !v6 ? EINVAL : ((const int32_t *)RTA_DATA(v6))[DEVCONF_DISABLE_IPV6] ? EACCES : 0;
    link.ethernet = info->ifi_type == ARPHRD_ETHER && !(info->ifi_flags & IFF_NOARP) && mac;
    if (link.ethernet)
        memcpy(link.mac, mac, sizeof link.mac);
    callbacks->link(callbacks->context, &link);
}

/* Every release has marked what it leases. Without marks a short lifetime tells: a host's own address has
 * none, or a longer one from DHCP. Only an IPv4 address that was leased for a pause looks like that, and goes
 * by itself; an IPv6 address shows by its flags too. */
static bool is_leased(const struct netlink *netlink, const struct nlmsghdr *header)
{
    const struct ifaddrmsg *info = NLMSG_DATA(header);
    const uint8_t *mark = find(header, sizeof *info, ADDRESS_PROTOCOL, 1);
    const struct ifa_cacheinfo *lifetime = find(header, sizeof *info, IFA_CACHEINFO, sizeof *lifetime);

    if (!lifetime || lifetime->ifa_valid == UINT32_MAX)
        return false; /* some kernels keep the mark when the lifetime is changed by hand */
    if (mark || netlink->keeps_marks)
        return mark && *mark == NETLINK_PROTOCOL_MARK;
    if (info->ifa_family == AF_INET6)
        return (info->ifa_flags & IFA_F_NODAD) && lifetime->ifa_prefered == 0;
    return lifetime->ifa_valid <= NETLINK_LEASED_S;
}

static void report_address(const struct netlink *netlink, const struct nlmsghdr *header,
                           const struct netlink_callbacks *callbacks)
{
    const struct ifaddrmsg *info = NLMSG_DATA(header);
    const bool v6 = info->ifa_family == AF_INET6;
    const void *local = find(header, sizeof *info, IFA_LOCAL, v6 ? 16 : 4);

    if (!local && v6) /* it has IFA_LOCAL only with a peer */
        local = find(header, sizeof *info, IFA_ADDRESS, 16);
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

static void report(const struct netlink *netlink, const struct nlmsghdr *header,
                   const struct netlink_callbacks *callbacks)
{
    if (header->nlmsg_type == RTM_NEWLINK || header->nlmsg_type == RTM_DELLINK)
        report_link(header, callbacks);
    else if (header->nlmsg_type == RTM_NEWADDR || header->nlmsg_type == RTM_DELADDR)
        report_address(netlink, header, callbacks);
}

/* One packet from the kernel (nobody else is listened to) into `packet`. Its length, or -errno. */
static int receive(int fd)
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
    for (struct nlmsghdr *header = (struct nlmsghdr *)packet; NLMSG_OK(header, left); \
         header = NLMSG_NEXT(header, left))

bool netlink_read(struct netlink *netlink, const struct netlink_callbacks *callbacks)
{
    for (int i = 0; i < EVENT_PACKETS_AT_ONCE; i++) {
        ssize_t left = receive(netlink->events);

        if (left < 0)
            return left != -ENOBUFS;
        EACH_MESSAGE (header, left) {
            if (header->nlmsg_pid != netlink->port) /* else we asked for it ourselves */
                report(netlink, header, callbacks);
        }
    }
    return true;
}

bool netlink_discard(struct netlink *netlink)
{
    for (int i = 0; i < EVENT_PACKETS_AT_ONCE; i++)
        if (receive(netlink->events) == -EAGAIN)
            return true;
    return false;
}

/* Sends it, and reads the answers up to their end; 0 or the kernel's errno. `callbacks` may be NULL. */
static int ask(struct netlink *netlink, struct request *request, const struct netlink_callbacks *callbacks)
{
    request->header.nlmsg_seq = ++netlink->sequence;
    request->header.nlmsg_pid = netlink->port;
    if (send(netlink->requests, request, request->header.nlmsg_len, 0) < 0)
        return errno;
    for (;;) {
        ssize_t left = receive(netlink->requests);

        if (left < 0)
            return (int)-left;
        EACH_MESSAGE (header, left) {
            if (header->nlmsg_seq != netlink->sequence)
                continue; /* of a request that was given up */
            if (header->nlmsg_type == NLMSG_DONE)
                return 0;
            if (header->nlmsg_type == NLMSG_ERROR)
                return -((const struct nlmsgerr *)NLMSG_DATA(header))->error;
            if (callbacks)
                report(netlink, header, callbacks);
        }
    }
}

static void begin(struct request *request, uint16_t type, uint16_t flags, size_t fixed)
{
    memset(request, 0, sizeof *request);
    request->header = (struct nlmsghdr){
        .nlmsg_len = NLMSG_SPACE(fixed), .nlmsg_type = type, .nlmsg_flags = NLM_F_REQUEST | flags};
}

static void add(struct request *request, uint16_t type, const void *value, size_t size)
{
    const struct rtattr attribute = {.rta_len = RTA_LENGTH(size), .rta_type = type};
    char *end = (char *)request + request->header.nlmsg_len;

    memcpy(end, &attribute, sizeof attribute);
    memcpy(end + sizeof attribute, value, size);
    request->header.nlmsg_len += RTA_SPACE(size);
}

int netlink_dump(struct netlink *netlink, const struct netlink_callbacks *callbacks)
{
    struct request links, addresses;
    int problem;

    begin(&links, RTM_GETLINK, NLM_F_DUMP, sizeof links.link);
    begin(&addresses, RTM_GETADDR, NLM_F_DUMP, sizeof addresses.address);
    problem = callbacks->link ? ask(netlink, &links, callbacks) : 0;
    return problem ? problem : ask(netlink, &addresses, callbacks);
}

static void note_ipv6(void *context, const struct netlink_link *link)
{
    *(int *)context = link->ipv6_errno;
}

int netlink_check_ipv6(struct netlink *netlink, int index)
{
    struct request request;
    int problem = 0;

    begin(&request, RTM_GETLINK, NLM_F_ACK, sizeof request.link);
    request.link.ifi_index = index;
    ask(netlink, &request, &(struct netlink_callbacks){note_ipv6, NULL, &problem});
    return problem;
}

static void begin_address(struct request *request, uint16_t type, int index, const struct ip_address *address,
                          unsigned prefix_length)
{
    begin(request, type, NLM_F_ACK, sizeof request->address);
    request->address = (struct ifaddrmsg){.ifa_family = (uint8_t)address->family,
                                          .ifa_prefixlen = (uint8_t)prefix_length,
                                          .ifa_index = (uint32_t)index};
    add(request, IFA_LOCAL, address->bytes, ip_address_size(address));
}

/* For a route that is there the kernel takes the new lifetime, and says EEXIST. An interface that is down
 * takes none. It is not removed with the address: the clients are still to be told. */
static void put_route(struct netlink *netlink, int index, const struct ip_address *address,
                      unsigned prefix_length, uint32_t lifetime_s)
{
    const struct ip_address network = ip_address_network(address, prefix_length);
    struct request request;

    begin(&request, RTM_NEWROUTE, NLM_F_ACK | NLM_F_CREATE, sizeof request.route);
    request.route = (struct rtmsg){.rtm_family = AF_INET6,
                                   .rtm_dst_len = (uint8_t)prefix_length,
                                   .rtm_table = RT_TABLE_MAIN,
                                   .rtm_protocol = RTPROT_KERNEL,
                                   .rtm_type = RTN_UNICAST};
    add(&request, RTA_DST, network.bytes, sizeof network.bytes);
    add(&request, RTA_OIF, &index, sizeof index);
    add(&request, RTA_PRIORITY, &(uint32_t){ROUTE_METRIC}, sizeof(uint32_t));
    add(&request, RTA_EXPIRES, &(uint32_t){lifetime_s + ROUTE_LONGER_S}, sizeof(uint32_t));
    ask(netlink, &request, NULL);
}

int netlink_put(struct netlink *netlink, int index, const struct ip_address *address, unsigned prefix_length,
                uint32_t lifetime_s)
{
    const bool v6 = address->family == AF_INET6;
    const struct ifa_cacheinfo lifetime = {.ifa_valid = lifetime_s, .ifa_prefered = v6 ? 0 : lifetime_s};
    struct request request;
    int problem;

    begin_address(&request, RTM_NEWADDR, index, address, prefix_length);
    request.header.nlmsg_flags |= NLM_F_CREATE | NLM_F_REPLACE;
    add(&request, IFA_CACHEINFO, &lifetime, sizeof lifetime);
    add(&request, ADDRESS_PROTOCOL, &(uint8_t){NETLINK_PROTOCOL_MARK}, 1);
    if (v6)
        add(&request, IFA_FLAGS, &(uint32_t){IFA_F_NODAD | IFA_F_NOPREFIXROUTE}, sizeof(uint32_t));
    else if (address->bytes[0] == IN_LOOPBACKNET)
        request.address.ifa_scope = RT_SCOPE_HOST;
    problem = ask(netlink, &request, NULL);
    if (problem == 0 && v6 && prefix_length < 128 && index != LOOPBACK)
        put_route(netlink, index, address, prefix_length, lifetime_s);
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
        struct request request;
        int problem = 0;

        if (address->family == AF_INET6) {
            begin_address(&request, RTM_GETADDR, index, address, 0);
            problem = ask(netlink, &request, &(struct netlink_callbacks){NULL, note_prefix, &prefix_length});
        }
        begin_address(&request, RTM_DELADDR, index, address, prefix_length);
        if (problem == 0)
            problem = ask(netlink, &request, NULL);
        /* The last two: there is no IPv6 on the interface, or on the host. */
        if (problem == EADDRNOTAVAIL || problem == ENODEV || problem == ENXIO || problem == EOPNOTSUPP)
            return 0;
        if (problem)
            return problem;
        ++*removed;
    }
    return EBUSY;
}
