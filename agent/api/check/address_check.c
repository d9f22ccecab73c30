#include "agent/api/check/address_check.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "agent/cluster/vip.h"
#include "agent/vip/bgp.h"

static void on_reached(void *context, const char *why)
{
    struct address_attempt *attempt = context;

    reach_free(attempt->reach);
    attempt->reach = NULL;
    snprintf(attempt->failed, sizeof attempt->failed, "%s", why ? why : "");
    agent_wake(attempt->agent);
}

void address_check_start(struct address_check *check, struct agent *agent, uint64_t timeout_us)
{
    for (unsigned i = 1; i < agent->address_count; i++) {
        const char *address = agent->addresses[i].text;
        const struct policy_node *holder = policy_address_holder(&agent->step.input, address);
        struct address_attempt *attempt = &check->attempts[i];

        if (!holder)
            continue;
        attempt->agent = agent;
        attempt->port = holder->report->database_port;
        attempt->reach = reach_start(agent->base, address, attempt->port, timeout_us, on_reached, attempt);
        if (!attempt->reach)
            snprintf(attempt->failed, sizeof attempt->failed, "it could not be tried");
    }
}

bool address_check_is_done(const struct address_check *check)
{
    for (unsigned i = 0; i < VIP_ADDRESSES_MAX; i++)
        if (check->attempts[i].reach)
            return false;
    return true;
}

static void report_trouble(const Mha__VipState *state, bool reader, struct findings *out)
{
    char remedy[REMEDY_BYTES] = "add the address to vipd.conf, then: systemctl restart mha4rdb-vipd";

    if (state->conflict)
        snprintf(remedy, sizeof remedy, "remove %s from the host that responds to it", state->address);
    else if (state->interface[0])
        snprintf(remedy, sizeof remedy, "ip address show; ip link set %s up   (and look at vipd.conf)",
                 state->interface);
    finding_add(out, FOUND(state->conflict ? FINDING_VIP_CONFLICT : FINDING_VIP_TROUBLE, .fatal = !reader),
                remedy, "%s: %s", state->address, state->trouble);
}

/* Only the primary says so. */
static bool is_nowhere(const struct policy_input *input, const char *address)
{
    return input->state->primary.node == input->self->id && policy_vip_is_due(input) &&
           !policy_address_holder(input, address);
}

void address_check_report(const struct address_check *check, const struct agent *agent, bool switchover,
                          struct findings *out)
{
    unsigned of_primary = 1 + agent->settings->vips.additional.count;

    /* Without a vipd, the finding about the first address says it all. */
    if (!agent->step.facts.vip_connected)
        return;
    for (unsigned i = 1; i < (switchover ? of_primary : agent->address_count); i++) {
        const Mha__VipState *state = &agent->addresses[i].state;
        const struct address_attempt *attempt = &check->attempts[i];

        if (state->trouble[0])
            report_trouble(state, i >= of_primary, out);
        else if (attempt->failed[0])
            finding_add(
                out, FOUND(FINDING_VIP_UNREACHABLE),
                "check the addresses that the server listens on, the firewalls and `ip neighbour show`",
                "port %u at %s cannot be reached from here: %s", attempt->port, state->address,
                attempt->failed);
        else if (!switchover && is_nowhere(&agent->step.input, state->address))
            finding_add(out, FOUND(FINDING_VIP_NOWHERE, .fatal = i < of_primary),
                        "mhactl status   (it shows why)",
                        "%s is on no node, although the primary accepts writes: clients cannot reach it",
                        state->address);
    }
}

void address_check_bgp(const struct agent *agent, struct findings *out)
{
    int problem = agent->settings->vips.bgp ? bgp_find_session() : 0;

    if (problem == ENOENT)
        finding_add(out, FOUND(FINDING_VIP_TROUBLE, .subject = "BGP", .fatal = true),
                    "birdc show protocols   (and systemctl status bird; if the addresses are not "
                    "announced by BGP, remove bgp from agent.conf)",
                    "this host has no session with a router, so clients cannot reach a virtual IP here");
    else if (problem)
        finding_add(out, FOUND(FINDING_VIP_TROUBLE, .subject = "BGP", .fatal = true),
                    "modprobe tcp_diag   (or remove bgp from agent.conf)",
                    "the kernel does not say whether this host has a session: %s", strerror(problem));
}

void address_check_end(struct address_check *check)
{
    for (unsigned i = 0; i < VIP_ADDRESSES_MAX; i++)
        reach_free(check->attempts[i].reach);
}
