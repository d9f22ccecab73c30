/* maintenance.c - a node that is kept out during work on its host: drained, without a time limit. */
#include <stdio.h>

#include "agent/cluster/level.h"
#include "agent/cluster/policy_internal.h"

static bool refuse(char *error, size_t size, const char *format, const char *detail)
{
    snprintf(error, size, format, detail);
    return false;
}

bool policy_request_maintenance(const struct policy_input *input, uint64_t node, bool over,
                                struct cluster_command *command, char *error, size_t error_size)
{
    const struct cluster_exclusion *exclusion = cluster_exclusion_find(input->state, node);

    if (over && !(exclusion && cluster_exclusion_maintained(exclusion)))
        return refuse(error, error_size, "%s is not in maintenance", policy_node_name(input, node));
    if (over)
        return policy_request_cancel(input, node, command, error, error_size);
    if (input->state->level < LEVEL_EXCLUSION_REASON)
        return refuse(error, error_size, "%s",
                      "not all members support that yet: mhactl status shows which are too old");
    if (!policy_request_drain(input, node, command, error, error_size))
        return false;
    snprintf(command->text, sizeof command->text, CLUSTER_MAINTENANCE);
    return true;
}
