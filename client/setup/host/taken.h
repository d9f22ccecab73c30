/* taken.h - whether another host has an address, by ARP probes or neighbour solicitations. */
#ifndef MHA_CLIENT_SETUP_HOST_TAKEN_H
#define MHA_CLIENT_SETUP_HOST_TAKEN_H

#include "common/net/announce.h"

/* true: `mac` answered. false: nobody did in 300 ms, or the interface has no neighbours. Needs CAP_NET_RAW. */
bool taken_by(const char *interface, const struct ip_address *address, uint8_t mac[MAC_BYTES]);

#endif
