/* watch.h - the status as a stream of snapshots, for many watchers.
 *
 * The agent makes a snapshot of its status on demand, and packs it once for all watchers: however many ask
 * however often, it costs the agent one packing in WATCH_FRESH_US. A watcher is answered when the number of
 * the snapshot is not the one that it has. A new snapshot follows a change in what clients are routed by
 * (role, the primary's lease, database open, address held, anything committed), at once; and, several times
 * in each lease, the figures and the lease's new end. */
#ifndef MHA_API_STATUS_WATCH_H
#define MHA_API_STATUS_WATCH_H

#include "agent/agent.h"
#include "common/net/control.h"

#define WATCH_FRESH_US 20000u

struct watch;

/* NULL: no memory. */
struct watch *watch_new(struct agent *agent);
/* Answers the request with the present snapshot. */
void watch_answer(struct watch *watch, struct control_request *request);
/* Answers the request, now or later. */
void watch_ask(struct watch *watch, struct control_request *request, const Mha__WatchRequest *asked);
/* After each step of the agent. */
void watch_step(struct watch *watch);
/* Answers waiting requests; NULL is allowed. */
void watch_free(struct watch *watch);

#endif
