/* switchover.c - the primary carries out a switchover. */
#include <stdio.h>

#include "agent/cluster/policy_internal.h"
#include "agent/cluster/votes.h"

void policy_end_switchover(const struct policy_input *input, struct policy_output *output,
                           const char *outcome, const char *detail)
{
    output->propose = true;
    output->command =
        (struct cluster_command){.kind = COMMAND_SWITCHOVER_END, .id = input->state->switchover.id};
    snprintf(output->command.text, sizeof output->command.text, "failed: %s%s%s", outcome,
             detail[0] ? ": " : "", detail);
}

bool policy_may_join(const struct policy_input *input, const struct policy_node *node)
{
    const struct sync_set *sync = &input->state->sync;
    bool is_first = !policy_may_lose(input) && policy_separation(input, node) == SEPARATION_FAR;

    return (sync->acks > 0 || is_first) && sync->count < CLUSTER_SYNC_MAX &&
           !cluster_sync_find(sync, node->id) && policy_eligible_replica(input, node) &&
           !policy_never_promoted(input, node);
}

/* As a member, the primary's neighbour could acknowledge commits that no other site has. It does not need to be
 * one: it gets all that the members hold before the handover. */
static bool stays_outside(const struct policy_input *input, const struct policy_node *target)
{
    return !cluster_sync_find(&input->state->sync, target->id) &&
           policy_separation(input, target) == SEPARATION_NONE && policy_commits_span_sites(input);
}

/* The promotion rule can judge one that stays outside only once positions are frozen. */
static bool is_still_fit(const struct policy_input *input, const struct policy_node *target, char *why,
                         size_t size)
{
    const Mha__DbObservation *db = policy_fresh_db(input, target);

    if (policy_promotable(input, target, why, size))
        return true;
    if (!stays_outside(input, target))
        return false;
    if (input->db->open && !input->db_busy)
        return policy_may_join(input, target);
    return db && db->state == MHA__DB_STATE__DB_UP && !policy_is_leaving(target);
}

#define APPLIED_WITHIN_US 250000u

/* All that comes before the end of the writes may take three quarters of the time. */
static bool waited_too_long(const struct policy_tracker *tracker, const struct policy_input *input)
{
    return input->now_us - tracker->switchover_since_us > input->state->switchover.timeout_us / 4 * 3;
}

/* Writes are stopped only once the target applies as fast as they come: what it has not applied then is the
 * outage. */
static bool target_is_near(struct policy_tracker *tracker, const struct policy_input *input,
                           const struct policy_node *target)
{
    uint64_t within_us = APPLIED_WITHIN_US;
    struct position applied;

    if (policy_separation(input, target) != SEPARATION_NONE) /* for the way there and back */
        within_us += input->settings.election_us / 2;
    if (tracker->target_is_near)
        return true;
    if (tracker->applied_mark_us && position_parse(policy_fresh_db(input, target)->executed, &applied) &&
        position_contains(&applied, &tracker->applied_mark)) {
        tracker->target_is_near = input->now_us - tracker->applied_mark_us <= within_us;
        tracker->applied_mark_us = 0;
    }
    if (!tracker->target_is_near && !tracker->applied_mark_us &&
        position_parse(input->db->executed, &tracker->applied_mark))
        tracker->applied_mark_us = input->now_us;
    return tracker->target_is_near;
}

/* The target stands by outside the sync set (DB_WAITS_ONE): it joins first, at the same k. From k = 0
 * that is sync_set.c's to do. */
static void let_target_join(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *target)
{
    char why[POLICY_WHY_BYTES];

    /* The first to join stops receiving for a moment, while it changes over. */
    if (!policy_may_join(input, target) && tracker->change != RULE_CHANGE_FIRST) {
        policy_promotable(input, target, why, sizeof why);
        policy_end_switchover(input, output, target->name, why);
    } else if (input->state->sync.acks > 0 && policy_is_near(tracker, input, target)) {
        policy_propose_join(input, output, target, ": it is to become the primary");
    } else if (waited_too_long(tracker, input)) {
        policy_end_switchover(input, output, "the target receives too slowly to catch up in time",
                              target->name);
    } else {
        policy_set_reason(output, "switchover: waiting until %s has caught up", target->name);
    }
}

/* votes.c gives it one. */
static void await_targets_vote(const struct policy_tracker *tracker, const struct policy_input *input,
                               struct policy_output *output, const struct policy_node *target)
{
    if (waited_too_long(tracker, input))
        policy_end_switchover(input, output, "the target could not be given a vote in time", target->name);
    policy_set_reason(output, "switchover: waiting until %s has a vote", target->name);
}

/* A member that has restarted a moment ago neither votes nor campaigns for one E: with writes stopped,
 * clients would wait for that. */
