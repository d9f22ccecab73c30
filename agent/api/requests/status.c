/* status.c - the status, whether current, fresh, confirmed or watched; and the program's version. */
#include <stdio.h>

#include "agent/api/api.h"
#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "common/base/clock.h"

/* Observers are many, and must not block an operator. */
#define CONFIRMATIONS_OBSERVERS_MAX (CONFIRMATIONS_MAX / 2)

static void send_status(struct agent *agent, struct control_request *request, bool confirmed,
                        uint64_t asked_us)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    reply.status = api_status_make(agent, asked_us);
    if (reply.status)
        reply.status->confirmed = confirmed;
    else
        reply.error = (char *)"the agent is out of memory";
    requester_reply(agent, &(struct requester){.request = request}, &reply);
    if (reply.status)
        api_status_free(reply.status);
}

void status_is_fresh(void *agent, struct control_request *request, uint64_t asked_us)
{
    send_status(agent, request, false, asked_us);
}

/* `error` NULL: a quorum has answered. */
static void end_confirmation(struct agent *agent, struct confirmation *confirmation, const char *error)
{
    struct control_request *request = confirmation->request;

    confirmation->request = NULL;
    if (error)
        requester_reply_text(agent, &(struct requester){.request = request}, error, "");
    else
        send_status(agent, request, true, 0);
}

/* What only a leader knows, and only once a quorum has answered it after the question. */
static void confirm_status(struct api_parts *parts, const struct requester *requester)
{
    struct agent *agent = parts->agent;
    struct confirmation *slot = NULL;
    bool observer = requester->role == ROLE_OBSERVER;
    char text[CLUSTER_TEXT_BYTES] = "no leader is known here, so nothing is confirmed";
    unsigned observers = 0;
    struct error err;

    for (unsigned i = 0; i < CONFIRMATIONS_MAX; i++) {
        if (parts->confirmations[i].request)
            observers += parts->confirmations[i].observer;
        else if (!slot)
            slot = &parts->confirmations[i];
    }
    agent_gather(agent);
    if (agent->raft.role != RAFT_LEADER) {
        if (agent->raft.leader)
            snprintf(text, sizeof text,
                     "%s is the leader, and only the leader can confirm the status; ask there",
                     agent_node_name(agent, agent->raft.leader));
        requester_reply_text(agent, requester, text, "");
    } else if (observer && observers >= CONFIRMATIONS_OBSERVERS_MAX) {
        requester_reply_text(agent, requester, "too many confirmation requests; try again", "");
    } else if (!slot) {
        requester_reply_text(agent, requester, "too many requests are under way; try again", "");
    } else {
        *slot = (struct confirmation){.request = requester->request,
                                      .observer = observer,
                                      .deadline_us = clock_now_us() + 2 * agent->settings->group.election_us};
        if (!observer && group_read(agent->group, &slot->read, &err) != ERR_OK)
            end_confirmation(agent, slot, err.text);
    }
}

/* However many observers ask however often, the members are asked once in a step. */
void confirmations_step(struct api_parts *parts)
{
    struct error err = {.text = ""};
    uint64_t read = 0;

    for (unsigned i = 0; i < CONFIRMATIONS_MAX; i++) {
        struct confirmation *confirmation = &parts->confirmations[i];
        if (confirmation->request && clock_now_us() > confirmation->deadline_us)
            end_confirmation(
                parts->agent, confirmation,
                "not confirmed: this leader cannot reach a majority of the members; see mhactl status");
        if (!confirmation->request || confirmation->read)
            continue;
        if (!read && !err.text[0])
            group_read(parts->agent->group, &read, &err);
        confirmation->read = read;
        if (!read)
            end_confirmation(parts->agent, confirmation, err.text);
    }
}

void confirmations_take_read(struct api_parts *parts, uint64_t read, bool done)
{
    for (unsigned i = 0; i < CONFIRMATIONS_MAX; i++)
        if (parts->confirmations[i].request && parts->confirmations[i].read == read)
            end_confirmation(
                parts->agent, &parts->confirmations[i],
                done ? NULL : "this node has just lost the leadership, so nothing is confirmed; try again");
}

void confirmations_stop(struct api_parts *parts)
{
    for (unsigned i = 0; i < CONFIRMATIONS_MAX; i++)
        if (parts->confirmations[i].request)
            end_confirmation(parts->agent, &parts->confirmations[i], "the agent is being stopped");
}

static void answer_status(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    if (asked->status->confirmed)
        confirm_status(parts, requester);
    else if (requester->role == ROLE_OBSERVER)
        watch_answer(parts->watch, requester->request);
    else if (asked->status->fresh_ms)
        fresh_status_ask(parts->fresh, requester->request, MS_TO_US(asked->status->fresh_ms));
    else
        send_status(parts->agent, requester->request, false, 0);
}

static void answer_watch(struct api_parts *parts, const struct requester *requester,
                         const Mha__ControlRequest *asked)
{
    watch_ask(parts->watch, requester->request, asked->watch);
}

static void answer_version(struct api_parts *parts, const struct requester *requester,
                           const Mha__ControlRequest *asked)
{
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;

    (void)asked;
    reply.version = (char *)MHA_VERSION;
    requester_reply(parts->agent, requester, &reply);
}

const struct request_kind request_status = {.role = ROLE_OBSERVER, .answer = answer_status};
const struct request_kind request_watch = {.role = ROLE_OBSERVER, .answer = answer_watch};
const struct request_kind request_version = {.role = ROLE_OBSERVER, .answer = answer_version};
