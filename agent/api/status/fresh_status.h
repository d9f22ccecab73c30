/* fresh_status.h - requests for the status that wait until the replicas have been probed again.
 *
 * MySQL sends a large transaction all at once, so a backlog of seconds can arise between two regular probes.
 * The agent that was asked has every replica's agent probe at once, and answers when their reports are there,
 * or after FRESH_STATUS_WAIT_US with what it has. Nothing waits unless a primary is open. */
#ifndef MHA_API_STATUS_FRESH_STATUS_H
#define MHA_API_STATUS_FRESH_STATUS_H

#include "agent/api/requester.h"

#define FRESH_STATUS_WAIT_US 250000u
/* While the primary reports a large transaction, because MySQL does not answer a probe while it reads one; and while
 * a replica measures its speed with one. */
#define FRESH_STATUS_LARGE_WAIT_US 1000000u

struct fresh_status;

/* Replies to `request` with the status as it is now. `asked_us`: as for api_status_make. */
typedef void (*fresh_status_ready)(void *context, struct control_request *request, uint64_t asked_us);

/* NULL: no memory. */
struct fresh_status *fresh_status_new(struct agent *agent, fresh_status_ready ready, void *context);
/* `ready` comes for all that still wait. */
void fresh_status_free(struct fresh_status *fresh);
/* `ready` comes once: before this returns if there is nothing to wait for, or too many wait already, and else
 * within `max_us`. */
void fresh_status_ask(struct fresh_status *fresh, struct control_request *request, uint64_t max_us);
/* After each step of the agent. */
void fresh_status_step(struct fresh_status *fresh);

#endif
