/* netlink.h - the kernel's addresses and links, through rtnetlink (rtnetlink(7)).
 *
 * libnl builds the requests, once per address at the start; afterwards they are patched in place (interface,
 * lifetime) and sent from where they are, and the kernel's answers are read into one static buffer. So
 * nothing on the way to a removal allocates. rtnetlink carries a request out inside sendto(2): a call returns
 * when the address is there or gone.
 *
 * Addresses are added with a valid lifetime (IFA_CACHEINFO), after which the kernel itself removes them, and
 * marked with NETLINK_PROTOCOL_MARK (IFA_PROTO, from Linux 5.18 on; older kernels ignore it, and there a
 * lifetime of a minute or less tells them from the host's own). They are removed by address alone: the same
 * address under another prefix length or without the mark goes, too. */
#ifndef MHA_VIPD_NETLINK_H
#define MHA_VIPD_NETLINK_H

#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"
#include "common/net/announce.h"

#define NETLINK_PROTOCOL_MARK 0x4d /* `ip -d address show` prints it as "proto 77" */

struct netlink_link {
    int index;
    char name[IFNAMSIZ];
    bool there;    /* false: it was just deleted; only `index` and `name` count */
    bool up;       /* administratively up, with a carrier */
    bool ethernet; /* speaks ARP; `mac` is set */
    uint8_t mac[MAC_BYTES];
};

/* An IPv4 address of this host. */
struct netlink_ip {
    int index;
    struct in_addr address;
    unsigned prefix_length;
    bool there;     /* false: it was just removed */
    bool leased;    /* by us or an earlier run, as its mark or its lifetime shows */
    bool secondary; /* there is an earlier one of the same subnet */
    bool loopback;  /* only for this host, or on such an interface */
};

/* Callbacks take note and return; they must not call netlink functions, whose answers would overwrite the
 * packet being read. */
struct netlink_callbacks {
    void (*link)(void *context, const struct netlink_link *link);
    /* An IPv4 address was added (again) or removed by something other than vipd, such as the kernel's
     * lifetime timer. */
    void (*address)(void *context, const struct netlink_ip *ip);
    /* Events were lost: what is known may be wrong. Call netlink_discard until it is done, then
     * netlink_dump. */
    void (*overrun)(void *context);
};

struct netlink;
struct netlink_address; /* the prepared requests for one address */

/* Subscribes to link and IPv4 address events. ERR_IO, ERR_NO_MEMORY. Callbacks come from netlink_read and
 * netlink_dump only. */
enum error_code netlink_open(const struct netlink_callbacks *callbacks, void *context, struct netlink **out,
                             struct error *err);
void netlink_close(struct netlink *netlink);
int netlink_fd(const struct netlink *netlink); /* readable: call netlink_read */
void netlink_read(struct netlink *netlink);
/* Drops events that are older than a loss, some at a time; true: none is left. Until then the kernel queues
 * no new ones, and a dump would be overwritten by the old. */
bool netlink_discard(struct netlink *netlink);
/* Calls back for every link, then for every IPv4 address that is there. Returns 0 or an errno. */
int netlink_dump(struct netlink *netlink);

/* `netlink` must outlive it. */
enum error_code netlink_address_new(struct netlink *netlink, struct in_addr address, unsigned prefix_length,
                                    struct netlink_address **out, struct error *err);
void netlink_address_free(struct netlink_address *address);
/* Adds it, or gives it a new lifetime if it is there. Returns 0 or the kernel's errno. */
int netlink_address_put(struct netlink_address *address, int index, uint32_t lifetime_s);
/* Removes it under whatever prefix length; 0 if it is not there now. */
int netlink_address_remove(struct netlink_address *address, int index);

#endif
