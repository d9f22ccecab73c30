/* primary.c - the commands that choose the primary: init, switchover and failover. */
#include <stdio.h>
#include <string.h>

#include "agent/api/parts.h"
#include "agent/api/requests/site_failover.h"
#include "agent/api/requests/table.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/site_requests.h"
#include "common/base/clock.h"

/* As this node's status would say it: the primary's own report has come here, and says that it is open and
 * has the address. That its opening was committed comes a moment before. */
static bool primary_serves(const struct agent *agent)
{
    const struct policy_input *input = &agent->step.input;
    const struct policy_node *primary = NULL;

    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].id == agent->state.primary.node)
            primary = &input->nodes[i];
    return primary && policy_node_reachable(input, primary) &&
           strcmp(policy_node_role(input, primary), "primary") == 0 &&
           (!agent->vip || (primary->report->vip && primary->report->vip->held));
}

static bool new_primary_seen(const struct agent *agent, struct outcome *outcome, const char *and)
{
    const struct cluster_primary *primary = &agent->state.primary;

    return primary->opened && primary->epoch != outcome->before.primary.epoch && primary_serves(agent) &&
           outcome_done(outcome, "%s is the primary (epoch %llu)%s", agent_node_name(agent, primary->node),
                        (unsigned long long)primary->epoch, and);
}

static bool failure_seen(const struct cluster_state *state, struct outcome *outcome)
{
    if (strncmp(state->last_request_outcome, "done", 4) == 0)
        return false;
    snprintf(outcome->error, sizeof outcome->error, "%s", state->last_request_outcome);
    return true;
}

/* `open`: the id of the change that is under way, or 0. Others' requests end meanwhile, too: a rebuild, say. */
static bool change_seen(const struct agent *agent, struct outcome *outcome, uint64_t open)
{
    uint64_t ended = agent->state.last_request_id;

    if (!outcome->id)
        outcome->id = open;
    if (open || ended == outcome->before.last_request_id || ended < outcome->id)
        return false;
    return ((!outcome->id || ended == outcome->id) && failure_seen(&agent->state, outcome)) ||
           new_primary_seen(agent, outcome, "");
}

/* ---- init ---- */

static void describe_init(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "the first start with %s", asked->init->primary);
}

static bool accept_init(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    bool discard = asked->init->discard_others;
    uint64_t node;

    if (!proposal_find_node(out, agent, asked->init->primary, &node))
        return false;
    out->traced =
        (struct policy_request){.kind = POLICY_REQUEST_INIT, .node = node, .discard_others = discard};
    return policy_mode(input)->request_init(input, node, discard, &out->command, out->error,
                                            sizeof out->error);
}

static bool init_seen(const struct agent *agent, struct outcome *outcome)
{
    return new_primary_seen(agent, outcome, "; mhactl status shows the state of the replicas") ||
           (agent->state.last_request_id != outcome->before.last_request_id &&
            failure_seen(&agent->state, outcome));
}

const struct request_kind request_init = {
    .needs_database = "which starts by itself",
    .role = ROLE_ADMIN,
    .words_of = describe_init,
    .accept = accept_init,
    .outcome_seen = init_seen,
    .promotes = true,
};

/* ---- switchover ---- */

static void describe_switchover(const Mha__ControlRequest *asked, char *text, size_t size)
{
    const char *to = asked->switchover->to;

    snprintf(text, size, "a switchover%s%s%s", asked->switchover->check ? " check" : "", to[0] ? " to " : "",
             to);
}

static bool switchover_is_check(const Mha__ControlRequest *asked)
{
    return asked->switchover->check;
}

static uint64_t switchover_length_us(const struct agent *agent, const Mha__ControlRequest *asked)
{
    uint64_t asked_ms = asked->switchover->timeout_ms;

    return asked_ms ? MS_TO_US(asked_ms) : agent->step.input.settings.switchover_timeout_us;
}

static bool judge_switchover(struct agent *agent, const char *to, uint64_t length_us, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    const char *site = text_after(to, SITE_AS_TARGET);
    uint64_t node;

    if (site ? !policy_choose_in_site(input, site, &node, out->error, sizeof out->error)
             : !proposal_find_node(out, agent, to, &node))
        return false;
    out->traced = (struct policy_request){.kind = POLICY_REQUEST_SWITCHOVER, .node = node, .us = length_us};
    return policy_mode(input)->request_switchover(input, node, length_us, &out->command, out->error,
                                                  sizeof out->error);
}

