#include "common/base/timer.h"

#include <stdbool.h>
#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/loop.h"

struct timer {
    void (*due)(void *context);
    void *context;
    uint64_t at_us; /* 0: never */
    bool waits;     /* for `at_us`, or has not called yet */
    int fd;         /* -1: a light one */
    struct event *expired;
    struct event *last;
};

/* libevent looks at its sockets, calls who waits for them, then those whose time has come, and after these
 * what the first have put off (frames of TLS). A loop that was stopped and goes on begins with the times:
 * hence a turn more. */
static void on_expired(evutil_socket_t fd, short what, void *context)
{
    struct timer *timer = context;
    uint64_t expirations;

    (void)what;
    if (read(fd, &expirations, sizeof expirations) > 0 && timer->waits &&
        !event_pending(timer->last, EV_TIMEOUT | EV_READ, NULL))
        event_add(timer->last, &(struct timeval){0});
}

static void on_light_expired(evutil_socket_t fd, short what, void *context)
{
    struct timer *timer = context;
    uint64_t now_us = clock_now_us();

    (void)fd;
    (void)what;
    if (now_us < timer->at_us) /* libevent counts from the beginning of a turn */
        loop_add_after(timer->expired, timer->at_us - now_us);
    else if (timer->waits && !event_pending(timer->last, EV_TIMEOUT | EV_READ, NULL))
        event_add(timer->last, &(struct timeval){0});
}

static void on_last(evutil_socket_t fd, short what, void *context)
{
    struct timer *timer = context;

    (void)fd;
    if (what & EV_TIMEOUT) {
        event_active(timer->last, EV_READ, 0);
        return;
    }
    if (!timer->waits || clock_now_us() < timer->at_us)
        return; /* set again meanwhile */
    timer->waits = false;
    timer->due(timer->context);
}

struct timer *timer_new(struct event_base *base, void (*due)(void *context), void *context)
{
    struct timer *timer = calloc(1, sizeof *timer);

    if (!timer)
        return NULL;
    timer->due = due;
    timer->context = context;
    timer->fd = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (timer->fd >= 0)
        timer->expired = event_new(base, timer->fd, EV_READ | EV_PERSIST, on_expired, timer);
    timer->last = event_new(base, -1, 0, on_last, timer);
    if (timer->expired && timer->last && event_add(timer->expired, NULL) == 0)
        return timer;
    timer_free(timer);
    return NULL;
}

struct timer *timer_new_light(struct event_base *base, void (*due)(void *context), void *context)
{
    struct timer *timer = malloc(sizeof *timer);

    if (!timer)
        return NULL;
    *timer = (struct timer){.due = due, .context = context, .fd = -1};
    timer->expired = evtimer_new(base, on_light_expired, timer);
    timer->last = event_new(base, -1, 0, on_last, timer);
    if (timer->expired && timer->last)
        return timer;
    timer_free(timer);
    return NULL;
}

void timer_free(struct timer *timer)
{
    if (!timer)
        return;
    loop_free_event(&timer->expired);
    loop_free_event(&timer->last);
    io_close(&timer->fd);
    free(timer);
}

void timer_set(struct timer *timer, uint64_t at_us)
{
    uint64_t now_us = clock_now_us();
    /* The nanosecond: 0 would disarm. */
    struct itimerspec at = {
        .it_value = {.tv_sec = (time_t)(at_us / 1000000u), .tv_nsec = (long)(at_us % 1000000u) * 1000 + 1}};

    if (at_us == 0)
        at.it_value.tv_nsec = 0;
    timer->waits = at_us != 0;
    timer->at_us = at_us && at_us < now_us ? now_us : at_us;
    if (timer->fd < 0)
        loop_add_after(timer->expired, at_us ? timer->at_us - now_us : 0);
    else
        timerfd_settime(timer->fd, TFD_TIMER_ABSTIME, &at, NULL); /* fails for none of these arguments */
}

uint64_t timer_late_us(const struct timer *timer, uint64_t now_us)
{
    return timer->at_us && now_us > timer->at_us ? now_us - timer->at_us : 0;
}
