/* requests.c - an operator chooses the node to bootstrap from: a forced failover, or the first start. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "agent/galera/galera.h"
#include "common/base/text.h"

static bool may_bootstrap(const struct policy_input *input, const struct policy_node *node, char *error,
                          size_t size)
{
    const Mha__GaleraState *state = galera_state(input, node);
    char why[POLICY_WHY_BYTES];

    if (!node || node->arbiter)
        return text_refuse(error, size, "no data node of that name; see mhactl status");
    if (!galera_may_be_forced(input, node, why, sizeof why))
        return text_refuse(error, size, "%s cannot become the primary: %s", node->name, why);
    if (!state || state->phase == MHA__GALERA_PHASE__GALERA_STOPPED || state->unreadable)
        return text_refuse(error, size, "%s is not usable: its position is unknown; see mhactl status",
                           node->name);
    return true;
}

bool galera_end_force(struct policy_tracker *tracker, const struct policy_input *input,
                      struct policy_output *output)
{
    const struct cluster_force *force = &input->state->force;
    const struct policy_node *target = policy_find_node(input, force->node);
    const Mha__GaleraState *state = galera_state(input, target);
    bool waits_again = target == input->self && galera_bootstraps_here(input) && state &&
                       tracker->galera.waiting_us > tracker->galera.bootstrap_us;
    char why[POLICY_WHY_BYTES];

    if (!force->id || may_bootstrap(input, target, why, sizeof why))
        tracker->force_useless_since_us = 0;
    else if (!tracker->force_useless_since_us)
        tracker->force_useless_since_us = input->now_us;
    if (!force->id)
        return false;
    if (policy_serving_here(input) && input->db && input->db->open && galera_is_synced(input, input->self))
        snprintf(why, sizeof why, "the old primary is serving again");
    else if (waits_again && state->failed_starts)
        snprintf(why, sizeof why, "its server does not start: %s", state->error);
    else if (waits_again && !state->uuid[0] && !state->has_data)
        snprintf(why, sizeof why, "its server has stopped, and has no data now");
    else if (!tracker->force_useless_since_us ||
             input->now_us - tracker->force_useless_since_us < 5 * input->settings.election_us)
        return false;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_FORCE_END, .id = force->id};
    /* A bootstrap that is recorded cannot be taken back: the node's server may have begun with it. */
    if (input->state->galera.forced && input->state->galera.keeper == force->node)
        snprintf(output->command.text, sizeof output->command.text,
                 "failed: %s may yet become the primary, but %s", policy_node_name(input, force->node), why);
    else
        snprintf(output->command.text, sizeof output->command.text, "failed: %s", why);
    return true;
}

static bool is_leader(const struct policy_input *input, char *error, size_t size)
{
    return (input->raft->role == RAFT_LEADER && input->raft->ready) ||
           text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
}

/* A server that is not heard may be in a Primary component of its own. */
static bool writers_are_fenced(const struct policy_input *input, char *error, size_t size)
{
    const struct cluster_state *state = input->state;

    if (galera_unmanaged(input))
        return text_refuse(error, size,
                           "servers without an agent may still accept writes. See for yourself that they "
                           "are stopped; only then add --old-primary-is-off");
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!node->arbiter && (node->id == state->primary.node || state->galera.several_writers) &&
            !policy_closed(policy_fresh_db(input, node)))
            return text_refuse(
                error, size,
                "the fence of the old primary %s is not confirmed, and an unreachable host may still accept "
                "writes. Power it off, or see for yourself that it is off; only then add "
                "--old-primary-is-off",
                node->name);
    }
    return true;
}

