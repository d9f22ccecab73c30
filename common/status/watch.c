#include "common/status/watch.h"

#include <event2/bufferevent.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/remedy.h"
#include "common/base/repeat.h"
#include "common/net/frames.h"
#include "common/status/dial.h"
#include "common/status/last_check.h"
#include "common/status/since.h"

#define AGAIN_MS 200
#define REPLY_BYTES_MAX (1024 * 1024)
#define LAG_SPAN_US 500000u
#define HOOKS_PACE_US 1000000u
#define LAG_SPANS 11 /* 5 s, and the one that has just begun */

struct status_watch {
    struct event_base *base;
    const char *path;
    struct bufferevent *bev; /* NULL: not connected */
    struct event *again;
    struct repeat complaint;
    Mha__ControlReply *reply; /* the newest with a status; NULL: nothing was heard yet */
    uint64_t heard_us;
    struct since since;
    struct status_findings findings;
    const char *hooks_path; /* NULL: nobody asks for them */
    uint64_t hooks_read_us;
    bool hooks_known;
    struct hook_state hooks;
    void (*news)(void *context); /* NULL: nobody wants to know */
    void *news_context;
    struct {
        uint64_t span; /* its number, by the clock */
        uint64_t peak_ms;
    } lags[LAG_SPANS];
};

static void redial_later(struct status_watch *watch, const char *why)
{
    if (watch->bev)
        bufferevent_free(watch->bev);
    watch->bev = NULL;
    if (repeat_is_due(&watch->complaint, clock_now_us(), why))
        log_warning("%s: the agent does not respond: %s; see `%s`", watch->path, why,
                    REMEDY(REMEDY_READ_LOG, "systemctl status mha4rdb-agent"));
    loop_add_after(watch->again, MS_TO_US(AGAIN_MS));
}

static void send_watch_request(struct status_watch *watch)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__WatchRequest body = MHA__WATCH_REQUEST__INIT;
    uint8_t bytes[64];

    body.after = watch->reply ? watch->reply->status->snapshot : 0;
    request.body_case = MHA__CONTROL_REQUEST__BODY_WATCH;
    request.watch = &body;
    if (!frames_send(watch->bev, bytes, mha__control_request__pack(&request, bytes), sizeof bytes * 4))
        redial_later(watch, "no memory for a request");
}

static void note_lag(struct status_watch *watch, const Mha__StatusReply *status)
{
    uint64_t span = watch->heard_us / LAG_SPAN_US;
    unsigned slot = (unsigned)(span % LAG_SPANS);

    if (watch->lags[slot].span != span) {
        watch->lags[slot].span = span;
        watch->lags[slot].peak_ms = 0;
    }
    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];

        if (node->self && node->database && node->database->lag_ms > watch->lags[slot].peak_ms)
            watch->lags[slot].peak_ms = node->database->lag_ms;
    }
}

/* Here, since answers do no I/O; and seldom. */
static void note_hooks(struct status_watch *watch)
{
    if (!watch->hooks_path || watch->heard_us < watch->hooks_read_us + HOOKS_PACE_US)
        return;
    watch->hooks_read_us = watch->heard_us;
    watch->hooks_known = hook_state_read(watch->hooks_path, &watch->hooks);
}

static void take_reply(struct status_watch *watch, Mha__ControlReply *reply)
{
    if (!reply || !reply->status) {
        redial_later(watch, reply && reply->error[0] ? reply->error : "its response cannot be read");
        mha__control_reply__free_unpacked(reply, NULL);
        return;
    }
    if (watch->complaint.count)
        log_notice("%s: the agent is responding again", watch->path);
    repeat_forget(&watch->complaint);
    mha__control_reply__free_unpacked(watch->reply, NULL);
    watch->reply = reply;
    watch->heard_us = clock_now_us();
    note_lag(watch, reply->status);
    since_note(&watch->since, reply->status, watch->heard_us);
    note_hooks(watch);
    send_watch_request(watch);
    if (watch->news)
        watch->news(watch->news_context);
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct status_watch *watch = context;
    Mha__ControlReply *reply;
    const uint8_t *data;
    size_t size;

    switch (frames_next(bev, REPLY_BYTES_MAX, &data, &size)) {
    case FRAMES_NONE:
        return;
    case FRAMES_BAD:
        redial_later(watch, "its response has an invalid length");
        return;
    case FRAMES_ONE:
        break;
    }
    reply = mha__control_reply__unpack(NULL, size, data);
    frames_drain(bev, size);
    take_reply(watch, reply);
}

static void on_event(struct bufferevent *bev, short what, void *context)
{
    (void)bev;
    (void)what;
    redial_later(context, "it closed the connection");
}

static void dial_agent(evutil_socket_t unused, short what, void *context)
{
    struct status_watch *watch = context;
    const char *why;

    (void)unused;
    (void)what;
    watch->bev = status_dial(watch->base, watch->path, &why);
    if (!watch->bev) {
        redial_later(watch, why);
        return;
    }
    bufferevent_setcb(watch->bev, on_readable, NULL, on_event, watch);
    bufferevent_enable(watch->bev, EV_READ | EV_WRITE);
    send_watch_request(watch);
}

struct status_watch *status_watch_new(struct event_base *base, const char *socket_path)
{
    struct status_watch *watch = calloc(1, sizeof *watch);

    if (!watch)
        return NULL;
    watch->base = base;
    watch->path = socket_path;
    watch->again = evtimer_new(base, dial_agent, watch);
    watch->findings = (struct status_findings){.base = base, .path = socket_path};
    if (!watch->again) {
        status_watch_free(watch);
        return NULL;
    }
    event_active(watch->again, EV_TIMEOUT, 0);
    return watch;
}

void status_watch_free(struct status_watch *watch)
{
    if (!watch)
        return;
    if (watch->bev)
        bufferevent_free(watch->bev);
    loop_free_event(&watch->again);
    status_findings_end(&watch->findings);
    mha__control_reply__free_unpacked(watch->reply, NULL);
    free(watch);
}

void status_watch_count_hooks(struct status_watch *watch, const char *hooks_state)
{
    watch->hooks_path = hooks_state;
}

void status_watch_on_news(struct status_watch *watch, void (*news)(void *context), void *context)
{
    watch->news = news;
    watch->news_context = context;
}

void status_watch_want_findings(struct status_watch *watch)
{
    status_findings_want(&watch->findings);
}

void status_watch_view(const struct status_watch *watch, struct status_view *out)
{
    uint64_t span;

    *out = (struct status_view){.status = watch->reply ? watch->reply->status : NULL,
                                .now_us = clock_now_us(),
                                .heard_us = watch->heard_us,
                                .loop_us = watch->heard_us,
                                .wall_us = clock_wall_us(),
                                .hooks = watch->hooks_known ? &watch->hooks.counts : NULL,
                                .since = &watch->since};
    status_findings_view(&watch->findings, out);
    span = out->now_us / LAG_SPAN_US;
    for (unsigned i = 0; i < LAG_SPANS; i++)
        if (watch->lags[i].span + LAG_SPANS > span && watch->lags[i].peak_ms > out->lag_peak_ms)
            out->lag_peak_ms = watch->lags[i].peak_ms;
}
