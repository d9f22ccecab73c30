/* takeover.h - the try of "a replica can take over" (common/status/tries.h). It has two parts:
 *
 *   - The regular check of the server (api/check/server_check.h), which tries what the data and the applications
 *     need. This part is overdue when no check ends. What a check finds has findings of its own, and only marks
 *     the result as failed.
 *   - Whether the agent may start, stop and kill its server (commands.h). */
#ifndef MHA_API_TRIES_TAKEOVER_H
#define MHA_API_TRIES_TAKEOVER_H

#include "agent/api/check/server_check.h"

/* NULL: no memory. `server` must outlive it. */
struct takeover_try *takeover_try_new(const struct server_check *server);
void takeover_try_free(struct takeover_try *takeover);
/* After each step of the agent. */
void takeover_try_step(struct takeover_try *takeover);
/* The primary takes over from nobody, so it lists only what is broken. */
void takeover_try_report(const struct takeover_try *takeover, struct tries *out);
/* Marks the results of replicas that have a fault. After findings were made of `tries`, or it is said twice. */
void takeover_try_blame(struct tries *tries, const struct verdict_findings *faults);

#endif
