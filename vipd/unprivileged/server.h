/* server.h - the process that serves the agent's unix socket (SOCK_SEQPACKET, one request a packet).
 *
 * A client must run as the peer user (SO_PEERCRED); others are closed unread. A packet that is no request
 * ends its connection. A connection that ends changes nothing: leases have their deadlines. A client that
 * does not read is not waited for: it gets the newest state once there is room.
 *
 * Requests that are waiting go to the keeper together, one for each address (keeper.h), and are answered in
 * their order. So does a query: a keeper that stands still answers nobody. When the keeper ends in order,
 * every agent is sent, last of all, which addresses are gone; one with a full socket is not, and its leases
 * run out. */
#ifndef MHA_VIPD_SERVER_H
#define MHA_VIPD_SERVER_H

#include "vipd/settings.h"

struct server_start {
    const struct vipd_settings *settings;
    int listener;
    int clients; /* the socket to the process of clients.h */
    int foreign; /* its other end, to be closed */
};

/* Until the keeper ends. `start`: a struct server_start. */
void server_run(int keeper, void *start);

#endif
