/* own.h - whether a virtual IP is one of this host's own addresses.
 *
 * If the host's own address is configured as the virtual one, removing it for lack of a lease would leave the
 * host off the network. What vipd puts on an interface, and what an earlier one left there, bears its mark,
 * or, on kernels that keep no marks, a lifetime of a lease's length (netlink.h). Any other address is the
 * host's own if the interface has no other address of its family, link-local ones aside. At the start, when
 * nothing is in a hurry, so is the first address of a subnet: a virtual one that was added by hand beside the
 * host's own is a later one, or a subnet for itself (/32). IPv6 keeps no order: there it must be the only one
 * of its subnet. The loopback interface has no address by which the host is reached. */
#ifndef MHA_VIPD_OWN_H
#define MHA_VIPD_OWN_H

#include "vipd/netlink.h"

/* Asks the kernel. NULL: it is not there, or not the host's own; else valid until the next call. */
const struct netlink_ip *own_find(struct netlink *netlink, const struct ip_address *address, bool at_start);

#endif
