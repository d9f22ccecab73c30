#include "vipd/address.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "vipd/own.h"

/* A bug in the lease must not keep the other addresses from their deadlines. */
#define STEPS_AT_ONCE 16

#define OWN_TROUBLE \
    "it is this host's own address and is left alone; set an unused one in vipd.conf and agent.conf"

enum error_code address_open(struct address *address, const struct vipd_settings *all, unsigned number,
                             struct netlink *netlink, struct connections *connections,
                             struct clients *clients, struct error *err)
{
    const struct vipd_address_settings *settings = &all->addresses[number];

    memset(address, 0, sizeof *address);
    address->settings = settings;
    address->number = number;
    address->connections = connections;
    address->clients = clients;
    address->removal_reason = "it was present without a lease";
    lease_init(&address->lease);
    address->netlink = netlink;
    return announce_open(&address->announce, settings->address, err);
}

void address_close(struct address *address)
{
    announce_close(&address->announce);
}

static bool is_v6(const struct address *address)
{
    return address->settings->address.family == AF_INET6;
}

static int remove_from(struct address *address, int index)
{
    unsigned removed = 0;
    int problem = netlink_remove(address->netlink, index, &address->settings->address, &removed);

    if (is_v6(address) && index == address->index)
        address->removals_untold += removed;
    return problem;
}

/* ip-sysctl: without promote_secondaries the removal of a subnet's first address takes all others of that
 * subnet along. */
static void warn_about_secondaries(const struct address *address)
{
    const char *names[] = {"all", address->settings->interface};
    bool promoted = false;

    if (is_v6(address) || address->settings->prefix_length == 32)
        return;
    for (unsigned i = 0; i < 2; i++) {
        char path[64 + IFNAMSIZ], value = '1';
        int fd;

        snprintf(path, sizeof path, "/proc/sys/net/ipv4/conf/%s/promote_secondaries", names[i]);
        fd = open(path, O_RDONLY | O_CLOEXEC);
        if (fd >= 0) {
            if (read(fd, &value, 1) != 1)
                value = '1';
            close(fd);
        }
        promoted = promoted || value == '1';
    }
    if (!promoted)
        log_warning("net.ipv4.conf.%s.promote_secondaries is 0: if %s/%u becomes the first address of its "
                    "subnet there, removing it removes the others too; set it to 1, or give the address the "
                    "prefix length 32",
                    address->settings->interface, address->settings->text, address->settings->prefix_length);
}

static void lose_interface(struct address *address, uint64_t now_us)
{
    address->index = 0;
    address->removals_untold = 0;
    address->failed_errno = 0;
    announce_bind(&address->announce, 0, NULL);
    lease_set_link(&address->lease, now_us, false, false);
}

void address_set_link(struct address *address, uint64_t now_us, const struct netlink_link *link)
{
    bool named = strcmp(link->name, address->settings->interface) == 0;
    bool was_up = address->lease.link_up;
    int problem;

    if (address->stray_index == link->index && !link->there)
        address->stray_index = 0;
    if (!link->there || !named) {
        if (address->index == link->index && address->index != 0) {
            log_warning("%s: interface %s is gone", address->settings->text, address->settings->interface);
            lose_interface(address, now_us);
        }
        return;
    }
    if (address->index != link->index) {
        if (address->index)
            lose_interface(address, now_us);
        address->index = link->index;
        warn_about_secondaries(address);
    }
    if (link->moved || (link->ethernet && memcmp(link->mac, address->announce.mac, MAC_BYTES) != 0))
        lease_set_link(&address->lease, now_us, true, false); /* announced as when the carrier comes back */
    problem = announce_bind(&address->announce, link->index, link->ethernet ? link->mac : NULL);
    if (problem)
        log_error("%s cannot be announced on %s: %s", address->settings->text, link->name, strerror(problem));
    if (link->up != was_up)
        log_info("%s: %s is %s", address->settings->text, link->name,
                 link->up ? "up" : "down or has no carrier");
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
    /* Taken as news it is refreshed, which waits until the kernel has quite finished; then it is announced. */
    address->settling = false;
    address->announce_now = true;
    return false;
}

