#include "db/own_address.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netinet/in.h>
#include <string.h>

static bool has_address(const struct sockaddr *at, int family, const void *binary)
{
    if (!at || at->sa_family != family)
        return false;
    if (family == AF_INET)
        return memcmp(&((const struct sockaddr_in *)(const void *)at)->sin_addr, binary,
                      sizeof(struct in_addr)) == 0;
    return memcmp(&((const struct sockaddr_in6 *)(const void *)at)->sin6_addr, binary,
                  sizeof(struct in6_addr)) == 0;
}

bool own_address(const char *host)
{
    struct in6_addr binary;
    int family = inet_pton(AF_INET, host, &binary) == 1    ? AF_INET
                 : inet_pton(AF_INET6, host, &binary) == 1 ? AF_INET6
                                                           : 0;
    struct ifaddrs *all;
    bool found = false;

    if (!family || getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next)
        found = has_address(one->ifa_addr, family, &binary);
    freeifaddrs(all);
    return found;
}
