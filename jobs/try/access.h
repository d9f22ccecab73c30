/* access.h - whom a host's port admits, and whether one host would turn away applications that another serves.
 * No try can show that, since only applications come from their networks. Pure. */
#ifndef MHA_JOBS_TRY_ACCESS_H
#define MHA_JOBS_TRY_ACCESS_H

#include "jobs/settings.h"

#define ACCESS_TEXT_BYTES 64 /* also of a network */

struct access {
    char way[ACCESS_TEXT_BYTES]; /* "port 11300 with TLS"; "": it is closed, or not known */
    bool on_all_addresses;
    struct network networks[JOBS_NETWORKS_MAX];
    unsigned network_count; /* 0: any */
};

void access_describe(const struct port_settings *settings, struct access *out);
/* `of_member`: the client's address is one of a member's host, all of whose users could take the payloads. */
bool access_admits(const struct port_settings *settings, const struct ip_address *client, bool of_member);
/* One of its networks has that address. */
bool access_names(const struct access *access, const struct ip_address *address);
/* "192.0.2.0/24". Returns `out`. */
char *access_print_network(const struct network *network, char out[ACCESS_TEXT_BYTES]);
/* A network that `other` admits, and `access` does not, or only in part. false: there is none. */
bool access_lacks_network(const struct access *access, const struct access *other,
                          char out[ACCESS_TEXT_BYTES]);

#endif