bool galera_request_failover(const struct policy_input *input, uint64_t to, bool old_primary_is_off,
                             struct cluster_command *command, char *error, size_t size)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *target = policy_find_node(input, to);

    if (!is_leader(input, error, size))
        return false;
    if (!state->galera.version)
        return text_refuse(error, size, "the cluster has not had its first start yet; see mhactl status");
    if (state->force.id)
        return text_refuse(error, size, "a forced failover to %s is under way; wait for its outcome",
                           policy_node_name(input, state->force.node));
    if (policy_serving_here(input) && input->db && input->db->open)
        return text_refuse(error, size, "%s is the primary and is serving; use mhactl switchover",
                           input->self->name);
    if (galera_has_component(input))
        return text_refuse(error, size,
                           "Galera has a Primary component, and a bootstrap would make a second; if mhactl "
                           "status shows that it cannot serve, stop its servers first");
    if (!may_bootstrap(input, target, error, size) ||
        (!old_primary_is_off && !writers_are_fenced(input, error, size)))
        return false;
    if (galera_waiting(input, target) && galera_data_of(input, target) == GALERA_DATA_NONE)
        return text_refuse(error, size, "%s has no data; choose another node, or run: mhactl restore --over",
                           target->name);
    *command = (struct cluster_command){.kind = COMMAND_FORCE,
                                        .node = to,
                                        .epoch = state->primary.epoch,
                                        .old_primary_is_off = old_primary_is_off};
    return true;
}

static bool contains_data_of(const Mha__GaleraState *whole, const Mha__GaleraState *part)
{
    if (part->uuid[0] && strcmp(whole->uuid, part->uuid) == 0)
        return whole->seqno >= part->seqno;
    return !part->has_data && !part->unreadable;
}

bool galera_request_init(const struct policy_input *input, uint64_t node, bool discard_others,
                         struct cluster_command *command, char *error, size_t size)
{
    const struct policy_node *chosen = policy_find_node(input, node);

    if (!is_leader(input, error, size))
        return false;
    if (input->state->primary.node)
        return text_refuse(error, size,
                           "the cluster is already initialised: %s is the primary; use mhactl switchover",
                           policy_node_name(input, input->state->primary.node));
    if (!may_bootstrap(input, chosen, error, size))
        return false;
    for (unsigned i = 0; i < input->node_count && !discard_others && !galera_in_component(input, chosen);
         i++) {
        const struct policy_node *other = &input->nodes[i];
        const Mha__GaleraState *theirs = galera_waiting(input, other);
        if (!other->arbiter && (!theirs || !galera_waiting(input, chosen)))
            return text_refuse(
                error, size,
                "the position of %s is unknown: wait until mhactl status shows it, or add --discard-others",
                theirs ? chosen->name : other->name);
        if (theirs && other != chosen && !contains_data_of(galera_waiting(input, chosen), theirs))
            return text_refuse(error, size,
                               "%s has data that %s lacks; add --discard-others if that may be discarded "
                               "(nothing of it is saved)",
                               other->name, chosen->name);
    }
    *command = (struct cluster_command){.kind = COMMAND_INIT, .node = node, .discard_others = discard_others};
    return true;
}

static void compare_with_target(const struct policy_input *input, const struct policy_node *node,
                                const Mha__GaleraState *target, char *text, size_t size)
{
    const Mha__GaleraState *last =
        node->report && node->report->database ? node->report->database->galera : NULL;
    bool final = galera_waiting(input, node) != NULL;

    text_append(text, size, "  of %s%s: ", node->id == input->state->galera.keeper ? "the last writer " : "",
                node->name);
    if (!last || !last->uuid[0] || strcmp(last->uuid, target->uuid) != 0)
        text_append(text, size, "what it held is unknown.\n");
    else if (last->seqno > target->seqno)
        text_append(text, size, "seqnos %" PRIu64 " to %" PRIu64 "%s.\n", target->seqno + 1, last->seqno,
                    final ? "" : ", and what it got after its last report");
    else
        text_append(text, size, "nothing%s.\n", final ? "" : ", except what it got after its last report");
}

void galera_explain_force(const struct policy_input *input, uint64_t to, char *text, size_t size)
{
    const struct policy_node *target = policy_find_node(input, to);
    const Mha__GaleraState *state = galera_state(input, target);

    if (!state || !state->uuid[0]) {
        snprintf(text, size, "The position of %s is unknown now, so the loss cannot be determined.\n",
                 policy_node_name(input, to));
        return;
    }
    snprintf(text, size,
             "What %s lacks (it is at seqno %" PRIu64 "; the last recorded view began at %" PRIu64 "):\n",
             target->name, state->seqno, input->state->galera.seqno);
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].arbiter && &input->nodes[i] != target)
            compare_with_target(input, &input->nodes[i], state, text, size);
    text_append(text, size,
                "Missing transactions may have been acknowledged. A node that has any stays stopped until "
                "you rebuild it.\n");
}
