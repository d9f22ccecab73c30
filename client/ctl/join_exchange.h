/* join_exchange.h - a new host's questions to the agent that invited it: join.proto, over TLS with the code's
 * key. */
#ifndef MHA_CLIENT_CTL_JOIN_EXCHANGE_H
#define MHA_CLIENT_CTL_JOIN_EXCHANGE_H

#include "common/net/invitation.h"
#include "join.pb-c.h"

#define JOIN_PORT 7420
#define JOIN_ANSWER_MS 10000

/* The agent to ask, and the code. */
struct join_listener {
    char address[280]; /* host:port */
    char ip[64];       /* an address of that name: IPv4, unless only IPv6 responds */
    char identity[NET_CLUSTER_BYTES];
    uint8_t key[NET_KEY_BYTES];
};

/* "host:port" from a name or an address that may have a port already; an address gets its one spelling. */
void join_add_port(const char *host, unsigned port, char *out, size_t size);
/* `host` is a name or an address, with or without a port. ERR_INVALID: it, or the code, has a mistake.
 * With the code "" there is only the address. */
enum error_code join_find_listener(const char *host, const char *code, struct join_listener *out,
                                   struct error *err);
/* One question on a connection of its own. ERR_OK: *reply is the caller's, from malloc, and may hold an
 * error. ERR_REFUSED: nobody there knows the code. ERR_IO, ERR_TIMEOUT, ERR_INVALID. */
enum error_code join_ask(const struct join_listener *listener, const Mha__JoinRequest *request,
                         Mha__JoinReply **reply, struct error *err);
/* Does the server of the member whose name this host takes over still accept connections? Its agent would
 * stop it from replicating, but is dead: the primary would take its acknowledgements for this host's. Takes
 * two seconds at most. */
bool join_namesake_runs(const Mha__JoinReply *reply);

#endif
