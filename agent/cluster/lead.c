/* lead.c - what the leader of the term does with its own database: take over, open, serve, give up. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"

/* A candidate that takes this long to freeze or drain yields to the old primary, if that can be opened. */
#define APPLY_TIMEOUT_US 10000000u
/* With less than this left to apply, handing over would gain nothing. */
#define HAND_OVER_MS 300

/* ---- taking over ---- */

/* Where commits wait for nobody: the old primary runs, closed, and this node has all of it. */
static bool loses_nothing(const struct policy_input *input, const Mha__DbObservation *old)
{
    return !policy_may_lose(input) || (old && old->state == MHA__DB_STATE__DB_UP && old->fenced &&
                                       policy_has_all_of(input->db, old, old->executed));
}

/* In brackets, and as much of it as fits: the cause often stands at its end. */
static void add_detail(char *text, size_t size, const char *detail)
{
    size_t used = strlen(text);

    if (detail[0] && used + sizeof " ()" < size)
        snprintf(text + used, size - used, " (%.*s)", (int)(size - used - sizeof " ()"), detail);
}

void policy_promotion_reason(const struct policy_input *input, struct cluster_command *command)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *old = policy_find_node(input, state->primary.node);
    const Mha__DbObservation *db = old ? policy_fresh_db(input, old) : NULL;
    const char *what, *detail = db ? db->trouble : "";

    if (state->force.id && state->force.node == input->self->id) {
        command->change = MHA__CHANGE_KIND__CHANGE_FORCED;
        what = "an operator forced it and accepted the loss of data";
    } else if (state->galera.forced) {
        command->change = MHA__CHANGE_KIND__CHANGE_FORCED;
        what = "this follows a bootstrap that an operator forced, accepting the loss of data";
    } else if (state->switchover.id && state->switchover.to == input->self->id &&
               state->primary.node != input->self->id && loses_nothing(input, db)) {
        command->change = MHA__CHANGE_KIND__CHANGE_SWITCHOVER;
        what = "an operator asked for it";
        if (policy_dead(db) && input->settings.kind->closes_by_stopping)
            detail = ""; /* it was stopped on purpose */
    } else if (state->primary.node == input->self->id) {
        command->change = MHA__CHANGE_KIND__CHANGE_RESTART;
        what = "the same node leads under a new term";
    } else {
        command->change = loses_nothing(input, db) ? MHA__CHANGE_KIND__CHANGE_FAILOVER
                                                   : MHA__CHANGE_KIND__CHANGE_LOSSY_FAILOVER;
        what = !old || !policy_node_reachable(input, old) ? "its agent is unreachable"
               : policy_dead(db)                          ? "its database is down"
               : policy_disk_trouble(db)                  ? policy_disk_trouble(db)
               : db && db->state != MHA__DB_STATE__DB_UP  ? "its database is not usable"
               /* the election came in the very moment when its silence had been long enough */
               : old->heard_us <= input->raft->leader_since_us ? "its agent is unreachable"
               : policy_is_leaving(old)                        ? "its agent is being stopped"
                                                               : "its node lost the leadership";
        if (db && !detail[0] && old->report->vip)
            detail = old->report->vip->trouble; /* for that it would have given up the leadership */
    }
    snprintf(command->text, sizeof command->text, "%s was the primary: %s",
             policy_node_name(input, state->primary.node), what);
    add_detail(command->text, sizeof command->text, detail);
    snprintf(command->by, sizeof command->by, "%s", policy_asked_by(state, command->change));
}

/* A later leader promotes another node only P after its own start: the holder of the pause may still hold its
 * leases. Not once an operator has said that it is off: nobody else could end the pause. */
bool policy_pause_forbids(const struct policy_input *input, struct policy_output *output,
                          policy_promotion_rule *promotable)
{
    const struct cluster_pause *pause = &input->state->pause;
    const struct policy_node *holder;
    char why[POLICY_WHY_BYTES];
    uint64_t until_us;

    if (!pause->id || pause->holder == input->self->id ||
        (input->state->force.id && input->state->force.old_primary_is_off))
        return false;
    until_us = input->raft->leader_since_us + pause->length_us;
    if (input->now_us >= until_us)
        return false;
    holder = policy_find_node(input, pause->holder);
    if (holder && policy_node_reachable(input, holder) && promotable(input, holder, why, sizeof why)) {
        output->end_lease = output->released = true;
        policy_hand_over(input, output, holder->id);
        return true;
    }
    policy_set_reason(output, "paused for %s: no promotion for another %llu s",
                      policy_node_name(input, pause->holder),
                      (unsigned long long)((until_us - input->now_us) / 1000000));
    policy_wake_at(output, until_us);
    return true;
}