bool policy_waits_for_votes(const struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output, const struct policy_node *target)
{
    uint64_t target_us = policy_held_until_us(input, target);

    if (!target_us && policy_majority_votes(input))
        return false;
    if (waited_too_long(tracker, input))
        policy_end_switchover(input, output, "too many members have just restarted", "");
    policy_set_reason(output, "switchover: waiting until %s can vote again after %s restart",
                      target_us ? target->name : "a majority", target_us ? "its" : "their");
    if (target_us)
        policy_wake_at(output, target_us);
    return true;
}

bool policy_switchover_is_settled(const struct policy_tracker *tracker, const struct policy_input *input,
                                  struct policy_output *output)
{
    const struct cluster_switchover *switchover = &input->state->switchover;
    const struct policy_node *target = policy_find_node(input, switchover->to);

    if (input->raft->lease_ended) { /* beyond the way back: without the target it ends, and a new epoch begins
                                       here */
        if (!target || !policy_node_reachable(input, target) ||
            input->now_us - tracker->lease_ended_since_us > 4 * input->settings.election_us)
            policy_end_switchover(input, output, "the target was lost during the handover", "");
        else if (policy_demote(tracker, input, output, "switchover"))
            policy_hand_over(input, output, switchover->to);
        return true;
    }
    if (switchover->epoch != input->state->primary.epoch) {
        policy_end_switchover(input, output, "the primary changed meanwhile", "");
        return true;
    }
    if (!target || !policy_node_reachable(input, target)) {
        policy_end_switchover(input, output, "the target is unreachable", target ? target->name : "");
        return true;
    }
    return false;
}

/* stop writes; wait until the target has applied all; end the lease; transfer. Until the transfer there is a
 * way back: the switchover is ended as failed, and serving opens the database again. */
bool policy_switchover_step(struct policy_tracker *tracker, const struct policy_input *input,
                            struct policy_output *output)
{
    const struct cluster_switchover *switchover = &input->state->switchover;
    const Mha__DbObservation *db = input->db;
    const struct policy_node *target;
    char why[POLICY_WHY_BYTES];
    uint64_t until_us;

    if (!switchover->id || switchover->to == input->self->id)
        return false;
    if (tracker->switchover_since_us == 0)
        tracker->switchover_since_us = input->now_us;
    until_us = tracker->switchover_since_us + switchover->timeout_us;
    target = policy_find_node(input, switchover->to);
    /* A server that shuts down starts a process for each client that it refuses, and they try again and
     * again. vipd refuses them at no cost to the closing. */
    output->vip_hold = !db->shuts_down && (db->open || (input->vip && input->vip->held));
    output->db_watch = true;
    if (policy_switchover_is_settled(tracker, input, output))
        return true;
    if (policy_gets_vote_if_chosen(input, target)) {
        await_targets_vote(tracker, input, output, target);
        return true;
    }
    if (!cluster_sync_find(&input->state->sync, target->id) && !policy_may_lose(input) &&
        !stays_outside(input, target)) {
        let_target_join(tracker, input, output, target);
        return true;
    }
    if (!is_still_fit(input, target, why, sizeof why)) {
        policy_end_switchover(input, output, target->name, why);
        return true;
    }
    if (db->open || !policy_closed(db)) {
        if (input->failed_op == DB_OP_CLOSE && tracker->closed_since_us &&
            input->failed_us >= tracker->closed_since_us) {
            policy_end_switchover(input, output, "writes could not be stopped in time",
                                  input->failed_error ? input->failed_error : "");
            return true;
        }
        if (db->open && !input->db_busy && policy_waits_for_votes(tracker, input, output, target))
            return true;
        if (db->open && !input->db_busy && !target_is_near(tracker, input, target)) {
            if (waited_too_long(tracker, input))
                policy_end_switchover(input, output, "the target applies too slowly to catch up in time",
                                      target->name);
            policy_set_reason(output, "switchover: waiting until %s keeps up with the writes", target->name);
            return true;
        }
        if (tracker->closed_since_us == 0)
            tracker->closed_since_us = input->now_us;
        policy_db_op(input, output, DB_OP_CLOSE);
        output->order.timeout_us = until_us > input->now_us ? until_us - input->now_us : 1;
        if (input->settings.kind->closes_by_stopping)
            snprintf(output->order.target, sizeof output->order.target, "%s", target->name);
        policy_set_reason(output, "switchover: stopping writes");
        return true;
    }
    /* Applied, not only received: a lock that came in this moment holds its applier up for as long as it
     * likes, and beyond the transfer there is no way back. (One that closes by its end has seen to that
     * before.)
     */
    if (!policy_dead(db) && !policy_holds(policy_fresh_db(input, target)->executed, db->executed)) {
        if (input->now_us > until_us)
            policy_end_switchover(input, output, "the target did not apply everything in time", target->name);
        else
            policy_wake_at(output, until_us + 1);
        policy_set_reason(output, "switchover: waiting until %s has applied everything", target->name);
        return true;
    }
    if (policy_demote(tracker, input, output, "switchover"))
        policy_hand_over(input, output, target->id);
    return true;
}
