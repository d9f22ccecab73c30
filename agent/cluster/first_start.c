/* first_start.c - the first primary: "by `mhactl init --primary NODE`, or by itself only when all data nodes
 * report and one contains all others".
 *
 *   all are empty                        whoever leads
 *   one contains all others              that one; the leadership goes there first
 *   a replication pair that serves       the writable one, which stays open: its lease is given, the epoch
 * record written and committed while clients go on; then the others follow neither contains the other nobody,
 * until an operator chooses
 *
 * A server without an epoch record was never managed by us, and is not closed before the cluster has a
 * primary.
 */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"

/* With data that its position does not tell. */
static bool cannot_be_compared(const Mha__DbObservation *db)
{
    struct position position;

    return !db->empty && (db->received[0] == '\0' || !position_parse(db->received, &position));
}

static const Mha__DbObservation *ready_db(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__DbObservation *db = node->id ? policy_fresh_db(input, node) : NULL;

    if (!db || db->state != MHA__DB_STATE__DB_UP || (!node->self && node->report->term != input->raft->term))
        return NULL;
    return db;
}

/* Whether its data would do for the cluster though `other` is given up, or follows: what of the other is lost
 * then, in `missing`, if that is known. */
static bool contains_data_of(const Mha__DbObservation *db, const Mha__DbObservation *other,
                             struct position_missing *missing)
{
    struct position whole, part;

    memset(missing, 0, sizeof *missing);
    if (other->empty)
        return true;
    if (cannot_be_compared(db) || cannot_be_compared(other) || !position_parse(db->received, &whole) ||
        !position_parse(other->received, &part))
        return false;
    return !position_missing(&whole, &part, missing) && !policy_is_other_history(db, other);
}

/* The first other node whose data this one does not contain; NULL: none. `needed`: all are to be heard. */
static const struct policy_node *not_contained(const struct policy_input *input,
                                               const struct policy_node *node,
                                               struct position_missing *missing)
{
    const Mha__DbObservation *db = ready_db(input, node);

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *other = &input->nodes[i];
        const Mha__DbObservation *theirs = other->arbiter || other->learner ? NULL : ready_db(input, other);
        if (other != node && theirs && (!db || !contains_data_of(db, theirs, missing)))
            return other;
    }
    return NULL;
}

/* Whom all must wait for; NULL: all data nodes report. */
static const struct policy_node *awaited_node(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (!input->nodes[i].arbiter && !input->nodes[i].learner && !ready_db(input, &input->nodes[i]))
            return &input->nodes[i];
    return NULL;
}

#define CHOOSE "mhactl init --primary NODE --discard-others"

/* `node` lacks something of `other`. It either accepts writes, or has something that the other lacks. */
static void explain_pair(const struct policy_input *input, struct policy_output *output,
                         const struct policy_node *node, const struct policy_node *other)
{
    const Mha__DbObservation *db = ready_db(input, node), *theirs = ready_db(input, other);
    struct position_missing missing, back;
    bool mutual = !contains_data_of(theirs, db, &back);

    contains_data_of(db, theirs, &missing);
    if (cannot_be_compared(db) || cannot_be_compared(theirs))
        policy_set_reason(output,
                          "first start refused: the data on %s cannot be compared (no GTIDs). Data "
                          "without GTIDs is not saved from the servers that you do not choose: dump them "
                          "first, then run: " CHOOSE,
                          cannot_be_compared(db) ? node->name : other->name);
    else if (policy_is_other_history(db, theirs))
        policy_set_reason(output,
                          "first start refused: the data on %s and %s cannot be compared (%s). Dump what you "
                          "need from the servers that you do not choose, then run: " CHOOSE,
                          node->name, other->name,
                          input->settings.kind->begins_as_copy ? "neither is a copy of the other"
                                                               : "GTIDs were reset by hand");
    else if (mutual)
        policy_set_reason(output,
                          "first start refused: only %s has %.44s, only %s has %.44s; choose with " CHOOSE,
                          node->name, back.ranges, other->name, missing.ranges);
    else if (theirs->receiving) /* its report may just be the newer one */
        policy_set_reason(output,
                          "first start: waiting until %s, which accepts writes, is seen to have %.44s of %s; "
                          "if that lasts, choose with " CHOOSE,
                          node->name, missing.ranges, other->name);
    else
        policy_set_reason(
            output, "first start refused: %s accepts writes, but only %s has %.44s; choose with " CHOOSE,
            node->name, other->name, missing.ranges);
}

/* Why none is chosen. `open`: the only one that could be; NULL: any. One that is merely behind is no reason. */
static void explain_divergence(const struct policy_input *input, struct policy_output *output,
                               const struct policy_node *open)
{
    struct position_missing missing;

    if (open) {
        explain_pair(input, output, open, not_contained(input, open, &missing));
        return;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        for (unsigned j = i + 1; j < input->node_count; j++) {
            const struct policy_node *node = &input->nodes[i], *other = &input->nodes[j];
            if (node->arbiter || node->learner || other->arbiter || other->learner ||
                contains_data_of(ready_db(input, node), ready_db(input, other), &missing) ||
                contains_data_of(ready_db(input, other), ready_db(input, node), &missing))
                continue;
            explain_pair(input, output, node, other);
            return;
        }
    }
}

/* The one that is to be the first primary; NULL: `output` says why none is. */
static const struct policy_node *choose_first_primary(const struct policy_input *input,
                                                      struct policy_output *output)
{
    const struct cluster_init *init = &input->state->init;
    const struct policy_node *chosen = init->id ? policy_find_node(input, init->node) : NULL, *late;
    const struct policy_node *open = NULL;
    struct position_missing missing;

