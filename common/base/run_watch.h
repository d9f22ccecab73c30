/* run_watch.h - a run (run.h) on an event loop. It is apart because not all programs have libevent. */
#ifndef MHA_BASE_RUN_WATCH_H
#define MHA_BASE_RUN_WATCH_H

#include <event2/event.h>

#include "common/base/run.h"

/* Zeroed: none. It must not move while it runs. */
struct run_watch {
    struct run run;
    void (*ended)(void *context);
    struct event *gone, *printed, *deadline;
};

/* As run_start; ERR_NO_MEMORY too. `ended` gets the order's context once there is a result. It must call
 * run_watch_stop, and may then start the next. */
enum error_code run_watch_start(struct run_watch *watch, struct event_base *base,
                                const struct run_order *order, void (*ended)(void *context),
                                struct error *err);
/* As run_stop; no callback follows. Not from `on_line`. */
void run_watch_stop(struct run_watch *watch);

#endif
