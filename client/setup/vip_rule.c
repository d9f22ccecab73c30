#include "client/setup/vip_rule.h"

#include <arpa/inet.h>
#include <string.h>

enum error_code vip_rule_judge(const struct vip_entry *entry, uint32_t wanted, const struct vip_host *host,
                               struct error *err)
{
    /* A shorter prefix brings a route with it, which must stay the one that root chose. */
    bool routed = entry->prefix_length < 32;
    uint32_t mask = routed ? ~(UINT32_MAX >> entry->prefix_length) : host->subnet_mask;
    char text[INET_ADDRSTRLEN];

    inet_ntop(AF_INET, &(struct in_addr){htonl(wanted)}, text, sizeof text);
    if (wanted == entry->address)
        return ERR_OK;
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
    if (routed && ((wanted ^ entry->address) & mask))
        return error_set(err, ERR_REFUSED, "%s is outside the /%u subnet of the address in vipd.conf", text,
                         entry->prefix_length);
    if (!mask)
        return error_set(err, ERR_REFUSED, "%s is not in a subnet of interface %s", text, entry->interface);
    if (wanted >> 24 == 0 || wanted >> 24 == IN_LOOPBACKNET || wanted >= INADDR_UNSPEC_GROUP)
        return error_set(err, ERR_REFUSED, "%s is not an address that clients can reach", text);
    if (~mask > 1 && ((wanted & ~mask) == 0 || (wanted | mask) == UINT32_MAX))
        return error_set(err, ERR_REFUSED, "%s is the network or broadcast address of its subnet", text);
    if (host->listens_elsewhere)
        return error_set(err, ERR_REFUSED,
                         "the database server does not listen on %s; set bind_address (PostgreSQL: "
                         "listen_addresses) to *, and restart it",
                         text);
    return ERR_OK;
}
