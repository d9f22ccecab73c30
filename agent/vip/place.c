#include "agent/vip/place.h"

#include <errno.h>
#include <ifaddrs.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

/* Listing the interfaces waits for whoever is changing one, and would hold the agent's loop up; bind(2) does
 * not. With ip_nonlocal_bind it takes any address, so only its refusal counts. */
static bool is_absent(const struct ip_address *address)
{
    struct sockaddr_storage where;
    socklen_t size = ip_address_to_socket(address, 0, &where);
    int fd = socket(address->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool absent;

    if (fd < 0)
        return false;
    absent = bind(fd, (const struct sockaddr *)&where, size) != 0 && errno == EADDRNOTAVAIL;
    close(fd);
    return absent;
}

bool vip_place_find(const char *address, struct vip_place *out)
{
    struct ip_address wanted;
    struct ifaddrs *list;
    bool found = false;

    if (!ip_address_parse(address, &wanted) || is_absent(&wanted) || getifaddrs(&list) != 0)
        return false;
    for (const struct ifaddrs *entry = list; entry && !found; entry = entry->ifa_next) {
        struct ip_address there = ip_address_from_socket(entry->ifa_addr);

        found = ip_address_equal(&there, &wanted);
        if (!found)
            continue;
        snprintf(out->interface, sizeof out->interface, "%.*s", (int)strcspn(entry->ifa_name, ":"),
                 entry->ifa_name);
        out->prefix_length = ip_address_mask_length(entry->ifa_netmask);
    }
    freeifaddrs(list);
    return found;
}
