/* The functions that applications call with a handle. */
#include "client/lib/mha4rdb.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "client/lib/handle.h"
#include "common/base/clock.h"

static int start_loop(struct mha4rdb *h)
{
    struct epoll_event event = {.events = EPOLLIN};

    h->loop = epoll_create1(EPOLL_CLOEXEC);
    h->timer = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (h->loop < 0 || h->timer < 0 || epoll_ctl(h->loop, EPOLL_CTL_ADD, h->timer, &event) != 0)
        return why_set(&h->why, MHA4RDB_EIO, "cannot create the handle's descriptor: %s", strerror(errno));
    /* The program's loop is to call mha4rdb_dispatch at once. */
    timerfd_settime(h->timer, 0, &(struct itimerspec){.it_value = {.tv_nsec = 1}}, NULL);
    return 0;
}

int mha4rdb_open(const char *endpoints, const char *key_file, struct mha4rdb **out)
{
    struct mha4rdb *h = calloc(1, sizeof *h);

    *out = h;
    if (!h)
        return MHA4RDB_ENOMEM;
    h->loop = h->timer = -1;
    h->refused = endpoints_read(endpoints ? endpoints : MHA4RDB_LOCAL, key_file, &h->endpoints, &h->why);
    if (!h->refused)
        h->refused = start_loop(h);
    return h->refused;
}

static void free_view(struct view *view)
{
    if (view)
        mha4rdb_view_free(&view->shown);
}

void mha4rdb_close(struct mha4rdb *h)
{
    if (!h)
        return;
    if (h->inside) {
        h->closed = true;
        return;
    }
    handle_hang_up(h);
    if (h->timer >= 0)
        close(h->timer);
    if (h->loop >= 0)
        close(h->loop);
    mha__control_reply__free_unpacked(h->told, NULL);
    free_view(h->view);
    free_view(h->reported);
    endpoints_clear(&h->endpoints);
    free(h);
}

const char *mha4rdb_why(const struct mha4rdb *h)
{
    return h ? h->why.text : "out of memory";
}

int mha4rdb_fd(const struct mha4rdb *h)
{
    return h->loop;
}

void mha4rdb_on_change(struct mha4rdb *h, mha4rdb_change_fn *fn, void *arg)
{
    h->change = fn;
    h->arg = arg;
}

/* false: its callback has closed the handle. */
static bool report_change(struct mha4rdb *h)
{
    struct view *before = h->reported;

    if (!h->view || !h->change || (before && before->change == h->view->change))
        return true;
    h->reported = view_share(h->view);
    h->inside = true;
    h->change(h, before ? &before->shown : NULL, &h->reported->shown, h->arg);
    h->inside = false;
    free_view(before);
    if (!h->closed)
        return true;
    mha4rdb_close(h);
    return false;
}

static int refuse_inside(struct mha4rdb *h)
{
    return why_set(
        &h->why, MHA4RDB_EINVAL,
        "this cannot be called from the handle's own callback; call it after the callback returns");
}

int mha4rdb_dispatch(struct mha4rdb *h)
{
    if (h->refused)
        return h->refused;
    if (h->inside)
        return refuse_inside(h);
    handle_step(h, clock_now_us());
    report_change(h);
    return 0;
}

static bool has_changed(const struct view *view, const struct mha4rdb_view *after)
{
    return view && (!after || ((const struct view *)after)->change != view->change);
}

/* How long to sleep, rounded up. What is known already may be confirmed by silence, which wakes nobody. */
static int sleep_ms(uint64_t now_us, uint64_t deadline_us, bool known)
{
    uint64_t ms = (deadline_us - now_us + 999) / 1000, most = known ? 10 : 1000;

    return (int)(ms < most ? ms : most);
}

static int nobody_answers(const struct mha4rdb *h)
{
    return h->why.code == MHA4RDB_EAUTH ? MHA4RDB_EAUTH : MHA4RDB_EIO;
}

static int explain_timeout(struct mha4rdb *h)
{
    if (h->link.transport && h->answered)
        return why_set(&h->why, MHA4RDB_ETIMEOUT, "nothing changed before the timeout");
    if (!h->why.text[0])
        why_set(&h->why, MHA4RDB_ETIMEOUT, "no endpoint responded before the timeout");
    return nobody_answers(h);
}

