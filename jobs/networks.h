/* networks.h - the networks from which clients may connect. Pure. */
#ifndef MHA_JOBS_NETWORKS_H
#define MHA_JOBS_NETWORKS_H

#include <netinet/in.h>
#include <stdbool.h>

/* IPv4 is kept in its mapped form, in which an IPv6 socket also shows it. */
struct network {
    struct in6_addr address;
    unsigned prefix;
};

/* "192.0.2.0/24", "2001:db8::/32", or one address. */
bool network_parse(const char *text, struct network *out);
/* An IPv4 address is in no IPv6 network, not even in ::/0. */
bool network_contains(const struct network *network, const struct sockaddr *address);

#endif
