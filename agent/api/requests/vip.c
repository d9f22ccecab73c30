#include "agent/api/requests/vip.h"

#include <stdio.h>
#include <string.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "agent/cluster/sites.h"
#include "agent/cluster/vip.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/text.h"

#define ANSWER_US (VIP_CHANGE_EDITOR_US + 2000000u)

static void cast_vote(struct vip_vote *vote, const char *refusal)
{
    vote->over = true;
    snprintf(vote->refusal, sizeof vote->refusal, "%s", refusal);
}

static void on_answered(void *context, const Mha__ControlReply *reply)
{
    cast_vote(context, reply ? reply->error : "its agent did not respond; try again");
}

static struct vip_vote *add_vote(struct vip_set *set, const char *node)
{
    struct vip_vote *vote = &set->votes[set->count++];

    vote->over = false;
    snprintf(vote->node, sizeof vote->node, "%s", node);
    return vote;
}

static void ask_self(struct vip_set *set, const Mha__VipSetRequest *question)
{
    struct agent *agent = set->agent;
    struct vip_vote *vote = add_vote(set, agent->settings->group.node);
    const struct vip_state *vipd = agent->vip ? vip_get_state(agent->vip) : NULL;

    set->until_us = clock_now_us() + VIP_CHANGE_EDITOR_US;
    if (!vipd)
        cast_vote(vote, "its agent.conf has no `vip`");
    else if (!vipd->connected)
        cast_vote(vote, vipd->reason);
    else
        agent_check_vip(agent, &set->editor, question->address, question->in_service);
}

static void ask_nodes(struct vip_set *set, const struct cluster_vip *change)
{
    const struct policy_input *input = &set->agent->step.input;
    Mha__ControlRequest request = MHA__CONTROL_REQUEST__INIT;
    Mha__VipSetRequest question = MHA__VIP_SET_REQUEST__INIT;

    question.address = set->asked->vip->address;
    question.local = true;
    question.in_service = strcmp(question.address, policy_vip_in_service(input)) == 0;
    message_set_body(&request.base, &question.base);
    if (cluster_vip_awaits(change, input->self->id))
        ask_self(set, &question);
    else
        cast_vote(add_vote(set, input->self->name), "");
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        struct vip_vote *vote;

        if (node->self || !cluster_vip_awaits(change, node->id) || !policy_node_reachable(input, node))
            continue;
        vote = add_vote(set, node->name);
        if (!forward_send(set->forwards, node->id, &request, ANSWER_US, on_answered, vote))
            cast_vote(vote, "too many requests are under way; try again");
    }
}

/* Also one that is off now, and so answers no probe. NULL: none. */
static const char *member_at(const struct agent *agent, const char *address)
{
    const struct policy_input *input = &agent->step.input;
    char host[GROUP_ADDRESS_BYTES];
    unsigned port;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        struct group_member member;

        group_member_at(agent->group, i, &member);
        if ((config_parse_address(member.address, host, sizeof host, &port) &&
             ip_host_equal(host, address)) ||
            (node->report && ip_host_equal(node->report->database_host, address)))
            return node->name;
    }
    return NULL;
}

static void check_address(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    struct vip_set *set = &parts->vip_set;
    struct agent *agent = set->agent;
    const char *address = asked->vip->address, *owner;
    struct cluster_command command;
    char error[ERROR_TEXT_BYTES] = "";

    agent_gather(agent);
    if (set->asked)
        snprintf(error, sizeof error, "another change of the virtual IP is being checked; try again");
    else if (!asked->vip->local &&
             policy_request_vip(&agent->step.input, address, asked->vip->site, &command, error,
                                sizeof error) &&
             (owner = member_at(agent, address)))
        snprintf(error, sizeof error, "nothing was changed: %s is the address of the member %s", address,
                 owner);
    if (error[0] || !(set->asked = message_copy(&asked->base))) {
        requester_reply_text(agent, requester, error[0] ? error : "the agent is out of memory", "");
        return;
    }
    set->requester = *requester;
    if (asked->vip->local)
        ask_self(set, asked->vip);
    else
        ask_nodes(set, &command.vip);
    agent_wake(agent);
}

static void finish_vip_check(struct vip_set *set, const char *refusal)
{
    vip_editor_close(&set->editor);
    while (set->count > 0)
        forward_forget(set->forwards, &set->votes[--set->count]);
    if (set->asked->vip->local)
        requester_reply_text(set->agent, &set->requester, refusal, "");
    else
        set->checked(set->context, &set->requester, set->asked, refusal);
    mha__control_request__free_unpacked(set->asked, NULL);
    set->asked = NULL;
}

