#include "vipd/own.h"

/* A host with more: nothing is said of those beyond. */
#define LIST_MAX 1024

static struct netlink_ip ips[LIST_MAX];
static unsigned count;

static void on_address(void *context, const struct netlink_ip *ip)
{
    (void)context;
    if (count < LIST_MAX && !ip->leased && !ip->loopback)
        ips[count++] = *ip;
}

/* Whether its interface has another one of its family that shares so many bits with it. */
static bool has_neighbour(const struct netlink_ip *ip, unsigned bits)
{
    for (unsigned i = 0; i < count; i++)
        if (ips[i].index == ip->index && !ip_address_equal(&ips[i].address, &ip->address) &&
            ip_address_in_network(&ips[i].address, &ip->address, bits))
            return true;
    return false;
}

static bool is_first_of_subnet(const struct netlink_ip *ip)
{
    if (ip->prefix_length == 8 * ip_address_size(&ip->address))
        return false;
    return ip->address.family == AF_INET ? !ip->secondary : !has_neighbour(ip, ip->prefix_length);
}

const struct netlink_ip *own_find(struct netlink *netlink, const struct ip_address *address, bool at_start)
{
    count = 0;
    if (netlink_dump(netlink, &(struct netlink_callbacks){.address = on_address}) != 0)
        return NULL;
    for (unsigned i = 0; i < count; i++)
        if (ip_address_equal(&ips[i].address, address) &&
            (!has_neighbour(&ips[i], 0) || (at_start && is_first_of_subnet(&ips[i]))))
            return &ips[i];
    return NULL;
}