/* The node that it would go to now. false: it would be refused, and the reply says why. */
static bool find_target(struct agent *agent, const struct requester *requester,
                        const Mha__ControlRequest *asked, uint64_t *target)
{
    struct proposal trial = {.error = ""};

    agent_gather(agent);
    if (!judge_switchover(agent, asked->switchover->to, agent->step.input.settings.switchover_timeout_us,
                          &trial)) {
        requester_reply_text(agent, requester, trial.error, "");
        return false;
    }
    *target = trial.command.node;
    return true;
}

/* Both sides are checked, and then the hooks of this host are asked. */
static void check_switchover(struct api_parts *parts, const struct requester *requester,
                             const Mha__ControlRequest *asked)
{
    uint64_t target;

    if (find_target(parts->agent, requester, asked, &target))
        checks_switchover(parts->checks, requester, asked, target);
}

void switchover_checked(void *context, const struct requester *requester, const Mha__ControlRequest *asked,
                        const char *error, const struct findings *findings)
{
    struct api_parts *parts = context;
    Mha__ControlReply reply = MHA__CONTROL_REPLY__INIT;
    uint64_t target;

    reply.n_findings = findings->count;
    reply.findings = findings->items;
    reply.error = (char *)error;
    if (!error[0] && findings_first_fatal(findings) && !asked->switchover->check) {
        reply.error = (char *)"nothing was changed: something is blocking a switchover";
    } else if (!error[0] && !asked->switchover->check) {
        if (find_target(parts->agent, requester, asked, &target))
            switchover_hooks_ask(parts->switchover_hooks, requester, asked,
                                 agent_node_name(parts->agent, target));
        return;
    } else if (!error[0] && findings->count == 0) {
        reply.message = (char *)"nothing is blocking a switchover";
    }
    requester_reply(parts->agent, requester, &reply);
}

static bool accept_switchover(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    return judge_switchover(agent, asked->switchover->to, switchover_length_us(agent, asked), out);
}

static bool switchover_seen(const struct agent *agent, struct outcome *outcome)
{
    return change_seen(agent, outcome, agent->state.switchover.id);
}

static uint64_t switchover_timeout_us(const struct agent *agent, const Mha__ControlRequest *asked)
{
    return switchover_length_us(agent, asked) + REQUEST_SPARE_ELECTIONS * agent->settings->group.election_us;
}

const struct request_kind request_switchover = {
    .role = ROLE_OPERATOR,
    .words_of = describe_switchover,
    .changes_nothing = switchover_is_check,
    .preflight = check_switchover,
    .accept = accept_switchover,
    .outcome_seen = switchover_seen,
    .timeout_us = switchover_timeout_us,
    .promotes = true,
};

/* ---- failover ---- */

static void describe_failover(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "%s to %s",
             asked->failover->explain ? "a preview of what a forced failover would lose"
                                      : "a forced failover",
             asked->failover->to);
}

static bool failover_is_preview(const Mha__ControlRequest *asked)
{
    return asked->failover->explain;
}

static bool failover_names_site(const Mha__ControlRequest *asked)
{
    return text_after(asked->failover->to, SITE_AS_TARGET) != NULL;
}

static bool accept_failover(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    const Mha__FailoverRequest *failover = asked->failover;
    uint64_t node;

    if (!failover->accept_data_loss && !failover->explain)
        return proposal_refuse(out, "a forced failover may lose acknowledged writes: confirm with "
                                    "--accept-data-loss, or use mhactl switchover");
    if (failover_names_site(asked))
        return site_failover_accept(agent, asked, out);
    if (!proposal_find_node(out, agent, failover->to, &node))
        return false;
    if (failover->explain) /* what is at stake is explained even if it would be refused */
        policy_mode(input)->explain_force(input, node, out->message, sizeof out->message);
    out->traced = (struct policy_request){
        .kind = POLICY_REQUEST_FAILOVER, .node = node, .old_primary_is_off = failover->old_primary_is_off};
    return policy_mode(input)->request_failover(input, node, failover->old_primary_is_off, &out->command,
                                                out->error, sizeof out->error);
}

static bool failover_seen(const struct agent *agent, struct outcome *outcome)
{
    return change_seen(agent, outcome, agent->state.force.id);
}

const struct request_kind request_failover = {
    .needs_database =
        "which fails over by itself and needs no force; to move the primary, run: mhactl switchover",
    .role = ROLE_ADMIN,
    .words_of = describe_failover,
    .changes_nothing = failover_is_preview,
    .needs_no_leader = failover_names_site,
    .accept = accept_failover,
    .outcome_seen = failover_seen,
    .promotes = true,
};
