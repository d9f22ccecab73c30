/* relay.h - a way to the donor's server that is no faster than the order says, for servers that copy by
 * themselves and keep no limit, or take no IPv6 address.
 *
 * The server copies from 127.0.0.1, where the relay listens, and each connection that it makes is carried to
 * the donor and back. What comes from the donor shares one limit over all connections; what goes to it has
 * none. The bytes are not inspected: TLS stays between the two servers.
 *
 * A thread of its own does this, with an event base of its own, until relay_stop. The end of one side of a
 * connection ends the other one once that has what was read; a donor that cannot be reached ends the
 * connection at once, and the server dials again. Nobody but this host's processes can connect, and they
 * get no further than they would by dialling the donor themselves. */
#ifndef MHA_REBUILD_RELAY_H
#define MHA_REBUILD_RELAY_H

#include <stdint.h>
#include <sys/socket.h>

#include "common/base/error.h"

/* No more connections than this at a time; MySQL's CLONE makes 17 at most. */
#define RELAY_CONNECTIONS_MAX 64

struct relay;

/* To the server at `donor`, `rate_mb` million bytes a second; 0: any. ERR_IO, ERR_NO_MEMORY. */
enum error_code relay_start(struct relay **out, const struct sockaddr *donor, socklen_t size,
                            unsigned rate_mb, struct error *err);
/* On 127.0.0.1. */
unsigned relay_port(const struct relay *relay);
/* Came from the donor so far. */
uint64_t relay_bytes(const struct relay *relay);
/* Ends all connections and the thread. NULL is allowed. */
void relay_stop(struct relay *relay);

#endif
