/* output.c - how the parts of the policy say what is to be done, and why it is not. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"

void policy_set_reason(struct policy_output *output, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    vsnprintf(output->waiting_for, sizeof output->waiting_for, format, args);
    va_end(args);
}

void policy_wake_at(struct policy_output *output, uint64_t at_us)
{
    if (at_us < output->again_us)
        output->again_us = at_us;
}

void policy_db_op(const struct policy_input *input, struct policy_output *output, enum db_op op)
{
    output->db_watch = true;
    if (input->failed_op == op && input->now_us < input->failed_us + POLICY_RETRY_US) {
        policy_set_reason(output, "%s; trying again", input->failed_error);
        policy_wake_at(output, input->failed_us + POLICY_RETRY_US);
        return;
    }
    if (!input->db_busy || op == DB_OP_FENCE)
        output->order.op = op;
    output->order.spare_backups = op == DB_OP_CLOSE && input->state->switchover.id != 0;
    /* In an old state it may be the primary, although it has followed a later one since. */
    output->order.was_chosen =
        op == DB_OP_FREEZE && input->raft->current && input->state->primary.node == input->self->id;
}

bool policy_freeze(const struct policy_input *input, struct policy_output *output)
{
    if (!input->db || input->db->state != MHA__DB_STATE__DB_UP)
        return false;
    if (input->db->frozen_term == input->raft->term)
        return true;
    policy_db_op(input, output, DB_OP_FREEZE);
    output->order.epoch = input->raft->term;
    return false;
}

/* The cluster's first primary leads, and its database is there. */
static bool first_start_goes_on(const struct policy_input *input, const struct policy_node *primary)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = policy_fresh_db(input, primary);

    return state->history_count == 1 && state->history[0].kind == MHA__CHANGE_KIND__CHANGE_FIRST_START &&
           state->primary.epoch == input->raft->term && db && db->state == MHA__DB_STATE__DB_UP;
}

bool policy_refuse_to_lose(const struct policy_input *input, const struct policy_node *node, char *why,
                           size_t why_size, const char *missing)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const char *name = policy_node_name(input, input->state->primary.node);
    const struct policy_node *holder = policy_never_promoted_member(input);

    if (primary && strcmp(policy_node_role(input, primary), "primary") == 0)
        snprintf(why, why_size, "%s; %s serves", missing, name);
    else if (primary && first_start_goes_on(input, primary))
        snprintf(why, why_size, "%s; %s is about to accept writes", missing, name);
    else if (holder)
        snprintf(why, why_size, "%s: bring %s back, or allow the promotion of %s with mhactl priority %s 1",
                 missing, name, holder->name, holder->name);
    else
        snprintf(why, why_size,
                 "%s: bring %s back, or accept the loss with mhactl failover --to %s --accept-data-loss",
                 missing, name, node->name);
    return false;
}
