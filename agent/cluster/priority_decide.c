/* priority_decide.c - what the leader decides about priorities: whom it gives way to, and which it accepts. */
#include <stdio.h>

#include "agent/cluster/policy_internal.h"

/* After so many elections without a promotion, the preferred node may be one that cannot win any. */
#define PREFERRED_TERMS 2u

/* The old primary is left out on both sides: one that can carry on does, and one that gave up had a reason. */
const struct policy_node *policy_preferred(const struct policy_input *input)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *best = input->self;
    char why[POLICY_WHY_BYTES];

    if (state->primary.node == input->self->id || state->force.id ||
        state->switchover.to == input->self->id || input->raft->term > state->primary.epoch + PREFERRED_TERMS)
        return NULL;
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__DbObservation *db = policy_frozen_db(input, node);
        if (db && node->id != state->primary.node && policy_rank(input, node) > policy_rank(input, best) &&
            node->report->promotable && !policy_held_until_us(input, node) &&
            policy_has_all_of(db, input->db, input->db->received) &&
            policy_promotable(input, node, why, sizeof why))
            best = node;
    }
    return best->self ? NULL : best;
}

static const char *former_member(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->state->priority_count; i++)
        if (!policy_find_named(input, input->state->priorities[i].name))
            return input->state->priorities[i].name;
    return "NODE";
}

bool policy_request_priority(const struct policy_input *input, const char *name, unsigned value,
                             struct cluster_command *command, char *error, size_t size)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *node = policy_find_named(input, name);
    bool listed = cluster_priority_of(state, name) != PRIORITY_DEFAULT;

    error[0] = '\0';
    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        snprintf(error, size, "%s is not the leader now; try again", input->self->name);
    else if ((!node || node->arbiter) && !(listed && value == PRIORITY_DEFAULT))
        snprintf(error, size, "no database host is called \"%.64s\"; see mhactl status", name);
    else if (value > PRIORITY_MAX)
        snprintf(error, size, "a priority is at most %u", PRIORITY_MAX);
    else if (state->primary.node == 0)
        snprintf(error, size, "the cluster has not had its first start yet; see mhactl status");
    else if (value == PRIORITY_NEVER && node && node->id == state->primary.node)
        snprintf(error, size, "%s is the primary: move it first with mhactl switchover", name);
    else if (value == PRIORITY_NEVER && node && node->id == state->restore.node)
        snprintf(error, size, "a restore is making %s the primary; wait for its outcome", name);
    else if (!listed && value != PRIORITY_DEFAULT && state->priority_count == CLUSTER_PRIORITIES_MAX)
        snprintf(error, size,
                 "too many former members still have a priority; to reset one, run: mhactl priority %s 1",
                 former_member(input));
    if (error[0] || !policy_has_level(input, LEVEL_OPERATIONS, error, size))
        return false;
    *command = (struct cluster_command){
        .kind = COMMAND_PRIORITY, .node = node ? node->id : 0, .priority.value = value};
    snprintf(command->priority.name, sizeof command->priority.name, "%s", name);
    return true;
}
