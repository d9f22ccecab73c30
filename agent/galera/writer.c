/* writer.c - the leader, when there is a Primary component: take over, open, serve, give up. */
#include <stdio.h>

#include "agent/cluster/restore.h"
#include "agent/galera/galera.h"

/* After so many elections without a promotion, a better node may be one that cannot win any. */
#define PREFERRED_TERMS 2u
/* A handover that has not come about after so many E is given up. */
#define HAND_OVER_ELECTIONS 4u

/* ---- taking over ---- */

/* It could lead, so that views are recorded and others can join, even if it cannot be the writer. */
static bool can_vouch(const struct policy_input *input, const struct policy_node *node, char *why,
                      size_t size)
{
    return galera_can_lead(input, node) && galera_is_synced(input, node) &&
           galera_is_current(input, node, why, size);
}

/* NULL: the leadership stays. */
static const struct policy_node *better_leader(const struct policy_input *input, bool promotable)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *other = galera_best_other(input, galera_promotable);
    const struct policy_node *first = state->primary.node ? NULL : policy_find_node(input, state->init.node);
    char why[POLICY_WHY_BYTES];

    if (first && galera_promotable(input, first, why, sizeof why))
        return first->self ? NULL : first;
    if (!promotable)
        return other || can_vouch(input, input->self, why, sizeof why) ? other
                                                                       : galera_best_other(input, can_vouch);
    if (!other || state->pause.id || state->primary.node == input->self->id ||
        state->switchover.to == input->self->id ||
        input->raft->term > state->primary.epoch + PREFERRED_TERMS ||
        input->now_us >= input->raft->leader_since_us + input->settings.election_us)
        return NULL;
    return other->id != state->primary.node && !policy_held_until_us(input, other) &&
                   galera_rank(input, other) > galera_rank(input, input->self)
               ? other
               : NULL;
}

static void propose_promotion(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *old = policy_find_node(input, state->primary.node);
    const Mha__GaleraState *theirs = galera_state(input, old);
    struct cluster_command *command = &output->command;

    output->propose = true;
    *command = (struct cluster_command){.kind = COMMAND_PROMOTE,
                                        .node = input->self->id,
                                        .epoch = input->raft->term,
                                        .replaces_epoch = state->primary.epoch,
                                        .at_us = input->now_us,
                                        .sync = {.version = state->sync.version + 1, .count = 1}};
    command->sync.members[0] = (struct sync_member){input->self->id, input->db->incarnation};
    if (!state->primary.node) {
        command->change = MHA__CHANGE_KIND__CHANGE_FIRST_START;
        snprintf(command->text, sizeof command->text, "%s",
                 state->init.id ? CLUSTER_FIRST_START_CHOSEN
                                : "first start: it is in Galera's Primary component");
        snprintf(command->by, sizeof command->by, "%s", policy_asked_by(state, command->change));
        return;
    }
    policy_promotion_reason(input, command);
    if (command->change == MHA__CHANGE_KIND__CHANGE_FORCED ||
        command->change == MHA__CHANGE_KIND__CHANGE_SWITCHOVER)
        return;
    if (state->galera.keeper == input->self->id && state->galera.member_count == 1 &&
        state->primary.incarnation != input->db->incarnation)
        snprintf(command->text, sizeof command->text,
                 "Galera had no Primary component, and was bootstrapped from %s", input->self->name);
    else if (theirs && theirs->inconsistent)
        snprintf(command->text, sizeof command->text, "%s was the primary: %s", old->name,
                 galera_data_words(GALERA_DATA_INCONSISTENT));
    else if (theirs && theirs->phase == MHA__GALERA_PHASE__GALERA_RUNNING && !theirs->primary)
        snprintf(command->text, sizeof command->text,
                 "%s was the primary: its server left Galera's Primary component", old->name);
}

void galera_take_over(const struct policy_input *input, struct policy_output *output)
{
    const struct policy_node *other = better_leader(input, output->promotable);
    char why[POLICY_WHY_BYTES];

    if (policy_paused_here(input) &&
        (!galera_state(input, input->self) || policy_may_be_open_unseen(input->db)))
        return; /* it may be serving */
    if (input->db && input->db->open && !input->db->foreign &&
        !(output->promotable && policy_adopts_open_database(input))) {
        policy_shut(input, output, "it must be promoted under a new epoch");
    } else if (other) {
        galera_yield(input, output, other);
    } else if (!can_vouch(input, input->self, why, sizeof why)) {
        output->db_watch = true;
    } else if (galera_record_view(input, output) || policy_pause_forbids(input, output, galera_promotable)) {
        return;
    } else if (input->raft->lease_ended) {
        output->renew_term = true;
    } else if (output->promotable) {
        propose_promotion(input, output);
    } else if (galera_rebuild_of(input, input->self)) {
        /* Whoever asked for that may know of damage, so it is not ended unasked. */
        policy_set_reason(output,
                          "only %s could take over, and it is to be rebuilt. Its server is still synced; to "
                          "keep its data, run: mhactl rebuild --node %s --cancel",
                          input->self->name, input->self->name);
    }
}

/* ---- serving ---- */

