#include "agent/cluster/mode.h"

#include "agent/cluster/policy_internal.h"

static bool in_sync(const struct policy_input *input, const struct policy_node *node)
{
    return cluster_sync_find(&input->state->sync, node->id) != NULL;
}

static const char *stops_without(const struct policy_input *input, const struct policy_node *node)
{
    if (node->id != input->state->primary.node || !node->id || input->state->sync.acks > 0 ||
        policy_may_lose(input))
        return NULL;
    return "no other node may be promoted: the service stops until it is back, or an operator accepts the "
           "loss of data";
}

static const struct policy_mode replication_mode = {
    .decide = policy_decide,
    .has_successor = policy_has_successor,
    .compares_positions = true,
    .request_switchover = policy_request_switchover,
    .request_failover = policy_request_failover,
    .request_init = policy_request_init,
    .explain_force = policy_explain_force,
    .summary = policy_summary,
    .node_health = policy_node_health,
    .in_sync = in_sync,
    .stops_without = stops_without,
    .takeover = "a member of the sync set takes over, nothing is lost",
};

const struct policy_mode *policy_mode(const struct policy_input *input)
{
    return input->settings.kind->galera ? &galera_mode : &replication_mode;
}
