/* trust.c - `mhactl trust`. */
#include <stdio.h>

#include "agent/api/requests/table.h"
#include "agent/cluster/doubt.h"

static void describe_trust(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "the end of the doubt about %s", asked->trust->node);
}

static bool accept_trust(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    uint64_t node;

    if (!proposal_find_node(out, agent, asked->trust->node, &node))
        return false;
    out->traced = (struct policy_request){.kind = POLICY_REQUEST_TRUST, .node = node};
    return policy_request_trust(&agent->step.input, node, &out->command, out->error, sizeof out->error);
}

static void note_node(const struct agent *agent, struct outcome *outcome)
{
    outcome->id = request_node_id(agent, outcome->asked->trust->node);
}

static bool trust_seen(const struct agent *agent, struct outcome *outcome)
{
    return !doubt_record_find(&agent->state.doubts, outcome->id) &&
           outcome_done(outcome, "the data on %s is not in doubt now", agent_node_name(agent, outcome->id));
}

const struct request_kind request_trust = {
    .needs_database = "so no data can be in doubt",
    .role = ROLE_ADMIN,
    .words_of = describe_trust,
    .level = LEVEL_DOUBT,
    .accept = accept_trust,
    .outcome_begin = note_node,
    .outcome_seen = trust_seen,
};