/* The leader is not the node to promote: whoever is gets the leadership. One that is never promoted
 * freezes, so that a node that holds as much can qualify. */
static void lead_for_others(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    const struct policy_node *other = policy_best_other(input);
    char why[POLICY_WHY_BYTES];

    if (other) {
        output->end_lease = output->released = true; /* nothing was opened in this term */
        policy_hand_over(input, output, other->id);
        return;
    }
    if (policy_dead(input->db)) {
        policy_start_in_place(tracker, input, output);
    } else if (input->db && input->db->state == MHA__DB_STATE__DB_HUNG && !input->db->left_alone &&
               policy_start_loses_nothing(input) && !policy_is_starting(tracker, input) &&
               !policy_paused_here(input) && policy_ends_hung(input)) {
        policy_db_op(input, output, DB_OP_FENCE);
        output->order.reason = "the database hangs";
    } else if (!policy_never_promoted(input, input->self) || policy_freeze(input, output)) {
        policy_apply_again(tracker, input, output);
    }
    memcpy(why, output->waiting_for, sizeof why);
    policy_set_reason(output, "no node may be promoted; here: %.*s", (int)sizeof why - 48, why);
}

/* The old primary has all that it acknowledged, so it needs nobody else's position. */
static const struct policy_node *old_primary_instead(const struct policy_input *input)
{
    const struct policy_node *old = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = old && !old->self ? policy_fresh_db(input, old) : NULL;
    char why[POLICY_WHY_BYTES];

    if (!db || !policy_node_reachable(input, old) || !policy_promotable(input, old, why, sizeof why) ||
        !policy_old_primary_suffices(input, old))
        return NULL;
    return old;
}

/* From when a better successor is waited for. The primary's neighbour qualifies only once it has heard this node's
 * frozen position, and a freeze can take longer than that wait. */
static uint64_t choosing_since_us(const struct policy_tracker *tracker, const struct policy_input *input)
{
    return input->state->placements.count && tracker->frozen_us ? tracker->frozen_us
                                                                : input->raft->leader_since_us;
}

/* The others' positions say more than the elections did: they are waited for, for a moment. true: one is. */
static bool awaits_positions(const struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output)
{
    uint64_t until_us = choosing_since_us(tracker, input) + input->settings.election_us / 4;
    const struct policy_node *late = policy_awaited(input);

    if (!late || input->now_us >= until_us || input->state->force.id)
        return false;
    if (!input->db || input->db->state != MHA__DB_STATE__DB_UP || input->db->open)
        return false;
    if (policy_freeze(input, output))
        policy_set_reason(output, "waiting for the position of %s", late->name);
    policy_wake_at(output, until_us);
    return true;
}

/* With sites, a node outside the sync set is given the leadership on purpose: as the primary's neighbour, or as a
 * switchover's target. It is promotable only once it and the members are frozen in its own term. */
static bool awaits_freezing(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    uint64_t until_us = input->raft->leader_since_us + input->settings.election_us;
    bool meant = (state->switchover.id && state->switchover.to == input->self->id) ||
                 (policy_in_primarys_site(input, input->self) && !policy_frozen_db(input, input->self));

    if (output->promotable || !meant || state->placements.count == 0 ||
        cluster_sync_find(&state->sync, input->self->id) || policy_may_lose(input) ||
        input->now_us >= until_us || !input->db || input->db->state != MHA__DB_STATE__DB_UP)
        return false;
    if (policy_freeze(input, output))
        policy_set_reason(output, "waiting for the positions of the sync set");
    policy_wake_at(output, until_us);
    return true;
}

/* With durability = "available": the old primary has all, and is back or was never gone. In a switchover too:
 * one that was cut short may find its target behind. */
