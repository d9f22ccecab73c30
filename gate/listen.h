/* listen.h - a listening TCP socket for one listener of gate.conf. */
#ifndef MHA_GATE_LISTEN_H
#define MHA_GATE_LISTEN_H

#include "gate/settings.h"

/* Non-blocking. Without a host: every address, of IPv6 and IPv4, or only of IPv4 where there is no IPv6.
 * ERR_BUSY, ERR_IO. */
enum error_code gate_listen_open(const struct gate_listener_settings *settings, int *out, struct error *err);

#endif
