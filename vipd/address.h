/* address.h - one address: its lease (lease.h) carried out in the kernel (netlink.h) and on the network
 * (announce.h).
 *
 * Events become inputs of the lease; address_run then does what the lease says. Every function that may
 * change something is followed by an address_run, before anything else is waited for. */
#ifndef MHA_VIPD_ADDRESS_H
#define MHA_VIPD_ADDRESS_H

#include "vipd/hearing.h"
#include "vipd/keeper.h"
#include "vipd/netlink.h"

struct address {
    const struct vipd_address_settings *settings;
    unsigned number; /* its place in the configuration */
    struct netlink *netlink;
    struct hearings *hearings;
    struct vip_lease lease;
    struct announce announce;
    struct keeper_facts facts;  /* what the lease knows is filled in by address_run */
    int index;                  /* of its interface; 0: not there */
    int stray_index;            /* another interface of this host that has the address; 0: none */
    bool by_hand;               /* vipd did not add it: see own.h before it is removed */
    const char *removal_reason; /* for the log */
    unsigned removals_untold;   /* IPv6: its own, whose events are still to come */
    bool settling;              /* IPv6: added, and not usable until the kernel tells of it */
    bool check_ipv6;            /* it may have been switched on or off */
    bool announce_now;          /* beside the lease's own announcements */
};

/* ERR_IO. Number `number` of the settings of `hearings`. What it is given must outlive it. */
enum error_code address_open(struct address *address, unsigned number, struct netlink *netlink,
                             struct hearings *hearings, struct error *err);

/* netlink's callbacks, for every link and address of the host. */
void address_set_link(struct address *address, uint64_t now_us, const struct netlink_link *link);
void address_set_present(struct address *address, uint64_t now_us, const struct netlink_ip *ip);
/* Before a dump: nothing is known. */
void address_forget(struct address *address, uint64_t now_us);

/* Whatever it says; facts.verdict tells what became of it. */
void address_request(struct address *address, uint64_t now_us, const struct keeper_request *request);
/* The program ends. */
void address_stop(struct address *address);
/* The kernel, asked to remove it just now, confirms that it is not on its interface. With nothing there that
 * measures a removal, and touches the memory on its way before one matters. */
bool address_is_gone(struct address *address);

/* Whether the next thing to do is its removal. */
bool address_is_leaving(struct address *address);
/* Reads the packet socket, does what is due, reading the clock itself, and returns when it wants to run again
 * (LEASE_NEVER: not by itself). A removal waits for a call with `may_leave`, which it wants at once. */
uint64_t address_run(struct address *address, bool may_leave);

#endif
