#include "client/lib/handle.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>

/* After each vain round through all endpoints a longer rest, up to a second: many programs may come back at
 * once. */
#define AGAIN_US 200000u
#define AGAIN_MAX 5u
/* An agent answers at once when there is news: after so long a silence, everything is known. */
#define NEWS_US 100000u
/* So often another machine is asked for an answer at once, by which the clocks are compared. */
#define COMPARE_US 10000000u

void handle_hang_up(struct mha4rdb *h)
{
    /* A child that was forked may hold the socket, and epoll would go on with it. */
    if (h->link.transport)
        epoll_ctl(h->loop, EPOLL_CTL_DEL, h->link.transport->fd, NULL);
    link_close(&h->link);
    h->events = 0;
    h->answered = false;
    h->compare_us = 0;
}

/* On to the next endpoint: at once, unless all have failed, one after the other. */
static void try_next_endpoint(struct mha4rdb *h, uint64_t now_us)
{
    unsigned count = h->endpoints.count, rounds = h->failed / count;

    handle_hang_up(h);
    h->at = (h->at + 1) % count;
    h->again_us = now_us;
    if (h->failed % count == 0)
        h->again_us += AGAIN_US * (rounds < AGAIN_MAX ? rounds : AGAIN_MAX);
    h->failed++;
    h->denied = h->why.code == MHA4RDB_EAUTH ? h->denied + 1 : 0;
}

static void send_watch_request(struct mha4rdb *h, uint64_t after, uint64_t now_us)
{
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__WatchRequest watch = MHA__WATCH_REQUEST__INIT;

    watch.after = after;
    request.body_case = MHA__CONTROL_REQUEST__BODY_WATCH;
    request.watch = &watch;
    link_ask(&h->link, &request, now_us);
}

static void listen_to_link(struct mha4rdb *h)
{
    struct epoll_event event = {.events = h->link.transport->events};

    if (event.events == h->events)
        return;
    epoll_ctl(h->loop, h->events ? EPOLL_CTL_MOD : EPOLL_CTL_ADD, h->link.transport->fd, &event);
    h->events = event.events;
}

void handle_know(struct mha4rdb *h, Mha__ControlReply *reply, uint64_t heard_us)
{
    mha__control_reply__free_unpacked(h->told, NULL);
    h->told = reply;
    h->heard_us = heard_us;
    h->news = true;
}

/* An answer may have lain in the socket while the application was busy: it counts from the last look that did
 * not find it, or else from its question on. */
static uint64_t came_after_us(const struct mha4rdb *h)
{
    return h->quiet_us > h->link.asked_us ? h->quiet_us : h->link.asked_us;
}

static void take_reply(struct mha4rdb *h, Mha__ControlReply *reply, uint64_t now_us)
{
    bool fresh = h->told && now_us < h->heard_us + VIEW_STALE_US;
    enum view_word word;

    if (!reply->status || !reply->status->snapshot) {
        why_set(&h->why, reply->denied ? MHA4RDB_EAUTH : MHA4RDB_EIO, "%s: %s",
                h->endpoints.items[h->at].name,
                reply->error[0] ? reply->error : "it returned no status; is it an agent's socket?");
        mha__control_reply__free_unpacked(reply, NULL);
        try_next_endpoint(h, now_us);
        return;
    }
    word = view_judge(reply->status, h->told ? h->told->status : NULL, fresh, h->endpoints.count);
    if (word != VIEW_TAKE)
        why_set(&h->why, MHA4RDB_EIO, "%s: %s is cut off from the others, or behind them",
                h->endpoints.items[h->at].name, reply->status->self);
    if (word == VIEW_PASS_OVER) {
        mha__control_reply__free_unpacked(reply, NULL);
        try_next_endpoint(h, now_us);
        return;
    }
    handle_know(h, reply, came_after_us(h));
    if (word == VIEW_TAKE_AND_GO) {
        try_next_endpoint(h, now_us);
        return;
    }
    h->failed = h->denied = 0;
    h->answered = true;
    h->why = (struct why){.code = 0};
    if (h->link.remote && now_us >= h->compare_us) {
        h->compare_us = now_us + COMPARE_US;
        send_watch_request(h, 0, now_us);
    } else {
        send_watch_request(h, reply->status->snapshot, now_us);
    }
}

