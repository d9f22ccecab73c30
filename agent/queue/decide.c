/* decide.c - the decision: the leader is the primary while its queue serves, and else hands over. */
#include <stdio.h>
#include <string.h>

#include "agent/cluster/level.h"
#include "agent/cluster/mode.h"
#include "agent/cluster/vip.h"
#include "agent/queue/queue.h"
#include "common/status/no_database.h"

/* After so many elections without a promotion, a better node may be one that cannot win any. */
#define PREFERRED_TERMS 2u
/* A handover that has not come about after so many E is given up. */
#define HAND_OVER_ELECTIONS 4u
/* Release 0.3.0 cannot apply it, and so takes no role even if it is let in by hand. */
#define LEVEL_QUEUE_ONLY LEVEL_DOUBT

/* ---- taking over ---- */

/* NULL: the leadership stays. */
static const struct policy_node *better_leader(const struct policy_input *input, bool promotable)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *other = queue_best_other(input);

    if (!promotable || !other)
        return other;
    if (state->pause.id || state->primary.node == input->self->id || other->id == state->primary.node ||
        state->switchover.to == input->self->id || policy_held_until_us(input, other) ||
        input->raft->term > state->primary.epoch + PREFERRED_TERMS ||
        input->now_us >= input->raft->leader_since_us + input->settings.election_us)
        return NULL;
    return queue_node_rank(input, other) > queue_node_rank(input, input->self) ? other : NULL;
}

static void propose_promotion(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *old = policy_find_node(input, state->primary.node);
    struct cluster_command *command = &output->command;

    output->propose = true;
    *command = (struct cluster_command){.kind = COMMAND_PROMOTE,
                                        .node = input->self->id,
                                        .epoch = input->raft->term,
                                        .replaces_epoch = state->primary.epoch,
                                        .at_us = input->now_us,
                                        .sync = {.version = state->sync.version + 1, .count = 1}};
    command->sync.members[0] = (struct sync_member){input->self->id, input->db->incarnation};
    policy_promotion_reason(input, command);
    if (!state->primary.node) {
        command->change = MHA__CHANGE_KIND__CHANGE_FIRST_START;
        snprintf(command->text, sizeof command->text, "first start: its job queue serves");
    } else if (old && policy_fresh_db(input, old) && !queue_node_serves(input, old)) {
        snprintf(command->text, sizeof command->text, "%s was the primary: %s", old->name,
                 queue_node_health(input, old).text);
    }
}

static void take_over(const struct policy_input *input, struct policy_output *output)
{
    const struct policy_node *other = better_leader(input, output->promotable);

    if (input->db && input->db->open) {
        policy_shut(input, output, "it must be promoted under a new epoch");
    } else if (policy_pause_forbids(input, output, queue_node_promotable)) {
        return;
    } else if (other) {
        output->end_lease = output->released = true; /* nothing was opened in this term */
        policy_hand_over(input, output, other->id);
    } else if (output->promotable && input->raft->lease_ended) {
        output->renew_term = true;
    } else if (output->promotable) {
        propose_promotion(input, output);
    }
}

/* ---- serving ---- */

