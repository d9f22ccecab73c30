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

/* Also of a node that is unreachable now; "": it has not been heard. */
static const char *last_address(const struct policy_node *node)
{
    return node && node->report && node->report->vip ? node->report->vip->address : "";
}

/* One that has not been heard is taken to have what its neighbours have. */
static bool is_known_to_share(const struct policy_input *input, const struct site *site)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (site_is_shared(site, policy_site(input, &input->nodes[i])) &&
            strcmp(last_address(&input->nodes[i]), last_address(input->self)) == 0)
            return true;
    return false;
}

/* The state holds one change, so a new one must not make a node of another site forget the last. */
static bool choose_nodes(const struct policy_input *input, const char *site, struct cluster_vip *out,
                         char *error, size_t size)
{
    const struct policy_node *left_out = NULL;

    for (const struct policy_node *node = input->nodes; node < input->nodes + input->node_count; node++) {
        const struct site *its = policy_site(input, node);

        if (node->arbiter || !node->id)
            continue;
        if (!site[0] && site_is_apart(its, policy_site(input, input->self)) && !is_known_to_share(input, its))
            return text_refuse(
                error, size,
                "the sites %s and %s are not known to have the same virtual IP; say whose is to "
                "change, as in: mhactl vip set %s --site %s",
                policy_site(input, input->self)->name, its->name, out->address, its->name);
        if (site[0] && strcmp(site, its->name) != 0)
            left_out = cluster_vip_awaits(&input->state->vip, node->id) ? node : left_out;
        else if (out->count < CLUSTER_VIP_NODES_MAX)
            out->awaited[out->count++] = node->id;
    }
    if (site[0] && !out->count)
        return text_refuse(error, size, "no database host is in a site \"%.64s\"; see mhactl status", site);
    return !left_out ||
           text_refuse(error, size,
                       "%s has yet to change to %s; bring it back or remove it first, see mhactl status",
                       left_out->name, input->state->vip.address);
}

bool policy_request_vip(const struct policy_input *input, const char *address, const char *site,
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
    return choose_nodes(input, site, &command->vip, error, size);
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
