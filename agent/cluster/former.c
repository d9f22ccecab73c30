#include "agent/cluster/former.h"

#include <stdio.h>

#include "agent/cluster/policy_internal.h"

static const char *recall_name(const struct former_names *seen, uint64_t id)
{
    for (unsigned i = 0; id && i < FORMER_NAMES_MAX; i++)
        if (seen->ids[i] == id)
            return seen->names[i];
    return NULL;
}

static void remember_name(struct former_names *seen, const struct policy_node *node)
{
    if (!node->id || !node->name[0] || recall_name(seen, node->id))
        return;
    seen->ids[seen->next] = node->id;
    snprintf(seen->names[seen->next], CLUSTER_NAME_BYTES, "%s", node->name);
    seen->next = (seen->next + 1) % FORMER_NAMES_MAX;
}

static bool name_if_gone(const struct former_names *seen, const struct policy_input *input, uint64_t id,
                         struct cluster_command *command)
{
    const char *name = policy_find_node(input, id) ? NULL : recall_name(seen, id);

    if (!name)
        return false;
    *command = (struct cluster_command){.kind = COMMAND_FORMER, .node = id};
    snprintf(command->text, sizeof command->text, "%s", name);
    return true;
}

bool former_names_step(struct former_names *seen, const struct policy_input *input,
                       struct cluster_command *command)
{
    const struct cluster_state *state = input->state;

    for (unsigned i = 0; i < input->node_count; i++)
        remember_name(seen, &input->nodes[i]);
    /* Only while it serves: a promotion does not wait for this. */
    if (input->raft->role != RAFT_LEADER || !input->raft->ready || state->level < LEVEL_OPERATIONS ||
        state->primary.epoch != input->raft->term || !state->primary.opened)
        return false;
    for (unsigned i = 0; i < state->history_count; i++) {
        const struct cluster_change *change = &state->history[i];
        if ((!change->from_name[0] && name_if_gone(seen, input, change->from, command)) ||
            (!change->to_name[0] && name_if_gone(seen, input, change->to, command)))
            return true;
    }
    return false;
}
