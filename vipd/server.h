/* server.h - the unix socket on which the agent asks (SOCK_SEQPACKET, one request a packet).
 *
 * A client must run as the peer user (SO_PEERCRED); others are closed unread. What is said is checked again
 * with every packet; a packet that is no request ends its connection. A connection that ends changes nothing:
 * leases have their deadlines. A client that does not read is not waited for: it gets the newest state once
 * there is room. */
#ifndef MHA_VIPD_SERVER_H
#define MHA_VIPD_SERVER_H

#include <poll.h>
#include <stdbool.h>
#include <stdint.h>

#include "vipd/address.h"
#include "vipd/settings.h"

#define SERVER_CONNECTIONS_MAX 8 /* one more closes the oldest */
#define SERVER_POLL_MAX (1 + SERVER_CONNECTIONS_MAX)

struct server_connection {
    int fd; /* -1: free */
    uint64_t since_us;
    bool owed[VIPD_ADDRESSES_MAX];        /* a state that found no room */
    uint64_t last_id[VIPD_ADDRESSES_MAX]; /* the last request about this address */
    bool wants_clients[VIPD_ADDRESSES_MAX];
};

struct server {
    int listener;
    uid_t peer_uid;
    struct address *addresses;
    unsigned address_count;
    struct server_connection connections[SERVER_CONNECTIONS_MAX];
    uint64_t
        complaint_us;    /* of the last line about unauthenticated clients, and about packets that are none */
    unsigned complaints; /* since then */
    char path[VIPD_SOCKET_BYTES];
};

/* Listens on settings->socket, which will belong to the peer user with mode 0600. A socket left by an earlier
 * run is replaced; ERR_BUSY: another vipd listens there; ERR_IO with the remedy. */
enum error_code server_open(struct server *server, const struct vipd_settings *settings,
                            struct address *addresses, struct error *err);
/* A clean exit: no more requests are read, and every agent is sent, last of all, which addresses are gone.
 * One with a full socket is not waited for: its leases run out. */
void server_end(struct server *server, const bool gone[VIPD_ADDRESSES_MAX]);
void server_close(struct server *server);

/* Fills `polls` with what to wait for; how many. */
unsigned server_prepare(const struct server *server, struct pollfd polls[SERVER_POLL_MAX]);
/* Handles what poll(2) found, at most one packet a connection. */
void server_serve(struct server *server, const struct pollfd *polls, unsigned count);
/* Has the clients of all addresses listed that are here, if anybody wants to hear of them. Call it after each
 * change. */
void server_list_clients(struct server *server);
/* An encoded part of the list, to those. */
void server_pass_clients(const struct server *server, unsigned address, const uint8_t *clients, size_t size);
/* Sends every client the state of this address. */
void server_send_state(struct server *server, unsigned address);

#endif
