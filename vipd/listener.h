/* listener.h - the making of the socket on which the agent asks; unprivileged/server.h serves it. */
#ifndef MHA_VIPD_LISTENER_H
#define MHA_VIPD_LISTENER_H

#include "vipd/settings.h"

/* Listens on settings->socket, to which only the peer user may connect: root gives it to that user, another
 * user grants access by an ACL. A socket left by an earlier run is replaced. ERR_BUSY: another vipd listens
 * there; ERR_IO with the remedy. */
enum error_code listener_open(const struct vipd_settings *settings, int *out, struct error *err);

#endif
