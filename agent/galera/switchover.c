/* switchover.c - a planned change of writer: close, wait until the target has applied everything, hand over.
 * Until the handover there is a way back: the switchover ends as failed, and the writer opens again. */
#include "agent/galera/galera.h"

static void wait_for_target(const struct policy_input *input, struct policy_output *output, uint64_t until_us,
                            const char *why)
{
    const char *target = policy_node_name(input, input->state->switchover.to);

    if (input->now_us > until_us)
        policy_end_switchover(input, output, target, why);
    policy_set_reason(output, "switchover: waiting for %s: %s", target, why);
}

/* That it has applied the newest view and epoch record is only a matter of waiting. */
static bool may_be_target(const struct policy_input *input, const struct policy_node *node, char *why,
                          size_t size)
{
    if (!galera_is_synced(input, node) || policy_disk_trouble(policy_fresh_db(input, node)))
        return galera_promotable(input, node, why, size);
    return galera_is_eligible(input, node, why, size);
}

static void close_writer(struct policy_tracker *tracker, const struct policy_input *input,
                         struct policy_output *output, const struct policy_node *target, uint64_t until_us)
{
    if (input->db_busy)
        return;
    if (input->failed_op == DB_OP_CLOSE && tracker->closed_since_us &&
        input->failed_us >= tracker->closed_since_us) {
        policy_end_switchover(input, output, "writes could not be stopped in time", input->failed_error);
    } else if (!galera_state_is_ready(galera_state(input, target))) {
        wait_for_target(input, output, until_us - input->state->switchover.timeout_us / 4,
                        "it is a donor, desynced or far behind");
    } else if (!policy_waits_for_votes(tracker, input, output, target)) {
        if (!tracker->closed_since_us)
            tracker->closed_since_us = input->now_us;
        policy_set_reason(output, "switchover: stopping writes");
        policy_db_op(input, output, DB_OP_CLOSE);
        output->order.timeout_us = until_us > input->now_us ? until_us - input->now_us : 1;
    }
}

bool galera_switch_over(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    const struct cluster_switchover *switchover = &input->state->switchover;
    const struct policy_node *target = policy_find_node(input, switchover->to);
    const Mha__GaleraState *own = input->db->galera;
    char why[POLICY_WHY_BYTES];
    uint64_t until_us;

    if (!switchover->id || switchover->to == input->self->id)
        return false;
    if (!tracker->switchover_since_us)
        tracker->switchover_since_us = input->now_us;
    until_us = tracker->switchover_since_us + switchover->timeout_us;
    output->vip_hold = input->db->open || (input->vip && input->vip->held);
    output->db_watch = true;
    if (policy_switchover_is_settled(tracker, input, output))
        return true;
    if (!may_be_target(input, target, why, sizeof why))
        policy_end_switchover(input, output, target->name, why);
    else if (!galera_is_current(input, target, why, sizeof why))
        wait_for_target(input, output, until_us, why);
    else if (!policy_closed(input->db) || input->db_busy) /* a demotion would fence it needlessly */
        close_writer(tracker, input, output, target, until_us);
    else if (!own->several_writers && galera_state(input, target)->seqno < own->seqno)
        wait_for_target(input, output, until_us, "it has not applied everything");
    else if (policy_demote(tracker, input, output, "switchover"))
        policy_hand_over(input, output, target->id);
    return true;
}

bool galera_request_switchover(const struct policy_input *input, uint64_t to, uint64_t timeout_us,
                               struct cluster_command *command, char *error, size_t size)
{
    const struct policy_node *target =
        to ? policy_find_node(input, to) : galera_best_other(input, may_be_target);
    char why[POLICY_WHY_BYTES];

    if (!policy_may_switch_over(input, error, size))
        return false;
    if (!target)
        return text_refuse(error, size, "no node may be promoted; see mhactl status for each node's reason");
    if (target->self)
        return text_refuse(error, size, "%s is the primary already", target->name);
    if (!may_be_target(input, target, why, sizeof why))
        return text_refuse(error, size, "%s cannot become the primary: %s", target->name, why);
    *command = (struct cluster_command){
        .kind = COMMAND_SWITCHOVER, .node = target->id, .epoch = input->raft->term, .timeout_us = timeout_us};
    return true;
}
