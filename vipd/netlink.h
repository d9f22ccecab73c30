/* netlink.h - the kernel's addresses and links, through rtnetlink (rtnetlink(7)).
 *
 * libnl builds each request in one message that is made at the start, and parses the answers in one static
 * buffer, so nothing allocates afterwards. rtnetlink carries a request out inside sendto(2): a call returns
 * when the address is there or gone.
 *
 * Addresses are added with a valid lifetime (IFA_CACHEINFO), after which the kernel itself removes them, and
 * marked with NETLINK_PROTOCOL_MARK (IFA_PROTO, from Linux 5.18 on; older kernels ignore it, and there a
 * lifetime of a minute or less tells them from the host's own). They are removed by address alone: the same
 * address under another prefix length or without the mark goes, too.
 *
 * An IPv4 address is a subnet for itself (/32), with a route to the configured one behind the host's. Otherwise it
 * could become the first address of that subnet: the host's connections would come from it, and its removal could take
 * the host's own address along.
 *
 * An IPv6 address skips the kernel's duplicate detection, which takes a second, and is deprecated from the
 * start, so that the host's own connections do not come from it (RFC 6724 5, rule 3). It is usable once the
 * kernel has told of it, a moment after the call. Its subnet's route is one of its own, behind the host's:
 * the kernel would give the host's route the address's lifetime. */
#ifndef MHA_VIPD_NETLINK_H
#define MHA_VIPD_NETLINK_H

#include "common/net/announce.h"

#define NETLINK_PROTOCOL_MARK 0x4d /* `ip -d address show` prints it as "proto 77" */

struct netlink_link {
    int index;
    char name[IFNAMSIZ];
    bool there;    /* false: it was just deleted; only `index` and `name` count */
    bool up;       /* administratively up, with a carrier */
    bool moved;    /* its frames take another way now: a bond has changed its active slave, say */
    bool ethernet; /* speaks ARP and neighbour discovery; `mac` is set */
    uint8_t mac[MAC_BYTES];
    int ipv6_errno; /* 0: it takes IPv6 addresses; EACCES: switched off; EINVAL: it has no IPv6 */
};

/* An address of this host. */
struct netlink_ip {
    int index;
    struct ip_address address;
    unsigned prefix_length;
    bool there;     /* false: it was just removed */
    bool leased;    /* by us or an earlier run, as its mark or its lifetime shows */
    bool secondary; /* IPv4: there is an earlier one of the same subnet */
    bool loopback;  /* only for this host or its link, or on the loopback interface */
};

/* Callbacks take note and return; they must not call netlink functions, whose answers would overwrite the
 * packet being read. */
struct netlink_callbacks {
    void (*link)(void *context, const struct netlink_link *link); /* may be NULL */
    /* An address was added (again) or removed by something other than vipd, such as the kernel's lifetime
     * timer. For IPv6 the kernel does not say who it was: vipd's own doings come too. */
    void (*address)(void *context, const struct netlink_ip *ip);
    void *context;
};

struct netlink {
    int requests, events;   /* `events` is readable: call netlink_read */
    struct nl_msg *message; /* the request */
    uint32_t port, sequence;
    bool keeps_marks; /* the kernel does */
};

/* Subscribes to link and address events. ERR_IO. */
enum error_code netlink_open(struct netlink *netlink, struct error *err);
void netlink_close(struct netlink *netlink);
/* false: events were lost, and what is known may be wrong. Call netlink_discard until it is done, then
 * netlink_dump. */
bool netlink_read(struct netlink *netlink, const struct netlink_callbacks *callbacks);
/* Drops events that are older than a loss, some at a time; true: none is left. Until then the kernel queues
 * no new ones, and a dump would be overwritten by the old. */
bool netlink_discard(struct netlink *netlink);
/* Calls back for every link, then for every address that is there. Returns 0 or an errno. */
int netlink_dump(struct netlink *netlink, const struct netlink_callbacks *callbacks);

/* `ipv6_errno` as it is now: the kernel tells of no change. */
int netlink_check_ipv6(struct netlink *netlink, int index);

/* Adds it, or gives it a new lifetime if it is there. Returns 0 or the kernel's errno. `number` differs
 * for each address, and keeps its route apart from those of the others in its subnet, which have other
 * lifetimes. */
int netlink_put(struct netlink *netlink, int index, const struct ip_address *address, unsigned prefix_length,
                uint32_t lifetime_s, unsigned number);
/* Removes it under whatever prefix length; 0 if it is not there now. `removed` is raised for each time. */
int netlink_remove(struct netlink *netlink, int index, const struct ip_address *address, unsigned *removed);

#endif
