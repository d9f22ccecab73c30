/* timer.h - an instant at which something is due, on an event loop.
 *
 * It is one of CLOCK_BOOTTIME, as those of leases are: a suspend of the machine counts, and on waking the
 * timer is due. What has arrived by then goes first: after a standstill of this program nobody acts on an
 * answer being late that lies in its socket. */
#ifndef MHA_BASE_TIMER_H
#define MHA_BASE_TIMER_H

#include <event2/event.h>
#include <stdint.h>

struct timer;

/* `due` is called once for each timer_set. NULL: no memory, or no descriptor. */
struct timer *timer_new(struct event_base *base, void (*due)(void *context), void *context);
/* One without a descriptor, for a program with thousands. It is never early, but time spent in a suspend
 * delays it: not for the end of a lease. */
struct timer *timer_new_light(struct event_base *base, void (*due)(void *context), void *context);
void timer_free(struct timer *timer);
/* In place of the instant that was set before. 0: never; one that has passed: at once, from the loop. */
void timer_set(struct timer *timer, uint64_t at_us);
/* How long ago the instant that was set last has passed: more than some milliseconds is a standstill of this
 * program's own. 0: it has not. */
uint64_t timer_late_us(const struct timer *timer, uint64_t now_us);

#endif
