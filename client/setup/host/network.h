/* network.h - this host's own addresses, and which of them other hosts can rely on. The choices are pure. */
#ifndef MHA_CLIENT_SETUP_HOST_NETWORK_H
#define MHA_CLIENT_SETUP_HOST_NETWORK_H

#include <net/if.h>

#include "common/base/error.h"
#include "common/base/ip_address.h"

#define NETWORK_LOOPBACK "lo"

enum own_kind {
    OWN_STATIC,
    OWN_AUTOMATIC, /* IPv6 from a router or DHCP: it stays, but a static one is preferred */
    OWN_PASSING,   /* temporary, deprecated, tentative or link-local: it only shows a subnet */
    OWN_VIRTUAL,   /* vipd.conf names it */
};

struct own_address {
    struct ip_address address;
    unsigned prefix;
    char interface[IFNAMSIZ];
    enum own_kind kind;
};

struct network {
    unsigned count;
    struct own_address *addresses; /* in the kernel's order */
};

/* ERR_IO, ERR_NO_MEMORY. network_free follows in any case. */
enum error_code network_read(struct network *network, struct error *err);
void network_free(struct network *network);
/* The source address that the kernel would choose; nothing is sent. No address: there is no route. */
struct ip_address network_source(const struct ip_address *toward);

/* All five return a pointer into `network`, or NULL. */

const struct own_address *network_find(const struct network *network, const struct ip_address *address);
/* Another address whose subnet contains `address`; not a virtual one, and not on the loopback. */
const struct own_address *network_subnet_of(const struct network *network, const struct ip_address *address);
/* A lasting address in the subnet of `toward`; or else `source`, or a lasting one of its interface. */
const struct own_address *network_choose(const struct network *network, const struct ip_address *toward,
                                         const struct ip_address *source);
/* The only lasting address of IPv4; without any, of IPv6. `others` gets all that qualify, if there are several: the
 * default route is no guide, since it often leads to a public network. */
const struct own_address *network_choose_only(const struct network *network, char *others, size_t size);
/* For a host that needs no others: that one, or else 127.0.0.1. */
const struct own_address *network_choose_alone(const struct network *network);

/* "eth0" for the alias "eth0:1", which only labels an IPv4 address: vipd would wait for it forever. */
void network_name_interface(const char *label, char *out, size_t size);
/* The network or broadcast address of IPv4, or the routers' anycast address of IPv6. */
bool network_is_for_all(const struct ip_address *address, unsigned prefix);

#endif
