#include "agent/api/outcome.h"

#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"

static uint64_t id_of(const struct agent *agent, const char *name)
{
    const struct policy_node *node = policy_find_named(&agent->step.input, name);

    return node ? node->id : 0;
}

void outcome_begin(const struct agent *agent, const Mha__ControlRequest *asked, struct outcome *out)
{
    const struct cluster_state *state = &agent->state;

    *out = (struct outcome){.what = asked->body_case,
                            .ended_before = state->last_request_id,
                            .epoch_before = state->primary.epoch,
                            .restore_before = state->restore.id,
                            .pause_before = state->pause.id};
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_VIP)
        vip_watch_begin(agent, asked->vip->address, &out->vip);
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_MEMBER)
        member_watch_begin(agent, asked->member, &out->member);
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_CONFIG)
        config_watch_begin(asked->config, &out->config);
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_MAINTENANCE) {
        out->node = id_of(agent, asked->maintenance->node);
        out->cancels = asked->maintenance->over;
    }
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_PRIORITY) {
        snprintf(out->priority.name, sizeof out->priority.name, "%s", asked->priority->node);
        out->priority.value = asked->priority->value;
    }
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_TRUST)
        out->node = id_of(agent, asked->trust->node);
    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_REBUILD) {
        out->node = id_of(agent, asked->rebuild->node);
        out->cancels = asked->rebuild->action == MHA__REBUILD_ACTION__REBUILD_CANCEL;
    }
}

uint64_t outcome_timeout_us(const struct agent *agent, const Mha__ControlRequest *asked)
{
    uint64_t ms = asked->body_case == MHA__CONTROL_REQUEST__BODY_SWITCHOVER && asked->switchover->timeout_ms
                      ? asked->switchover->timeout_ms
                      : agent->step.input.settings.switchover_timeout_us / 1000;

    if (asked->body_case == MHA__CONTROL_REQUEST__BODY_VIP)
        return VIP_SET_OUTCOME_US;
    return MS_TO_US(ms) + 10 * agent->settings->group.election_us;
}

static bool failed(const struct cluster_state *state)
{
    return strncmp(state->last_request_outcome, "done", 4) != 0;
}

/* As this node's status would say it: the primary's own report has come here, and says that it is open and
 * has the address. That its opening was committed comes a moment before. */
static bool serves(const struct agent *agent)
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

static bool new_primary(const struct agent *agent, const struct outcome *outcome, const char *and,
                        char *message, size_t size)
{
    const struct cluster_primary *primary = &agent->state.primary;

    if (!primary->opened || primary->epoch == outcome->epoch_before || !serves(agent))
        return false;
    snprintf(message, size, "%s is the primary (epoch %llu)%s", agent_node_name(agent, primary->node),
             (unsigned long long)primary->epoch, and);
    return true;
}

/* Others' requests end meanwhile, too: a rebuild, say. */
static bool change_seen(const struct agent *agent, struct outcome *outcome, char *error, size_t error_size,
                        char *message, size_t message_size)
{
    const struct cluster_state *state = &agent->state;
    uint64_t open =
        outcome->what == MHA__CONTROL_REQUEST__BODY_SWITCHOVER ? state->switchover.id : state->force.id;

    if (!outcome->id)
        outcome->id = open;
    if (open || state->last_request_id == outcome->ended_before || state->last_request_id < outcome->id)
        return false;
    if ((!outcome->id || state->last_request_id == outcome->id) && failed(state)) {
        snprintf(error, error_size, "%s", state->last_request_outcome);
        return true;
    }
    return new_primary(agent, outcome, "", message, message_size);
}

static bool init_seen(const struct agent *agent, const struct outcome *outcome, char *error,
                      size_t error_size, char *message, size_t message_size)
{
    const struct cluster_state *state = &agent->state;

    if (new_primary(agent, outcome, "; mhactl status shows the state of the replicas", message, message_size))
        return true;
    if (state->last_request_id == outcome->ended_before || !failed(state))
        return false;
    snprintf(error, error_size, "%s", state->last_request_outcome);
    return true;
}

