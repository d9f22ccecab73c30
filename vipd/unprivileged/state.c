#include "vipd/unprivileged/state.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define OWN_TROUBLE \
    "it is this host's own address and is left alone; set an unused one in vipd.conf and agent.conf"
#define MAC_FORMAT "%02x:%02x:%02x:%02x:%02x:%02x"
#define MAC_VALUES(mac) (mac)[0], (mac)[1], (mac)[2], (mac)[3], (mac)[4], (mac)[5]

static const char *const actions[] = {
    [LEASE_WAIT] = "left alone on",   [LEASE_PROBE] = "probed on",     [LEASE_ADD] = "added to",
    [LEASE_REFRESH] = "refreshed on", [LEASE_REMOVE] = "removed from", [LEASE_ANNOUNCE] = "announced on"};

static const char *explain_failure(const struct vipd_address_settings *address,
                                   const struct keeper_facts *facts)
{
    int problem = facts->failed_errno;

    if (address->address.family != AF_INET6 ||
        (facts->failed_action != LEASE_ADD && facts->failed_action != LEASE_REFRESH))
        return strerror(problem);
    if (problem == EACCES)
        return "IPv6 is switched off there; set the sysctl disable_ipv6 to 0 for the interface and for all";
    if (problem == EOPNOTSUPP || problem == EAFNOSUPPORT)
        return "this host has no IPv6; boot it without ipv6.disable=1";
    if (problem == EINVAL || problem == ENOBUFS)
        return "the interface has no IPv6; that needs an MTU of at least 1280, and a kernel booted without "
               "ipv6.disable=1";
    return strerror(problem);
}

/* A failure that says something about the address itself, and not only about the wire. */
static bool is_about_kernel(enum lease_action action)
{
    return action == LEASE_ADD || action == LEASE_REFRESH || action == LEASE_REMOVE;
}

void state_describe(const struct vipd_address_settings *address, const struct keeper_facts *facts,
                    struct address_state *out)
{
    const char *interface = address->interface;

    memset(out, 0, sizeof *out);
    out->held = facts->held;
    out->link_up = facts->link_up;
    out->conflict = facts->conflict;
    out->helper_lost = facts->helper_lost;
    out->epoch = facts->epoch;
    out->deadline_us = facts->deadline_us;
    memcpy(out->interface, interface, sizeof out->interface);
    out->prefix_length = address->prefix_length;
    if (facts->own)
        snprintf(out->trouble, sizeof out->trouble, OWN_TROUBLE);
    else if (facts->conflict)
        snprintf(out->trouble, sizeof out->trouble, "another host, " MAC_FORMAT ", answers for the VIP on %s",
                 MAC_VALUES(facts->other_mac), interface);
    else if (facts->failed_errno && (facts->link_up || is_about_kernel(facts->failed_action)))
        snprintf(out->trouble, sizeof out->trouble, "the VIP cannot be %s %s: %s",
                 actions[facts->failed_action], interface, explain_failure(address, facts));
    else if (!facts->there)
        snprintf(out->trouble, sizeof out->trouble, "there is no interface %s", interface);
    else if (!facts->link_up)
        snprintf(out->trouble, sizeof out->trouble, "interface %s is down or has no carrier", interface);
}

void state_add_refusal(const struct keeper_request *request, const struct keeper_facts *facts,
                       uint64_t now_us, struct address_state *state)
{
    if (request->kind == KEEPER_NOTHING)
        return;
    /* Of a conflict the state tells who is in the way. */
    if (facts->verdict == LEASE_EPOCH_TOO_LOW)
        snprintf(state->trouble, sizeof state->trouble,
                 "refused: epoch %" PRIu64 " is lower than epoch %" PRIu64 ", which was already seen",
                 request->epoch, facts->epoch);
    else if (facts->verdict == LEASE_DEADLINE_PASSED)
        snprintf(state->trouble, sizeof state->trouble, "refused: the deadline was %" PRIu64 " us ago",
                 now_us - request->deadline_us);
    else if (facts->verdict == LEASE_DEADLINE_TOO_FAR)
        snprintf(state->trouble, sizeof state->trouble, "refused: the deadline is more than %u s ahead",
                 (unsigned)(LEASE_LENGTH_MAX_US / 1000000));
}

void state_log_changes(const struct vipd_address_settings *address, const struct keeper_facts *before,
                       const struct keeper_facts *now)
{
    if (before->there && !now->there)
        log_warning("%s: interface %s is gone", address->text, address->interface);
    else if (before->link_up != now->link_up)
        log_info("%s: %s is %s", address->text, address->interface,
                 now->link_up ? "up" : "down or has no carrier");
    if (now->own && !before->own)
        log_error("%s: " OWN_TROUBLE, address->text);
    if (now->conflict && !before->conflict)
        log_error("another host, " MAC_FORMAT ", answers for %s on %s; find it and remove the address there",
                  MAC_VALUES(now->other_mac), address->text, address->interface);
    if (now->failed_errno &&
        (now->failed_errno != before->failed_errno || now->failed_action != before->failed_action))
        log_error("%s cannot be %s %s: %s", address->text, actions[now->failed_action], address->interface,
                  explain_failure(address, now));
}
