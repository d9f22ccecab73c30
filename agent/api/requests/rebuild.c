/* rebuild.c - `mhactl rebuild`, and what the agent of that node then asks of its donor. */
#include <stdio.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "agent/cluster/doubt.h"
#include "agent/cluster/mode.h"

static bool cancels_rebuild(const Mha__ControlRequest *asked)
{
    return asked->rebuild->action == MHA__REBUILD_ACTION__REBUILD_CANCEL;
}

static void describe_rebuild(const Mha__ControlRequest *asked, char *text, size_t size)
{
    snprintf(text, size, "%s of %s", cancels_rebuild(asked) ? "the end of the rebuild" : "a rebuild",
             asked->rebuild->node);
}

static unsigned rebuild_level(const Mha__ControlRequest *asked)
{
    return asked->rebuild->discard ? LEVEL_DOUBT : LEVEL_FIRST;
}

static bool accept_rebuild(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    const Mha__RebuildRequest *rebuild = asked->rebuild;
    uint64_t node, donor;

    if (!proposal_find_node(out, agent, rebuild->node, &node) ||
        !proposal_find_node(out, agent, rebuild->donor, &donor))
        return false;
    if (cancels_rebuild(asked)) {
        out->traced = (struct policy_request){.kind = POLICY_REQUEST_CANCEL, .node = node};
        return policy_request_cancel(input, node, &out->command, out->error, sizeof out->error);
    }
    out->traced = (struct policy_request){
        .kind = POLICY_REQUEST_REBUILD, .node = node, .donor = donor, .rate_mb = rebuild->rate_mb};
    return policy_request_rebuild(input, node, donor, rebuild->rate_mb, &out->command, out->error,
                                  sizeof out->error) &&
           (!rebuild->discard ||
            policy_allow_discarding(input, &out->command, out->error, sizeof out->error));
}

static void note_node(const struct agent *agent, struct outcome *outcome)
{
    outcome->id = request_node_id(agent, outcome->asked->rebuild->node);
}

/* A rebuild takes long: that it was agreed on is the answer, and mhactl status shows how far it is. */
static bool rebuild_seen(const struct agent *agent, struct outcome *outcome)
{
    const struct cluster_state *state = &agent->state;
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(state, outcome->id);
    const char *name = agent_node_name(agent, outcome->id);
    const struct policy_mode *mode = policy_mode(&agent->step.input);
    const char *costs = mode->rebuild_costs ? mode->rebuild_costs(&agent->step.input, outcome->id) : NULL;

    if (cancels_rebuild(outcome->asked))
        return (!exclusion || exclusion->cancelled) &&
               outcome_done(outcome, "the rebuild of %s is %s", name,
                            exclusion ? "being cancelled; mhactl status shows when it has ended" : "over");
    if (exclusion && exclusion->kind == MHA__ASIDE_KIND__ASIDE_REBUILD)
        return outcome_done(outcome, "%s is being rebuilt; mhactl status shows the progress%s%s", name,
                            costs ? "\nWarning: " : "", costs ?: "");
    return state->last_request_id != outcome->before.last_request_id &&
           outcome_done(outcome, "the rebuild of %s has already ended: %s", name,
                        state->last_request_outcome);
}

const struct request_kind request_rebuild = {
    .needs_database = "so there is nothing to rebuild",
    .role = ROLE_OPERATOR,
    .words_of = describe_rebuild,
    .level_of = rebuild_level,
    .accept = accept_rebuild,
    .outcome_begin = note_node,
    .outcome_seen = rebuild_seen,
};

static void answer_donate(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    donor_answer(parts->donor, requester, asked->donate);
}

/* Forwarded like a command, it would reach the leader as an agent's, and could end a copy that is under way. */
static void refuse_donate(struct api_parts *parts, const struct requester *requester,
                          const Mha__ControlRequest *asked)
{
    (void)asked;
    requester_reply_text(parts->agent, requester, "only an agent may ask for a copy; use mhactl rebuild", "");
}

const struct request_kind request_donate = {
    .role = ROLE_ADMIN,
    .words = "a copy of the database",
    .answer = refuse_donate,
    .answer_agent = answer_donate,
};
