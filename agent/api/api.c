#include "agent/api/api.h"

#include <stdio.h>
#include <stdlib.h>

#include "agent/api/access/listeners.h"
#include "agent/api/check/arbiter_reply.h"
#include "agent/api/check/local_check.h"
#include "agent/api/links/backups.h"
#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "agent/api/tries/addresses.h"
#include "agent/api/tries/arrival.h"
#include "agent/api/tries/verify_record.h"
#include "common/base/clock.h"
#include "common/status/no_database.h"

#define FORWARD_TIMEOUT_US 3000000u
/* For the longest preflight: the leader checks itself and the target, and asks the hooks of its host. */
#define FORWARD_PREFLIGHT_TIMEOUT_US (LOCAL_CHECK_US + SWITCHOVER_HOOKS_US + 5000000u)
#define PENDING_MAX 24
/* So many of those may wait for a feature level. */
#define DEFERRED_MAX 8

/* A command that was asked for here, and waits: for a feature level, for the leader's word, for its outcome in
 * the replicated state, or for the primary's addresses to answer. */
struct pending {
    enum { PENDING_NONE, PENDING_LEVEL, PENDING_ACCEPT, PENDING_OUTCOME, PENDING_ARRIVAL } stage;
    struct agent *agent;
    struct requester requester;
    struct outcome *outcome;
    unsigned level;      /* that is waited for */
    uint64_t leader;     /* whose word is waited for */
    uint64_t timeout_us; /* how long it may take once the leader has agreed */
    uint64_t deadline_us;
    struct arrival *arrival;
    uint64_t promoted; /* whose arrival that is */
};

struct api {
    struct agent *agent;
    struct api_parts parts;
    struct listeners *listeners;
    struct pending pending[PENDING_MAX];
};

/* ---- pending commands ---- */

/* NULL: the requester has had a reply with the reason. */
static struct pending *new_pending(struct api *api, const struct requester *requester,
                                   const Mha__ControlRequest *asked)
{
    const struct request_kind *kind = request_kind_of(asked);
    struct pending *pending = api->pending;

    while (pending < api->pending + PENDING_MAX && pending->stage != PENDING_NONE)
        pending++;
    if (pending == api->pending + PENDING_MAX) {
        requester_reply_text(api->agent, requester, "too many requests are under way; try again", "");
        return NULL;
    }
    *pending = (struct pending){.agent = api->agent,
                                .requester = *requester,
                                .outcome = outcome_new(kind, api->agent, asked),
                                .timeout_us = request_timeout_us(kind, api->agent, asked)};
    if (pending->outcome)
        return pending;
    requester_reply_text(api->agent, requester, "the agent is out of memory", "");
    return NULL;
}

static void release_pending(struct pending *pending)
{
    arrival_free(pending->arrival);
    outcome_free(pending->outcome);
    *pending = (struct pending){.stage = PENDING_NONE};
}

static void finish_pending(struct pending *pending, const char *error, const char *message)
{
    requester_reply_text(pending->agent, &pending->requester, error, message);
    release_pending(pending);
}

/* The leader's word, whether that is this agent or another one. NULL: it did not respond. */
static void on_leader_answered(void *context, const Mha__ControlReply *reply)
{
    struct pending *pending = context;

    if (!reply) {
        finish_pending(pending, "the leader did not respond; see mhactl status and try again", "");
    } else if (reply->error[0] || reply->message[0] ||
               request_changes_nothing(pending->outcome->kind, pending->outcome->asked)) {
        requester_reply(pending->agent, &pending->requester, (Mha__ControlReply *)reply);
        release_pending(pending);
    } else {
        pending->stage = PENDING_OUTCOME;
        pending->deadline_us = clock_now_us() + pending->timeout_us;
        agent_wake(pending->agent);
    }
}

static void await_arrival(struct pending *pending)
{
    const char *why_not = arrival_step(pending->arrival);
    char error[API_ANSWER_BYTES] = "";

    if (!why_not)
        return;
    if (why_not[0])
        snprintf(error, sizeof error, "%s has become the primary, but %s",
                 agent_node_name(pending->agent, pending->promoted), why_not);
    finish_pending(pending, error, error[0] ? "" : pending->outcome->message);
}

static void take_outcome(struct pending *pending)
{
    const struct outcome *outcome = pending->outcome;
    struct agent *agent = pending->agent;

    pending->promoted = agent->state.primary.node;
    if (!outcome->error[0] && outcome->kind->promotes && agent->vip)
        pending->arrival =
            arrival_new(&agent->step.input, address_tries_visits(agent->address_tries), pending->promoted);
    if (!pending->arrival) {
        finish_pending(pending, outcome->error, outcome->message);
        return;
    }
    pending->stage = PENDING_ARRIVAL;
    await_arrival(pending);
}

