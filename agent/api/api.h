/* api.h - operators' requests: the control socket of this agent, and what other agents forward.
 *
 *   api.c          takes each request to whoever serves it, and holds a command until its outcome is seen
 *   requests/      what each kind of request needs and does; start with kind.h
 *   parts.c        what they are served with
 *   forward.c      requests to other members, with deadlines
 *   access/        the sockets, who may ask what on them, and the audit trail
 *   status/        the status, and changes to it
 *   check/         what a node finds about itself, and asking all nodes; compare/ sets them side by side
 *   tries/         trying the promises, as a user would (common/status/tries.h)
 *   links/         to the other programs of this host, and to a rebuild's donor */
#ifndef MHA_API_API_H
#define MHA_API_API_H

#include "agent/agent.h"
#include "common/net/control.h"

struct api;

enum error_code api_start(struct agent *agent, struct api **out, struct error *err);
void api_free(struct api *api);

/* ---- status/status.c ---- */

/* A StatusReply of what this agent knows; free with api_status_free. NULL: no memory.
 * `asked_us`: when the replicas were asked to probe for it (fresh_status.h); 0: they were not. */
Mha__StatusReply *api_status_make(struct agent *agent, uint64_t asked_us);
void api_status_free(Mha__StatusReply *status);

#endif