int mha4rdb_wait(struct mha4rdb *h, const struct mha4rdb_view *after, int timeout_ms)
{
    uint64_t since_us = clock_now_us(), now_us = since_us;
    uint64_t deadline_us = timeout_ms < 0 ? UINT64_MAX : since_us + MS_TO_US(timeout_ms);

    if (h->refused)
        return h->refused;
    if (h->inside)
        return refuse_inside(h);
    for (;; now_us = clock_now_us()) {
        struct pollfd ready = {.fd = h->loop, .events = POLLIN};

        handle_step(h, now_us);
        if (!report_change(h))
            return 0;
        if (has_changed(h->view, after) && handle_is_current(h, since_us, now_us))
            return 0;
        if (h->denied >= h->endpoints.count) { /* waiting will not help; the next call asks again */
            h->denied = 0;
            return MHA4RDB_EAUTH;
        }
        if (now_us >= deadline_us)
            return explain_timeout(h);
        poll(&ready, 1, sleep_ms(now_us, deadline_us, has_changed(h->view, after)));
    }
}

const struct mha4rdb_view *mha4rdb_now(struct mha4rdb *h)
{
    handle_refresh_view(h, clock_now_us());
    return h->view ? &view_share(h->view)->shown : NULL;
}

/* ---- confirmed by a majority ---- */

/* One answer of one endpoint; NULL: none, h->why says why. */
static Mha__ControlReply *ask_endpoint(struct mha4rdb *h, const struct endpoint *endpoint,
                                       const Mha__ControlRequest *request, uint64_t deadline_us)
{
    Mha__ControlReply *reply = NULL;
    struct link link;

    if (link_open(&link, endpoint, &h->why) != 0)
        return NULL;
    link_ask(&link, request, clock_now_us());
    while (link_step(&link, &reply, &h->why) == 0 && !reply) {
        uint64_t now_us = clock_now_us();
        struct pollfd ready = {.fd = link.transport->fd,
                               .events =
                                   (short)(link.transport->events & EPOLLOUT ? POLLIN | POLLOUT : POLLIN)};
        if (now_us >= deadline_us) {
            why_set(&h->why, MHA4RDB_ETIMEOUT, "%s: no response before the timeout", endpoint->name);
            break;
        }
        poll(&ready, 1, sleep_ms(now_us, deadline_us, false));
    }
    link_close(&link);
    if (!reply || (reply->status && reply->status->confirmed))
        return reply;
    why_set(&h->why, reply->denied ? MHA4RDB_EAUTH : MHA4RDB_EIO, "%s: %s", endpoint->name,
            reply->error[0] ? reply->error : "not confirmed");
    mha__control_reply__free_unpacked(reply, NULL);
    return NULL;
}

/* The deadline of the first of `left` endpoints: one that is silent must leave time for the others. */
static uint64_t share_us(uint64_t deadline_us, unsigned left)
{
    uint64_t now_us = clock_now_us(), part_us = deadline_us > now_us ? (deadline_us - now_us) / left : 0;

    return left == 1 ? deadline_us : now_us + (part_us < SILENT_US ? part_us : SILENT_US);
}

int mha4rdb_confirm(struct mha4rdb *h, int timeout_ms)
{
    uint64_t asked_us = clock_now_us();
    uint64_t deadline_us = timeout_ms < 0 ? UINT64_MAX : asked_us + MS_TO_US(timeout_ms);
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__StatusRequest status = MHA__STATUS_REQUEST__INIT;
    Mha__ControlReply *reply = NULL;

    if (h->refused)
        return h->refused;
    if (h->inside)
        return refuse_inside(h);
    status.confirmed = true;
    request.body_case = MHA__CONTROL_REQUEST__BODY_STATUS;
    request.status = &status;
    for (unsigned i = 0, count = h->endpoints.count; i < count && !reply; i++)
        reply = ask_endpoint(h, &h->endpoints.items[(h->at + i) % count], &request,
                             share_us(deadline_us, count - i));
    if (!reply)
        return nobody_answers(h);
    h->why = (struct why){.code = 0};
    handle_know(h, reply, asked_us);
    handle_refresh_view(h, clock_now_us());
    return 0;
}