/* Until when an answer is waited for. A primary that lets its lease end without a word is being replaced, and
 * another endpoint knows by whom. */
static uint64_t timeout_us(const struct mha4rdb *h)
{
    uint64_t end_us = h->link.asked_us + SILENT_US;
    uint64_t lease_us =
        h->answered && h->told && h->endpoints.count > 1 ? h->told->status->primary_until_us : 0;

    return lease_us > h->link.asked_us && lease_us < end_us ? lease_us : end_us;
}

static void explain_silence(struct mha4rdb *h)
{
    why_set(
        &h->why, MHA4RDB_ETIMEOUT, "%s%s", h->endpoints.items[h->at].name,
        h->link.remote
            ? " does not respond: its host is down, a firewall is blocking it, or its agent is hung"
            : ": the agent does not respond: it is hung or overloaded; see `journalctl -u mha4rdb-agent`");
}

/* One try; false: there is nothing to do before something happens. */
static bool run_turn(struct mha4rdb *h, uint64_t now_us)
{
    Mha__ControlReply *reply;

    if (!h->link.transport) {
        if (now_us < h->again_us)
            return false;
        if (link_open(&h->link, &h->endpoints.items[h->at], &h->why) != 0) {
            try_next_endpoint(h, now_us);
            return true;
        }
        send_watch_request(h, 0, now_us);
    }
    if (link_step(&h->link, &reply, &h->why) != 0) {
        try_next_endpoint(h, now_us);
        return true;
    }
    if (reply) {
        take_reply(h, reply, now_us);
        return true;
    }
    if (now_us >= timeout_us(h)) {
        explain_silence(h);
        try_next_endpoint(h, now_us);
        return true;
    }
    h->quiet_us = now_us;
    listen_to_link(h);
    return false;
}

void handle_refresh_view(struct mha4rdb *h, uint64_t now_us)
{
    struct view *view;

    if (!h->told || (h->view && !h->news && now_us < h->view->until_us))
        return;
    view = view_make(h->told->status, h->heard_us, now_us, h->view);
    if (!view) {
        why_set(&h->why, MHA4RDB_ENOMEM, "out of memory");
        return;
    }
    if (h->view)
        mha4rdb_view_free(&h->view->shown);
    h->view = view;
    h->news = false;
}

static void set_timer(const struct mha4rdb *h)
{
    uint64_t at_us = h->link.transport ? timeout_us(h) : h->again_us;
    struct itimerspec alarm = {.it_value = {0}};

    if (h->view && h->view->until_us < at_us)
        at_us = h->view->until_us;
    alarm.it_value.tv_sec = (time_t)(at_us / 1000000);
    alarm.it_value.tv_nsec = (long)(at_us % 1000000) * 1000 + 1; /* all zero: never */
    timerfd_settime(h->timer, TFD_TIMER_ABSTIME, &alarm, NULL);
}

void handle_step(struct mha4rdb *h, uint64_t now_us)
{
    /* An endpoint that answers without an end must not keep the application here. */
    for (unsigned turns = 0; turns < 2 * ENDPOINTS_MAX && run_turn(h, now_us); turns++)
        ;
    handle_refresh_view(h, now_us);
    set_timer(h);
}

bool handle_is_current(const struct mha4rdb *h, uint64_t since_us, uint64_t now_us)
{
    if (!h->view)
        return false;
    if (h->heard_us + NEWS_US >= since_us)
        return true;
    if (h->link.transport && h->answered)
        return now_us >= h->link.asked_us + NEWS_US;
    return !h->view->shown.fresh && h->failed > h->endpoints.count;
}
