/* galera.c - the decision: leader or not, and with a Primary component or without. */
#include "agent/galera/galera.h"

#include <string.h>

#include "agent/cluster/mode.h"
#include "agent/cluster/restore.h"
#include "agent/cluster/vip.h"

/* An open server may be so under a lease that the worker and vipd enforce: that of a pause, or of a term of which
 * this agent, just started, knows nothing yet. One without an epoch record is not ours yet. */
static void decide_as_follower(const struct policy_input *input, struct policy_output *output)
{
    const Mha__DbObservation *db = input->db;

    output->db_watch = input->state->switchover.to == input->self->id;
    if (policy_paused_here(input) || !input->raft->current)
        output->vip_leave = !policy_closed(db);
    else if (db && db->open && !db->foreign)
        policy_shut(input, output, "this node is not the leader");
}

static void decide_as_leader(struct policy_tracker *tracker, const struct policy_input *input,
                             struct policy_output *output)
{
    const struct cluster_state *state = input->state;

    output->vip_leave = policy_paused_here(input) && !policy_closed(input->db);
    if (!input->raft->ready) {
        policy_set_reason(output, "elected; the first entry of the term is not committed yet");
    } else if (state->level < LEVEL_OPERATIONS) { /* every agent that knows Galera understands it */
        output->propose = true;
        output->command = (struct cluster_command){.kind = COMMAND_LEVEL, .level = LEVEL_OPERATIONS};
    } else if (galera_end_force(tracker, input, output)) {
        return;
    } else if (state->restore.stopped) {
        policy_lead_restore(tracker, input, output);
    } else if (policy_serving_here(input) && !state->galera.bootstrap_term) { /* a restore promotes first */
        galera_serve(tracker, input, output);
    } else if (galera_has_component(input)) {
        galera_take_over(input, output);
    } else if (input->db && input->db->open && !input->db->foreign) {
        policy_shut(input, output, "it is outside Galera's Primary component");
    } else {
        galera_bootstrap(input, output);
    }
    if (input->raft->ready && (!output->propose || output->command.kind == COMMAND_GALERA))
        galera_record_splits(input, output);
    if (input->raft->ready && !output->transfer_to) {
        galera_end_rebuilt_forks(input, output);
        galera_end_outdated_rebuilds(input, output);
        policy_end_exclusions(tracker, input, output);
    }
}

/* Nodes that could not serve let the others go first, if there are any. */
static uint64_t campaign_delay_us(const struct policy_input *input, bool promotable)
{
    return !promotable && galera_best_other(input, galera_promotable) ? input->settings.election_us : 0;
}

static void decide_turn(struct policy_tracker *tracker, const struct policy_input *input,
                        struct policy_output *output)
{
    bool leads = input->raft->role == RAFT_LEADER;

    memset(output, 0, sizeof *output);
    output->again_us = input->now_us + input->settings.heartbeat_us;
    if (input->cannot_apply && input->cannot_apply[0]) {
        policy_stand_back(tracker, input, output);
        if (output->order.op == DB_OP_FREEZE) /* there is no receiver to stop */
            output->order.op = DB_OP_NONE;
        return;
    }
    galera_track_server(&tracker->galera, input);
    output->promotable =
        galera_promotable(input, input->self, output->waiting_for, sizeof output->waiting_for);
    output->campaign_delay_us = campaign_delay_us(input, output->promotable);
    if (leads)
        decide_as_leader(tracker, input, output);
    else
        decide_as_follower(input, output);
    if (!output->lease_epoch)
        galera_keep_server(&tracker->galera, input, output);
    policy_watch_restore(tracker, input, output);
    galera_evict_dead(&tracker->galera, input, output);
    if (leads) {
        policy_record_doubts(input, output);
        policy_raise_level(tracker, input, output);
        policy_record_sites(input, output);
        policy_keep_vip(input, output);
    }
}

static bool has_successor(const struct policy_input *input)
{
    return galera_best_other(input, galera_promotable) != NULL;
}

const struct policy_mode galera_mode = {
    .decide = decide_turn,
    .has_successor = has_successor,
    .request_switchover = galera_request_switchover,
    .request_failover = galera_request_failover,
    .request_init = galera_request_init,
    .explain_force = galera_explain_force,
    .summary = galera_summary,
    .node_health = galera_health,
    .in_sync = galera_is_synced,
    .stops_without = galera_stops_without,
    .stalls_without = galera_stalls_without,
    .takeover = "another node takes over once Galera has evicted it, nothing is lost",
    .rebuild_costs = galera_rebuild_costs,
};
