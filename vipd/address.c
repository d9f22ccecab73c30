#include "vipd/address.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "common/base/clock.h"
#include "vipd/own.h"

/* A bug in the lease must not keep the other addresses from their deadlines. */
#define STEPS_AT_ONCE 16
#define UNLEASED "it was present without a lease"

enum error_code address_open(struct address *address, unsigned number, struct netlink *netlink,
                             struct hearings *hearings, struct error *err)
{
    *address = (struct address){.settings = &hearings->settings->addresses[number],
                                .number = number,
                                .netlink = netlink,
                                .hearings = hearings,
                                .removal_reason = UNLEASED};
    lease_init(&address->lease);
    return announce_open(&address->announce, address->settings->address, err);
}

static bool is_v6(const struct address *address)
{
    return address->settings->address.family == AF_INET6;
}

static int remove_from_link(struct address *address, int index)
{
    unsigned removed = 0;
    int problem = netlink_remove(address->netlink, index, &address->settings->address, &removed);

    if (is_v6(address) && index == address->index)
        address->removals_untold += removed;
    return problem;
}

static void lose_interface(struct address *address, uint64_t now_us)
{
    address->index = 0;
    address->removals_untold = 0;
    address->facts.failed_errno = 0;
    announce_bind(&address->announce, 0, NULL);
    lease_set_link(&address->lease, now_us, false, false);
}

void address_set_link(struct address *address, uint64_t now_us, const struct netlink_link *link)
{
    bool ours = link->there && strcmp(link->name, address->settings->interface) == 0;
    int problem;

    if (address->stray_index == link->index && !link->there)
        address->stray_index = 0;
    if (address->index && ours != (address->index == link->index))
        lose_interface(address, now_us);
    if (!ours)
        return;
    address->index = link->index;
    address->check_ipv6 = is_v6(address);
    if (link->moved || (link->ethernet && memcmp(link->mac, address->announce.mac, MAC_BYTES) != 0))
        lease_set_link(&address->lease, now_us, true, false); /* announced as when the carrier comes back */
    problem = announce_bind(&address->announce, link->index, link->ethernet ? link->mac : NULL);
    if (problem)
        log_error("%s cannot be announced on %s: %s", address->settings->text, link->name, strerror(problem));
    if ((is_v6(address) || address->settings->prefix_length < 32) && link->up && !address->lease.link_up &&
        address->lease.held)
        lease_set_held(&address->lease, now_us, true); /* refreshed, with the route that it could not have */
    lease_set_link(&address->lease, now_us, true, link->up);
}

/* IPv6 events do not say who caused them. Whatever precedes that of its own removal is out of date. */
static bool is_own_doing(struct address *address, const struct netlink_ip *ip)
{
    if (!is_v6(address) || ip->index != address->index)
        return false;
    if (address->removals_untold) {
        address->removals_untold -= !ip->there;
        return true;
    }
    if (!ip->there || !ip->leased || !address->lease.held)
        return false;
    if (!address->settling)
        return true;
    /* Taken as news it is refreshed, which waits until the kernel has quite finished; then it is
     * announced. */
    address->settling = false;
    address->announce_now = true;
    return false;
}

void address_set_present(struct address *address, uint64_t now_us, const struct netlink_ip *ip)
{
    int index = ip->index;
    bool there = ip->there;

    if (index == address->index && is_v6(address) &&
        !ip->leased) /* its link-local one comes and goes with IPv6 */
        address->check_ipv6 = true;
    if (!ip_address_equal(&ip->address, &address->settings->address) || is_own_doing(address, ip))
        return;
    address->by_hand = there && !ip->leased;
    address->facts.own = address->facts.own && there;
    if (index == address->index) {
        if (!there && address->lease.held && address->lease.deadline_us)
            log_warning("%s was removed from %s by another program", address->settings->text,
                        address->settings->interface);
        lease_set_held(&address->lease, now_us, there);
    } else if (there) {
        address->stray_index = index;
    } else if (address->stray_index == index) {
        address->stray_index = 0;
    }
}

void address_forget(struct address *address, uint64_t now_us)
{
    address->stray_index = 0;
    address->facts.own = false;
    address->removals_untold = 0;
    lease_set_link(&address->lease, now_us, false, false);
}

void address_request(struct address *address, uint64_t now_us, const struct keeper_request *request)
{
    enum lease_verdict verdict = LEASE_IN_CONFLICT;

    if (request->kind == KEEPER_RELEASE)
        verdict = lease_release(&address->lease, request->epoch);
    else if (request->kind != KEEPER_LEASE)
        return;
    else if (!address->facts.own)
        verdict = lease_grant(&address->lease, now_us, request->epoch, request->deadline_us);
    if (verdict == LEASE_ACCEPTED && request->kind == KEEPER_LEASE)
        lease_set_members_heard(&address->lease, now_us, request->members_heard);
    if (verdict == LEASE_ACCEPTED)
        address->removal_reason = request->kind == KEEPER_LEASE ? "its lease has expired" : "it was released";
    address->facts.verdict = verdict;
}

void address_stop(struct address *address)
{
    lease_end(&address->lease);
    address->removal_reason = "vipd is stopping";
}

