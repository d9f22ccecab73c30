/* Whether another host has a virtual IP already. */
#include <ifaddrs.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <netpacket/packet.h>
#include <poll.h>
#include <string.h>

#include "client/setup/host/taken.h"
#include "client/setup/setup.h"

#define PROBES 3 /* one may be lost */
#define ANSWER_MS 100

/* false: there is no such interface, or it speaks no ARP. */
static bool bind_to_interface(struct announce *announce, const char *name)
{
    struct ifaddrs *all;
    bool bound = false;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *at = all; at; at = at->ifa_next) {
        struct sockaddr_ll own;
        if (strcmp(at->ifa_name, name) != 0 || !at->ifa_addr || at->ifa_addr->sa_family != AF_PACKET)
            continue;
        memcpy(&own, at->ifa_addr, sizeof own);
        bound = own.sll_hatype == ARPHRD_ETHER && own.sll_halen == MAC_BYTES &&
                !(at->ifa_flags & IFF_NOARP) && announce_bind(announce, own.sll_ifindex, own.sll_addr) == 0;
    }
    freeifaddrs(all);
    return bound;
}

static bool is_answered(struct announce *announce, uint8_t mac[MAC_BYTES])
{
    struct pollfd answers = {.fd = announce->fd, .events = POLLIN};

    for (int i = 0; i < PROBES; i++)
        if (announce_probe(announce) == 0 && poll(&answers, 1, ANSWER_MS) == 1 &&
            announce_hear(announce, mac))
            return true;
    return false;
}

bool taken_by(const char *interface, const struct ip_address *address, uint8_t mac[MAC_BYTES])
{
    struct announce announce;
    bool taken;

    if (announce_open(&announce, *address, NULL) != ERR_OK)
        return false;
    taken = bind_to_interface(&announce, interface) && is_answered(&announce, mac);
    announce_close(&announce);
    return taken;
}

static enum error_code check_free(const struct setup_vip *vip, struct error *err)
{
    struct ip_address address;
    uint8_t mac[MAC_BYTES];

    if (!ip_address_parse(vip->address, &address) || !taken_by(vip->interface, &address, mac))
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "another host, %02x:%02x:%02x:%02x:%02x:%02x, has the address %s: choose an unused one. If it is the "
        "virtual IP of a cluster that this host is to join, run `mhactl invite` there",
        mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], vip->address);
}

enum error_code setup_check_free(const struct setup_spec *spec, struct error *err)
{
    for (unsigned i = 0; i < spec->vip_count; i++)
        if (!spec->vips[i].inherited)
            TRY(check_free(&spec->vips[i], err));
    return ERR_OK;
}
