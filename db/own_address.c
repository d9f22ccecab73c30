#include "db/own_address.h"

#include <ifaddrs.h>

#include "common/base/ip_address.h"

bool own_address(const char *host)
{
    struct ip_address wanted;
    struct ifaddrs *all;
    bool found = false;

    if (!ip_address_parse(host, &wanted) || getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one && !found; one = one->ifa_next) {
        struct ip_address own = ip_address_from_socket(one->ifa_addr);
        found = ip_address_equal(&own, &wanted);
    }
    freeifaddrs(all);
    return found;
}
