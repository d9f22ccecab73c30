/* The virtual IP: every node's vipd, and who holds the address. */
#include <stdio.h>

#include "agent/api/compare/compare_parts.h"
#include "agent/cluster/verdict.h"
#include "agent/vip/vip.h"

/* One that hangs runs, for all that systemd knows. */
const char *compare_vipd_remedy(const char *why)
{
    return strstr(why, VIP_SILENT) ? "systemctl restart mha4rdb-vipd" : "systemctl enable --now mha4rdb-vipd";
}

/* vipd takes the only address of an interface for the host's own, and leaves it there (vipd/own.h). */
static bool has_vip_on_other_interface(const Mha__CheckFacts *facts)
{
    return facts->vip_found_on[0] && facts->vip_state && facts->vip_state->interface[0] &&
           strcmp(facts->vip_found_on, facts->vip_state->interface) != 0;
}

/* Not as its own address, of which vipd's trouble tells: the host would be off the network without it. */
static bool has_vip(const struct compare_node *node)
{
    const Mha__CheckFacts *facts = node && !node->arbiter ? facts_of(node) : NULL;
    const Mha__VipState *vip = facts ? facts->vip_state : NULL;

    if (vip && (vip->held || has_vip_on_other_interface(facts)))
        return true;
    return facts && facts->vip_found_on[0] && !(vip && vip->trouble[0]);
}

/* The one that it is to take. */
static const char *address_of(const struct compare_input *input, const struct compare_node *node)
{
    const struct compare_node *primary = node_named(input, input->primary);
    const Mha__VipState *own = facts_of(node)->vip_state;

    return own && own->address[0] && primary && !must_share_vips(input, node, primary) ? own->address
                                                                                       : input->vip;
}

static void check_vipd(const struct compare_input *input, const struct compare_node *node,
                       const Mha__CheckFacts *facts, struct findings *out)
{
    const Mha__VipState *vip = facts->vip_state;
    char remedy[REMEDY_BYTES];

    if (!vip) {
        finding_add(
            out, FOUND(FINDING_VIPD_MISSING, .node = node->name), compare_vipd_remedy(facts->vipd_trouble),
            "mha4rdb-vipd is not connected, so this node cannot become the primary: %s", facts->vipd_trouble);
        return;
    }
    if (vip->helper_lost)
        finding_add(out, FOUND(FINDING_VIP_TROUBLE, .node = node->name, .subject = "vipd"),
                    "systemctl restart mha4rdb-vipd", VERDICT_HELPER_LOST);
    if (vip->progress == MHA__VIP_PROGRESS__VIP_FAILED) {
        finding_add(out, FOUND(FINDING_VIP_TROUBLE, .node = node->name, .fatal = true),
                    COMPARE_VIP_CHANGE_REMEDY, "%s", vip->trouble);
        return;
    }
    if (input->primary_open && strcmp(node->name, input->primary) != 0 && has_vip_on_other_interface(facts))
        return; /* compare_holders has the better remedy */
    if (vip->trouble[0]) {
        snprintf(remedy, sizeof remedy, "ip address show; ip link set %s up   (and look at vipd.conf)",
                 vip->interface[0] ? vip->interface : "INTERFACE");
        finding_add(out,
                    FOUND(vip->conflict ? FINDING_VIP_CONFLICT : FINDING_VIP_TROUBLE, .node = node->name,
                          .fatal = true),
                    vip->conflict ? "remove the virtual IP from the host that responds to it" : remedy,
                    "%s: %s", address_of(input, node), vip->trouble);
    }
}

static uint32_t prefix_of(const struct compare_node *node)
{
    return node && facts_of(node) && facts_of(node)->vip_state ? facts_of(node)->vip_state->prefix_length : 0;
}

/* Against the primary's, whose vipd had better not be restarted. */
static void compare_prefix(const struct compare_input *input, const struct compare_node *node,
                           struct findings *out)
{
    const struct compare_node *first = node_named(input, input->primary);
    char remedy[REMEDY_BYTES];