/* Why this term's writer is given up; NULL: it is not. `other` could take over, or is NULL. */
static const char *trouble_of(struct policy_tracker *tracker, const struct policy_input *input,
                              const struct policy_node *other)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *db = input->db;
    bool up = db && db->state == MHA__DB_STATE__DB_UP;
    const char *address =
        up && db->open && state->primary.opened ? policy_address_trouble(tracker, input) : NULL;

    if (policy_dead(db))
        return "its database is down";
    if (db && db->incarnation && state->primary.opened && db->incarnation != state->primary.incarnation)
        return "its database has restarted";
    if (up && db->galera && db->galera->inconsistent)
        return galera_data_words(GALERA_DATA_INCONSISTENT);
    if (up && !galera_is_synced(input, input->self))
        return db->galera && db->galera->primary ? "its server is not ready for queries"
                                                 : "its server has left Galera's Primary component";
    if (galera_hang_is_due(&tracker->galera, input))
        return "its database hangs";
    if (other && galera_must_make_way(&tracker->galera, input))
        return "its server holds up the other nodes";
    if (input->raft->lease_ended && !(up && state->switchover.id && state->switchover.to != input->self->id))
        return "its lease was ended";
    if (input->stopping && !policy_paused_here(input))
        return "its agent is being stopped";
    if (policy_unseen_too_long(tracker, input) && other)
        return "its database cannot be observed";
    if (other && policy_opening_fails(tracker, input))
        return "its database cannot be made writable";
    return policy_could_hold_address(input, other) ? address : NULL;
}

/* Whatever comes next does so in another term. */
static void give_up_term(const struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output, const struct policy_node *other, const char *reason)
{
    if (!policy_demote(tracker, input, output, reason))
        return;
    policy_set_reason(output, "%s; no other node may be promoted", reason);
    if (other && (!tracker->lease_ended_since_us || input->now_us - tracker->lease_ended_since_us <=
                                                        HAND_OVER_ELECTIONS * input->settings.election_us))
        policy_hand_over(input, output, other->id);
    else
        output->renew_term = !input->stopping;
}

/* Galera orders the record after everything that was certified, so this is also the wait until that is applied. */
static void write_epoch_record(const struct policy_input *input, struct policy_output *output)
{
    const Mha__DbObservation *db = input->db;

    if (db->written_epoch != input->raft->term || !db->written_epoch_position[0]) {
        galera_record_view(input, output);
        policy_set_reason(output, "waiting until Galera has committed the epoch record");
        policy_db_op(input, output, DB_OP_PROMOTE);
        output->order.epoch = input->raft->term;
        snprintf(output->order.node, sizeof output->order.node, "%s", input->self->name);
        return;
    }
    output->propose = true;
    output->command = (struct cluster_command){
        .kind = COMMAND_OPENED, .epoch = input->raft->term, .incarnation = db->incarnation};
    snprintf(output->command.position, sizeof output->command.position, "%s", db->written_epoch_position);
}

static void order_rebuilds(const struct policy_input *input, struct policy_output *output)
{
    for (unsigned i = 0; i < input->node_count && !output->propose; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!galera_waiting(input, node) || cluster_exclusion_find(input->state, node->id) ||
            !galera_is_rebuilt_unasked(input, node))
            continue;
        output->propose = true;
        output->command = (struct cluster_command){
            .kind = COMMAND_EXCLUSION, .node = node->id, .aside = MHA__ASIDE_KIND__ASIDE_REBUILD};
        snprintf(output->command.text, sizeof output->command.text, "%s",
                 galera_data_words(galera_data_of(input, node)));
    }
}

static void keep_open(const struct policy_tracker *tracker, const struct policy_input *input,
                      struct policy_output *output)
{
    galera_record_view(input, output);
    if (input->db->open) {
        output->vip_hold = true;
        output->vip_leave = false;
        order_rebuilds(input, output);
        policy_end_init(input, output);
        policy_report_phases(tracker, input, output);
    } else if (input->raft->lease_until_us < input->now_us + input->settings.election_us / 4) {
        policy_set_reason(output, "waiting for lease renewal before enabling writes");
    } else {
        policy_db_op(input, output, DB_OP_OPEN);
        output->order.epoch = input->raft->term;
    }
}

void galera_serve(struct policy_tracker *tracker, const struct policy_input *input,
                  struct policy_output *output)
{
    const struct policy_node *other = galera_best_other(input, galera_promotable);
    const char *trouble = trouble_of(tracker, input, other);
    const Mha__DbObservation *db = input->db;

    output->waiting_for[0] = '\0';
    if (trouble) {
        give_up_term(tracker, input, output, other, trouble);
        return;
    }
    output->lease_epoch = input->raft->term;
    if (!db || db->state != MHA__DB_STATE__DB_UP) {
        output->vip_hold = input->vip && input->vip->held;
        output->vip_leave = output->vip_leave || !input->vip;
        policy_set_reason(output, "the database cannot be observed%s%s", db && db->trouble[0] ? ": " : "",
                          db ? db->trouble : "");
    } else if (!input->state->primary.opened) {
        write_epoch_record(input, output);
    } else if (!policy_stop_for_restore(tracker, input, output) &&
               !galera_switch_over(tracker, input, output)) {
        keep_open(tracker, input, output);
    }
}
