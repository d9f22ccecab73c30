#include "db/server_place.h"

#include <stdio.h>

#include "common/base/config.h"
#include "common/base/ip_address.h"

#define HOST_BYTES 256

static void host_of(const struct server_place *place, char host[HOST_BYTES])
{
    unsigned port;

    if (!place->address || !config_parse_address(place->address, host, HOST_BYTES, &port))
        host[0] = '\0';
}

void server_place_explain(const struct server_place *place, const char *whose,
                          struct server_place_trouble *out)
{
    snprintf(out->problem, sizeof out->problem,
             "%s gives %s as the address of its own server, and that is %s's: after a switchover %s would "
             "replicate from itself",
             place->node, place->host, whose, whose);
}

bool server_place_is_wrong(const struct server_place *places, unsigned count, unsigned which, const char *vip,
                           struct server_place_trouble *out)
{
    const struct server_place *place = &places[which];
    char own[HOST_BYTES], other[HOST_BYTES];

    out->problem[0] = out->host[0] = '\0';
    if (!place->host || !place->host[0])
        return false;
    host_of(place, own);
    if (ip_address_parse(own, &(struct ip_address){0}) && !ip_host_equal(own, place->host))
        snprintf(out->host, sizeof out->host, "%s", own);
    if (vip && ip_host_equal(place->host, vip)) {
        snprintf(out->problem, sizeof out->problem,
                 "%s gives the virtual IP, %s, as the address of its own server: replicas would replicate "
                 "from whichever node has it, and eventually from themselves",
                 place->node, vip);
        return true;
    }
    if (ip_host_equal(place->host, own))
        return false; /* who else names it is wrong */
    for (unsigned i = 0; i < count; i++) {
        bool same = i != which && places[i].host && ip_host_equal(places[i].host, place->host) &&
                    places[i].port == place->port;
        if (i == which)
            continue;
        host_of(&places[i], other);
        if (!same && !ip_host_equal(place->host, other))
            continue;
        server_place_explain(place, places[i].node, out);
        return true;
    }
    return false;
}