void address_set_present(struct address *address, uint64_t now_us, const struct netlink_ip *ip)
{
    int index = ip->index;
    bool there = ip->there;

    if (!ip_address_equal(&ip->address, &address->settings->address) || is_own_doing(address, ip))
        return;
    address->by_hand = there && !ip->leased;
    address->own = address->own && there;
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
    address->own = false;
    address->removals_untold = 0;
    lease_set_link(&address->lease, now_us, false, false);
}

static void hear_others(struct address *address, uint64_t now_us)
{
    bool known = address->lease.conflict;

    if (!announce_hear(&address->announce, address->other_mac))
        return;
    lease_see_other(&address->lease, now_us);
    if (address->lease.conflict && !known) {
        const uint8_t *mac = address->other_mac;
        log_error("another host, %02x:%02x:%02x:%02x:%02x:%02x, answers for %s on %s; find it and remove the "
                  "address there",
                  mac[0], mac[1], mac[2], mac[3], mac[4], mac[5], address->settings->text,
                  address->settings->interface);
    }
}

static void refuse(const struct address *address, enum lease_verdict verdict, uint64_t now_us, uint64_t epoch,
                   uint64_t deadline_us, char trouble[ADDRESS_TROUBLE_BYTES])
{
    switch (verdict) {
    case LEASE_ACCEPTED:
        trouble[0] = '\0';
        return;
    case LEASE_EPOCH_TOO_LOW:
        snprintf(trouble, ADDRESS_TROUBLE_BYTES,
                 "refused: epoch %" PRIu64 " is lower than epoch %" PRIu64 ", which was already seen", epoch,
                 address->lease.epoch);
        break;
    case LEASE_DEADLINE_PASSED:
        snprintf(trouble, ADDRESS_TROUBLE_BYTES, "refused: the deadline was %" PRIu64 " us ago",
                 now_us - deadline_us);
        break;
    case LEASE_DEADLINE_TOO_FAR:
        snprintf(trouble, ADDRESS_TROUBLE_BYTES, "refused: the deadline is more than %u s ahead",
                 (unsigned)(LEASE_LENGTH_MAX_US / 1000000));
        break;
    case LEASE_IN_CONFLICT:
        /* The state tells who is in the way. */
        trouble[0] = '\0';
        break;
    }
    log_debug("%s: %s", address->settings->text, trouble);
}

void address_lease(struct address *address, uint64_t now_us, uint64_t epoch, uint64_t deadline_us,
                   char trouble[ADDRESS_TROUBLE_BYTES])
{
    enum lease_verdict verdict;

    if (address->own) {
        snprintf(trouble, ADDRESS_TROUBLE_BYTES, OWN_TROUBLE);
        return;
    }
    verdict = lease_grant(&address->lease, now_us, epoch, deadline_us);

    if (verdict == LEASE_ACCEPTED)
        address->removal_reason = "its lease has expired";
    refuse(address, verdict, now_us, epoch, deadline_us, trouble);
}

void address_release(struct address *address, uint64_t epoch, char trouble[ADDRESS_TROUBLE_BYTES])
{
    enum lease_verdict verdict = lease_release(&address->lease, epoch);

    if (verdict == LEASE_ACCEPTED)
        address->removal_reason = "it was released";
    refuse(address, verdict, 0, epoch, 0, trouble);
}

void address_stop(struct address *address)
{
    lease_end(&address->lease);
    address->removal_reason = "vipd is stopping";
}

bool address_is_gone(struct address *address)
{
    if (address->own)
        return true; /* the virtual one is not there */
    return !address->lease.held && (address->index == 0 || remove_from(address, address->index) == 0);
}

static const char *name_action(enum lease_action action)
{
    switch (action) {
    case LEASE_ADD:
        return "added to";
    case LEASE_REFRESH:
        return "refreshed on";
    case LEASE_REMOVE:
        return "removed from";
    case LEASE_PROBE:
        return "probed on";
    case LEASE_ANNOUNCE:
        return "announced on";
    case LEASE_WAIT:
        break;
    }
    return "left alone on";
}

