#include "agent/cluster/vip.h"

#include <string.h>

#include "agent/cluster/policy_internal.h"
#include "common/base/ip_address.h"

/* NULL: it has none, or is unreachable. */
static const Mha__VipState *vip_of(const struct policy_input *input, const struct policy_node *node)
{
    return node && node->report && policy_node_reachable(input, node) ? node->report->vip : NULL;
}

static const char *why_no_vip_change(const struct policy_input *input)
{
    if (input->raft->role != RAFT_LEADER || !input->raft->ready)
        return "the leader has just changed; try again";
    if (!input->settings.has_vip)
        return "this cluster has no virtual IP to change; to add one, see \"Adding a virtual IP\" in "
               "operations.md";
    if (input->state->pause.id)
        return "the virtual IP cannot be changed during a pause; end it first: mhactl resume";
    if (input->state->switchover.id)
        return "a switchover is in progress; try again afterwards";
    return NULL;
}

bool policy_request_vip(const struct policy_input *input, const char *address,
                        struct cluster_command *command, char *error, size_t size)
{
    struct ip_address parsed;

    if (!ip_address_parse(address, &parsed))
        return text_refuse(error, size, "\"%.64s\" is not " IP_ADDRESS_WANTED, address);
    if (why_no_vip_change(input))
        return text_refuse(error, size, "%s", why_no_vip_change(input));
    if (!policy_has_level(input, LEVEL_OPERATIONS, error, size))
        return false;
    *command = (struct cluster_command){.kind = COMMAND_VIP};
    ip_address_print(&parsed, command->vip.address);
    for (unsigned i = 0; i < input->node_count && command->vip.count < CLUSTER_VIP_NODES_MAX; i++)
        if (!input->nodes[i].arbiter && input->nodes[i].id)
            command->vip.awaited[command->vip.count++] = input->nodes[i].id;
    return true;
}

Mha__VipProgress policy_vip_progress(const struct policy_input *input, const struct policy_node *node)
{
    const Mha__VipState *vip = vip_of(input, node);

    if (!cluster_vip_awaits(&input->state->vip, node->id))
        return MHA__VIP_PROGRESS__VIP_DONE;
    return vip && vip->change == input->state->vip.id ? vip->progress : MHA__VIP_PROGRESS__VIP_PENDING;
}

void policy_keep_vip(const struct policy_input *input, struct policy_output *output)
{
    const struct cluster_vip *vip = &input->state->vip;
    struct cluster_vip rest = {.id = vip->id};

    if (!input->raft->ready || input->proposal_pending || output->propose || output->end_lease ||
        input->stopping)
        return;
    for (unsigned i = 0; i < vip->count; i++) {
        const struct policy_node *node = policy_find_node(input, vip->awaited[i]);
        if (node && policy_vip_progress(input, node) != MHA__VIP_PROGRESS__VIP_DONE)
            rest.awaited[rest.count++] = node->id;
    }
    if (rest.count == vip->count)
        return;
    memcpy(rest.address, vip->address, sizeof rest.address);
    output->propose = true;
    output->command = (struct cluster_command){.kind = COMMAND_VIP, .vip = rest};
}

bool policy_may_change_vip(const struct policy_input *input)
{
    /* A log that is being replayed passes through changes that were made long ago. In a pause the agent may
     * have no lease to give to a restarted vipd. */
    if (!input->raft->current || input->stopping || policy_paused_here(input) ||
        (input->cannot_apply && input->cannot_apply[0]))
        return false;
    for (unsigned i = 0; i < input->node_count && input->state->primary.node == input->self->id; i++) {
        const struct policy_node *node = &input->nodes[i];
        if (!node->self && vip_of(input, node) && !policy_is_too_old(node) &&
            policy_vip_progress(input, node) == MHA__VIP_PROGRESS__VIP_PENDING)
            return false;
    }
    return true;
}

bool policy_vip_is_due(const struct policy_input *input)
{
    const struct policy_node *primary = policy_find_node(input, input->state->primary.node);
    const Mha__DbObservation *db = primary ? policy_fresh_db(input, primary) : NULL;

    return db && db->open;
}

const struct policy_node *policy_vip_holder(const struct policy_input *input)
{
    const struct policy_node *holder = NULL;

    for (unsigned i = 0; i < input->node_count; i++) {
        const struct policy_node *node = &input->nodes[i];
        const Mha__VipState *vip = vip_of(input, node);
        if (vip && vip->held && (!holder || node->id == input->state->primary.node))
            holder = node;
    }
    return holder;
}

static bool holds_address(Mha__VipState *const *states, size_t count, const char *address)
{
    for (size_t i = 0; i < count; i++)
        if (states[i]->held && strcmp(states[i]->address, address) == 0)
            return true;
    return false;
}

const struct policy_node *policy_address_holder(const struct policy_input *input, const char *address)
{
    for (unsigned i = 0; i < input->node_count; i++) {
        const Mha__VipState *vip = vip_of(input, &input->nodes[i]);
        if (vip && (holds_address(vip->additional, vip->n_additional, address) ||
                    holds_address(vip->readers, vip->n_readers, address)))
            return &input->nodes[i];
    }
    return NULL;
}

const char *policy_vip_in_service(const struct policy_input *input)
{
    const Mha__VipState *vip = vip_of(input, policy_vip_holder(input));

    if (!vip)
        vip = vip_of(input, policy_find_node(input, input->state->primary.node));
    if (!vip)
        vip = vip_of(input, input->self);
    return vip ? vip->address : "";
}
