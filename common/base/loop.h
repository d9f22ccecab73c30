/* loop.h - small things for libevent's events. For instants that a lease depends on see timer.h. */
#ifndef MHA_BASE_LOOP_H
#define MHA_BASE_LOOP_H

#include <event2/event.h>
#include <stdint.h>

/* event_add with a timeout. */
static inline int loop_add_after(struct event *event, uint64_t us)
{
    return event_add(event, &(struct timeval){(time_t)(us / 1000000), (suseconds_t)(us % 1000000)});
}

/* Frees *event unless it is NULL, which it is afterwards. */
static inline void loop_free_event(struct event **event)
{
    if (*event)
        event_free(*event);
    *event = NULL;
}

/* After all its events. A freed bufferevent lives until its deferred callback has run, which event_base_free
 * alone would never let it do. */
static inline void loop_free_base(struct event_base *loop)
{
    if (!loop)
        return;
    event_base_loop(loop, EVLOOP_NONBLOCK);
    event_base_free(loop);
}

#endif
