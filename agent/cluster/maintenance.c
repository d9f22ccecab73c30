/* maintenance.c - a node that is kept out during work on its host: drained, without a time limit.
 * Its server is the operator's to stop and start, but is still fenced if it is found writable. */
#include <stdio.h>

#include "agent/cluster/level.h"
#include "agent/cluster/policy_internal.h"

bool policy_request_maintenance(const struct policy_input *input, uint64_t node, bool over,
                                struct cluster_command *command, char *error, size_t error_size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node);

    if (over && !(exclusion && cluster_exclusion_maintained(exclusion)))
        return text_refuse(error, error_size, "%s is not in maintenance", policy_node_name(input, node));
    if (over)
        return policy_request_cancel(input, node, command, error, error_size);
    if (!policy_has_level(input, LEVEL_EXCLUSION_REASON, error, error_size))
        return false;
    if (!policy_request_drain(input, node, command, error, error_size))
        return false;
    snprintf(command->text, sizeof command->text, CLUSTER_MAINTENANCE);
    return true;
}

bool policy_maintenance_has_begun(const struct policy_input *input, uint64_t node, char *text, size_t size)
{
    const struct policy_node *found = policy_find_node(input, node);
    uint64_t id = policy_maintenance(input->state, node);
    const char *server;

    if (!id || !found)
        return false;
    if (!found->report || !policy_node_reachable(input, found))
        server = "its agent is unreachable, and will learn of this when it is back";
    else if (found->report->feature_level < LEVEL_OPERATIONS)
        server = "its agent is of an older version, which restarts a stopped server: stop mha4rdb-agent "
                 "there first";
    else if (input->settings.kind->queue_only)
        server = "it does not become the primary";
    else if (found->report->hands_off == id)
        server = "if you stop its database server, it stays stopped";
    else
        return false;
    snprintf(text, size, "%s is in maintenance, until mhactl maintenance %s off; %s", found->name,
             found->name, server);
    return true;
}
