#include "agent/api/api.h"
#include "agent/api/accept.h"
#include "agent/api/backups.h"
#include "agent/api/check.h"
#include "agent/api/deferred.h"
#include "agent/api/donor.h"
#include "agent/api/fresh_status.h"
#include "agent/api/jobs.h"
#include "agent/api/listeners.h"
#include "agent/api/switchover_hooks.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agent/api/local_check.h"
#include "agent/api/outcome.h"
#include "agent/api/reach.h"
#include "agent/api/vip_set.h"
#include "agent/api/watch.h"
#include "agent/join/join.h"
#include "common/base/clock.h"
#include "common/group/keys.h"

#define FORWARD_TIMEOUT_US 3000000u
/* The leader checks itself and the target first, and asks the hooks of its host. */
#define FORWARD_CHECKED_TIMEOUT_US (LOCAL_CHECK_US + SWITCHOVER_HOOKS_US + 5000000u)
#define PENDING_MAX 16
/* The observers' share of those: they are many, and must not block an operator. */
#define PENDING_OBSERVERS_MAX 8

/* A connection through the virtual IP, after a change of primary: one try, and for how long it is tried
 * again. That it fails, where a firewall lets this host not in, say, is no failure of the command. */
#define REACH_US 500000u
#define REACH_AGAIN_US 3000000u

enum pending_kind { PENDING_NONE, PENDING_ACCEPT, PENDING_OUTCOME, PENDING_REACH, PENDING_READ };

/* An operator's request that waits: for the leader's word, for its outcome in the replicated state, for a
 * quorum's confirmation. */
struct pending {
    enum pending_kind kind;
    struct api *api;
    struct control_request *request;
    uint64_t deadline_us;
    uint64_t outcome_us; /* how long it may take once the leader has agreed */
    bool answer_is_all;  /* of the leader: nothing was begun, so there is no outcome */
    uint64_t leader;     /* whose word is waited for */
    struct outcome outcome;
    uint64_t read; /* of group_read; 0: an observer's, which begins with the next step */
    bool observer;
    struct reach *reach;
    char message[CLUSTER_TEXT_BYTES * 2]; /* once the virtual IP answers */
};

/* A node that is drained by this leader so that it may leave the group; name "": none. */
struct leaving {
    char name[GROUP_NAME_BYTES];
    Mha__MemberChange change;
    uint64_t until_us;
};

struct api {
    struct agent *agent;
    struct leaving leaving;
    struct listeners *listeners;
    struct forwards forwards;
    struct deferred deferred;
    struct checks *checks;
    struct switchover_hooks *switchover_hooks;
    struct donor *donor;
    struct join *join;
    struct watch *watch;
    struct fresh_status *fresh;
    struct vip_set vip_set;
    struct pending pending[PENDING_MAX];
};

static void answer(struct api *api, struct control_request *request, Mha__ControlReply *reply)
{
    requester_reply(api->agent, &(struct requester){.request = request}, reply);
}

static void answer_text(struct api *api, struct control_request *request, const char *error,
                        const char *message)
{
    requester_reply_text(api->agent, &(struct requester){.request = request}, error, message);
}

static struct pending *new_pending(struct api *api, struct control_request *request,
                                   const Mha__ControlRequest *asked)
{
    for (unsigned i = 0; i < PENDING_MAX; i++)
        if (api->pending[i].kind == PENDING_NONE) {
            api->pending[i] = (struct pending){.api = api, .request = request};
            outcome_begin(api->agent, asked, &api->pending[i].outcome);
            return &api->pending[i];
        }
    answer_text(api, request, "too many requests are under way; try again", "");
    return NULL;
}

/* ---- the outcome ---- */

static void finish(struct pending *pending, const char *error, const char *message)
{
    struct control_request *request = pending->request;

    reach_free(pending->reach);
    pending->reach = NULL;
    pending->kind = PENDING_NONE;
    answer_text(pending->api, request, error, message);
}

static void on_reached(void *context, const char *why)
{
    struct pending *pending = context;

    reach_free(pending->reach);
    pending->reach = NULL;
    if (!why)
        finish(pending, "", pending->message); /* else the next step tries again */
}

/* The neighbours of this host may still send to where the address was. */
static void try_address(struct pending *pending)
{
    struct agent *agent = pending->api->agent;
    const struct policy_input *input = &agent->step.input;
    unsigned port = 0;

    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].id == agent->state.primary.node && input->nodes[i].report)
            port = input->nodes[i].report->database_port;
    pending->reach =
        port ? reach_start(agent->base, agent->settings->vip_address, port, REACH_US, on_reached, pending)
             : NULL;
    if (!pending->reach)
        finish(pending, "", pending->message);
}