    for (unsigned i = 0; !prefix_of(first) || !must_share_vips(input, first, node); i++)
        first = &input->nodes[i];
    if (prefix_of(node) == prefix_of(first))
        return;
    snprintf(remedy, sizeof remedy,
             "in vipd.conf: address = \"%s/%u\"   (and systemctl restart mha4rdb-vipd)",
             address_of(input, first), prefix_of(first));
    finding_add(out, FOUND(FINDING_VIP_PREFIX, .node = node->name), remedy,
                "its prefix length is %u, and %u on %s", prefix_of(node), prefix_of(first), first->name);
}

/* `holder`: the other one that has it, and is to keep it; NULL: the primary lacks it. Nodes answer at
 * different moments, so during a switchover this can be the new primary: hence the second check. */
static void report_wrong_holder(const struct compare_input *input, const struct compare_node *node,
                                const struct compare_node *holder, struct findings *out)
{
    const Mha__CheckFacts *facts = facts_of(node);
    char remedy[REMEDY_BYTES] = "systemctl restart mha4rdb-vipd   (if the next check reports it again; first "
                                "stop whatever adds it, such as keepalived)";

    if (has_vip_on_other_interface(facts))
        snprintf(remedy, sizeof remedy,
                 "ip address del %s/%u dev %s   (first stop whatever adds it, such as keepalived; if it is "
                 "this host's own address, give the cluster a free one instead)",
                 address_of(input, node), facts->vip_found_prefix_length, facts->vip_found_on);
    if (holder && strcmp(address_of(input, node), address_of(input, holder)) == 0)
        finding_add(out, FOUND(FINDING_VIP_TWICE, .node = node->name), remedy, "%s is on this host and on %s",
                    address_of(input, node), holder->name);
    else
        finding_add(out, FOUND(FINDING_VIP_ASTRAY, .node = node->name), remedy,
                    "%s is here, and the primary is %s", address_of(input, node), input->primary);
}

static void compare_holders(const struct compare_input *input, struct findings *out)
{
    const struct compare_node *primary = node_named(input, input->primary);
    const struct compare_node *holder = has_vip(primary) ? primary : NULL;
    bool astray = input->primary_open && !holder, all_known = true, reached = false;
    char remedy[REMEDY_BYTES];

    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        const Mha__CheckFacts *facts = facts_of(node);
        if (node->arbiter)
            continue;
        all_known = all_known && facts;
        reached = reached || (facts && facts->vip_reached);
        if (node == primary || !has_vip(node))
            continue;
        if (astray || holder)
            report_wrong_holder(input, node, astray ? NULL : holder, out);
        if (!holder)
            holder = node;
    }
    if (!input->primary_open)
        return;
    if (!holder && all_known && reached) {
        snprintf(
            remedy, sizeof remedy,
            "ip neighbour show to %s   (it shows that host's hardware address: remove %s from that host)",
            input->vip, input->vip);
        finding_add(out, FOUND(FINDING_VIP_FOREIGN), remedy,
                    "no node holds %s, but another host responds on its port %u", input->vip, input->port);
    }
    if (!holder && all_known && !reached)
        finding_add(out, FOUND(FINDING_VIP_NOWHERE, .node = input->primary, .fatal = true),
                    "mhactl status   (it shows why)",
                    "%s is on no node, although the primary accepts writes: clients cannot reach it",
                    input->vip);
}

void compare_vip(const struct compare_input *input, struct findings *out)
{
    if (!input->vip[0])
        return;
    for (unsigned i = 0; i < input->count; i++) {
        const struct compare_node *node = &input->nodes[i];
        const Mha__CheckFacts *facts = facts_of(node);
        if (!facts || node->arbiter)
            continue;
        check_vipd(input, node, facts, out);
        if (input->primary_open && facts->vip_unreachable[0]) /* of an older agent */
            finding_add(out, FOUND(FINDING_VIP_UNREACHABLE, .node = node->name),
                        is_postgresql(facts)
                            ? "check the server's listen_addresses, the firewalls and `ip neighbour show`"
                            : "check the server's bind_address, the firewalls and `ip neighbour show`",
                        "port %u at %s cannot be reached from here: %s", input->port, input->vip,
                        facts->vip_unreachable);
    }
    for (unsigned i = 0; i < input->count; i++)
        if (prefix_of(&input->nodes[i]))
            compare_prefix(input, &input->nodes[i], out);
    compare_holders(input, out);
}
