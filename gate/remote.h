/* remote.h - mhactl and libmha4rdb on other machines: `mha4rdb-gate -r`.
 *
 * A client with a personal key (common/net/client_key.h) speaks the control protocol here, one request at a
 * time, and gets what this host's agent answers at its remote_socket. This program names the requester; the
 * agent decides what it may do (agent/api/access/listeners.h). So nothing here can do more than the agent allows:
 * where unauthenticated clients arrive there is no secret but the client key, and no admin authority. */
#ifndef MHA_GATE_REMOTE_H
#define MHA_GATE_REMOTE_H

#include <event2/event.h>

#include "gate/settings.h"

#define REMOTE_SESSIONS_MAX 60
/* So that programs, which only read, cannot lock an operator out. */
#define REMOTE_OBSERVERS_MAX 48
#define REMOTE_SESSIONS_OF_KEY_MAX 16

struct remote;

/* `settings` outlives it. ERR_INVALID, ERR_BUSY, ERR_IO, ERR_NO_MEMORY. */
enum error_code remote_open(struct event_base *base, const struct gate_settings *settings,
                            struct remote **out, struct error *err);
void remote_free(struct remote *remote); /* NULL is allowed */

#endif