void vip_set_step(struct vip_set *set)
{
    struct vip_vote *own = &set->votes[0];

    if (!set->asked)
        return;
    if (!own->over && (set->editor.answer || clock_now_us() > set->until_us))
        cast_vote(own, set->editor.answer ? set->editor.answer : "mha4rdb-vip@.service does not respond");

    char refusal[4 * ERROR_TEXT_BYTES] = "";
    for (unsigned i = 0; i < set->count; i++) {
        const struct vip_vote *vote = &set->votes[i];
        if (!vote->over)
            return;
        if (vote->refusal[0])
            text_append(refusal, sizeof refusal, "%s\n  %s: %s",
                        refusal[0] ? "" : "nothing was changed:", vote->node, vote->refusal);
    }
    finish_vip_check(set, set->asked->vip->local ? own->refusal : refusal);
}

void vip_set_stop(struct vip_set *set)
{
    if (set->asked)
        finish_vip_check(set, "the agent is being stopped");
}

static void describe_vip(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "a change of the virtual IP%s%s to %s", asked->vip->site[0] ? " of " : "",
             asked->vip->site, asked->vip->address);
}

static bool accept_vip(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    return policy_request_vip(&agent->step.input, asked->vip->address, asked->vip->site, &out->command,
                              out->error, sizeof out->error);
}

/* NULL, unless it is one of those that are to change. */
static const struct policy_node *if_concerned(const struct policy_input *input, const struct outcome *outcome,
                                              const struct policy_node *node)
{
    const char *site = outcome->asked->vip->site;

    return !site[0] || strcmp(site, policy_site(input, node)->name) == 0 ? node : NULL;
}

/* Without one, the command does not wait for a holder. */
static void note_primary(const struct agent *agent, struct outcome *outcome)
{
    outcome->had_primary = policy_vip_is_due(&agent->step.input);
}

static bool vip_seen(const struct agent *agent, struct outcome *outcome)
{
    const struct policy_input *input = &agent->step.input;
    const struct policy_node *holder = if_concerned(input, outcome, policy_vip_holder(input));
    const struct policy_node *primary = policy_find_node(input, agent->state.primary.node);
    const char *site = outcome->asked->vip->site;
    bool elsewhere = site[0] && primary && !if_concerned(input, outcome, primary);
    const struct cluster_vip *vip = &agent->state.vip;
    const char *address = outcome->asked->vip->address;

    if (vip->id == outcome->before.vip.id)
        return false;
    if (strcmp(vip->address, address) != 0) {
        snprintf(outcome->error, sizeof outcome->error, "another request has changed the virtual IP to %s",
                 vip->address);
        return true;
    }
    outcome_done(outcome, "the virtual IP%s%s is %s, held by %s", site[0] ? " of " : "", site, address,
                 holder      ? holder->name
                 : elsewhere ? "nobody while the primary is in another site"
                             : "nobody");
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];

        if (!cluster_vip_awaits(vip, node->id))
            continue;
        if (!policy_node_reachable(input, node))
            text_append(outcome->message, sizeof outcome->message,
                        "; %s is unreachable, and will change over when it is back", node->name);
        else if (policy_vip_progress(input, node) == MHA__VIP_PROGRESS__VIP_FAILED)
            snprintf(outcome->error, sizeof outcome->error,
                     "%s could not change to %s, and keeps trying; clients connect to %s. For the cause: "
                     "mhactl status",
                     node->name, address, policy_vip_in_service(input));
        else
            return false;
    }
    return outcome->error[0] ||
           (holder ? strcmp(policy_vip_in_service(input), address) == 0 : elsewhere || !outcome->had_primary);
}

/* From the proposal until the replicas, and then the primary, have succeeded or failed. */
static uint64_t vip_timeout_us(const struct agent *agent, const Mha__ControlRequest *asked)
{
    (void)agent;
    (void)asked;
    return 3 * VIP_CHANGE_EDITOR_US + 2 * VIP_CHANGE_VIPD_US;
}

const struct request_kind request_vip = {
    .role = ROLE_ADMIN,
    .words_of = describe_vip,
    .level = LEVEL_OPERATIONS,
    .preflight = check_address,
    .accept = accept_vip,
    .outcome_begin = note_primary,
    .outcome_seen = vip_seen,
    .timeout_us = vip_timeout_us,
};
