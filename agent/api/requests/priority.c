/* priority.c - `mhactl priority`. */
#include "agent/cluster/priority.h"

#include <stdio.h>

#include "agent/api/requests/table.h"

static void describe_priority(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "priority %u for %s", asked->priority->value, asked->priority->node);
}

static bool accept_priority(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const Mha__PriorityRequest *priority = asked->priority;

    out->traced = (struct policy_request){
        .kind = POLICY_REQUEST_PRIORITY, .name = priority->node, .priority = priority->value};
    return policy_request_priority(&agent->step.input, priority->node, priority->value, &out->command,
                                   out->error, sizeof out->error);
}

static bool priority_seen(const struct agent *agent, struct outcome *outcome)
{
    const Mha__PriorityRequest *priority = outcome->asked->priority;

    if (cluster_priority_of(&agent->state, priority->node) != priority->value)
        return false;
    if (priority->value != PRIORITY_NEVER)
        return outcome_done(outcome, "the priority of %s is %u", priority->node, priority->value);
    return outcome_done(
        outcome,
        "%s will never be promoted; mhactl status --redundant shows whether another node could take over",
        priority->node);
}

const struct request_kind request_priority = {
    .role = ROLE_OPERATOR,
    .words_of = describe_priority,
    .level = LEVEL_OPERATIONS,
    .accept = accept_priority,
    .outcome_seen = priority_seen,
};
