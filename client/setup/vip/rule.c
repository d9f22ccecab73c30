#include "client/setup/vip/rule.h"

#include <string.h>

#include "client/setup/host/network.h"

enum error_code vip_rule_judge(const struct vip_entry *entry, const struct ip_address *wanted,
                               const struct vip_host *host, struct error *err)
{
    /* A shorter prefix brings a route with it, which must stay the one that root chose. */
    bool routed = entry->prefix_length < 8 * ip_address_size(&entry->address),
         ipv6 = wanted->family == AF_INET6;
    unsigned prefix = routed ? entry->prefix_length : host->subnet_prefix;
    char text[IP_ADDRESS_TEXT_BYTES];

    ip_address_print(wanted, text);
    if (ip_address_equal(wanted, &entry->address))
        return ERR_OK;
    /* The entry's prefix length means nothing in the other family, and its clients may not have that. */
    if (wanted->family != entry->address.family)
        return error_set(err, ERR_REFUSED,
                         "%s is %s, and the virtual IP is not; add it beside that one instead, see \"Adding "
                         "an address\" in operations.md",
                         text, ipv6 ? "IPv6" : "IPv4");
    if (host->own_on[0])
        return error_set(err, ERR_REFUSED, "%s is this host's own address, on %s%s", text, host->own_on,
                         strcmp(host->own_on, entry->interface) == 0
                             ? "; if it is in fact the virtual IP, write it into vipd.conf first"
                             : "");
    if (host->gateway)
        return error_set(err, ERR_REFUSED, "%s is a gateway of this host", text);
    if (!host->link_up)
        return error_set(err, ERR_REFUSED, "interface %s is missing, down or has no carrier",
                         entry->interface);
    if (routed && !ip_address_in_network(wanted, &entry->address, prefix))
        return error_set(err, ERR_REFUSED, "%s is outside the /%u subnet of the address in vipd.conf", text,
                         entry->prefix_length);
    if (!prefix)
        return error_set(err, ERR_REFUSED, "%s is not in a subnet of interface %s", text, entry->interface);
    if (!ip_address_is_unicast(wanted))
        return error_set(err, ERR_REFUSED, "%s is not an address that clients can reach", text);
    if (network_is_for_all(wanted, prefix))
        return error_set(err, ERR_REFUSED, "%s is the %s address of its subnet", text,
                         ipv6 ? "routers' anycast" : "network or broadcast");
    if (host->listens_elsewhere)
        return error_set(err, ERR_REFUSED,
                         "the database server does not listen on %s; set bind_address (PostgreSQL: "
                         "listen_addresses) to *, and restart it",
                         text);
    return ERR_OK;
}
