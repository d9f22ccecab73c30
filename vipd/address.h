/* address.h - one address: its lease (lease.h) carried out in the kernel (netlink.h) and on the network
 * (announce.h).
 *
 * Events become inputs of the lease; address_run then does what the lease says. Every function that may
 * change something is followed by an address_run, before anything else is waited for. */
#ifndef MHA_VIPD_ADDRESS_H
#define MHA_VIPD_ADDRESS_H

#include "common/net/announce.h"
#include "vipd/clients.h"
#include "vipd/connections.h"
#include "vipd/lease.h"
#include "vipd/netlink.h"
#include "vipd/settings.h"

#define ADDRESS_TROUBLE_BYTES 200

/* What is reported to the agent (VipState of vipd.proto). */
struct address_state {
    bool held;
    bool link_up;
    bool conflict;
    uint64_t epoch;
    uint64_t deadline_us;
    char trouble[ADDRESS_TROUBLE_BYTES];
    char interface[IFNAMSIZ]; /* as configured, and the prefix length, too */
    unsigned prefix_length;
    bool last; /* vipd's last message: it is gone, and no request is read any more */
};

struct address {
    const struct vipd_address_settings *settings;
    struct vip_lease lease;
    struct announce announce;
    struct netlink *netlink;
    struct connections *connections;
    struct clients *clients;
    unsigned number;                 /* its place in the configuration */
    int index;                       /* of its interface; 0: not there */
    int stray_index;                 /* another interface of this host that has the address; 0: none */
    bool by_hand;                    /* vipd did not add it: see own.h before it is removed */
    bool own;                        /* the host depends on it: it is left alone, and no lease is taken */
    enum lease_action failed_action; /* with `failed_errno` != 0: what the kernel refused last, and why */
    int failed_errno;
    uint8_t other_mac[MAC_BYTES];  /* of the conflict */
    const char *removal_reason;    /* for the log */
    struct address_state reported; /* what address_changed compares with */
    unsigned removals_untold;      /* IPv6: its own, whose events are still to come */
    bool settling;                 /* IPv6: added, and not usable until the kernel tells of it */
    bool announce_now;             /* beside the lease's own announcements */
    bool listed;                   /* its clients are */
};

/* ERR_IO, ERR_NO_MEMORY. Number `number` of `settings`, which must outlive it, as must the others. */
enum error_code address_open(struct address *address, const struct vipd_settings *settings, unsigned number,
                             struct netlink *netlink, struct connections *connections,
                             struct clients *clients, struct error *err);
/* Does not remove the address: address_stop and address_run do. */
void address_close(struct address *address);

/* netlink's callbacks, for every link and address of the host. */
void address_set_link(struct address *address, uint64_t now_us, const struct netlink_link *link);
void address_set_present(struct address *address, uint64_t now_us, const struct netlink_ip *ip);
/* Before a dump: nothing is known. */
void address_forget(struct address *address, uint64_t now_us);

/* The agent's requests. `trouble` says why a request was refused, or is set to "". */
void address_lease(struct address *address, uint64_t now_us, uint64_t epoch, uint64_t deadline_us,
                   char trouble[ADDRESS_TROUBLE_BYTES]);
void address_release(struct address *address, uint64_t epoch, char trouble[ADDRESS_TROUBLE_BYTES]);
/* The program ends. */
void address_stop(struct address *address);
/* After that and address_run: the kernel, asked just now, confirms that it is not on its interface. */
bool address_is_gone(struct address *address);

/* Reads the packet socket, does what is due, reading the clock itself, and returns when it wants to run again
 * (LEASE_NEVER: not by itself). A removal that `remove_by_us` leaves time for waits for the ends of the
 * address's connections. */
uint64_t address_run(struct address *address, uint64_t remove_by_us);
/* For that: when the first of all addresses that are held has to go at the latest. */
uint64_t address_first_removal_us(const struct address *addresses, unsigned count);

/* The agent subscribes to its clients: they are listed while it is here. `afresh`: begin with all of them.
 */
void address_list_clients(struct address *address, bool wanted, bool afresh);
/* They were connected to it on another host. Nothing if it is not here. */
void address_notify_clients(const struct address *address, const uint64_t *clients, unsigned count);

void address_describe(const struct address *address, struct address_state *out);
/* True when something but the deadline has changed since the last call. */
bool address_changed(struct address *address);

/* At the start, after a dump: removes what an earlier run left. With nothing there it does the same once, in
 * order to have measured a removal and touched the memory on its way before one matters. */
void address_clean_up(struct address *address);

#endif