static const struct policy_node *nothing_is_lost_with(const struct policy_input *input)
{
    const struct policy_node *old = old_primary_instead(input);

    if (!policy_may_lose(input) || !old || old->report->term != input->raft->term)
        return NULL;
    return policy_is_ahead(input, old) ? old : NULL;
}

/* This node's applier stays behind on purpose, and has hours to apply, perhaps: another one that holds as
 * much goes before. */
static const struct policy_node *who_need_not_catch_up(const struct policy_input *input)
{
    char why[POLICY_WHY_BYTES];

    for (unsigned i = 0; i < input->node_count && input->db->applier_delay_s && !input->db->drained; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__DbObservation *db = node->self ? NULL : policy_frozen_db(input, node);
        if (db && !db->applier_delay_s && policy_node_reachable(input, node) && node->report->promotable &&
            policy_holds(db->received, input->db->received) &&
            policy_promotable(input, node, why, sizeof why))
            return node;
    }
    return NULL;
}

/* The promotion rule, on a leader that could be promoted. Who holds more gets the leadership, and so does the
 * old primary where the positions that are needed do not come, or where two replicas lack each other's own
 * writes. The one holds more than this node, the other one can be promoted at once, and nobody's position
 * moves before a promotion: the leadership does not go round in circles. */
static bool positions_suffice(const struct policy_tracker *tracker, const struct policy_input *input,
                              struct policy_output *output)
{
    const struct policy_node *other = NULL;
    char why[POLICY_WHY_BYTES] = "";
    bool heard = policy_positions_heard(input, &other, why, sizeof why);

    if (heard)
        other = policy_ahead_outside(input);
    if (heard && !other && !input->state->force.id)
        other = nothing_is_lost_with(input);
    if (heard && !other && !input->state->force.id)
        other = who_need_not_catch_up(input);
    if (heard && !other && input->now_us < choosing_since_us(tracker, input) + input->settings.election_us)
        other = policy_preferred(input);
    if (heard && !other)
        return true;
    if (!heard)
        policy_set_reason(output, "%s", why);
    if (!other && input->now_us >= input->raft->leader_since_us + input->settings.election_us) {
        /* Said to all: where nobody can be promoted the old primary's database is started in place. */
        output->promotable = false;
        other = old_primary_instead(input);
    }
    if (other && !policy_adopts_open_database(input)) {
        output->end_lease = output->released = true; /* nothing was opened in this term */
        policy_hand_over(input, output, other->id);
    }
    return false;
}

/* The old primary has applied all that it holds, and may serve long before this node does: while a change of
 * a large table is applied here, say, or while its receiver hangs. Its server is asked for only once a long wait
 * is predicted or seen: new writes would exist only there until this node has applied its part, and can receive
 * again. */
static void let_old_primary_go_before(const struct policy_input *input, struct policy_output *output)
{
    uint64_t until_us = input->raft->leader_since_us + APPLY_TIMEOUT_US;
    const struct policy_node *old;

    if (input->state->force.id || input->state->switchover.id)
        return;
    if (input->now_us >= until_us || policy_has_long_backlog(input, input->self))
        output->promotable = false; /* said to all: if its database is down it is started in place */
    if (input->now_us < until_us) {
        policy_wake_at(output, until_us);
        if (input->db->drain_ms < HAND_OVER_MS)
            return;
    }
    old = old_primary_instead(input);
    if (!old || !policy_frozen_db(input, old) || !policy_fresh_db(input, old)->drained)
        return;
    output->end_lease = output->released = true; /* nothing was opened in this term */
    policy_hand_over(input, output, old->id);
}

static void take_over_as_primary(struct policy_tracker *tracker, const struct policy_input *input,
                                 struct policy_output *output)
{
    const struct cluster_state *state = input->state;

