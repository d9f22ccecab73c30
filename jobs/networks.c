#include "jobs/networks.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MAPPED_BITS 96

static struct in6_addr map(struct in_addr v4)
{
    struct in6_addr mapped = {.s6_addr = {[10] = 0xff, 0xff}};

    memcpy(mapped.s6_addr + MAPPED_BITS / 8, &v4, sizeof v4);
    return mapped;
}

bool network_parse(const char *text, struct network *out)
{
    const char *slash = strchrnul(text, '/');
    size_t digits = *slash ? strspn(slash + 1, "0123456789") : 0;
    char host[INET6_ADDRSTRLEN + 1];
    struct in_addr v4;
    bool is_v4;

    snprintf(host, sizeof host, "%.*s", (int)(slash - text), text);
    is_v4 = inet_pton(AF_INET, host, &v4) == 1;
    if (is_v4)
        out->address = map(v4);
    else if (inet_pton(AF_INET6, host, &out->address) != 1)
        return false;
    if (*slash && (digits == 0 || digits > 3 || slash[1 + digits]))
        return false;
    out->prefix = *slash ? (unsigned)atoi(slash + 1) + (is_v4 ? MAPPED_BITS : 0) : 128;
    return out->prefix <= 128;
}

bool network_contains(const struct network *network, const struct sockaddr *address)
{
    struct in6_addr v6 = address->sa_family == AF_INET ? map(((const struct sockaddr_in *)address)->sin_addr)
                                                       : ((const struct sockaddr_in6 *)address)->sin6_addr;

    for (unsigned bit = 0; bit < network->prefix; bit++)
        if ((v6.s6_addr[bit / 8] ^ network->address.s6_addr[bit / 8]) & (0x80 >> bit % 8))
            return false;
    return IN6_IS_ADDR_V4MAPPED(&v6) == IN6_IS_ADDR_V4MAPPED(&network->address);
}
