#include "common/status/addresses.h"

#include <string.h>

#include "common/base/text.h"
#include "common/status/node_site.h"

/* Either may be NULL. */
static bool are_apart(const Mha__StatusReply *status, const Mha__NodeStatus *one,
                      const Mha__NodeStatus *other)
{
    if (!one || !other)
        return false;
    const struct site here = node_site(status, one), there = node_site(status, other);
    return site_is_apart(&here, &there);
}

/* NULL: the node is unreachable, or has no such address. */
static const Mha__VipState *state_on(const Mha__NodeStatus *node, const struct status_address *address)
{
    const Mha__VipState *vip = node && (node->self || node->reachable) ? node->vip : NULL;
    size_t count = !vip ? 0 : address->reader ? vip->n_readers : vip->n_additional;

    for (size_t i = 0; i < count; i++) {
        const Mha__VipState *state = address->reader ? vip->readers[i] : vip->additional[i];
        if (strcmp(state->address, address->address) == 0)
            return state;
    }
    return NULL;
}

/* Why it would not be in service on that node; "": it would. */
static const char *trouble_on(const Mha__NodeStatus *node, const struct status_address *address)
{
    const Mha__VipState *state = state_on(node, address);

    if (!node->self && !node->reachable)
        return "it is unreachable";
    if (!state)
        return "its agent.conf does not name this address";
    return address->reader && node->reader_obstacle[0] ? node->reader_obstacle : state->trouble;
}

static void blame_node(struct status_address *address, const Mha__NodeStatus *node)
{
    if (trouble_on(node, address)[0])
        text_append(address->why, sizeof address->why, "%s%s: %s", address->why[0] ? "; " : "", node->name,
                    trouble_on(node, address));
}

static void explain_reader(const Mha__StatusReply *status, struct status_address *address)
{
    const Mha__NodeStatus *leader = status_find_name(status, status->leader);

    if (!leader || !status->has_quorum) {
        text_append(address->why, sizeof address->why, "there is no leader to lease it");
        return;
    }
    for (size_t i = 0; i < status->n_nodes; i++)
        if (status->nodes[i]->kind != MHA__MEMBER_KIND__MEMBER_ARBITER &&
            status->nodes[i] != address->holder &&
            (state_on(status->nodes[i], address) || !are_apart(status, address->named_by, status->nodes[i])))
            blame_node(address, status->nodes[i]);
}

static void locate_holder(const Mha__StatusReply *status, struct status_address *address)
{
    const Mha__NodeStatus *primary = status_primary(status);

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__NodeStatus *node = status->nodes[i];
        const Mha__VipState *state = state_on(node, address);

        if (state && state->held && !address->in_service) {
            address->holder = node;
            address->in_service =
                state->link_up && !state->trouble[0] && (address->reader || node == primary);
        }
    }
    address->fallen_back = address->reader && address->in_service && address->holder == primary;
    if (address->reader && (address->fallen_back || !address->holder))
        explain_reader(status, address);
    else if (!address->in_service && (address->reader || primary))
        blame_node(address, address->reader ? address->holder : primary);
}

static unsigned add_addresses(const Mha__StatusReply *status, const Mha__NodeStatus *node, bool readers,
                              struct status_address *out, unsigned count)
{
    const Mha__VipState *vip = node ? node->vip : NULL;

    for (size_t i = 0; vip && i < (readers ? vip->n_readers : vip->n_additional); i++) {
        const char *address = (readers ? vip->readers : vip->additional)[i]->address;
        unsigned at = 0;

        while (at < count && strcmp(out[at].address, address) != 0)
            at++;
        if (at < count || count == STATUS_ADDRESSES_MAX)
            continue;
        out[count] = (struct status_address){.address = address, .reader = readers, .named_by = node};
        locate_holder(status, &out[count++]);
    }
    return count;
}

unsigned status_addresses(const Mha__StatusReply *status, struct status_address out[STATUS_ADDRESSES_MAX])
{
    const Mha__NodeStatus *self = status_find_name(status, status->self), *primary = status_primary(status);
    unsigned count = add_addresses(status, are_apart(status, self, primary) ? primary : self, false, out, 0);

    count = add_addresses(status, self, true, out, count);
    for (size_t i = 0; i < status->n_nodes; i++)
        if (are_apart(status, self, status->nodes[i]))
            count = add_addresses(status, status->nodes[i], true, out, count);
    return count;
}
