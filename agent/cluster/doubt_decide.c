/* doubt_decide.c - what the leader decides about doubts: which it records, and which an operator may end. */
#include <stdio.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"

static void name_doubt(struct doubt *doubt, const struct policy_node *node)
{
    doubt->node = node->id;
    snprintf(doubt->name, sizeof doubt->name, "%s", node->name);
}

/* The node follows nobody meanwhile, so an empty server is still seen as such. */
static bool propose_inheritance(const struct policy_input *input, const struct policy_node *node,
                                struct cluster_command *command)
{
    const struct doubt *old = policy_doubt_of_predecessor(input, node);
    const Mha__DbObservation *db = policy_fresh_db(input, node);

    if (!old || !node->id || policy_find_node(input, old->node))
        return false;
    if (node->arbiter || (db && db->empty)) {
        *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = old->node};
        return true;
    }
    if (!(db && db->state == MHA__DB_STATE__DB_UP) && !cluster_exclusion_find(input->state, node->id))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_DOUBT, .doubt = *old};
    command->doubt.node = node->id;
    command->doubt.epoch = 0;
    return true;
}

/* Members must always find room in the record. */
static bool propose_forgetting(const struct policy_input *input, struct cluster_command *command)
{
    const struct doubt_record *record = &input->state->doubts;

    for (unsigned i = 0; i < record->count && record->count == DOUBTS_MAX; i++)
        if (!policy_find_node(input, record->list[i].node) &&
            !policy_find_named(input, record->list[i].name)) {
            *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = record->list[i].node};
            return true;
        }
    return false;
}

static bool propose_claim(const struct policy_input *input, const struct policy_node *node,
                          struct cluster_command *command)
{
    const Mha__DoubtClaim *claim = policy_claim_against(input, node);
    struct doubt doubt = {.only_copy = policy_claims_only_copy(node, claim)};

    if (!claim || !node->id)
        return false;
    name_doubt(&doubt, node);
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
        !input->db || !input->db->open || policy_claim_against(input, input->self))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = input->self->id};
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->self || node->arbiter || !node->id || doubt_record_find(&input->state->doubts, node->id))
            continue;
        *command = (struct cluster_command){.kind = COMMAND_DOUBT};
        name_doubt(&command->doubt, node);
        snprintf(command->doubt.reason, sizeof command->doubt.reason, "it may lack writes of %.40s: %.180s",
                 input->self->name, own->reason);
    }
    return true;
}

/* Only the primary writes on its timeline, so a node that is beyond it there has another's WAL, or none. Positions stop
 * showing that when the primary has caught up, and until then the node outranks all others. */
static bool propose_overrun(const struct policy_input *input, const struct policy_node *node,
                            struct cluster_command *command)
{
    const Mha__DbObservation *db = policy_fresh_db(input, node), *own = input->db;
    struct position theirs, ours;

    if (node->self || !node->id || !db || db->state != MHA__DB_STATE__DB_UP || db->receiving ||
        !policy_serving_here(input) || !own || own->state != MHA__DB_STATE__DB_UP || !own->open ||
        own->view_is_old || own->observed_us <= node->reported_us || policy_gtid_resets_differ(input, db) ||
        policy_doubt(input, node) || cluster_exclusion_find(input->state, node->id) ||
        !position_parse(own->executed, &ours) || ours.kind != POSITION_TIMELINE ||
        !position_parse(db->received, &theirs) || position_compare(&theirs, &ours) != POSITION_AHEAD ||
        theirs.timelines[theirs.count - 1].timeline != ours.timelines[ours.count - 1].timeline)
        return false;
    *command = (struct cluster_command){.kind = COMMAND_DOUBT};
    name_doubt(&command->doubt, node);
    snprintf(
        command->doubt.reason, sizeof command->doubt.reason,
        "it was ahead of the primary on that one's timeline, as after pg_resetwal or a promotion by hand");
    return true;
}

void policy_record_doubts(const struct policy_input *input, struct policy_output *output)
{
    if (input->state->level < LEVEL_DOUBT || !input->raft->ready || input->proposal_pending ||
        output->transfer_to)
        return;
    if (!output->propose)
        output->propose = propose_forgetting(input, &output->command);
    for (unsigned i = 0; i < input->node_count && !output->propose; i++)
        output->propose = propose_inheritance(input, &input->nodes[i], &output->command) ||
                          propose_claim(input, &input->nodes[i], &output->command) ||
                          propose_overrun(input, &input->nodes[i], &output->command);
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
    else if (policy_claim_against(input, node))
        snprintf(error, size, "the cause is still there: %.200s; remove it, run mhactl check, and try again",
                 policy_claim_against(input, node)->reason);
    if (node && policy_doubt_of_predecessor(input, node))
        id = policy_doubt_of_predecessor(input, node)->node;
    *command = (struct cluster_command){.kind = COMMAND_TRUST, .node = id};
    return !error[0];
}
