/* connections.h - the clients' TCP connections to an address that is about to go: they end at once.
 *
 * Without its address the kernel can send neither FIN nor RST for them, so a client that waits for an answer
 * would hear nothing until its own timeout, which is for ever by default. The sockets are found and ended
 * through sock_diag(7), as `ss --kill` does: SOCK_DESTROY, from Linux 4.5 on, with
 * CONFIG_INET_DIAG_DESTROY. Listeners stay.
 *
 * A process of its own does it, the helper. To end a socket the kernel waits until no thread is inside a call
 * on it, and one whose memory comes from a hung disk may be there for ever; so may the loading of the
 * kernel's module. vipd waits for the helper no longer than it says, and removes the address all the same.
 *
 * Best effort: where the kernel cannot do it the helper logs so, once, and nothing else changes. */
#ifndef MHA_VIPD_CONNECTIONS_H
#define MHA_VIPD_CONNECTIONS_H

#include "vipd/settings.h"

struct connections {
    int helper; /* the socket to it; -1: there is none */
    bool busy;  /* it has not answered yet */
};

/* Starts the helper (privileges_start). */
void connections_open(struct connections *connections, struct vipd_settings *settings);

/* Ends all connections whose local end is one of `addresses`, or as many as there is time for until
 * `until_us`. Does not wait at all while the helper is still busy with earlier ones. */
void connections_end(struct connections *connections, vipd_set addresses, uint64_t until_us);

#endif
