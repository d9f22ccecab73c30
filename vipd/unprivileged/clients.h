/* clients.h - how the clients of an address are notified once it has moved. Best effort, never part of the
 * guarantee: the address and the permission to write end with their leases, whatever becomes of this.
 *
 * A connection that is opened while the address is on its way would be dropped, and a client's kernel tries
 * again only after a second; one that waits for an answer has nothing in flight and hears nothing for ever.
 * So
 *
 *   - for HEARING_REFUSE_US from its removal on, what still arrives here for the address is answered with a
 * reset, as by a host where nobody listens: the client tries again at once, until the next holder has
 *     announced itself;
 *   - a waiting client, accepted at the last moment, gets a segment that makes its kernel answer (segment.h),
 *     and that answer is refused.
 *
 * Where the old holder is gone with its host, it cannot notify them. So the holder lists its clients while it
 * can, the agents pass that on (VipClients of vipd.proto), and the next holder makes them speak: to a host
 * that knows nothing of their connection, and says so.
 *
 * A process of its own does it, with packet sockets for each address (hearing.h): one hears nothing while the
 * address is here, the other the first segment of each connection then. Nobody waits for any of it. Best
 * effort: where it cannot be had that is logged, once. */
#ifndef MHA_VIPD_CLIENTS_H
#define MHA_VIPD_CLIENTS_H

#include <stdint.h>

#define CLIENTS_NOTIFY_MAX 480 /* of IPv4, in one request */
#define CLIENTS_NOTIFY_BYTES (CLIENTS_NOTIFY_MAX * sizeof(uint64_t))
#define CLIENTS_LIST_BYTES 3072 /* of an encoded VipClients */

enum clients_order_kind {
    CLIENTS_NOTIFY, /* the address is here, and these were connected to it on another host */
    CLIENTS_LIST,   /* each such order begins with all of them */
    CLIENTS_LIST_NO_MORE
};

/* From the process that serves the agent; with as many clients as the packet has, as in listing.h. */
struct clients_order {
    uint8_t kind, address;
    uint8_t clients[CLIENTS_NOTIFY_BYTES];
};

/* To it: an encoded VipClients. */
struct clients_part {
    uint8_t address;
    uint8_t clients[CLIENTS_LIST_BYTES];
};

/* Until the keeper ends. `hearings`: a struct hearings. */
void clients_run(int keeper, void *hearings);

#endif
