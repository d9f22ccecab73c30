/* announce.h - ARP or neighbour discovery for one address on one interface: announcing it, probing for it,
 * hearing others use it.
 *
 * IPv4: an announcement is a pair of gratuitous ARP broadcasts, one in request and one in reply form (RFC
 * 5227 3: some hosts update their cache on one form only). A probe is a request with no sender address (RFC
 * 5227 1.1), which enters nobody's cache.
 *
 * IPv6: an announcement is an unsolicited neighbour advertisement with the override flag (RFC 4861 7.2.6). A
 * probe is the solicitation of duplicate address detection (RFC 4862 5.4.2); its answer goes to all nodes.
 * The host is in the address's solicited-node group for as long as it is bound, whether it has the address or
 * not: a switch that snoops on MLD then has nothing to learn when the address comes.
 *
 * A packet filter in the kernel lets only those packets through that claim the address, so that a busy
 * network does not wake vipd. Sockets are opened once, at the start; sending and hearing allocate nothing. */
#ifndef MHA_NET_ANNOUNCE_H
#define MHA_NET_ANNOUNCE_H

#include <net/if.h> /* before any header of the kernel's, which would declare the same names */
#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/base/ip_address.h"

#define MAC_BYTES 6

struct announce {
    int fd;    /* readable: call announce_hear */
    int group; /* IPv6: the socket that has the membership; else -1 */
    struct ip_address address;
    int index; /* 0: bound to no interface */
    uint8_t mac[MAC_BYTES];
};

/* ERR_IO with the remedy: it needs CAP_NET_RAW. */
enum error_code announce_open(struct announce *announce, struct ip_address address, struct error *err);
void announce_close(struct announce *announce);
/* Sends from and listens on the interface `index` from now on; with `mac` NULL on none. 0 or an errno. */
int announce_bind(struct announce *announce, int index, const uint8_t *mac);

/* 0 or an errno (ENODEV: bound to no interface). */
int announce_send(struct announce *announce);
int announce_probe(struct announce *announce);

/* Reads what has arrived; true: another host, `mac`, has used the address as its own. */
bool announce_hear(struct announce *announce, uint8_t mac[MAC_BYTES]);

#endif
