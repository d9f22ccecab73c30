/* server.h - the listeners for HTTP and for agent checks; clients.h has their clients. */
#ifndef MHA_GATE_SERVER_H
#define MHA_GATE_SERVER_H

#include <event2/event.h>

#include "common/status/watch.h"
#include "gate/settings.h"

struct server;

/* All of them listen, or none. `settings` and `watch` outlive it. ERR_BUSY, ERR_IO, ERR_INVALID,
 * ERR_NO_MEMORY. */
enum error_code gate_server_open(struct event_base *base, const struct gate_settings *settings,
                                 struct status_watch *watch, struct server **out, struct error *err);
void gate_server_free(struct server *server); /* NULL is allowed */

#endif
