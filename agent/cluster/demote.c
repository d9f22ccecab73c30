/* demote.c - how the primary is demoted: the database closed, the VIP released, the leadership handed
 * over. */

#include "agent/cluster/additional.h"
#include "agent/cluster/policy_internal.h"

/* A hand-over that has not come about after so many E is given up. */
#define HAND_OVER_ELECTIONS 4

/* No lease that vipd has of this node ends later. What an earlier agent here gave it for a pause is not
 * remembered: that ends at the latest P after this leadership began. */
static uint64_t vip_leased_until_us(const struct policy_input *input)
{
    const struct cluster_pause *pause = &input->state->pause;
    uint64_t until_us = input->raft->leader_since_us + pause->length_us;

    if (!pause->id || pause->holder != input->self->id || until_us < input->vip_until_us)
        return input->vip_until_us;
    return until_us;
}

/* That the address is not there now is not enough: vipd may be about to take it, under a lease that it has
 * not answered yet, or that the kernel refused a moment ago. */
static bool address_given_up(const struct policy_input *input)
{
    return !input->settings.has_vip || input->vip_released_epoch >= input->raft->term ||
           (input->now_us >= vip_leased_until_us(input) && !policy_vip_any_held(input->vip));
}

/* A server that is not this cluster's is not ours to fence (dbworker/write_permit.h). */
static bool is_ours_to_fence(const Mha__DbObservation *db)
{
    return !db || db->opened_here || !(db->left_alone || db->foreign);
}

void policy_shut(const struct policy_input *input, struct policy_output *output, const char *reason)
{
    if (is_ours_to_fence(input->db)) {
        policy_db_op(input, output, DB_OP_FENCE);
        output->order.reason = reason;
    } else {
        policy_db_op(input, output, DB_OP_CLOSE);
        output->order.timeout_us = input->settings.election_us;
    }
}

bool policy_demote(const struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output, const char *reason)
{
    /* What was seen before the end of an operation that runs says nothing: it may be opening the database. */
    bool closed = policy_closed(input->db) && !input->db_busy;

    output->vip_hold = output->vip_leave = false;
    output->lease_epoch = 0;
    output->end_lease = true;
    if (!closed && is_ours_to_fence(input->db)) {
        policy_db_op(input, output, DB_OP_FENCE);
        output->order.reason = reason;
    }
    if (closed && address_given_up(input)) {
        output->released = true;
        return true;
    }
    policy_set_reason(output, "giving up the primary's role (%s)", reason);
    /* The dbworker or vipd may hang, or be dead with its agent: all leases of this term are over then, and
     * the commit rule does the rest. */
    if (tracker->lease_ended_since_us) {
        policy_wake_at(output, tracker->lease_ended_since_us + input->settings.election_us);
        return input->now_us - tracker->lease_ended_since_us >= input->settings.election_us;
    }
    return false;
}

void policy_hand_over(const struct policy_input *input, struct policy_output *output, uint64_t to)
{
    output->transfer_to = to;
    policy_set_reason(output, "handing over to %s", policy_node_name(input, to));
}

/* That nobody else is promoted meanwhile is known only to a leader that a quorum has answered since: one that
 * is cut off would keep its unacknowledged tail, and be excluded for it later. */
void policy_start_in_place(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output)
{
    if (policy_can_start(input) && input->raft->round_sent_us > tracker->down_since_us)
        output->server_op = SERVER_OP_START_IN_PLACE;
}

/* Commits waited for nobody, but the server is there, and still sends what it holds: whoever takes over gets
 * it first. true: that is waited for, for one E: after that the other one would count the time as its lag. */
static bool sends_the_rest(const struct policy_tracker *tracker, const struct policy_input *input,
                           struct policy_output *output, const struct policy_node *other)
{
    const Mha__DbObservation *db = input->db;
    uint64_t until_us = tracker->closed_us + input->settings.election_us;

    if (!policy_may_lose(input) || !db || db->state != MHA__DB_STATE__DB_UP || input->now_us >= until_us)
        return false;
    /* What the closing itself reports still shows the log as it was before. */
    if (db->observed_us > tracker->closed_us &&
        policy_has_all_of(policy_fresh_db(input, other), db, db->executed))
        return false;
    output->db_watch = true;
    policy_set_reason(output, "waiting until %s has received everything", other->name);
    policy_wake_at(output, until_us);
    return true;
}

/* The database that was opened under this term is lost: another node takes over, or it starts again under a
 * new epoch. */
void policy_lose_primary(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output, const char *reason)
{
    const struct policy_node *other = policy_best_other(input);

    if (!other && policy_is_starting(tracker, input)) {
        /* Read-only, like every server at its start, and without a lease. */
        output->vip_hold = output->vip_leave = false;
        output->lease_epoch = 0;
        output->end_lease = true;
        policy_set_reason(
            output, "%s; no other node may be promoted: it was restarted in place and does not respond yet",
            reason);
        return;
    }
    if (!policy_demote(tracker, input, output, reason))
        return;
    if (other && sends_the_rest(tracker, input, output, other))
        return;
    /* One whose log does not catch up cannot take the leadership, whatever its database looks like. */
    if (other && tracker->hand_over_since_us == 0)
        tracker->hand_over_since_us = input->now_us;
    if (other &&
        input->now_us - tracker->hand_over_since_us > HAND_OVER_ELECTIONS * input->settings.election_us)
        other = NULL;
    if (other) {
        policy_hand_over(input, output, other->id);
    } else if (input->stopping) {
        policy_set_reason(output, "%s; no other node may be promoted", reason);
    } else if (input->db && (input->db->left_alone || input->db->state == MHA__DB_STATE__DB_REFUSED)) {
        /* It runs, closed, so that its account can be repaired; then it is opened automatically. */
        policy_set_reason(output, "%s; no other node may be promoted: %s", reason, input->db->trouble);
    } else if (policy_dead(input->db)) {
        policy_start_in_place(tracker, input, output);
        policy_set_reason(output, "%s; no other node may be promoted: restarting it in place", reason);
    } else if (input->db && input->db->state == MHA__DB_STATE__DB_UP) {
        output->renew_term = true;
        policy_set_reason(output, "%s; re-enabling writes under a new epoch", reason);
    }
}
