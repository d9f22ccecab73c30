#include "agent/api/access/listeners.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/access/audit.h"
#include "agent/api/requests/table.h"
#include "common/base/clock.h"
#include "common/base/log.h"

/* So many refusals are noted in that time; how many more there were is noted after it. */
#define REFUSALS_NOTED 20
#define REFUSALS_US 10000000u
#define WHY_BYTES 512
#define WHAT_BYTES 256

enum { ADMIN, OPERATE, OBSERVE, REMOTE, COUNT };

struct listener {
    struct listeners *listeners;
    struct control *control; /* NULL: closed */
    enum role role;          /* of REMOTE the most */
    bool remote;
    uint64_t refusals_since_us;
    unsigned refusals;
};

struct listeners {
    struct agent *agent;
    listeners_handler handler;
    void *context;
    struct listener list[COUNT];
};

static bool note_refusal(struct listener *listener)
{
    uint64_t now_us = clock_now_us();

    if (now_us - listener->refusals_since_us > REFUSALS_US) {
        if (listener->refusals > REFUSALS_NOTED)
            log_notice("%u more commands were refused in the %u s after the last one logged",
                       listener->refusals - REFUSALS_NOTED, REFUSALS_US / 1000000);
        listener->refusals_since_us = now_us;
        listener->refusals = 0;
    }
    return listener->refusals++ < REFUSALS_NOTED;
}

/* What a listener believes of whom it lets in: false: `why` says what is wrong. */
static bool determine_role(const struct listener *listener, Mha__ControlRequest *asked, enum role *role,
                           char *why)
{
    *role = listener->role;
    if (!listener->remote) {
        mha__visitor__free_unpacked(asked->visitor, NULL);
        asked->visitor = NULL;
        return true;
    }
    if (!asked->visitor || !role_parse(asked->visitor->role, role))
        return text_refuse(why, WHY_BYTES,
                           "the request names no user; install the same version of all packages");
    if (asked->visitor->revoked)
        return text_refuse(why, WHY_BYTES,
                           "the key \"%s\" was revoked (gate.conf); ask for a new one, under another name",
                           asked->visitor->name);
    if (strcmp(asked->visitor->cluster, listener->listeners->agent->settings->group.cluster) != 0)
        return text_refuse(why, WHY_BYTES,
                           "this is cluster \"%s\", and the key is for \"%s\"; use the one for this cluster",
                           listener->listeners->agent->settings->group.cluster, asked->visitor->cluster);
    if (*role > listener->role)
        *role = listener->role;
    return true;
}

static void explain_refusal(const struct listener *listener, const Mha__ControlRequest *asked, enum role role,
                            char *why)
{
    const char *report_refusal = request_kind_of(asked)->report_refusal;
    enum role own;

    if (report_refusal)
        snprintf(why, WHY_BYTES, "%s", report_refusal);
    else if (listener->remote && role_parse(asked->visitor->role, &own) && own >= role_needed(asked))
        snprintf(why, WHY_BYTES,
                 "remote admin access is disabled here; run the command as root on a database host, or set "
                 "remote_admin = true in agent.conf and restart the agent");
    else
        role_explain(asked, role, listener->remote, why, WHY_BYTES);
}

static void refuse_request(const struct listeners *listeners, const struct requester *requester, char *why,
                           bool denied)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.error = why;
    reply.denied = denied;
    requester_reply(listeners->agent, requester, &reply);
}

/* false: no memory. */
static bool audit_request(struct listener *listener, const struct requester *requester, bool allowed,
                          Mha__ControlRequest *asked)
{
    char what[WHAT_BYTES];

    request_describe(asked, what, sizeof what);
    return audit_sign(listener->listeners->agent, requester->request, requester->role,
                      allowed || note_refusal(listener) ? what : NULL, asked);
}

static void on_request(void *context, struct control_request *request, const uint8_t *data, size_t size)
{
    struct listener *listener = context;
    struct listeners *listeners = listener->listeners;
    struct requester requester = {.request = request};
    Mha__ControlRequest *asked = mha__control_request__unpack(NULL, size, data);
    char why[WHY_BYTES];
    bool met, allowed, is_report;

    if (!asked) {
        requester_reply_text(listeners->agent, &requester,
                             "the request cannot be read; is the client the same version?", "");
        return;
    }
    met = determine_role(listener, asked, &requester.role, why);
    if (met && requester.role == ROLE_ADMIN)
        control_request_reveal(request);
    is_report = request_kind_of(asked)->report_refusal != NULL;
    allowed = met && requester.role >= role_needed(asked) && !(is_report && listener->remote);
    if (met && !allowed)
        explain_refusal(listener, asked, requester.role, why);
    if (role_needed(asked) > ROLE_OBSERVER && !(allowed && is_report) &&
        !audit_request(listener, &requester, allowed, asked))
        requester_reply_text(listeners->agent, &requester, "the agent is out of memory", "");
    else if (allowed)
        listeners->handler(listeners->context, &requester, asked);
    else
        refuse_request(listeners, &requester, why, !met);
    mha__control_request__free_unpacked(asked, NULL);
}

static enum error_code open_listener(struct listeners *listeners, unsigned which, const char *path,
                                     enum role role, struct error *err)
{
    struct listener *listener = &listeners->list[which];
    struct event_base *base = listeners->agent->base;

    *listener = (struct listener){.listeners = listeners, .role = role, .remote = which == REMOTE};
    if (which == OBSERVE)
        return control_new_public(base, path, on_request, listener, &listener->control, err);
    if (which == REMOTE)
        return control_new_shared(base, path, on_request, listener, &listener->control, err);
    return control_new(base, path, on_request, listener, &listener->control, err);
}

enum error_code listeners_new(struct agent *agent, listeners_handler handler, void *context,
                              struct listeners **out, struct error *err)
{
    const struct agent_settings *settings = agent->settings;
    struct listeners *listeners = calloc(1, sizeof *listeners);
    struct error problem;
    enum error_code code;

    if (!listeners)
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    *listeners = (struct listeners){.agent = agent, .handler = handler, .context = context};
    code = open_listener(listeners, ADMIN, settings->control_socket, ROLE_ADMIN, err);
    if (code != ERR_OK) {
        free(listeners);
        return code;
    }
    if (settings->observe_socket[0] &&
        open_listener(listeners, OBSERVE, settings->observe_socket, ROLE_OBSERVER, &problem) != ERR_OK)
        log_notice("%s; without it mha4rdb-gate and users outside the group mha4rdb cannot get the status",
                   problem.text);
    if (settings->operate_socket[0] &&
        open_listener(listeners, OPERATE, settings->operate_socket, ROLE_OPERATOR, &problem) != ERR_OK)
        log_info("%s; without it the group mha4rdb-operator can do nothing", problem.text);
    if (settings->remote_socket[0] &&
        open_listener(listeners, REMOTE, settings->remote_socket,
                      settings->remote_admin ? ROLE_ADMIN : ROLE_OPERATOR, &problem) != ERR_OK)
        log_info("%s; without it requests from other machines cannot be served", problem.text);
    *out = listeners;
    return ERR_OK;
}

void listeners_free(struct listeners *listeners)
{
    if (!listeners)
        return;
    for (unsigned i = 0; i < COUNT; i++)
        control_free(listeners->list[i].control);
    free(listeners);
}
