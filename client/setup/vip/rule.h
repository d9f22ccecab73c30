/* rule.h - which address root lets the agent put in place of the virtual IP (design, section 7). The
 * judgement is pure; host.c gathers its facts. */
#ifndef MHA_CLIENT_SETUP_VIP_RULE_H
#define MHA_CLIENT_SETUP_VIP_RULE_H

#include <net/if.h>
#include <stdbool.h>

#include "common/base/error.h"
#include "common/base/ip_address.h"

/* An entry of vipd.conf. */
struct vip_entry {
    struct ip_address address;
    unsigned prefix_length;
    char interface[IFNAMSIZ];
};

/* What this host knows about the wanted address. */
struct vip_host {
    bool link_up;           /* of the entry's interface */
    unsigned subnet_prefix; /* of an address on that interface whose subnet contains it; 0: there is none */
    char own_on[IFNAMSIZ];  /* the interface that has it already; "": none */
    bool gateway;           /* it is the next hop of a route, in any table */
    bool listens_elsewhere; /* the server's port has listeners, and none of them would get its clients */
};

/* ERR_REFUSED, with the reason. */
enum error_code vip_rule_judge(const struct vip_entry *entry, const struct ip_address *wanted,
                               const struct vip_host *host, struct error *err);

/* ERR_IO: the kernel could not be asked. */
enum error_code vip_host_read(const char *interface, const struct ip_address *wanted, unsigned port,
                              struct vip_host *out, struct error *err);

#endif
