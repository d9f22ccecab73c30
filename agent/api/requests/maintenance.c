/* maintenance.c - `mhactl maintenance`. */
#include <stdio.h>

#include "agent/api/access/audit.h"
#include "agent/api/requests/table.h"

static void describe_maintenance(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "%sthe maintenance of %s", asked->maintenance->over ? "the end of " : "",
             asked->maintenance->node);
}

static unsigned maintenance_level(const Mha__ControlRequest *asked)
{
    if (asked->maintenance->over)
        return LEVEL_FIRST;
    return asked->reason[0] ? LEVEL_OPERATIONS : LEVEL_EXCLUSION_REASON;
}

static bool accept_maintenance(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    bool over = asked->maintenance->over;
    uint64_t node;

    if (!proposal_find_node(out, agent, asked->maintenance->node, &node))
        return false;
    out->traced = (struct policy_request){.kind = POLICY_REQUEST_MAINTENANCE, .node = node, .over = over};
    if (!policy_request_maintenance(&agent->step.input, node, over, &out->command, out->error,
                                    sizeof out->error))
        return false;
    audit_reason(asked->reason, out->command.note, sizeof out->command.note);
    return true;
}

static void note_node(const struct agent *agent, struct outcome *outcome)
{
    outcome->id = request_node_id(agent, outcome->asked->maintenance->node);
}

static bool maintenance_seen(const struct agent *agent, struct outcome *outcome)
{
    if (!outcome->asked->maintenance->over)
        return policy_maintenance_has_begun(&agent->step.input, outcome->id, outcome->message,
                                            sizeof outcome->message);
    return !cluster_exclusion_find(&agent->state, outcome->id) &&
           outcome_done(outcome,
                        "the maintenance of %s is over; mhactl status shows when it is in sync again",
                        agent_node_name(agent, outcome->id));
}

const struct request_kind request_maintenance = {
    .role = ROLE_OPERATOR,
    .words_of = describe_maintenance,
    .level_of = maintenance_level,
    .accept = accept_maintenance,
    .outcome_begin = note_node,
    .outcome_seen = maintenance_seen,
};
