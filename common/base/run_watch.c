#include "common/base/run_watch.h"

#include "common/base/clock.h"
#include "common/base/loop.h"

static bool await_deadline(struct run_watch *watch)
{
    uint64_t at_us = watch->run.deadline_us, now_us = clock_now_us();

    return !at_us || loop_add_after(watch->deadline, at_us > now_us ? at_us - now_us : 0) == 0;
}

static void on_run_event(evutil_socket_t fd, short what, void *context)
{
    struct run_watch *watch = context;

    (void)fd;
    (void)what;
    if (run_poll(&watch->run, 0)) {
        watch->ended(watch->run.order.context);
        return;
    }
    if (watch->printed && watch->run.out_ended) /* a pipe at its end is readable for ever */
        event_del(watch->printed);
    await_deadline(watch);
}

static bool watch_descriptor(struct run_watch *watch, struct event_base *base, int fd, struct event **event)
{
    *event = event_new(base, fd, EV_READ | EV_PERSIST, on_run_event, watch);
    return *event && event_add(*event, NULL) == 0;
}

enum error_code run_watch_start(struct run_watch *watch, struct event_base *base,
                                const struct run_order *order, void (*ended)(void *context),
                                struct error *err)
{
    TRY(run_start(&watch->run, order, err));
    watch->ended = ended;
    watch->deadline = evtimer_new(base, on_run_event, watch);
    if (watch->deadline && await_deadline(watch) &&
        watch_descriptor(watch, base, watch->run.child.pidfd, &watch->gone) &&
        (!order->on_line || watch_descriptor(watch, base, watch->run.out, &watch->printed)))
        return ERR_OK;
    watch->run.order.outlives = false; /* it has had no time to do anything */
    run_watch_stop(watch);
    return error_set(err, ERR_NO_MEMORY, "no memory to watch %s", order->argv[0]);
}

void run_watch_stop(struct run_watch *watch)
{
    loop_free_event(&watch->gone);
    loop_free_event(&watch->printed);
    loop_free_event(&watch->deadline);
    run_stop(&watch->run);
}
