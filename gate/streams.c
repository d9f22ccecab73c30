#include "gate/streams.h"

#include <stdlib.h>

#include "common/base/clock.h"
#include "gate/page.h"

#define FIGURES_US 2000000u
#define COMMENT_US 5000000u

struct stream {
    void *watcher;            /* NULL: the place is free */
    uint64_t digest, sent_us; /* of the last event; one that could not be taken then is made up for */
};

struct streams {
    struct status_watch *watch;
    streams_send send;
    struct event *tick; /* pending while anybody watches */
    struct stream list[STREAMS_MAX];
    unsigned count;
    uint64_t commented_us;
};

static const char comment[] = ": \n\n";

static bool wants_event(const struct stream *stream, uint64_t digest, uint64_t now_us)
{
    return stream->watcher && (digest != stream->digest || now_us >= stream->sent_us + FIGURES_US);
}

static void on_news(void *context)
{
    struct streams *streams = context;
    struct status_view view;
    uint64_t digest;
    size_t size = 0;
    char *event = NULL;

    if (streams->count == 0)
        return;
    status_watch_view(streams->watch, &view);
    digest = page_digest(&view);
    for (unsigned i = 0; i < STREAMS_MAX; i++) {
        struct stream *stream = &streams->list[i];

        if (!wants_event(stream, digest, view.now_us) || (!event && !(event = page_event(&view, &size))))
            continue;
        if (!streams->send(stream->watcher, event, size))
            continue;
        stream->digest = digest;
        stream->sent_us = view.now_us;
    }
    free(event);
}

/* For what happens while the agent says nothing. */
static void on_tick(evutil_socket_t fd, short what, void *context)
{
    struct streams *streams = context;
    uint64_t now_us = clock_now_us();

    (void)fd;
    (void)what;
    status_watch_want_findings(streams->watch);
    if (now_us >= streams->commented_us + COMMENT_US) {
        streams->commented_us = now_us;
        for (unsigned i = 0; i < STREAMS_MAX; i++)
            if (streams->list[i].watcher)
                streams->send(streams->list[i].watcher, comment, sizeof comment - 1);
    }
    on_news(streams);
}

bool streams_join(struct streams *streams, void *watcher)
{
    static const struct timeval second = {.tv_sec = 1};
    struct stream *stream = streams->list;

    if (streams->count == STREAMS_MAX)
        return false;
    while (stream->watcher)
        stream++;
    *stream = (struct stream){.watcher = watcher};
    streams->count++;
    if (!evtimer_pending(streams->tick, NULL))
        event_add(streams->tick, &second);
    return true;
}

void streams_leave(struct streams *streams, const void *watcher)
{
    for (unsigned i = 0; i < STREAMS_MAX; i++)
        if (streams->list[i].watcher == watcher) {
            streams->list[i].watcher = NULL;
            streams->count--;
        }
    if (streams->count == 0)
        event_del(streams->tick);
}

struct streams *streams_new(struct event_base *base, struct status_watch *watch, streams_send send)
{
    struct streams *streams = calloc(1, sizeof *streams);

    if (!streams)
        return NULL;
    streams->watch = watch;
    streams->send = send;
    streams->tick = event_new(base, -1, EV_PERSIST, on_tick, streams);
    if (!streams->tick) {
        free(streams);
        return NULL;
    }
    status_watch_on_news(watch, on_news, streams);
    return streams;
}

void streams_free(struct streams *streams)
{
    if (!streams)
        return;
    status_watch_on_news(streams->watch, NULL, NULL);
    event_free(streams->tick);
    free(streams);
}