static void step_pending(struct api *api, struct pending *pending, uint64_t now_us)
{
    uint64_t leader = api->agent->raft.leader;

    if (pending->stage == PENDING_ACCEPT && leader && leader != pending->leader) {
        forward_forget(&api->parts.forwards, pending);
        finish_pending(pending,
                       "the leader changed before it responded, so the command may have been carried out: "
                       "check mhactl status before you try again",
                       "");
    } else if (pending->stage == PENDING_OUTCOME && outcome_seen(api->agent, pending->outcome)) {
        take_outcome(pending);
    } else if (pending->stage == PENDING_OUTCOME && now_us > pending->deadline_us) {
        finish_pending(pending, "it is still under way; see mhactl status", "");
    } else if (pending->stage == PENDING_ARRIVAL) {
        await_arrival(pending);
    }
}

/* ---- on the leader ---- */

static void accept_command(struct api *api, const struct requester *requester,
                           const Mha__ControlRequest *asked)
{
    const struct request_kind *kind = request_kind_of(asked);
    struct pending *pending = requester->request ? new_pending(api, requester, asked) : NULL;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct proposal proposal;

    if (requester->request && !pending)
        return;
    request_accept(kind, api->agent, asked, &proposal);
    if (!proposal.error[0] && kind->follow_up)
        kind->follow_up(&api->parts, asked);
    reply.error = proposal.error;
    reply.message = proposal.message;
    if (pending)
        on_leader_answered(pending, &reply);
    else
        requester_reply(api->agent, requester, &reply);
}

static void on_cleared(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                       const char *refusal)
{
    struct api *api = context;

    if (refusal[0])
        requester_reply_text(api->agent, requester, refusal, "");
    else
        accept_command(api, requester, asked);
}

/* A node that cannot apply what is committed can neither judge a request nor see what becomes of it. true: it
 * has said so. */
static bool refuse_too_old(struct api *api, const struct requester *requester)
{
    char error[API_ANSWER_BYTES];
    const char *why = group_cannot_apply(api->agent->group);

    if (!why[0])
        return false;
    snprintf(error, sizeof error, "%s cannot handle cluster requests; use another node: %s",
             api->agent->settings->group.node, why);
    requester_reply_text(api->agent, requester, error, "");
    return true;
}

static void lead_command(struct api *api, const struct requester *requester, const Mha__ControlRequest *asked)
{
    const struct request_kind *kind = request_kind_of(asked);

    if (refuse_too_old(api, requester))
        return;
    if (kind->preflight)
        kind->preflight(&api->parts, requester, asked);
    else
        accept_command(api, requester, asked);
}

/* ---- the way to the leader ---- */

static void forward_command(struct api *api, const struct requester *requester, Mha__ControlRequest *asked)
{
    struct pending *pending = new_pending(api, requester, asked);
    uint64_t timeout_us =
        request_kind_of(asked)->preflight ? FORWARD_PREFLIGHT_TIMEOUT_US : FORWARD_TIMEOUT_US;

    if (!pending)
        return;
    pending->stage = PENDING_ACCEPT;
    pending->leader = api->agent->raft.leader;
    if (!forward_send(&api->parts.forwards, pending->leader, asked, timeout_us, on_leader_answered, pending))
        finish_pending(pending, "too many requests are under way; try again", "");
}

static void route_command(struct api *api, const struct requester *requester, Mha__ControlRequest *asked)
{
    struct agent *agent = api->agent;
    const struct request_kind *kind = request_kind_of(asked);
    bool changes_nothing = request_changes_nothing(kind, asked);

    agent_gather(agent);
    if (agent->raft.leader == 0 && !changes_nothing &&
        !(kind->needs_no_leader && kind->needs_no_leader(asked)))
        requester_reply_text(
            agent, requester,
            "no leader is known here, so nothing can be decided; run mhactl status to see what is missing",
            "");
    else if (agent->raft.leader == 0 || agent->raft.role == RAFT_LEADER)
        lead_command(api, requester, asked); /* without a leader: this node's word, for want of a better */
    else if (changes_nothing || !refuse_too_old(api, requester))
        forward_command(api, requester, asked);
}

/* A command waits if its level is about to come into force, as in a new cluster or just after an upgrade.
 * false: it need not or cannot. */