static void outcome_came(struct pending *pending, const char *error, const char *message)
{
    if (error[0] || !outcome_is_at_address(pending->api->agent, &pending->outcome)) {
        finish(pending, error, message);
        return;
    }
    pending->kind = PENDING_REACH;
    pending->deadline_us = clock_now_us() + REACH_AGAIN_US;
    snprintf(pending->message, sizeof pending->message, "%s", message);
    try_address(pending);
}

/* However many observers ask however often, the members are asked once in a step. */
static void read_for_observers(struct api *api)
{
    struct error err = {.text = ""};
    uint64_t read = 0;

    for (unsigned i = 0; i < PENDING_MAX; i++) {
        struct pending *pending = &api->pending[i];
        if (pending->kind != PENDING_READ || pending->read != 0)
            continue;
        if (!read && !err.text[0])
            group_read(api->agent->group, &read, &err);
        if (read)
            pending->read = read;
        else
            finish(pending, err.text, "");
    }
}

static void handle_command(struct api *api, struct control_request *request, Mha__ControlRequest *asked);

static void handle_deferred(struct api *api)
{
    struct deferred_command command;

    while (deferred_take(&api->deferred, api->agent, &command)) {
        handle_command(api, command.request, command.asked);
        mha__control_request__free_unpacked(command.asked, NULL);
    }
}

static void on_step(void *context)
{
    struct api *api = context;
    uint64_t now_us = clock_now_us();
    char error[CLUSTER_TEXT_BYTES], message[CLUSTER_TEXT_BYTES * 2];

    for (unsigned i = 0; i < PENDING_MAX; i++) {
        struct pending *pending = &api->pending[i];
        if (pending->kind == PENDING_ACCEPT && api->agent->raft.leader &&
            api->agent->raft.leader != pending->leader) {
            forward_forget(&api->forwards, pending);
            finish(pending,
                   "the leader changed before it responded, so the command may have been carried out: check "
                   "mhactl status before you try again",
                   "");
        }
        if (pending->kind == PENDING_OUTCOME &&
            outcome_seen(api->agent, &pending->outcome, error, sizeof error, message, sizeof message))
            outcome_came(pending, error, message);
        else if (pending->kind == PENDING_REACH && now_us > pending->deadline_us)
            finish(pending, "", pending->message);
        else if (pending->kind == PENDING_REACH && !pending->reach)
            try_address(pending);
        if (pending->kind == PENDING_NONE || pending->kind == PENDING_ACCEPT ||
            pending->kind == PENDING_REACH || now_us <= pending->deadline_us)
            continue;
        finish(pending,
               pending->kind == PENDING_READ
                   ? "not confirmed: this leader cannot reach a majority of the members; see mhactl status"
                   : "it is still under way; see mhactl status",
               "");
    }
    handle_deferred(api);
    read_for_observers(api);
    if (api->leaving.name[0] && (api->agent->raft.role != RAFT_LEADER || now_us > api->leaving.until_us ||
                                 api_accept_drained(api->agent, api->leaving.name, api->leaving.change)))
        api->leaving.name[0] = '\0';
    forward_step(&api->forwards);
    checks_step(api->checks);
    vip_set_step(&api->vip_set);
    backups_step(api->agent->backups);
    watch_step(api->watch);
    fresh_status_step(api->fresh);
}

/* ---- commands ---- */

static void wait_for_outcome(struct pending *pending, uint64_t timeout_us)
{
    pending->kind = PENDING_OUTCOME;
    pending->deadline_us = clock_now_us() + timeout_us;
    agent_wake(pending->api->agent);
}

/* A question in the shape of a command: the leader's answer is all. */
static bool changes_nothing(const Mha__ControlRequest *asked)
{
    return (asked->body_case == MHA__CONTROL_REQUEST__BODY_SWITCHOVER && asked->switchover->check) ||
           (asked->body_case == MHA__CONTROL_REQUEST__BODY_RESTORE && asked->restore->check) ||
           (asked->body_case == MHA__CONTROL_REQUEST__BODY_FAILOVER && asked->failover->explain);
}

