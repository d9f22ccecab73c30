#include "vipd/own.h"

#include <string.h>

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

enum error_code own_check(const struct vipd_settings *settings, const char *config, struct error *err)
{
    const struct vipd_address_settings *address = NULL;
    const struct netlink_ip *own = NULL;
    char interface[IFNAMSIZ];
    struct netlink netlink;

    if (netlink_open(&netlink, NULL) != ERR_OK)
        return ERR_OK;
    for (unsigned i = 0; i < settings->address_count && !own; i++) {
        address = &settings->addresses[i];
        own = own_find(&netlink, &address->address, true);
    }
    netlink_close(&netlink);
    if (!own)
        return ERR_OK;
    if (!if_indextoname((unsigned)own->index, interface))
        strcpy(interface, "?");
    return error_set(
        err, ERR_INVALID,
        "%s:%u: %s is this host's own address (%s/%u on %s), and vipd would remove it; choose an unused "
        "address. If this host is not reached through it, remove it first: ip address del %s/%u dev %s",
        config, address->line, address->text, address->text, own->prefix_length, interface, address->text,
        own->prefix_length, interface);
}
