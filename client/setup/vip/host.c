/* What the kernel says about an address that is to become the virtual IP. */
#include "client/setup/vip/rule.h"

#include <errno.h>
#include <ifaddrs.h>
#include <linux/rtnetlink.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>

#include "client/setup/host/network.h"
#include "common/base/io.h"

static bool read_addresses(const char *interface, const struct ip_address *wanted, struct vip_host *out)
{
    struct ifaddrs *all;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
        struct ip_address address = ip_address_from_socket(at->ifa_addr);
        unsigned prefix = ip_address_mask_length(at->ifa_netmask);
        char name[IFNAMSIZ];

        network_name_interface(at->ifa_name, name, sizeof name);
        if (ip_address_equal(&address, wanted))
            strcpy(out->own_on, name);
        if (strcmp(name, interface) != 0)
            continue;
        out->link_up = at->ifa_flags & IFF_RUNNING;
        if (ip_address_in_network(wanted, &address, prefix) && prefix > out->subnet_prefix)
            out->subnet_prefix = prefix;
    }
    freeifaddrs(all);
    return true;
}

/* Among the attributes of a route, or of one of its next hops. */
static bool has_gateway(const uint8_t *bytes, size_t size, const struct ip_address *wanted)
{
    struct rtattr head;
    struct rtnexthop hop;

    for (size_t at = 0; at + sizeof head <= size; at += RTA_ALIGN(head.rta_len)) {
        size_t value = at + sizeof head, end;

        memcpy(&head, bytes + at, sizeof head);
        end = at + head.rta_len;
        if (end < value || end > size)
            break;
        if (head.rta_type == RTA_GATEWAY && end - value == ip_address_size(wanted) &&
            memcmp(bytes + value, wanted->bytes, end - value) == 0)
            return true;
        for (; head.rta_type == RTA_MULTIPATH && value + sizeof hop <= end; value += hop.rtnh_len) {
            memcpy(&hop, bytes + value, sizeof hop);
            if (hop.rtnh_len < sizeof hop || value + hop.rtnh_len > end)
                break;
            if (has_gateway(bytes + value + sizeof hop, hop.rtnh_len - sizeof hop, wanted))
                return true;
        }
    }
    return false;
}

/* /proc/net/route has only the main table, and the first hop of each route. */
static bool read_routes(int fd, const struct ip_address *wanted, struct vip_host *out)
{
    struct {
        struct nlmsghdr head;
        struct rtmsg route;
    } message = {
        {.nlmsg_len = sizeof message, .nlmsg_type = RTM_GETROUTE, .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
        {.rtm_family = (unsigned char)wanted->family}};
    uint8_t bytes[32768];
    struct nlmsghdr head;
    ssize_t size;

    if (send(fd, &message, sizeof message, 0) < 0)
        return false;
    while ((size = recv(fd, bytes, sizeof bytes, 0)) > 0)
        for (size_t at = 0; at + sizeof head <= (size_t)size; at += NLMSG_ALIGN(head.nlmsg_len)) {
            memcpy(&head, bytes + at, sizeof head);
            if (head.nlmsg_type != RTM_NEWROUTE || head.nlmsg_len < sizeof message ||
                at + head.nlmsg_len > (size_t)size) {
                errno = EPROTO;
                return head.nlmsg_type == NLMSG_DONE;
            }
            if (has_gateway(bytes + at + sizeof message, head.nlmsg_len - sizeof message, wanted))
                out->gateway = true;
        }
    return false;
}

enum listeners { LISTEN_NOWHERE, LISTEN_ELSEWHERE, LISTEN_THERE };

/* The kernel lists listeners first. `wanted`: as that file prints an address. */
static enum listeners read_listeners(const char *path, unsigned port, const char *wanted)
{
    FILE *file = fopen(path, "re");
    enum listeners found = LISTEN_NOWHERE;
    char line[256], address[33];
    unsigned its_port, state = TCP_LISTEN;

    while (file && found != LISTEN_THERE && state == TCP_LISTEN && fgets(line, sizeof line, file))
        if (sscanf(line, "%*u: %32[0-9A-F]:%x %*s %x", address, &its_port, &state) == 3 &&
            state == TCP_LISTEN && its_port == port)
            found = !address[strspn(address, "0")] || strcmp(address, wanted) == 0 ? LISTEN_THERE
                                                                                   : LISTEN_ELSEWHERE;
    if (file)
        fclose(file);
    return found;
}

/* Beside an IPv4 listener, one on "::" is for IPv6 alone. */
static bool listens_elsewhere(const struct ip_address *wanted, unsigned port)
{
    uint32_t words[4] = {[2] = htonl(0xffff)}; /* IPv4 in its mapped form */
    enum listeners ipv4, ipv6;
    char text[33];

    memcpy((uint8_t *)words + sizeof words - ip_address_size(wanted), wanted->bytes, ip_address_size(wanted));
    snprintf(text, sizeof text, "%08X%08X%08X%08X", words[0], words[1], words[2], words[3]);
    ipv4 = read_listeners("/proc/self/net/tcp", port, text + 24);
    ipv6 = read_listeners("/proc/self/net/tcp6", port, text);
    if (wanted->family == AF_INET6)
        return ipv6 != LISTEN_THERE && (ipv4 != LISTEN_NOWHERE || ipv6 != LISTEN_NOWHERE);
    return (ipv4 == LISTEN_NOWHERE ? ipv6 : ipv4) == LISTEN_ELSEWHERE;
}

enum error_code vip_host_read(const char *interface, const struct ip_address *wanted, unsigned port,
                              struct vip_host *out, struct error *err)
{
    enum error_code code = ERR_OK;
    int fd;

    *out = (struct vip_host){.listens_elsewhere = listens_elsewhere(wanted, port)};
    fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
    if (fd < 0 || !read_routes(fd, wanted, out) || !read_addresses(interface, wanted, out))
        code = error_set(err, ERR_IO, "this host's addresses and routes cannot be read: %s", strerror(errno));
    io_close(&fd);
    return code;
}
