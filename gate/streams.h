/* streams.h - the viewers of the status page: each gets the events of page.h as they come.
 *
 * What changed for clients is sent at once, other figures every two seconds, and a comment every five, so
 * that proxies on the way keep the connection. A stream that has not taken the last event gets no other one,
 * so that what waits here stays small. */
#ifndef MHA_GATE_STREAMS_H
#define MHA_GATE_STREAMS_H

#include <event2/event.h>

#include "common/status/watch.h"

#define STREAMS_MAX 16

struct streams;

/* false: `watcher` has not taken the last bytes, and does not get these. It may call streams_leave, for any
 * watcher. */
typedef bool (*streams_send)(void *watcher, const char *data, size_t size);

/* `watch` outlives it. NULL: no memory. */
struct streams *streams_new(struct event_base *base, struct status_watch *watch, streams_send send);
void streams_free(struct streams *streams); /* NULL is allowed */
/* From now on `watcher` gets the events after the one that its owner sends first. false: there are
 * STREAMS_MAX. */
bool streams_join(struct streams *streams, void *watcher);
void streams_leave(struct streams *streams, const void *watcher); /* also one that never joined */

#endif