/* The leader, this agent or another one, carries the command out. */
static void accept_here(struct api *api, const struct requester *requester, const Mha__ControlRequest *asked)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct pending *pending = requester->request ? new_pending(api, requester->request, asked) : NULL;
    char error[API_ANSWER_BYTES], message[API_ANSWER_BYTES];

    if (requester->request && !pending)
        return;
    api_accept(api->agent, asked, error, sizeof error, message, sizeof message);
    if (!error[0] && api_waits_for_drain(api->agent, asked)) {
        snprintf(api->leaving.name, sizeof api->leaving.name, "%s", asked->member->name);
        api->leaving.change = asked->member->change;
        api->leaving.until_us = clock_now_us() + outcome_timeout_us(api->agent, asked);
    }
    if (pending && (error[0] || message[0] || changes_nothing(asked))) {
        finish(pending, error, message);
    } else if (pending) {
        wait_for_outcome(pending, outcome_timeout_us(api->agent, asked));
    } else {
        reply.error = error;
        reply.message = message;
        requester_reply(api->agent, requester, &reply);
    }
}

static void on_cleared(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                       const char *refusal)
{
    struct api *api = context;

    if (refusal[0])
        requester_reply_text(api->agent, requester, refusal, "");
    else
        accept_here(api, requester, asked);
}

static void ask_hooks(struct api *api, const struct requester *requester, const Mha__ControlRequest *asked)
{
    char error[API_ANSWER_BYTES];
    uint64_t target;

    if (api_switchover_target(api->agent, asked->switchover, &target, error, sizeof error))
        switchover_hooks_ask(api->switchover_hooks, requester, asked, agent_node_name(api->agent, target));
    else
        requester_reply_text(api->agent, requester, error, "");
}

static void on_switchover_checked(void *context, const struct requester *requester,
                                  const Mha__ControlRequest *asked, const char *error,
                                  const struct findings *findings)
{
    struct api *api = context;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.n_findings = findings->count;
    reply.findings = findings->items;
    reply.error = (char *)error;
    if (!error[0] && findings_fatal(findings) && !asked->switchover->check)
        reply.error = (char *)"nothing was changed: something is blocking a switchover";
    else if (!error[0] && !asked->switchover->check) {
        ask_hooks(api, requester, asked);
        return;
    } else if (!error[0] && findings->count == 0) {
        reply.message = (char *)"nothing is blocking a switchover";
    }
    requester_reply(api->agent, requester, &reply);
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
    char error[API_ANSWER_BYTES];
    uint64_t target;

    if (refuse_too_old(api, requester))
        return;
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_VIP)
        vip_set_check(&api->vip_set, requester, asked);
    else if (asked->body_case != MHA__CONTROL_REQUEST__BODY_SWITCHOVER)
        accept_here(api, requester, asked);
    else if (api_switchover_target(api->agent, asked->switchover, &target, error, sizeof error))
        checks_switchover(api->checks, requester, asked, target);
    else
        requester_reply_text(api->agent, requester, error, "");
}

/* The leader's word on a command that was asked for here. */
static void on_leader_answered(void *context, const Mha__ControlReply *reply)
{
    struct pending *pending = context;
    struct api *api = pending->api;
    struct control_request *request = pending->request;

    if (!reply) {
        finish(pending, "the leader did not respond; see mhactl status and try again", "");
    } else if (reply->error[0] || reply->message[0] || pending->answer_is_all) {
        pending->kind = PENDING_NONE;
        answer(api, request, (Mha__ControlReply *)reply);
    } else {
        wait_for_outcome(pending, pending->outcome_us);
    }
}

static void forward_command(struct api *api, struct control_request *request, Mha__ControlRequest *asked)
{
    struct agent *agent = api->agent;
    struct pending *pending = new_pending(api, request, asked);
    bool checked = asked->body_case == MHA__CONTROL_REQUEST__BODY_SWITCHOVER ||
                   asked->body_case == MHA__CONTROL_REQUEST__BODY_VIP;

    if (!pending)
        return;
    pending->kind = PENDING_ACCEPT;
    pending->leader = agent->raft.leader;
    pending->outcome_us = outcome_timeout_us(agent, asked);
    pending->answer_is_all = changes_nothing(asked);
    if (!forward_send(&api->forwards, agent->raft.leader, asked,
                      checked ? FORWARD_CHECKED_TIMEOUT_US : FORWARD_TIMEOUT_US, on_leader_answered, pending))
        finish(pending, "too many requests are under way; try again", "");
}