    if (init->id) {
        if (chosen && ready_db(input, chosen))
            return chosen;
        policy_set_reason(output, "first start: waiting for the database of %s, which an operator chose",
                          policy_node_name(input, init->node));
        return NULL;
    }
    late = awaited_node(input);
    if (late) {
        const Mha__DbObservation *db = late->id ? policy_fresh_db(input, late) : NULL;
        policy_set_reason(output, "first start: waiting for the database of %s%s%s", late->name,
                          db && db->trouble[0] ? ": " : "", db ? db->trouble : "");
        return NULL;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->arbiter || node->learner || !ready_db(input, node)->open)
            continue;
        if (open) {
            policy_set_reason(output,
                              "first start refused: both %s and %s accept writes; keep the one that your "
                              "applications use and %s, or choose with mhactl init --primary NODE",
                              open->name, node->name,
                              input->settings.kind->closes_by_stopping ? "stop the other"
                                                                       : "make the other read-only");
            return NULL;
        }
        open = node;
    }
    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (node->arbiter || node->learner || (open && node != open) || not_contained(input, node, &missing))
            continue;
        if (!chosen || (chosen->distant == node->distant ? node->self : chosen->distant))
            chosen = node; /* of several that hold the same, rather this one, but not in a distant site */
    }
    if (!chosen)
        explain_divergence(input, output, open);
    return chosen;
}

static const char *first_start_reason(const struct policy_input *input)
{
    bool all_empty = true;

    if (input->state->init.id)
        return CLUSTER_FIRST_START_CHOSEN;
    if (input->db->open)
        return "first start: it is already serving and has all transactions of the others";
    for (unsigned i = 0; i < input->node_count; i++)
        all_empty = all_empty && (input->nodes[i].arbiter || input->nodes[i].learner ||
                                  policy_fresh_db(input, &input->nodes[i])->empty);
    return all_empty ? "first start: all servers are empty"
                     : "first start: it has all transactions of the others";
}

void policy_first_start(const struct policy_input *input, struct policy_output *output)
{
    const struct policy_node *chosen;

    if (input->db && policy_dead(input->db) && policy_can_start(input))
        output->server_op = SERVER_OP_START_IN_PLACE;
    chosen = choose_first_primary(input, output);
    if (!chosen)
        return;
    if (!chosen->self) {
        if (!policy_node_reachable(input, chosen))
            return;
        output->end_lease = output->released = true; /* nothing was opened in this term */
        policy_hand_over(input, output, chosen->id);
        return;
    }
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_PROMOTE,
                                               .node = input->self->id,
                                               .epoch = input->raft->term,
                                               .replaces_epoch = 0,
                                               .at_us = input->now_us,
                                               .change = MHA__CHANGE_KIND__CHANGE_FIRST_START};
    snprintf(output->command.text, sizeof output->command.text, "%s", first_start_reason(input));
    snprintf(output->command.by, sizeof output->command.by, "%s",
             policy_asked_by(input->state, output->command.change));
    output->command.sync.version = input->state->sync.version + 1;
    output->command.sync.count = 1;
    output->command.sync.members[0] = (struct sync_member){input->self->id, input->db->incarnation};
}

bool policy_adopts_foreign(const struct policy_input *input)
{
    const struct cluster_state *state = input->state;

    return state->history_count == 1 && state->history[0].kind == MHA__CHANGE_KIND__CHANGE_FIRST_START &&
           state->primary.epoch == input->raft->term && input->db && input->db->open;
}

bool policy_request_init(const struct policy_input *input, uint64_t node, bool discard_others,
                         struct cluster_command *command, char *error, size_t size)
{
    const struct policy_node *chosen = policy_find_node(input, node), *other;
    struct position_missing missing;

    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return text_refuse(error, size, "%s is not the leader now; try again", input->self->name);
    if (input->state->primary.node)
        return text_refuse(error, size,
                           "the cluster is already initialised: %s is the primary; use mhactl switchover",
                           policy_node_name(input, input->state->primary.node));
    if (!chosen || chosen->arbiter || chosen->learner)
        return text_refuse(error, size, "no voting data node has that name; see mhactl status");
    if (!policy_node_reachable(input, chosen) || !ready_db(input, chosen))
        return text_refuse(error, size, "%s is not usable: its %s", chosen->name,
                           policy_node_reachable(input, chosen) ? "database is not up"
                                                                : "agent is unreachable");
    if (!discard_others && (other = awaited_node(input)) != NULL)
        return text_refuse(error, size,
                           "the position of %s is unknown: bring it up, or add --discard-others: its errant "
                           "transactions are then %s when it returns",
                           other->name, input->settings.kind->begins_as_copy ? "discarded" : "saved");
    if (!discard_others && (other = not_contained(input, chosen, &missing)) != NULL) {
        bool copies = input->settings.kind->begins_as_copy;
        bool unnumbered = !copies && cannot_be_compared(ready_db(input, other));
        snprintf(error, size,
                 "%s has data that %s lacks: %s; add --discard-others if that may be discarded (%s before "
                 "its server is rebuilt)",
                 other->name, chosen->name,
                 missing.ranges[0] ? missing.ranges
                 : unnumbered      ? "data without GTIDs"
                                   : "data of its own",
                 copies ? "dump what you need of it"
                        : "only the part in its binary log is saved: dump the rest");
        return false;
    }
    *command = (struct cluster_command){.kind = COMMAND_INIT, .node = node, .discard_others = discard_others};
    return true;
}
