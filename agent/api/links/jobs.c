#include "agent/api/links/jobs.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/requester.h"
#include "common/base/clock.h"
#include "common/base/loop.h"
#include "common/base/message.h"
#include "common/net/frames.h"
#include "common/status/dial.h"
#include "common/status/jobs.h"

#define POLL_US 1000000u
#define GRACE_US 5000000u /* so that a restart raises no alarm */
#define READ_TIMEOUT_US 4000000u
/* A change waits for a leader. mha4rdb-jobs gives up well before this. */
#define CHANGE_ELECTIONS 15
/* The first is for the summary, and the next ones for anybody. Observers cannot take the rest. */
#define CALLS_MAX 17
#define OBSERVERS_CALLS_END 9

struct call {
    struct jobs_link *link;
    struct bufferevent *socket;      /* NULL: free */
    struct control_request *request; /* NULL: for the summary */
    bool changes;
};

struct jobs_link {
    struct agent *agent;
    char file[PATH_MAX], socket[PATH_MAX];
    struct event *poll;
    bool on;
    Mha__JobsReply *last;  /* with a summary; NULL: none */
    uint64_t heard_us;     /* or when jobs were last off */
    char silent[256];      /* why the last call for a summary failed */
    Mha__JobsSummary none; /* in place of one */
    struct call calls[CALLS_MAX];
};

static void keep_reply(struct jobs_link *link, Mha__JobsReply *reply)
{
    mha__jobs_reply__free_unpacked(link->last, NULL);
    link->last = reply;
    link->heard_us = clock_now_us();
}

static void close_call(struct call *call)
{
    if (call->socket)
        bufferevent_free(call->socket);
    call->socket = NULL;
}

/* `what` follows the program's name. */
static void fail_call(struct call *call, const char *what)
{
    char text[512];

    snprintf(text, sizeof text, "mha4rdb-jobs %s; %s", what,
             call->socket && call->changes ? "the command may have been carried out: see mhactl job list"
                                           : "see systemctl status mha4rdb-jobs");
    close_call(call);
    if (call->request)
        requester_reply_text(call->link->agent, &(struct requester){.request = call->request}, text, "");
    else
        snprintf(call->link->silent, sizeof call->link->silent, "mha4rdb-jobs %s", what);
}

static void on_readable(struct bufferevent *socket, void *context)
{
    struct call *call = context;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    const uint8_t *data;
    size_t size;
    enum frames_result result = frames_next(socket, CONTROL_REPLY_BYTES_MAX, &data, &size);

    if (result == FRAMES_NONE)
        return;
    reply.jobs = result == FRAMES_ONE ? mha__jobs_reply__unpack(NULL, size, data) : NULL;
    if (!reply.jobs || (!call->request && !reply.jobs->summary)) {
        fail_call(call, "gives an answer that this agent cannot read");
    } else if (call->request) {
        close_call(call);
        reply.error = reply.jobs->error;
        reply.message = reply.jobs->message;
        requester_reply(call->link->agent, &(struct requester){.request = call->request}, &reply);
    } else {
        close_call(call);
        keep_reply(call->link, reply.jobs);
        return;
    }
    mha__jobs_reply__free_unpacked(reply.jobs, NULL);
}

static void on_event(struct bufferevent *socket, short what, void *context)
{
    (void)socket;
    fail_call(context, what & BEV_EVENT_TIMEOUT ? "does not respond" : "has closed the connection");
}

