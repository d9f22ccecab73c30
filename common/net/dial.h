/* dial.h - a TCP connection to whichever address of a name takes it first. */
#ifndef MHA_NET_DIAL_H
#define MHA_NET_DIAL_H

#include <netdb.h>

#include "common/net/stream.h"

#define DIAL_ADDRESSES_MAX 16
#define DIAL_NEXT_MS 250 /* RFC 8305, 5 */

/* Each address is tried when the one before has failed or has been silent for DIAL_NEXT_MS, and none is given
 * up for a later one. `name` is for messages. `*fd` does not block. ERR_IO, and the errors of `waiter`. */
enum error_code dial_any(const struct addrinfo *addresses, const char *name,
                         const struct net_stream_waiter *waiter, int *fd, struct error *err);
/* Resolves `host`, and waits `timeout_ms` at most. Each read and write of `*fd` then blocks for as long. ERR_IO. */
enum error_code dial_blocking(const char *host, unsigned port, unsigned timeout_ms, int *fd,
                              struct error *err);

#endif