/* Why this term's primary is given up; NULL: it is not. `other` could take over, or is NULL. */
static const char *trouble_of(struct policy_tracker *tracker, const struct policy_input *input,
                              const struct policy_node *other)
{
    const struct cluster_state *state = input->state;
    const Mha__DbObservation *seen = input->db;
    bool serves = queue_node_serves(input, input->self);
    const char *address = serves && seen->open ? policy_address_trouble(tracker, input) : NULL;

    if (policy_dead(seen))
        return "its mha4rdb-jobs does not serve";
    if (seen && seen->incarnation && state->primary.opened && seen->incarnation != state->primary.incarnation)
        return "its mha4rdb-jobs has restarted";
    if (other && seen && seen->state == MHA__DB_STATE__DB_HUNG && !seen->answers_again)
        return "its mha4rdb-jobs hangs";
    if (input->raft->lease_ended &&
        !(serves && state->switchover.id && state->switchover.to != input->self->id))
        return "its lease was ended";
    if (input->stopping && !policy_paused_here(input))
        return "its agent is being stopped";
    if (policy_unseen_too_long(tracker, input) && other)
        return "its mha4rdb-jobs cannot be observed";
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

static void switch_over(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    const struct policy_node *target = policy_find_node(input, input->state->switchover.to);
    char why[POLICY_WHY_BYTES];

    if (!tracker->switchover_since_us)
        tracker->switchover_since_us = input->now_us;
    output->vip_hold = input->db->open;
    if (policy_switchover_is_settled(tracker, input, output))
        return;
    if (!queue_node_promotable(input, target, why, sizeof why))
        policy_end_switchover(input, output, target->name, why);
    else if (!policy_waits_for_votes(tracker, input, output, target) &&
             policy_demote(tracker, input, output, "switchover"))
        policy_hand_over(input, output, target->id);
}

static void serve_queue(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    const struct cluster_state *state = input->state;
    const struct policy_node *other = queue_best_other(input);
    const char *trouble = trouble_of(tracker, input, other);

    if (trouble) {
        give_up_term(tracker, input, output, other, trouble);
        return;
    }
    output->lease_epoch = input->raft->term;
    if (!queue_node_serves(input, input->self)) {
        output->vip_hold = input->vip && input->vip->held;
        output->vip_leave = output->vip_leave || !input->vip;
    } else if (!state->primary.opened) {
        output->propose = true;
        output->command = (struct cluster_command){
            .kind = COMMAND_OPENED, .epoch = input->raft->term, .incarnation = input->db->incarnation};
    } else if (state->switchover.id && state->switchover.to != input->self->id) {
        switch_over(tracker, input, output);
    } else if (input->db->open) {
        output->vip_hold = true;
        output->vip_leave = false;
        policy_report_phases(tracker, input, output);
    } else if (input->raft->lease_until_us >= input->now_us + input->settings.election_us / 4) {
        output->vip_hold = input->vip && input->vip->held; /* a new dbworker begins closed */
        policy_db_op(input, output, DB_OP_OPEN);
        output->order.epoch = input->raft->term;
    }
}

/* ---- the decision ---- */

static void decide_as_leader(struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output)
{
    if (!input->raft->ready) {
        policy_set_reason(output, "elected; the first entry of the term is not committed yet");
        return;
    }
    if (input->state->level < LEVEL_QUEUE_ONLY) {
        output->propose = true;
        output->command = (struct cluster_command){.kind = COMMAND_LEVEL, .level = LEVEL_QUEUE_ONLY};
    } else if (policy_serving_here(input)) {
        serve_queue(tracker, input, output);
    } else {
        take_over(input, output);
    }
    if (!output->transfer_to)
        policy_end_exclusions(tracker, input, output);
    policy_raise_level(tracker, input, output);
    policy_record_sites(input, output);
    policy_keep_vip(input, output);
}

static void decide_turn(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    char why[POLICY_WHY_BYTES];

    memset(output, 0, sizeof *output);
    output->again_us = input->now_us + input->settings.heartbeat_us;
    if (input->cannot_apply && input->cannot_apply[0]) {
        policy_stand_back(tracker, input, output);
        if (output->order.op == DB_OP_FREEZE) /* there is no receiver to stop */
            output->order.op = DB_OP_NONE;
        return;
    }
    output->promotable = queue_node_promotable(input, input->self, why, sizeof why);
    if (queue_node_serves(input, input->self) && !policy_never_promoted(input, input->self))
        policy_set_reason(output, "%s", why); /* otherwise its health says it, or nothing waits */
    output->campaign_delay_us =
        !output->promotable && queue_best_other(input) ? input->settings.election_us : 0;
    /* The lease of a pause, or of a term of which this agent, just started, knows nothing yet. */
    output->vip_leave = (policy_paused_here(input) || !input->raft->current) && !policy_dead(input->db);
    if (input->raft->role == RAFT_LEADER)
        decide_as_leader(tracker, input, output);
    else if (!output->vip_leave && input->db && input->db->open)
        policy_shut(input, output, "this node is not the leader");
}

static bool has_successor(const struct policy_input *input)
{
    return queue_best_other(input) != NULL;
}

static bool judge_switchover(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                             struct cluster_command *command, char *error, size_t size)
{
    const struct policy_node *target = to ? policy_find_node(input, to) : queue_best_other(input);
    char why[POLICY_WHY_BYTES];

    if (!policy_may_switch_over(input, error, size))
        return false;
    if (!target)
        return text_refuse(error, size, "no node may be promoted; see mhactl status for each node's reason");
    if (target->self)
        return text_refuse(error, size, "%s is the primary already", target->name);
    if (!queue_node_promotable(input, target, why, sizeof why))
        return text_refuse(error, size, "%s cannot become the primary: %s", target->name, why);
    *command = (struct cluster_command){
        .kind = COMMAND_SWITCHOVER, .node = target->id, .epoch = input->raft->term, .timeout_us = timeout_us};
    return true;
}

static bool refuse_choice(const struct policy_input *input, uint64_t node, bool sure,
                          struct cluster_command *command, char *error, size_t size)
{
    (void)input, (void)node, (void)sure, (void)command;
    return text_refuse(error, size, NO_DATABASE);
}

static void explain_force(const struct policy_input *input, uint64_t to, char *text, size_t size)
{
    refuse_choice(input, to, false, NULL, text, size);
}

static const char *stalls_without(const struct policy_input *input, node_set lost)
{
    (void)input, (void)lost;
    return "the queue goes on, after an election at most";
}

const struct policy_mode queue_mode = {
    .decide = decide_turn,
    .has_successor = has_successor,
    .request_switchover = judge_switchover,
    .request_failover = refuse_choice,
    .request_init = refuse_choice,
    .explain_force = explain_force,
    .summary = queue_summarise,
    .node_health = queue_node_health,
    .in_sync = queue_node_serves,
    .stops_without = queue_stops_without,
    .lacks_spare_vote = queue_lacks_spare_vote,
    .stalls_without = stalls_without,
    .takeover = "another host takes over, no acknowledged job is lost",
};
