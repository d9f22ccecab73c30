/* server_place.h - whether the nodes name their own servers.
 *
 * `host` and `port` of the group "database" say where the other nodes reach this node's server. Copied from
 * another node with the rest of agent.conf they name that node's server, which goes unnoticed until a
 * switchover: then a replica replicates from itself. The virtual IP there does the same. Pure, and so used by
 * `mha4rdb-agent -t`, which knows one file, by `mhactl check` and before a switchover. */
#ifndef MHA_DB_SERVER_PLACE_H
#define MHA_DB_SERVER_PLACE_H

#include <stdbool.h>

struct server_place {
    const char *node;
    const char *address; /* the member's own, host:port */
    const char *host;    /* where it says that its server is; "" or NULL: not known */
    unsigned port;
};

struct server_place_trouble {
    char problem[384];
    char host[64]; /* what belongs there, as far as that is known; "" */
};

/* false: nothing is known against what places[which] says. `vip`: "" or NULL: none. */
bool server_place_is_wrong(const struct server_place *places, unsigned count, unsigned which, const char *vip,
                           struct server_place_trouble *out);

/* The text for a `place` that is known to lead to the server of `whose`. */
void server_place_explain(const struct server_place *place, const char *whose,
                          struct server_place_trouble *out);

#endif
