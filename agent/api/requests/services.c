/* services.c - `mhactl service on`: an offer goes to the member that it names, and there to root. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "common/base/log.h"
#include "common/base/text.h"

#define FORWARD_US ((SERVICE_CALL_S + 5) * 1000000ull)

struct waiting {
    struct agent *agent;
    struct requester requester;
};

/* NULL: the requester has been told. */
static struct waiting *begin_waiting(struct agent *agent, const struct requester *requester)
{
    struct waiting *waiting = malloc(sizeof *waiting);

    if (waiting)
        *waiting = (struct waiting){agent, *requester};
    else
        requester_reply_text(agent, requester, "the agent is out of memory", "");
    return waiting;
}

static void end_waiting(struct waiting *waiting, const char *error, const char *message)
{
    requester_reply_text(waiting->agent, &waiting->requester, error, message);
    free(waiting);
}

static void on_taken(void *context, Mha__ServicesReply *reply)
{
    end_waiting(context, reply->error, reply->message);
}

static void describe_offer(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "the service %.32s on %.64s",
             asked->services->offer ? asked->services->offer->name : "?", asked->services->node);
}

/* Only for a host that joins is root asked for its own offers, which hold secrets. */
static void take_offer(struct api_parts *parts, const struct requester *requester,
                       const Mha__ControlRequest *asked)
{
    struct agent *agent = parts->agent;
    Mha__ServicesRequest request = MHA__SERVICES_REQUEST__INIT;
    struct waiting *waiting;
    char words[128];

    request.offer = asked->services->offer;
    request.cluster = (char *)agent->settings->group.cluster;
    if (!request.offer) {
        requester_reply_text(agent, requester, "the request names no service", "");
    } else if ((waiting = begin_waiting(agent, requester))) {
        describe_offer(asked, words, sizeof words);
        text_make_printable(words, '?');
        log_notice("%s asks for %s", agent_node_name(agent, requester->node), words);
        service_call(&parts->service_calls, agent->base, &request, on_taken, waiting);
    }
}

static void on_answered(void *context, const Mha__ControlReply *reply)
{
    end_waiting(context, reply ? reply->error : "it did not respond", reply ? reply->message : "");
}

static void send_offer(struct api_parts *parts, const struct requester *requester,
                       const Mha__ControlRequest *asked)
{
    struct agent *agent = parts->agent;
    Mha__ControlRequest request = *asked;
    Mha__ServicesRequest services = *asked->services;
    const struct policy_node *node;
    struct group_member member;
    struct waiting *waiting;
    Mha__ServiceOffer offer;

    /* An rclone.conf can name commands, which an admin of the cluster has no right to run. */
    if (asked->visitor || control_request_uid(requester->request) != 0) {
        requester_reply_text(agent, requester, "only root on a database host may offer a service", "");
        return;
    }
    agent_gather(agent);
    node = policy_find_named(&agent->step.input, services.node);
    if (!services.offer || !node || node->self) {
        requester_reply_text(agent, requester, "the request must name a service and another member", "");
        return;
    }
    /* It would not answer, and reports no version. Both came with the same release. */
    if (agent_member_named(agent, node->name, &member) && member.takes_no_arbiter_key) {
        requester_reply_text(agent, requester, "it runs a release before 0.4.0", "");
        return;
    }
    offer = *services.offer;
    if (node->arbiter)
        offer.secrets = NULL;
    services.offer = &offer;
    request.services = &services;
    if ((waiting = begin_waiting(agent, requester)) &&
        !forward_send(&parts->forwards, node->id, &request, FORWARD_US, on_answered, waiting))
        end_waiting(waiting, "too many requests are under way; try again", "");
}

void services_stop(struct api_parts *parts)
{
    service_calls_stop(&parts->service_calls);
    forward_give_up(&parts->forwards, on_answered);
}

const struct request_kind request_services = {
    .role = ROLE_ADMIN, .words_of = describe_offer, .answer = send_offer, .answer_agent = take_offer};
