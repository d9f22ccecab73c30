#include "agent/api/links/switchover_hooks.h"

#include <errno.h>
#include <event2/bufferevent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/un.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/net/frames.h"
#include "hooks.pb-c.h"

#define REPLY_BYTES_MAX (64 * 1024)
/* For an answer that was given at the last moment to arrive. */
#define ARRIVAL_MS 500u

struct switchover_hooks {
    struct agent *agent;
    switchover_hooks_done done;
    void *context;
    struct event *deadline;
    struct bufferevent *bev; /* NULL: nobody is asked */
    bool running;            /* the hooks are; else it was asked how long they may take */
    struct requester requester;
    Mha__ControlRequest *asked;
    char to[GROUP_NAME_BYTES];
};

static void finish_hooks(struct switchover_hooks *hooks, const char *refusal)
{
    Mha__ControlRequest *asked = hooks->asked;
    struct requester requester = hooks->requester;
    char text[1024];

    if (refusal[0])
        snprintf(text, sizeof text, "nothing was changed: a hook refused the switchover: %s", refusal);
    event_del(hooks->deadline);
    if (hooks->bev)
        bufferevent_free(hooks->bev);
    hooks->bev = NULL;
    hooks->asked = NULL;
    hooks->done(hooks->context, &requester, asked, refusal[0] ? text : "");
    mha__control_request__free_unpacked(asked, NULL);
}

static void on_deadline(evutil_socket_t fd, short what, void *context)
{
    struct switchover_hooks *hooks = context;

    (void)fd;
    (void)what;
    finish_hooks(
        hooks, hooks->running
                   ? "the hooks timed out; see journalctl -u mha4rdb-hooks"
                   : "mha4rdb-hooks does not respond; run: systemctl restart mha4rdb-hooks, then try again");
}

static void ask_hooks(struct switchover_hooks *hooks, bool run)
{
    Mha__BeforeSwitchoverRequest request = MHA__BEFORE_SWITCHOVER_REQUEST__INIT;
    uint8_t bytes[GROUP_NAME_BYTES + CLUSTER_BY_BYTES + 64];
    char by[CLUSTER_BY_BYTES];

    snprintf(by, sizeof by, "%s", hooks->asked->by);
    request.run = run;
    request.to = hooks->to;
    request.by = by;
    hooks->running = run;
    if (!frames_send(hooks->bev, bytes, mha__before_switchover_request__pack(&request, bytes),
                     2 * sizeof bytes))
        finish_hooks(hooks, "the agent is out of memory");
}

static void on_readable(struct bufferevent *bev, void *context)
{
    struct switchover_hooks *hooks = context;
    Mha__BeforeSwitchoverReply *reply;
    enum frames_result result;
    const uint8_t *data;
    size_t size;

    result = frames_next(bev, REPLY_BYTES_MAX, &data, &size);
    if (result == FRAMES_NONE)
        return;
    reply = result == FRAMES_ONE ? mha__before_switchover_reply__unpack(NULL, size, data) : NULL;
    if (result == FRAMES_ONE)
        frames_drain(bev, size);
    if (!reply) {
        finish_hooks(hooks,
                     "the response of mha4rdb-hooks cannot be read; is it the same version as the agent?");
    } else if (hooks->running || reply->refusal[0]) {
        finish_hooks(hooks, reply->refusal);
    } else {
        uint64_t ms =
            reply->timeout_ms < SWITCHOVER_HOOKS_US / 1000 ? reply->timeout_ms : SWITCHOVER_HOOKS_US / 1000;
        log_info("the hooks before a switchover to %s may take %llu ms", hooks->to, (unsigned long long)ms);
        loop_add_after(hooks->deadline, MS_TO_US(ms + ARRIVAL_MS));
        ask_hooks(hooks, true);
    }
    mha__before_switchover_reply__free_unpacked(reply, NULL);
}

/* It died: with a hook half done, say. */
static void on_event(struct bufferevent *bev, short what, void *context)
{
    (void)bev;
    (void)what;
    finish_hooks(context, "mha4rdb-hooks has exited; try again");
}

/* NULL: nobody listens. `why` "": as it should be where there is no such hook. */
static struct bufferevent *dial_hooks(const struct switchover_hooks *hooks, const char **why)
{
    const char *path = hooks->agent->settings->hooks_socket;
    struct bufferevent *bev;
    int fd;

    *why = "";
    if (!path[0] || strlen(path) >= sizeof((struct sockaddr_un){0}).sun_path)
        return NULL;
    fd = io_connect(path, SOCK_STREAM);
    if (fd < 0) {
        if (errno != ENOENT && errno != ECONNREFUSED)
            *why = strerror(errno);
        return NULL;
    }
    bev = bufferevent_socket_new(hooks->agent->base, fd, BEV_OPT_CLOSE_ON_FREE | BEV_OPT_DEFER_CALLBACKS);
    if (!bev) {
        *why = "no memory";
        close(fd);
    }
    return bev;
}

/* With the target by name: it is the one that the hooks hear of. */
static Mha__ControlRequest *copy_with_target(const Mha__ControlRequest *asked, const char *to)
{
    Mha__SwitchoverRequest switchover = *asked->switchover;
    Mha__ControlRequest request = *asked;

    switchover.to = (char *)to;
    request.switchover = &switchover;
    return message_copy(&request.base);
}

void switchover_hooks_ask(struct switchover_hooks *hooks, const struct requester *asked_by,
                          const Mha__ControlRequest *asked, const char *to)
{
    char text[256] = "";
    const char *why;

    if (hooks->bev) {
        hooks->done(hooks->context, asked_by, asked,
                    "another switchover is being prepared: its hooks are still running; see mhactl status");
        return;
    }
    hooks->bev = dial_hooks(hooks, &why);
    if (!hooks->bev) {
        if (why[0])
            snprintf(text, sizeof text, "nothing was changed: the hooks cannot be run: %s: %s",
                     hooks->agent->settings->hooks_socket, why);
        hooks->done(hooks->context, asked_by, asked, text);
        return;
    }
    hooks->asked = copy_with_target(asked, to);
    if (!hooks->asked) {
        bufferevent_free(hooks->bev);
        hooks->bev = NULL;
        hooks->done(hooks->context, asked_by, asked, "the agent is out of memory");
        return;
    }
    hooks->requester = *asked_by;
    snprintf(hooks->to, sizeof hooks->to, "%s", to);
    frames_open(hooks->bev);
    bufferevent_setcb(hooks->bev, on_readable, NULL, on_event, hooks);
    bufferevent_enable(hooks->bev, EV_READ | EV_WRITE);
    loop_add_after(hooks->deadline, SWITCHOVER_HOOKS_BEGIN_US);
    ask_hooks(hooks, false);
}

struct switchover_hooks *switchover_hooks_new(struct agent *agent, switchover_hooks_done done, void *context)
{
    struct switchover_hooks *hooks = calloc(1, sizeof *hooks);

    if (!hooks)
        return NULL;
    *hooks = (struct switchover_hooks){.agent = agent, .done = done, .context = context};
    hooks->deadline = evtimer_new(agent->base, on_deadline, hooks);
    if (hooks->deadline)
        return hooks;
    free(hooks);
    return NULL;
}

void switchover_hooks_free(struct switchover_hooks *hooks)
{
    if (!hooks)
        return;
    if (hooks->bev) {
        requester_reply_text(hooks->agent, &hooks->requester, "the agent is being stopped", "");
        bufferevent_free(hooks->bev);
        mha__control_request__free_unpacked(hooks->asked, NULL);
    }
    event_free(hooks->deadline);
    free(hooks);
}