static void handle_command(struct api *api, struct control_request *request, Mha__ControlRequest *asked)
{
    struct agent *agent = api->agent;

    agent_gather(agent);
    if (agent->raft.leader == 0 && changes_nothing(asked))
        lead_command(api, &(struct requester){.request = request},
                     asked); /* this node's word, for want of a better */
    else if (agent->raft.leader == 0)
        answer_text(
            api, request,
            "no leader is known here, so nothing can be decided; run mhactl status to see what is missing",
            "");
    else if (agent->raft.role == RAFT_LEADER)
        lead_command(api, &(struct requester){.request = request}, asked);
    else if (changes_nothing(asked) || !refuse_too_old(api, &(struct requester){.request = request}))
        forward_command(api, request, asked);
}

/* ---- between agents ---- */

static void on_forwarded(struct api *api, uint64_t from, const Mha__ForwardedRequest *forwarded)
{
    struct requester requester = {.node = from, .id = forwarded->id};
    const Mha__ControlRequest *asked = forwarded->request;

    if (!asked)
        return;
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_CHECK && asked->check->configuration)
        checks_give_configuration(api->checks, &requester);
    else if (asked->body_case == MHA__CONTROL_REQUEST__BODY_CHECK && asked->check->regular)
        checks_kept(api->checks, &requester);
    else if (asked->body_case == MHA__CONTROL_REQUEST__BODY_CHECK)
        checks_local(api->checks, &requester, asked->check->switchover);
    else if (asked->body_case == MHA__CONTROL_REQUEST__BODY_DONATE)
        donor_answer(api->donor, &requester, asked->donate);
    else
        lead_command(api, &requester, asked);
}

static void on_ask_donor(void *context, const char *name, unsigned rate_mb)
{
    struct api *api = context;

    donor_ask(api->donor, name, rate_mb);
}

static void on_agent_message(void *context, uint64_t from, const Mha__AgentMessage *message)
{
    struct api *api = context;

    if (message->body_case == MHA__AGENT_MESSAGE__BODY_REQUEST)
        on_forwarded(api, from, message->request);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_REPLY)
        forward_take(&api->forwards, from, message->reply);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_BACKUP)
        backups_take_member(api->agent->backups, from, message->backup);
    else if (message->body_case == MHA__AGENT_MESSAGE__BODY_PROBE)
        agent_probe_now(api->agent);
}

/* ---- the control socket ---- */

static void answer_status(struct api *api, struct control_request *request, bool confirmed, uint64_t asked_us)
{
    struct agent *agent = api->agent;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.status = api_status_make(agent, asked_us);
    if (!reply.status) {
        answer_text(api, request, "the agent is out of memory", "");
        return;
    }
    reply.status->confirmed = confirmed;
    answer(api, request, &reply);
    api_status_free(reply.status);
}

static void on_status_fresh(void *context, struct control_request *request, uint64_t asked_us)
{
    answer_status(context, request, false, asked_us);
}

static void answer_keys(struct api *api, struct control_request *request, const Mha__KeyRequest *asked)
{
    const struct group_settings *group = &api->agent->settings->group;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    struct group_keys keys;

    if (asked->cluster[0] && strcmp(asked->cluster, group->cluster) != 0) {
        error_set(&keys.err, ERR_INVALID, "there is no cluster \"%.64s\" here; there is \"%s\"",
                  asked->cluster, group->cluster);
        reply.error = keys.err.text;
    } else {
        group_answer_keys(api->agent->group, group, asked->reload, &keys, &reply);
    }
    answer(api, request, &reply);
}

static unsigned count_observers(const struct api *api)
{
    unsigned count = 0;

    for (unsigned i = 0; i < PENDING_MAX; i++)
        count += api->pending[i].kind == PENDING_READ && api->pending[i].observer;
    return count;
}

/* What only a leader knows, and only once a quorum has answered it after the question. */
static void confirm_status(struct api *api, struct control_request *request, enum role role,
                           Mha__ControlRequest *asked)
{
    struct agent *agent = api->agent;
    struct pending *pending;
    char text[CLUSTER_TEXT_BYTES];
    struct error err;

    agent_gather(agent);
    if (agent->raft.role != RAFT_LEADER) {
        if (agent->raft.leader)
            snprintf(text, sizeof text,
                     "%s is the leader, and only the leader can confirm the status; ask there",
                     agent_node_name(agent, agent->raft.leader));
        else
            snprintf(text, sizeof text, "no leader is known here, so nothing is confirmed");
        answer_text(api, request, text, "");
        return;
    }
    if (role == ROLE_OBSERVER && count_observers(api) >= PENDING_OBSERVERS_MAX) {
        answer_text(api, request, "too many confirmation requests; try again", "");
        return;
    }
    pending = new_pending(api, request, asked);
    if (!pending)
        return;
    pending->kind = PENDING_READ;
    pending->observer = role == ROLE_OBSERVER;
    pending->deadline_us = clock_now_us() + 2 * agent->settings->group.election_us;
    if (!pending->observer && group_read(agent->group, &pending->read, &err) != ERR_OK)
        finish(pending, err.text, "");
}

