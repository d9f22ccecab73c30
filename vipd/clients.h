/* clients.h - how the clients of an address are notified once it has moved. Best effort, never part of the
 * guarantee: the address and the permission to write end with their leases, whatever becomes of this.
 *
 * A connection that is opened while the address is on its way would be dropped, and a client's kernel tries
 * again only after a second; one that waits for an answer has nothing in flight and hears nothing for ever.
 * So
 *
 *   - for CLIENTS_REFUSE_US from its removal on, what still arrives here for the address is answered with a
 * reset, as by a host where nobody listens: the client tries again at once, until the next holder has
 *     announced itself;
 *   - a waiting client, accepted at the last moment, gets a segment that makes its kernel answer (segment.h),
 *     and that answer is refused.
 *
 * Where the old holder is gone with its host, it cannot notify them. So the holder lists its clients while it
 * can, the agents pass that on (VipClients of vipd.proto), and the next holder makes them speak: to a host
 * that knows nothing of their connection, and says so.
 *
 * A process of its own does it, with packet sockets for each address: one hears nothing while the address is
 * here, the other the first segment of each connection then. vipd waits for none of it. Best effort: where it
 * cannot be had that is logged, once. */
#ifndef MHA_VIPD_CLIENTS_H
#define MHA_VIPD_CLIENTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "vipd/hearing.h"
#include "vipd/settings.h"

/* By then every client has heard the next holder, or there is none. */
#define CLIENTS_REFUSE_US (10u * 1000000u)

#define CLIENTS_NOTIFY_MAX 480  /* in one request */
#define CLIENTS_LIST_BYTES 3072 /* of an encoded VipClients */

/* What both processes see of an address. */
struct clients_refusal {
    atomic_uint_fast64_t until_us; /* 0: the address is here, and the kernel answers */
    atomic_int interface;          /* its number */
};

struct clients {
    int helper;                                   /* the socket to it; -1: there is none */
    struct hearing listeners[VIPD_ADDRESSES_MAX]; /* for what arrives once the address is gone */
    struct hearing arrivals[VIPD_ADDRESSES_MAX];  /* and for new clients while it is here */
    struct clients_refusal *refusals;             /* shared; one for each address */
};

/* Starts the helper, which ends with vipd. As root, before vipd drops its privileges; the helper drops its
 * own. */
void clients_open(struct clients *clients, const struct vipd_settings *settings);
void clients_close(struct clients *clients);

/* Address number `address` is about to leave interface number `interface`: refuses from now on. */
void clients_refuse(struct clients *clients, unsigned address, int interface);
/* It has left: clients that wait there for an answer are notified. */
void clients_left(struct clients *clients, unsigned address);
/* It is about to be here: the kernel answers. */
void clients_accept(struct clients *clients, unsigned address);
/* It is here, and these were connected to it on another host; as in VipClientsPart. */
void clients_notify(struct clients *clients, unsigned address, const uint64_t *who, unsigned count);

/* Whether its clients are to be listed now; each call with true begins with all of them. */
void clients_list(struct clients *clients, unsigned address, bool on);
/* A part of the list that the helper has made, once `helper` is readable: an encoded VipClients. 0: there is
 * none. */
size_t clients_read(struct clients *clients, unsigned *address, uint8_t out[CLIENTS_LIST_BYTES]);

#endif
