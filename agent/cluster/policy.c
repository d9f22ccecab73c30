/* policy.c - the decision: leader or not, and when to campaign. */
#include <string.h>

#include "agent/cluster/doubt.h"
#include "agent/cluster/policy_internal.h"
#include "agent/cluster/restore.h"
#include "agent/cluster/vip.h"

/* How many others could be promoted and hold strictly more than this node or outrank it, as they said last. The primary
 * does not count: a campaign is for the time without it. */
static unsigned better_others(const struct policy_input *input)
{
    unsigned better = 0;
    char why[POLICY_WHY_BYTES];

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!node->self && node->id != input->state->primary.node &&
            cluster_sync_find(&input->state->sync, node->id) &&
            policy_promotable(input, node, why, sizeof why) &&
            (policy_is_ahead(input, node) || policy_rank(input, node) > policy_rank(input, input->self)))
            better++;
    }
    return better;
}

/* The best member leads first; nodes that could not serve let the others go first, but go in the end. */
static uint64_t campaign_delay(const struct policy_input *input, bool promotable)
{
    uint64_t election_us = input->settings.election_us;

    if (input->state->primary.node == 0)
        return 0;
    if (promotable && input->state->sync.count <= 2)
        return 0;
    if (promotable) {
        unsigned better = better_others(input);
        return election_us / 16 * (better < 3 ? better : 3);
    }
    if (!input->db || input->db->state != MHA__DB_STATE__DB_UP)
        return election_us;
    return cluster_sync_find(&input->state->sync, input->self->id) ? election_us / 4 : election_us / 2;
}

/* It replicates, and the sync set is complete without it. */
static bool stands_by_for_sites(const struct policy_input *input)
{
    return input->db->receiving && input->db->applying &&
           !cluster_sync_find(&input->state->sync, input->self->id) &&
           !cluster_exclusion_find(input->state, input->self->id) &&
           (policy_commits_span_sites(input) || policy_separation(input, input->self) == SEPARATION_FAR);
}

void policy_decide(struct policy_tracker *tracker, const struct policy_input *input,
                   struct policy_output *output)
{
    memset(output, 0, sizeof *output);
    output->again_us = input->now_us + input->settings.heartbeat_us;
    if (input->cannot_apply && input->cannot_apply[0]) { /* a trace has "" for none */
        policy_stand_back(tracker, input, output);
        return;
    }
    output->promotable =
        policy_promotable(input, input->self, output->waiting_for, sizeof output->waiting_for);
    if (input->state->primary.epoch == input->raft->term && input->db &&
        input->db->state == MHA__DB_STATE__DB_UP &&
        (policy_never_promoted(input, input->self) || stands_by_for_sites(input)))
        output->waiting_for[0] = '\0'; /* that is as intended, and nothing waits for it */
    output->campaign_delay_us = campaign_delay(input, output->promotable);
    if (input->raft->role != RAFT_LEADER) {
        policy_follow(tracker, input, output);
        policy_watch_restore(tracker, input, output);
        return;
    }
    policy_lead(tracker, input, output);
    policy_watch_restore(tracker, input, output);
    policy_record_doubts(input, output);
    policy_raise_level(tracker, input, output);
    policy_keep_vip(input, output);
    policy_record_sites(input, output);
}
