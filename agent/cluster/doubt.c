#include "agent/cluster/doubt.h"

#include <stdio.h>

#include "agent/cluster/policy_internal.h"

/* The reports' claim against `node`, however old: its own, or the primary's against all replicas. NULL: none. */
static const Mha__DoubtClaim *claim_against(const struct policy_input *input, const struct policy_node *node)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DoubtClaim *own = node->report ? node->report->doubt : NULL;
    const Mha__DoubtClaim *primarys = primary && primary->report ? primary->report->doubt : NULL;

    if (node->arbiter)
        return NULL;
    if (own && !(own->of_replicas && node == primary))
        return own;
    return primarys && primarys->of_replicas && node != primary ? primarys : NULL;
}

/* What a former primary says that its replicas lack, it holds alone. */
static bool claims_only_copy(const struct policy_node *node, const Mha__DoubtClaim *claim)
{
    return claim && node->report && claim == node->report->doubt && (claim->only_copy || claim->of_replicas);
}

const char *policy_doubt(const struct policy_input *input, const struct policy_node *node)
{
    const struct doubt *listed = doubt_record_find(&input->state->doubts, node->id);
    const Mha__DoubtClaim *claim = claim_against(input, node);

    return listed ? listed->reason : claim ? claim->reason : NULL;
}

bool policy_may_hold_only_copy(const struct policy_input *input, const struct policy_node *node)
{
    const struct doubt *listed = doubt_record_find(&input->state->doubts, node->id);

    return (listed && listed->only_copy) || claims_only_copy(node, claim_against(input, node)) ||
           (node->report && node->report->breach_epoch);
}

bool policy_doubts_allow_rebuild(const struct policy_input *input, const struct policy_node *node)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    if ((db && db->state == MHA__DB_STATE__DB_UP && db->empty) ||
        (node->report && node->report->rebuild_unfinished) || policy_restore_obstacle(input, node))
        return true; /* there is nothing to lose, or an operator has given it up */
    return !policy_may_hold_only_copy(input, node) && !(primary && policy_doubt(input, primary));
}

bool policy_doubt_forbids(const struct policy_input *input, const struct policy_node *node, char *why,
                          size_t why_size)
{
    const struct cluster_state *state = input->state;

    if (node->id == state->primary.node || (state->force.id && state->force.node == node->id) ||
        !policy_doubt(input, node))
        return false;
    snprintf(why, why_size, DOUBT_HEALTH);
    return true;
}

bool policy_describe_doubt(const struct policy_input *input, const struct policy_node *node,
                           struct doubt_words *out)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const char *reason = policy_doubt(input, node), *name = node->name;

    if (!reason)
        return false;
    snprintf(out->problem, sizeof out->problem, "it may differ from what was acknowledged: %.*s",
             DOUBT_REASON_BYTES - 1, reason);
    if (node == primary)
        snprintf(out->remedy, sizeof out->remedy,
                 "if the other nodes' data is right: mhactl switchover, then mhactl rebuild --node %s; if "
                 "this node's is: mhactl trust %s, then rebuild the others",
                 name, name);
    else if (!primary || (!policy_fresh_db(input, primary) || !policy_fresh_db(input, primary)->open))
        snprintf(out->remedy, sizeof out->remedy,
                 "bring %s back, and rebuild this node; or accept the loss with mhactl failover --to %s "
                 "--accept-data-loss",
                 policy_node_name(input, input->state->primary.node), name);
    else if (policy_may_hold_only_copy(input, node) || policy_doubt(input, primary))
        snprintf(out->remedy, sizeof out->remedy,
                 "it may have rows that %s lacks: dump what you need, then run mhactl rebuild --node %s",
                 primary->name, name);
    else
        snprintf(out->remedy, sizeof out->remedy,
                 "mhactl rebuild --node %s   (once the cause is gone; or, if you have compared its tables "
                 "with the primary's: mhactl trust %s)",
                 name, name);
    return true;
}

static bool propose_claim(const struct policy_input *input, const struct policy_node *node,
                          struct cluster_command *command)
{
    const Mha__DoubtClaim *claim = claim_against(input, node);
    struct doubt doubt = {.node = node->id, .only_copy = claims_only_copy(node, claim)};

    if (!claim || !node->id)
        return false;
    doubt.epoch = doubt.only_copy ? claim->epoch : 0;
    snprintf(doubt.reason, sizeof doubt.reason, "%s", claim->reason);
    if (doubt_record_covers(&input->state->doubts, &doubt))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_DOUBT, .doubt = doubt};
    return true;
}

/* A primary that serves again with writes that it sent to nobody is right, and all others are in doubt. */
static bool propose_turn(const struct policy_input *input, struct cluster_command *command)
{
    const struct doubt *own = doubt_record_find(&input->state->doubts, input->self->id);

    if (!own || !own->only_copy || input->settings.kind->galera || !policy_serving_here(input) ||
        !input->db || !input->db->open || claim_against(input, input->self))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = input->self->id};
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || node->arbiter || !node->id || doubt_record_find(&input->state->doubts, node->id))
            continue;
        *command = (struct cluster_command){.kind = COMMAND_DOUBT, .doubt.node = node->id};
        snprintf(command->doubt.reason, sizeof command->doubt.reason, "it may lack writes of %.40s: %.180s",
                 input->self->name, own->reason);
    }
    return true;
}

void policy_record_doubts(const struct policy_input *input, struct policy_output *output)
{
    const struct doubt_record *record = &input->state->doubts;

    if (input->state->level < LEVEL_DOUBT || !input->raft->ready || input->proposal_pending ||
        output->transfer_to)
        return;
    for (unsigned i = 0; i < record->count && !output->propose; i++)
        if (!policy_find_node(input, record->list[i].node)) {
            output->propose = true;
            output->command = (struct cluster_command){.kind = COMMAND_TRUST, .node = record->list[i].node};
        }
    for (unsigned i = 0; i < input->node_count && !output->propose; i++)
        output->propose = propose_claim(input, &input->nodes[i], &output->command);
    if (!output->propose)
        output->propose = propose_turn(input, &output->command);
}

bool policy_request_trust(const struct policy_input *input, uint64_t id, struct cluster_command *command,
                          char *error, size_t size)
{
    const struct policy_node *node = policy_find_node(input, id);

    error[0] = '\0';
    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        snprintf(error, size, "%s is not the leader now; try again", input->self->name);
    else if (!node || node->arbiter)
        snprintf(error, size, "no database host has that name; see mhactl status");
    else if (!policy_has_level(input, LEVEL_DOUBT, error, size))
        return false;
    else if (claim_against(input, node))
        snprintf(error, size, "the cause is still there: %.200s; remove it, run mhactl check, and try again",
                 claim_against(input, node)->reason);
    *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = id};
    return !error[0];
}
