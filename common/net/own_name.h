/* own_name.h - names that stand for this host.
 *
 * Debian's installer maps the host's name to 127.0.1.1 in /etc/hosts, and cloud images map it to 127.0.0.1. So
 * a name by which other hosts reach this one may resolve, here, to an address that they cannot reach. */
#ifndef MHA_NET_OWN_NAME_H
#define MHA_NET_OWN_NAME_H

#include "common/base/error.h"
#include "common/net/sockets.h"

#define OWN_NAME_ANY SOCKETS_ANY

/* The numeric address of `host`, by the system's resolver, which may block: the first that is not on the
 * loopback, or OWN_NAME_ANY if the name is hidden as described above. OWN_NAME_ANY and an address with a
 * zone are copied, and "localhost" stays on the loopback. ERR_INVALID: the resolver's reason. */
#define OWN_NAME_BYTES 64
enum error_code own_name_resolve(const char *host, char address[OWN_NAME_BYTES], struct error *err);

#endif