static const char *explain(const struct address *address, enum lease_action action, int problem)
{
    if (!is_v6(address) || (action != LEASE_ADD && action != LEASE_REFRESH))
        return strerror(problem);
    if (problem == EACCES)
        return "IPv6 is switched off there; set the sysctl disable_ipv6 to 0 for the interface and for all";
    if (problem == EOPNOTSUPP || problem == EAFNOSUPPORT)
        return "this host has no IPv6; boot it without ipv6.disable=1";
    if (problem == EINVAL || problem == ENOBUFS)
        return "the interface has no IPv6; its MTU must be at least 1280";
    return strerror(problem);
}

/* Logs the first failure of a row and the end of the row. */
static void note_outcome(struct address *address, enum lease_action action, int problem)
{
    const struct vipd_address_settings *settings = address->settings;

    if (problem) {
        if (address->failed_errno != problem || address->failed_action != action)
            log_error("%s cannot be %s %s: %s", settings->text, name_action(action), settings->interface,
                      explain(address, action, problem));
        address->failed_errno = problem;
        address->failed_action = action;
        return;
    }
    if (address->failed_action == action || action == LEASE_ADD)
        address->failed_errno = 0;
    if (action == LEASE_REMOVE) {
        log_notice("%s was removed from %s: %s", settings->text, settings->interface,
                   address->removal_reason);
        address->removal_reason = "it was present without a lease";
        address->failed_errno = 0;
    }
}

