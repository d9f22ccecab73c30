#include "vipd/own.h"

#include <string.h>

#include "vipd/netlink.h"

/* A host with more: nothing is said of those beyond. */
#define LIST_MAX 1024

struct list {
    struct netlink_ip ips[LIST_MAX];
    unsigned count;
};

static void on_link(void *context, const struct netlink_link *link)
{
    (void)context, (void)link;
}

static void on_address(void *context, const struct netlink_ip *ip)
{
    struct list *list = context;

    if (list->count < LIST_MAX)
        list->ips[list->count++] = *ip;
}

static void on_overrun(void *context)
{
    (void)context;
}

static bool read_list(struct list *list)
{
    static const struct netlink_callbacks callbacks = {on_link, on_address, on_overrun};
    struct netlink *netlink;
    bool known;

    list->count = 0;
    if (netlink_open(&callbacks, list, &netlink, NULL) != ERR_OK)
        return false;
    known = netlink_dump(netlink) == 0;
    netlink_close(netlink);
    return known;
}

static bool is_alone(const struct list *list, const struct netlink_ip *ip)
{
    for (unsigned i = 0; i < list->count; i++) {
        const struct netlink_ip *other = &list->ips[i];
        if (other->index == ip->index && other->address.s_addr != ip->address.s_addr && !other->leased)
            return false;
    }
    return true;
}

/* NULL: it is not there, or not the host's own. */
static const struct netlink_ip *find_own(const struct list *list, struct in_addr address, bool at_start)
{
    for (unsigned i = 0; i < list->count; i++) {
        const struct netlink_ip *ip = &list->ips[i];
        if (ip->address.s_addr != address.s_addr || ip->leased || ip->loopback)
            continue;
        if (is_alone(list, ip) || (at_start && !ip->secondary && ip->prefix_length < 32))
            return ip;
    }
    return NULL;
}

static void name_interface(const struct netlink_ip *ip, char interface[IFNAMSIZ])
{
    if (!if_indextoname((unsigned)ip->index, interface))
        strcpy(interface, "?");
}

enum error_code own_check(const struct vipd_settings *settings, const char *config, struct error *err)
{
    static struct list list;
    char interface[IFNAMSIZ];

    if (!read_list(&list))
        return ERR_OK;
    for (unsigned i = 0; i < settings->address_count; i++) {
        const struct vipd_address_settings *address = &settings->addresses[i];
        const struct netlink_ip *own = find_own(&list, address->address, true);
        if (!own)
            continue;
        name_interface(own, interface);
        return error_set(
            err, ERR_INVALID,
            "%s:%u: %s is this host's own address (%s/%u on %s), and vipd would remove it; choose an unused "
            "address. If this host is not reached through it, remove it first: ip address del %s/%u dev %s",
            config, address->line, address->text, address->text, own->prefix_length, interface, address->text,
            own->prefix_length, interface);
    }
    return ERR_OK;
}

bool own_appeared(struct in_addr address, char interface[IFNAMSIZ])
{
    static struct list list;
    const struct netlink_ip *own = read_list(&list) ? find_own(&list, address, false) : NULL;

    if (own)
        name_interface(own, interface);
    return own != NULL;
}
