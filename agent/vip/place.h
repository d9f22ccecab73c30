/* place.h - where this host's kernel has an address, whoever put it there. For `mhactl check`: a vipd that
 * is down or hangs reports nothing of one that was added by hand. */
#ifndef MHA_VIP_PLACE_H
#define MHA_VIP_PLACE_H

#include "agent/vip/vip.h"

struct vip_place {
    char interface[VIP_INTERFACE_BYTES]; /* without a label's ":1" */
    unsigned prefix_length;
};

/* `address`: without a prefix length. false: it is on no interface, or the kernel could not be asked. */
bool vip_place_find(const char *address, struct vip_place *out);

#endif