static void on_read_done(void *context, uint64_t read, bool done)
{
    struct api *api = context;

    for (unsigned i = 0; i < PENDING_MAX; i++) {
        struct pending *pending = &api->pending[i];
        struct control_request *request = pending->request;
        if (pending->kind != PENDING_READ || pending->read != read)
            continue;
        pending->kind = PENDING_NONE;
        if (done)
            answer_status(api, request, true, 0);
        else
            answer_text(api, request,
                        "this node has just lost the leadership, so nothing is confirmed; try again", "");
    }
}

static void on_request(void *context, struct control_request *request, enum role role,
                       Mha__ControlRequest *asked)
{
    struct api *api = context;
    struct requester requester = {.request = request};
    Mha__ControlReply version = MHA__CONTROL_REPLY__INIT;

    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_STATUS:
        if (asked->status->confirmed)
            confirm_status(api, request, role, asked);
        else if (role == ROLE_OBSERVER)
            watch_answer(api->watch, request);
        else if (asked->status->fresh_ms)
            fresh_status_ask(api->fresh, request, MS_TO_US(asked->status->fresh_ms));
        else
            answer_status(api, request, false, 0);
        break;
    case MHA__CONTROL_REQUEST__BODY_CHECK:
        if (role == ROLE_OBSERVER)
            checks_observe(api->checks, &requester);
        else if (asked->check->local)
            checks_local(api->checks, &requester, asked->check->switchover);
        else
            checks_all(api->checks, &requester);
        break;
    case MHA__CONTROL_REQUEST__BODY_VERSION:
        version.version = (char *)MHA_VERSION;
        answer(api, request, &version);
        break;
    case MHA__CONTROL_REQUEST__BODY_WATCH:
        watch_ask(api->watch, request, asked->watch);
        break;
    case MHA__CONTROL_REQUEST__BODY_KEY:
        answer_keys(api, request, asked->key);
        break;
    case MHA__CONTROL_REQUEST__BODY_BACKUP:
        backups_take_own(api->agent->backups, asked->backup);
        answer_text(api, request, "", "noted");
        break;
    case MHA__CONTROL_REQUEST__BODY_JOBS:
        jobs_link_ask(api->agent->jobs, request, role, asked);
        break;
    case MHA__CONTROL_REQUEST__BODY_INVITE:
        join_invite(api->join, &requester, asked->invite);
        break;
    default:
        if (!deferred_add(&api->deferred, api->agent, request, asked))
            handle_command(api, request, asked);
    }
}

enum error_code api_start(struct agent *agent, struct api **out, struct error *err)
{
    struct api *api = calloc(1, sizeof *api);
    enum error_code code;

    if (!api)
        return error_set(err, ERR_NO_MEMORY, "no memory for the control socket");
    api->agent = agent;
    api->forwards.agent = agent;
    api->vip_set =
        (struct vip_set){.agent = agent, .forwards = &api->forwards, .checked = on_cleared, .context = api};
    api->checks = checks_new(agent, &api->forwards, on_switchover_checked, api);
    api->switchover_hooks = switchover_hooks_new(agent, on_cleared, api);
    api->donor = donor_new(agent, &api->forwards);
    api->join = join_new(agent, &api->forwards, api->checks);
    api->watch = watch_new(agent);
    api->fresh = fresh_status_new(agent, on_status_fresh, api);
    agent->backups = backups_new(agent);
    agent->jobs = jobs_link_new(agent);
    if (api->checks && api->switchover_hooks && api->donor && api->join && api->watch && api->fresh &&
        agent->backups && agent->jobs)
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
        if (api->pending[i].kind != PENDING_NONE)
            finish(&api->pending[i], "the agent is being stopped", "");
    fresh_status_free(api->fresh);
    vip_set_stop(&api->vip_set);
    checks_free(api->checks);
    switchover_hooks_free(api->switchover_hooks);
    deferred_stop(&api->deferred, api->agent);
    donor_free(api->donor);
    join_free(api->join);
    jobs_link_free(api->agent->jobs);
    api->agent->jobs = NULL;
    watch_free(api->watch);
    listeners_free(api->listeners);
    backups_free(api->agent->backups);
    api->agent->backups = NULL;
    free(api);
}
