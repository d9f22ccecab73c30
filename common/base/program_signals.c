/* Apart from program.c: vipd has no libevent. */
#include <signal.h>

#include "common/base/loop.h"
#include "common/base/program.h"

void program_exit_loop(evutil_socket_t number, short what, void *context)
{
    (void)number;
    (void)what;
    event_base_loopexit(context, NULL);
}

bool program_watch_signals(struct program_signals *signals, struct event_base *base, event_callback_fn stop,
                           void *context)
{
    static const int numbers[] = {SIGTERM, SIGINT};

    for (unsigned i = 0; i < 2; i++) {
        signals->events[i] = evsignal_new(base, numbers[i], stop, context);
        if (!signals->events[i] || event_add(signals->events[i], NULL) != 0)
            return false;
    }
    return true;
}

void program_forget_signals(struct program_signals *signals)
{
    for (unsigned i = 0; i < 2; i++)
        loop_free_event(&signals->events[i]);
}