    output->vip_leave = policy_adopts_open_database(input) ||
                        (policy_paused_here(input) && (!input->db || policy_may_be_open_unseen(input->db)));
    if (policy_pause_forbids(input, output, policy_promotable))
        return;
    if (awaits_positions(tracker, input, output) || awaits_freezing(input, output))
        return;
    if (!output->promotable || (state->force.id && state->force.node != input->self->id)) {
        lead_for_others(tracker, input, output);
        return;
    }
    if (state->force.id && !state->force.old_primary_is_off && state->primary.node != input->self->id) {
        const struct policy_node *old = policy_find_node(input, state->primary.node);
        const Mha__DbObservation *old_db = old ? policy_fresh_db(input, old) : NULL;
        if (!policy_closed(old_db)) {
            policy_set_reason(output,
                              "forced failover: the fence of %s is not confirmed, and an unreachable host "
                              "may still accept writes. Power it off, or see for yourself that it is off; "
                              "only then add --old-primary-is-off",
                              policy_node_name(input, state->primary.node));
            return;
        }
    }
    if (!input->db->read_only && !policy_adopts_open_database(input)) {
        policy_shut(input, output, "it must be promoted under a new epoch");
        return;
    }
    if (!policy_freeze(input, output)) {
        let_old_primary_go_before(input, output);
        return;
    }
    if (!positions_suffice(tracker, input, output))
        return;
    /* The position that is counted must be the end of the log: what a fence reports itself still shows it as
     * it was before, and who is not frozen yet may have acknowledged more. */
    if (!policy_adopts_open_database(input) && input->db->observed_us <= tracker->shut_us &&
        tracker->shut_us) {
        output->db_watch = true;
        policy_set_reason(output, "waiting for the log position after the fence");
        return;
    }
    if (!input->db->drained) {
        policy_db_op(input, output, DB_OP_DRAIN);
        policy_set_reason(output, "applying received transactions before enabling writes");
        let_old_primary_go_before(input, output);
        return;
    }
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_PROMOTE,
                                               .node = input->self->id,
                                               .epoch = input->raft->term,
                                               .replaces_epoch = state->primary.epoch,
                                               .at_us = input->now_us};
    policy_promotion_reason(input, &output->command);
    policy_sync_after_promotion(input, &output->command.sync);
}

/* A force ends with the promotion that it asked for; else here: it must not outlive the situation in which it
 * was given. true: it ended. */
static bool end_force(struct policy_tracker *tracker, const struct policy_input *input,
                      struct policy_output *output)
{
    const struct cluster_force *force = &input->state->force;
    const struct policy_node *target = policy_find_node(input, force->node);
    char why[POLICY_WHY_BYTES];
    const char *outcome = NULL;

    if (!force->id || output->propose)
        return false;
    if (policy_serving_here(input) && input->db && input->db->open) {
        outcome = "the old primary is serving again";
        tracker->force_useless_since_us = 0;
    } else if (target && policy_node_reachable(input, target) &&
               policy_promotable(input, target, why, sizeof why)) {
        tracker->force_useless_since_us = 0;
    } else if (tracker->force_useless_since_us == 0) {
        tracker->force_useless_since_us = input->now_us;
    } else if (input->now_us - tracker->force_useless_since_us >= 2 * input->settings.election_us) {
        /* There is no room for the cause here. If it lasts, the next request is refused with it. */
        outcome = "its target cannot be used; to see why, run the command again";
    }
    if (!outcome)
        return false;
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_FORCE_END, .id = force->id};
    snprintf(output->command.text, sizeof output->command.text, "failed: %s", outcome);
    return true;
}

void policy_lead(struct policy_tracker *tracker, const struct policy_input *input,
                 struct policy_output *output)
{
    bool serves;

    output->vip_leave = policy_paused_here(input);
    if (!input->raft->ready) {
        if (input->state->primary.node != 0)
            policy_freeze(input, output); /* the term is ours: no reason to wait for the no-op */
        policy_set_reason(output, "elected; the first entry of the term is not committed yet");
        return;
    }
    if (!tracker->breached && end_force(tracker, input, output))
        return;
    if (input->state->primary.node == 0) {
        policy_first_start(input, output);
        return;
    }
    if (input->state->restore.stopped)
        policy_lead_restore(tracker, input, output);
    else if (policy_serving_here(input))
        policy_serve(tracker, input, output);
    else
        take_over_as_primary(tracker, input, output);
    serves = input->db && input->db->open && input->db->state == MHA__DB_STATE__DB_UP;
    if (!serves && !output->transfer_to)
        policy_end_exclusions(tracker, input, output); /* one that serves does more: policy_keep_exclusions */
    policy_end_standing(tracker, input, output);
}