static void begin_call(struct jobs_link *link, struct call *call, struct control_request *request,
                       const Mha__JobsRequest *asked)
{
    uint64_t timeout_us = READ_TIMEOUT_US;
    const char *why;
    char what[256];
    size_t size;
    uint8_t *bytes = message_pack(&asked->base, &size);

    *call = (struct call){link, status_dial(link->agent->base, link->socket, &why), request,
                          !jobs_request_only_reads(asked)};
    if (call->changes)
        timeout_us += CHANGE_ELECTIONS * link->agent->settings->group.election_us;
    if (!call->socket) {
        snprintf(what, sizeof what, "cannot be reached (%s)", why);
        fail_call(call, what);
    } else if (!bytes || !frames_send(call->socket, bytes, size, 2 * CONTROL_REQUEST_BYTES_MAX)) {
        fail_call(call, "cannot be asked: the agent is out of memory");
    } else {
        struct timeval timeout = {(time_t)(timeout_us / 1000000), (suseconds_t)(timeout_us % 1000000)};

        bufferevent_setcb(call->socket, on_readable, NULL, on_event, call);
        bufferevent_set_timeouts(call->socket, &timeout, NULL);
        bufferevent_enable(call->socket, EV_READ | EV_WRITE);
    }
    free(bytes);
}

static bool jobs_are_enabled(struct jobs_link *link)
{
    bool was_on = link->on;

    link->on = access(link->file, F_OK) == 0;
    if (!link->on || !was_on) {
        keep_reply(link, NULL);
        link->silent[0] = '\0';
    }
    return link->on;
}

static void on_poll(evutil_socket_t fd, short what, void *context)
{
    struct jobs_link *link = context;
    Mha__JobsRequest asked = MHA__JOBS_REQUEST__INIT;

    (void)fd;
    (void)what;
    asked.role = (char *)role_name(ROLE_OBSERVER);
    if (jobs_are_enabled(link) && !link->calls[0].socket)
        begin_call(link, &link->calls[0], NULL, &asked);
}

void jobs_link_ask(struct jobs_link *link, struct control_request *request, enum role role,
                   const Mha__ControlRequest *asked)
{
    struct requester requester = {.request = request};
    struct call *call = link->calls + (role == ROLE_OBSERVER ? OBSERVERS_CALLS_END : CALLS_MAX) - 1;
    Mha__JobsRequest passed = *asked->jobs;

    passed.by = asked->by;
    passed.role = (char *)role_name(role);
    while (call > link->calls && call->socket)
        call--;
    if (!jobs_are_enabled(link))
        requester_reply_text(link->agent, &requester,
                             "jobs are off on this host; to switch them on, run on every host: mhactl job on",
                             "");
    else if (call == link->calls)
        requester_reply_text(link->agent, &requester, "too many requests are under way; try again", "");
    else
        begin_call(link, call, request, &passed);
}

Mha__JobsSummary *jobs_link_summary(struct jobs_link *link)
{
    bool overdue = clock_now_us() > link->heard_us + GRACE_US;

    if (!link->on)
        return NULL;
    if (link->last && !overdue)
        return link->last->summary;
    mha__jobs_summary__init(&link->none);
    if (overdue)
        link->none.silent = link->calls[0].socket || !link->silent[0]
                                ? (char *)"mha4rdb-jobs does not respond"
                                : link->silent;
    return &link->none;
}

static void name_beside(const char *path, const char *name, char out[PATH_MAX])
{
    snprintf(out, PATH_MAX, "%.*s%s", (int)(basename(path) - path), path, name);
}

struct jobs_link *jobs_link_new(struct agent *agent)
{
    struct jobs_link *link = calloc(1, sizeof *link);

    if (!link)
        return NULL;
    link->agent = agent;
    name_beside(agent->config_path, JOBS_FILE_NAME, link->file);
    name_beside(agent->settings->control_socket, JOBS_SOCKET_NAME, link->socket);
    link->poll = event_new(agent->base, -1, EV_PERSIST, on_poll, link);
    if (!link->poll || loop_add_after(link->poll, POLL_US) != 0) {
        jobs_link_free(link);
        return NULL;
    }
    on_poll(-1, 0, link);
    return link;
}

void jobs_link_free(struct jobs_link *link)
{
    if (!link)
        return;
    for (unsigned i = 0; i < CALLS_MAX; i++)
        if (link->calls[i].socket)
            fail_call(&link->calls[i], "has not answered before the agent was stopped");
    loop_free_event(&link->poll);
    keep_reply(link, NULL);
    free(link);
}