/* A rebuild takes long: that it was agreed on is the answer, and mhactl status shows how far it is. */
static bool rebuild_seen(const struct agent *agent, const struct outcome *outcome, char *message, size_t size)
{
    const struct cluster_state *state = &agent->state;
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(state, outcome->node);
    const char *name = agent_node_name(agent, outcome->node);

    if (outcome->cancels && (!exclusion || exclusion->cancelled))
        snprintf(message, size, "the rebuild of %s is %s", name,
                 exclusion ? "being cancelled; mhactl status shows when it has ended" : "over");
    else if (!outcome->cancels && exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD)
        snprintf(message, size, "%s is being rebuilt; mhactl status shows the progress", name);
    else if (!outcome->cancels && state->last_request_id != outcome->ended_before)
        snprintf(message, size, "the rebuild of %s has already ended: %s", name, state->last_request_outcome);
    return message[0] != '\0';
}

static bool maintenance_seen(const struct agent *agent, const struct outcome *outcome, char *message,
                             size_t size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(&agent->state, outcome->node);
    const char *name = agent_node_name(agent, outcome->node);

    if (outcome->cancels && !exclusion)
        snprintf(message, size, "the maintenance of %s is over; mhactl status shows when it is in sync again",
                 name);
    else if (!outcome->cancels)
        return policy_maintenance_has_begun(&agent->step.input, outcome->node, message, size);
    return message[0] != '\0';
}

static bool priority_seen(const struct agent *agent, const struct cluster_priority *asked, char *message,
                          size_t size)
{
    if (asked->value == PRIORITY_NEVER)
        snprintf(
            message, size,
            "%s will never be promoted; mhactl status --redundant shows whether another node could take over",
            asked->name);
    else
        snprintf(message, size, "the priority of %s is %u", asked->name, asked->value);
    return cluster_priority_of(&agent->state, asked->name) == asked->value;
}

static bool pause_seen(const struct agent *agent, const struct outcome *outcome, char *message, size_t size)
{
    const struct cluster_pause *pause = &agent->state.pause;

    if (!pause->id || pause->id == outcome->pause_before)
        return false;
    snprintf(message, size,
             "paused for %llu s: until then %s stays the primary even if its agent or database restarts; the "
             "agents stay active, and start a stopped database again",
             (unsigned long long)(pause->length_us / 1000000), agent_node_name(agent, pause->holder));
    return true;
}

bool outcome_is_at_address(const struct agent *agent, const struct outcome *outcome)
{
    return agent->vip && (outcome->what == MHA__CONTROL_REQUEST__BODY_SWITCHOVER ||
                          outcome->what == MHA__CONTROL_REQUEST__BODY_FAILOVER ||
                          outcome->what == MHA__CONTROL_REQUEST__BODY_INIT);
}

bool outcome_seen(const struct agent *agent, struct outcome *outcome, char *error, size_t error_size,
                  char *message, size_t message_size)
{
    error[0] = '\0';
    message[0] = '\0';
    switch (outcome->what) {
    case MHA__CONTROL_REQUEST__BODY_PAUSE:
        return pause_seen(agent, outcome, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_RESUME:
        snprintf(message, message_size, "the pause is over");
        return agent->state.pause.id != outcome->pause_before;
    case MHA__CONTROL_REQUEST__BODY_RESTORE:
        snprintf(message, message_size, "the restore has %s", agent->state.restore.id ? "begun" : "ended");
        return agent->state.restore.id != outcome->restore_before;
    case MHA__CONTROL_REQUEST__BODY_VIP:
        return vip_set_seen(agent, &outcome->vip, error, error_size, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_INIT:
        return init_seen(agent, outcome, error, error_size, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_REBUILD:
        return rebuild_seen(agent, outcome, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_PRIORITY:
        return priority_seen(agent, &outcome->priority, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_MAINTENANCE:
        return maintenance_seen(agent, outcome, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_TRUST:
        snprintf(message, message_size, "the data on %s is not in doubt now",
                 agent_node_name(agent, outcome->node));
        return !doubt_record_find(&agent->state.doubts, outcome->node);
    case MHA__CONTROL_REQUEST__BODY_CONFIG:
        return config_watch_done(agent, &outcome->config, message, message_size);
    case MHA__CONTROL_REQUEST__BODY_MEMBER:
        return member_watch_done(agent, &outcome->member, message, message_size);
    default:
        return change_seen(agent, outcome, error, error_size, message, message_size);
    }
}