static bool defer_command(struct api *api, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    const struct request_kind *kind = request_kind_of(asked);
    unsigned level = kind->level_of ? kind->level_of(asked) : kind->level, deferred = 0;
    struct pending *pending;

    for (unsigned i = 0; i < PENDING_MAX; i++)
        deferred += api->pending[i].stage == PENDING_LEVEL;
    agent_gather(api->agent);
    if (deferred == DEFERRED_MAX || !policy_level_is_due(&api->agent->step.input, level))
        return false;
    pending = new_pending(api, requester, asked);
    if (pending) {
        pending->stage = PENDING_LEVEL;
        pending->level = level;
        pending->deadline_us = clock_now_us() + 2 * LEVEL_CALM_US; /* a new leader starts the period again */
    }
    return true;
}

static void step_deferred(struct api *api, struct pending *pending, uint64_t now_us)
{
    const struct pending waited = *pending;

    if (control_request_uid(waited.requester.request) == (uid_t)-1) {
        finish_pending(pending, "it was interrupted while it waited for the feature level", "");
    } else if (now_us >= waited.deadline_us || api->agent->state.level >= waited.level) {
        pending->stage = PENDING_NONE; /* it starts again, from the present state */
        route_command(api, &waited.requester, waited.outcome->asked);
        outcome_free(waited.outcome);
    }
}

/* ---- events ---- */

static void on_request(void *context, const struct requester *requester, Mha__ControlRequest *asked)
{
    struct api *api = context;
    const struct request_kind *kind = request_kind_of(asked);

    if (kind->needs_database && api->agent->settings->database.kind->queue_only)
        requester_reply_text(api->agent, requester, SPRINTF(NO_DATABASE ", %s", kind->needs_database), "");
    else if (kind->answer)
        kind->answer(&api->parts, requester, asked);
    else if (!defer_command(api, requester, asked))
        route_command(api, requester, asked);
}

static void take_forwarded(struct api *api, uint64_t from, const Mha__ForwardedRequest *forwarded)
{
    const struct request_kind *kind = request_kind_of(forwarded->request);
    struct requester requester = {.node = from, .id = forwarded->id};

    if (kind->answer_agent)
        kind->answer_agent(&api->parts, &requester, forwarded->request);
    else
        lead_command(api, &requester, forwarded->request);
}

static void on_agent_message(void *context, uint64_t from, const Mha__AgentMessage *message)
{
    struct api *api = context;

    if (message->body_case == MHA__AGENT_MESSAGE__BODY_REQUEST && message->request->request)
        take_forwarded(api, from, message->request);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_REPLY)
        forward_take(&api->parts.forwards, from, message->reply);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_BACKUP)
        backups_take_member(api->agent->backups, from, message->backup);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_VERIFY_RECORD)
        verify_record_take(api->agent->verify_record, message->verify_record);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_PROBE)
        agent_probe_now(api->agent);
}

static void on_arbiter_reply(void *context, uint64_t from, const Mha__ForwardedReply *reply)
{
    struct api *api = context;

    arbiter_reply_take(&api->parts.forwards, from, reply);
}

static void on_step(void *context)
{
    struct api *api = context;
    uint64_t now_us = clock_now_us();

    for (unsigned i = 0; i < PENDING_MAX; i++)
        step_pending(api, &api->pending[i], now_us);
    for (unsigned i = 0; i < PENDING_MAX; i++)
        if (api->pending[i].stage == PENDING_LEVEL)
            step_deferred(api, &api->pending[i], now_us);
    api_parts_step(&api->parts);
}

static void on_read_done(void *context, uint64_t read, bool done)
{
    struct api *api = context;

    confirmations_take_read(&api->parts, read, done);
}

static void on_ask_donor(void *context, const char *name, unsigned rate_mb)
{
    struct api *api = context;

    donor_ask(api->parts.donor, name, rate_mb);
}

enum error_code api_start(struct agent *agent, struct api **out, struct error *err)
{
    struct api *api = calloc(1, sizeof *api);
    enum error_code code;

    if (!api)
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    api->agent = agent;
    api->parts = (struct api_parts){.agent = agent, .cleared = on_cleared, .context = api};
    if (api_parts_start(&api->parts))
        code = listeners_new(agent, on_request, api, &api->listeners, err);
    else
        code = error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    if (code != ERR_OK) {
        api_free(api);
        return code;
    }
    agent->stepped = on_step;
    agent->stepped_context = api;
    agent->request = on_agent_message;
    agent->arbiter_reply = on_arbiter_reply;
    agent->read_done = on_read_done;
    agent->ask_donor = on_ask_donor;
    *out = api;
    return ERR_OK;
}

void api_free(struct api *api)
{
    if (!api)
        return;
    for (unsigned i = 0; i < PENDING_MAX; i++)
        if (api->pending[i].stage != PENDING_NONE)
            finish_pending(&api->pending[i], "the agent is being stopped", "");
    api_parts_stop(&api->parts);
    listeners_free(api->listeners);
    free(api);
}