static int carry_out(struct address *address, const struct lease_step *step)
{
    switch (step->action) {
    case LEASE_PROBE:
        return announce_probe(&address->announce);
    case LEASE_ADD:
        clients_accept(address->clients, address->number);
        address->settling = is_v6(address);
        return netlink_put(address->netlink, address->index, &address->settings->address,
                           address->settings->prefix_length, step->lifetime_s);
    case LEASE_REFRESH:
        return netlink_put(address->netlink, address->index, &address->settings->address,
                           address->settings->prefix_length, step->lifetime_s);
    case LEASE_REMOVE:
        return remove_from(address, address->index);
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
    int problem = remove_from(address, address->stray_index);

    if (problem)
        log_error("%s is also on another interface (number %d) and cannot be removed there: %s",
                  address->settings->text, address->stray_index, strerror(problem));
    else
        log_notice("%s was removed from another interface (number %d), where it should not be",
                   address->settings->text, address->stray_index);
    address->stray_index = 0;
}

uint64_t address_first_removal_us(const struct address *addresses, unsigned count)
{
    uint64_t first_us = LEASE_NEVER;

    for (unsigned i = 0; i < count; i++)
        if (addresses[i].lease.held && addresses[i].lease.remove_by_us < first_us)
            first_us = addresses[i].lease.remove_by_us;
    return first_us;
}

static void end_connections(const struct address *address, uint64_t now_us, uint64_t remove_by_us)
{
    uint64_t until_us = now_us + LEASE_CONNECTIONS_US;

    connections_end(address->connections, &address->settings->address,
                    until_us < remove_by_us ? until_us : remove_by_us);
}

/* It has appeared without a lease, and is about to be removed: not if the host would be off the network then,
 * as when its own address comes up after the start. That it is the host's own stays true while it is there:
 * the kernel tells it again with each renewal by DHCP, and by then there may be another one beside it. */
static void check_ownership(struct address *address)
{
    address->by_hand = false;
    if (address->lease.deadline_us && !address->stray_index)
        return;
    if (!address->own) {
        address->own = own_find(address->netlink, &address->settings->address, false) != NULL;
        if (!address->own)
            return;
        log_error("%s: " OWN_TROUBLE, address->settings->text);
    }
    address->stray_index = 0;
    lease_set_held(&address->lease, clock_now_us(), false);
}

uint64_t address_run(struct address *address, uint64_t remove_by_us)
{
    struct lease_step step = {.action = LEASE_WAIT};
    uint64_t wake_us = 0; /* at once, if the loop below ends by its bound */
    bool added = false;

    if (address->by_hand)
        check_ownership(address);
    if (address->own)
        return LEASE_NEVER;
    if (address->stray_index)
        remove_stray(address);
    for (int i = 0; i < STEPS_AT_ONCE; i++) {
        uint64_t started_us = clock_now_us();
        int problem;

        /* The answer to a probe may have waited for this program's turn: whatever came by `started_us`
         * counts. */
        hear_others(address, started_us);
        step = lease_next(&address->lease, started_us);
        if (step.action == LEASE_WAIT) {
            wake_us = step.wake_us;
            break;
        }
        if (step.action == LEASE_REMOVE) {
            if (remove_by_us) /* else it was left by an earlier run, and is back in a moment */
                clients_refuse(address->clients, address->number, address->index);
            end_connections(address, started_us, remove_by_us);
            started_us = clock_now_us(); /* the removal alone is measured */
        }
        problem = carry_out(address, &step);
        lease_done(&address->lease, step.action, started_us, clock_now_us(), problem == 0);
        if (step.action == LEASE_REMOVE && problem == 0)
            clients_left(address->clients, address->number);
        added = added || (step.action == LEASE_ADD && problem == 0);
        /* No ARP here (loopback, a tunnel): nobody to ask or to tell. Or the interface is just gone, as
         * netlink is about to tell. */
        if (problem != ENODEV)
            note_outcome(address, step.action, problem);
    }
    if (address->announce_now && address->lease.held && address->lease.deadline_us)
        announce_send(&address->announce);
    address->announce_now = false;
    /* Last, so that the announcement does not wait for the log. */
    if (added)
        log_notice("%s is on %s, epoch %" PRIu64, address->settings->text, address->settings->interface,
                   address->lease.epoch);
    return wake_us;
}

/* A failure that says something about the address itself, and not only about the wire. */
static bool is_about_kernel(enum lease_action action)
{
    return action == LEASE_ADD || action == LEASE_REFRESH || action == LEASE_REMOVE;
}

static void describe_failure(const struct address *address, struct address_state *out)
{
    snprintf(out->trouble, sizeof out->trouble, "the VIP cannot be %s %s: %s",
             name_action(address->failed_action), address->settings->interface,
             explain(address, address->failed_action, address->failed_errno));
}

void address_list_clients(struct address *address, bool wanted, bool afresh)
{
    bool listed = wanted && address->lease.held;

    if (listed != address->listed || (listed && afresh))
        clients_list(address->clients, address->number, listed);
    address->listed = listed;
}

void address_notify_clients(const struct address *address, const uint64_t *clients, unsigned count)
{
    if (address->lease.held && address->lease.deadline_us)
        clients_notify(address->clients, address->number, clients, count);
}

void address_describe(const struct address *address, struct address_state *out)
{
    const struct vip_lease *lease = &address->lease;
    const char *interface = address->settings->interface;

    memset(out, 0, sizeof *out);
    out->held = lease->held;
    out->link_up = lease->link_up;
    out->conflict = lease->conflict;
    out->epoch = lease->epoch;
    out->deadline_us = lease->deadline_us;
    memcpy(out->interface, interface, sizeof out->interface);
    out->prefix_length = address->settings->prefix_length;
    if (address->own)
        snprintf(out->trouble, sizeof out->trouble, OWN_TROUBLE);
    else if (lease->conflict)
        snprintf(out->trouble, sizeof out->trouble,
                 "another host, %02x:%02x:%02x:%02x:%02x:%02x, answers for the VIP on %s",
                 address->other_mac[0], address->other_mac[1], address->other_mac[2], address->other_mac[3],
                 address->other_mac[4], address->other_mac[5], interface);
    else if (address->failed_errno && is_about_kernel(address->failed_action))
        describe_failure(address, out);
    else if (!lease->there)
        snprintf(out->trouble, sizeof out->trouble, "there is no interface %s", interface);
    else if (!lease->link_up)
        snprintf(out->trouble, sizeof out->trouble, "interface %s is down or has no carrier", interface);
    else if (address->failed_errno)
        describe_failure(address, out);
}

bool address_changed(struct address *address)
{
    struct address_state now;
    bool changed;

    address_describe(address, &now);
    address->reported.deadline_us = now.deadline_us;
    changed = memcmp(&now, &address->reported, sizeof now) != 0;
    address->reported = now;
    return changed;
}

void address_clean_up(struct address *address)
{
    uint64_t started_us = clock_now_us();
    bool left = address->lease.held;

    if (left)
        address->removal_reason = "an earlier run left it behind";
    else if (address->index && remove_from(address, address->index) == 0)
        lease_done(&address->lease, LEASE_REMOVE, started_us, clock_now_us(), true);
    address_run(address, 0);
}
