/* diag.h - the TCP connections of local addresses, as the kernel lists them (sock_diag(7)). */
#ifndef MHA_VIPD_DIAG_H
#define MHA_VIPD_DIAG_H

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <netinet/tcp.h>

#include "vipd/settings.h"

/* Those that the server has not closed yet. */
#define DIAG_STATES_OPEN (1u << TCP_ESTABLISHED | 1u << TCP_CLOSE_WAIT)

/* Those of all `addresses`, in one pass over the kernel's table. A server that listens on :: has its IPv4
 * connections in IPv6 sockets. `states`: bits by number. `found` gets the address's number, and returns 0
 * or an errno that ends the list. 0 or an errno. One at a time in a process. */
int diag_list(const struct vipd_settings *settings, vipd_set addresses, uint32_t states,
              int (*found)(void *context, unsigned address, const struct inet_diag_msg *connection),
              void *context);

#endif
