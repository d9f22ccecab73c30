#include "db/server_place.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "common/base/config.h"

#define HOST_BYTES 256

static void host_of(const struct server_place *place, char host[HOST_BYTES])
{
    unsigned port;

    if (!place->address || !config_parse_address(place->address, host, HOST_BYTES, &port))
        host[0] = '\0';
}

static bool is_number(const char *host)
{
    struct in6_addr binary;

    return inet_pton(AF_INET, host, &binary) == 1 || inet_pton(AF_INET6, host, &binary) == 1;
}

void server_place_explain(const struct server_place *place, const char *whose, struct server_mistake *out)
{
    snprintf(out->problem, sizeof out->problem,
             "%s gives %s as the address of its own server, and that is %s's: after a switchover %s would "
             "replicate from itself",
             place->node, place->host, whose, whose);
}

bool server_place_is_wrong(const struct server_place *places, unsigned count, unsigned which, const char *vip,
                           struct server_mistake *out)
{
    const struct server_place *place = &places[which];
    char own[HOST_BYTES], other[HOST_BYTES];

    out->problem[0] = out->host[0] = '\0';
    if (!place->host || !place->host[0])
        return false;
    host_of(place, own);
    if (is_number(own) && strcmp(own, place->host) != 0)
        snprintf(out->host, sizeof out->host, "%s", own);
    if (vip && strcmp(place->host, vip) == 0) {
        snprintf(out->problem, sizeof out->problem,
                 "%s gives the virtual IP, %s, as the address of its own server: replicas would replicate "
                 "from whichever node has it, and eventually from themselves",
                 place->node, vip);
        return true;
    }
    if (strcmp(place->host, own) == 0)
        return false; /* who else names it is wrong */
    for (unsigned i = 0; i < count; i++) {
        bool same = i != which && places[i].host && strcmp(places[i].host, place->host) == 0 &&
                    places[i].port == place->port;
        if (i == which)
            continue;
        host_of(&places[i], other);
        if (!same && strcmp(place->host, other) != 0)
            continue;
        server_place_explain(place, places[i].node, out);
        return true;
    }
    return false;
}