bool address_is_gone(struct address *address)
{
    uint64_t started_us = clock_now_us();

    if (address->facts.own || (!address->lease.held && address->index == 0))
        return true; /* the virtual one is not there */
    if (address->lease.held || remove_from_link(address, address->index) != 0)
        return false;
    lease_done(&address->lease, LEASE_REMOVE, started_us, clock_now_us(), true);
    return true;
}

static void note_outcome(struct address *address, enum lease_action action, int problem)
{
    struct keeper_facts *facts = &address->facts;

    if (problem || facts->failed_action == action || action == LEASE_ADD || action == LEASE_REMOVE) {
        facts->failed_errno = problem;
        facts->failed_action = problem ? action : LEASE_WAIT;
    }
    if (!problem && action == LEASE_REMOVE) {
        log_notice("%s was removed from %s: %s", address->settings->text, address->settings->interface,
                   address->removal_reason);
        address->removal_reason = UNLEASED;
    }
}

static int carry_out_step(struct address *address, const struct lease_step *step)
{
    switch (step->action) {
    case LEASE_PROBE:
        return announce_probe(&address->announce);
    case LEASE_ADD:
        hearing_accept(address->hearings, address->number);
        address->settling = is_v6(address);
        /* fall through */
    case LEASE_REFRESH:
        return netlink_put(address->netlink, address->index, &address->settings->address,
                           address->settings->prefix_length, step->lifetime_s, address->number);
    case LEASE_REMOVE:
        return remove_from_link(address, address->index);
    case LEASE_ANNOUNCE:
        /* A client that came too early would be dropped, and wait for a second. */
        address->settling = address->settling && address->lease.announced == 0;
        address->announce_now = false;
        return address->settling ? 0 : announce_send(&address->announce);
    case LEASE_WAIT:
        break;
    }
    return 0;
}

static void remove_stray(struct address *address)
{
    int problem = remove_from_link(address, address->stray_index);

    if (problem)
        log_error("%s is also on another interface (number %d) and cannot be removed there: %s",
                  address->settings->text, address->stray_index, strerror(problem));
    else
        log_notice("%s was removed from another interface (number %d), where it should not be",
                   address->settings->text, address->stray_index);
    address->stray_index = 0;
}

/* It has appeared without a lease, and is about to be removed: not if the host would be off the network then,
 * as when its own address comes up after the start. That it is the host's own stays true while it is there:
 * the kernel tells it again with each renewal by DHCP, and by then there may be another one beside it. */
static void check_ownership(struct address *address)
{
    bool may_be_own = address->by_hand && (!address->lease.deadline_us || address->stray_index);

    address->by_hand = false;
    if (!may_be_own ||
        (!address->facts.own && !own_find(address->netlink, &address->settings->address, false)))
        return;
    address->facts.own = true;
    address->stray_index = 0;
    lease_set_held(&address->lease, clock_now_us(), false);
}

/* The answer to a probe may have waited for this program's turn: whatever came by `now_us` counts. */
static struct lease_step next_step(struct address *address, uint64_t now_us)
{
    check_ownership(address);
    if (announce_hear(&address->announce, address->facts.other_mac))
        lease_see_other(&address->lease, now_us);
    if (address->facts.own)
        return (struct lease_step){.action = LEASE_WAIT, .wake_us = LEASE_NEVER};
    return lease_next(&address->lease, now_us);
}

bool address_is_leaving(struct address *address)
{
    return address->lease.held && next_step(address, clock_now_us()).action == LEASE_REMOVE;
}

uint64_t address_run(struct address *address, bool may_leave)
{
    const struct vip_lease *lease = &address->lease;
    struct lease_step step = {0}; /* wake_us is 0, at once, unless it ends with a wait */
    bool added = false;

    if (address->check_ipv6 && address->index && !lease->held)
        note_outcome(address, LEASE_ADD, netlink_check_ipv6(address->netlink, address->index));
    address->check_ipv6 = false;
    for (int i = 0; i < STEPS_AT_ONCE; i++) {
        uint64_t started_us = clock_now_us();
        int problem;

        step = next_step(address, started_us);
        if (address->stray_index && !address->facts.own)
            remove_stray(address);
        if (step.action == LEASE_WAIT || (step.action == LEASE_REMOVE && !may_leave))
            break;
        problem = carry_out_step(address, &step);
        lease_done(&address->lease, step.action, started_us, clock_now_us(), problem == 0);
        added = added || (step.action == LEASE_ADD && problem == 0);
        /* No ARP here (loopback, a tunnel): nobody to ask or to tell. Or the interface is just gone, as
         * netlink is about to tell. */
        if (problem != ENODEV)
            note_outcome(address, step.action, problem);
    }
    if (address->announce_now && lease->held && lease->deadline_us)
        announce_send(&address->announce);
    address->announce_now = false;
    if (added) /* last, so that the announcement does not wait for the log */
        log_notice("%s is on %s, epoch %" PRIu64, address->settings->text, address->settings->interface,
                   lease->epoch);
    address->facts.epoch = lease->epoch;
    address->facts.deadline_us = lease->deadline_us;
    /* Clients may connect as soon as it is reported. Under a live lease nothing else depends on that. */
    address->facts.held = lease->held && !(address->settling && lease->deadline_us && lease->link_up);
    address->facts.there = lease->there;
    address->facts.link_up = lease->link_up;
    address->facts.conflict = lease->conflict;
    return step.wake_us;
}
