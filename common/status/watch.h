/* watch.h - what the agent of this host says, kept for the gate and the hooks.
 *
 * Asks at the agent's public socket (agent/api/status/watch.h) for the next snapshot, always, and comes back by
 * itself after an agent's end. What was heard last stays, with its time: its users judge how long it stays
 * valid (view.h). */
#ifndef MHA_STATUS_WATCH_H
#define MHA_STATUS_WATCH_H

#include <event2/event.h>

#include "common/status/view.h"

struct status_watch;

/* NULL: no memory. `socket_path` and `base` outlive it. */
struct status_watch *status_watch_new(struct event_base *base, const char *socket_path);
void status_watch_free(struct status_watch *watch);
/* Also what mha4rdb-hooks counts in this file, which outlives it. */
void status_watch_count_hooks(struct status_watch *watch, const char *hooks_state);
/* Called after each snapshot; NULL: not any more. */
void status_watch_on_news(struct status_watch *watch, void (*news)(void *context), void *context);
/* The page is being viewed, and is to show what `mhactl check` finds. */
void status_watch_want_findings(struct status_watch *watch);
/* All but the tags and what belongs to a listener or a request; what it points to is valid until the loop
 * goes on. */
void status_watch_view(const struct status_watch *watch, struct status_view *out);

#endif
