#include "client/setup/host/network.h"

#include <ifaddrs.h>
#include <linux/if_addr.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "client/setup/host/files.h"
#include "client/setup/vip/vips.h"
#include "common/base/io.h"

/* ---- choices ---- */

const struct own_address *network_find(const struct network *network, const struct ip_address *address)
{
    for (unsigned i = 0; i < network->count; i++)
        if (ip_address_equal(&network->addresses[i].address, address))
            return &network->addresses[i];
    return NULL;
}

static bool is_candidate(const struct own_address *own, const struct ip_address *other, enum own_kind worst)
{
    return own->kind <= worst && own->address.family == other->family &&
           !ip_address_equal(&own->address, other) && strcmp(own->interface, NETWORK_LOOPBACK) != 0;
}

static const struct own_address *best_in_subnet(const struct network *network,
                                                const struct ip_address *address, enum own_kind worst)
{
    const struct own_address *best = NULL;

    for (unsigned i = 0; i < network->count; i++) {
        const struct own_address *own = &network->addresses[i];
        if (is_candidate(own, address, worst) && ip_address_in_network(address, &own->address, own->prefix) &&
            (!best || own->kind < best->kind))
            best = own;
    }
    return best;
}

const struct own_address *network_subnet_of(const struct network *network, const struct ip_address *address)
{
    return best_in_subnet(network, address, OWN_PASSING);
}

const struct own_address *network_choose(const struct network *network, const struct ip_address *toward,
                                         const struct ip_address *source)
{
    const struct own_address *best = best_in_subnet(network, toward, OWN_AUTOMATIC);
    const struct own_address *sender = network_find(network, source);

    if (best || !sender || ip_address_equal(source, toward))
        return best;
    if (is_candidate(sender, toward, OWN_STATIC))
        return sender;
    for (unsigned i = 0; i < network->count; i++) {
        const struct own_address *own = &network->addresses[i];
        if (!is_candidate(own, toward, OWN_AUTOMATIC) || strcmp(own->interface, sender->interface) != 0)
            continue;
        /* In the sender's subnet first: another one may not be routed there. */
        bool near = ip_address_in_network(&own->address, source, sender->prefix);
        bool best_near = best && ip_address_in_network(&best->address, source, sender->prefix);
        if (!best || near > best_near || (near == best_near && own->kind < best->kind))
            best = own;
    }
    return best;
}

const struct own_address *network_choose_only(const struct network *network, char *others, size_t size)
{
    const struct own_address *found = NULL;
    char text[IP_ADDRESS_TEXT_BYTES];
    unsigned count = 0;

    others[0] = '\0';
    for (const int *family = (const int[]){AF_INET, AF_INET6, 0}; *family && !count; family++)
        for (const struct own_address *own = network->addresses; own < network->addresses + network->count;
             own++)
            if (is_candidate(own, &(struct ip_address){.family = *family}, OWN_AUTOMATIC)) {
                text_append(others, size, "%s%s on %s", count++ ? ", " : "",
                            ip_address_print(&own->address, text), own->interface);
                found = own;
            }
    return count == 1 ? found : NULL;
}

const struct own_address *network_choose_alone(const struct network *network)
{
    char several[400];

    return network_choose_only(network, several, sizeof several)
               ?: network_find(network, &(struct ip_address){.family = AF_INET, .bytes = {127, 0, 0, 1}});
}

void network_name_interface(const char *label, char *out, size_t size)
{
    snprintf(out, size, "%.*s", (int)strcspn(label, ":"), label);
}

bool network_is_for_all(const struct ip_address *address, unsigned prefix)
{
    struct ip_address inverse = *address, network = ip_address_network(address, prefix);

    if (prefix + 2 > 8 * ip_address_size(address)) /* RFC 3021, RFC 6164 */
        return false;
    if (ip_address_equal(address, &network))
        return true;
    for (unsigned i = 0; i < ip_address_size(address); i++)
        inverse.bytes[i] ^= 0xff;
    network = ip_address_network(&inverse, prefix);
    return address->family == AF_INET && ip_address_equal(&inverse, &network);
}

/* ---- the kernel ---- */

struct ip_address network_source(const struct ip_address *toward)
{
    struct sockaddr_storage to, own = {0};
    socklen_t to_size = ip_address_to_socket(toward, SETUP_PORT, &to), size = sizeof own;
    int fd = socket(toward->family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && connect(fd, (struct sockaddr *)&to, to_size) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &size) == 0;

    io_close(&fd);
    return ip_address_from_socket(found ? (struct sockaddr *)&own : NULL);
}

/* getifaddrs(3) does not give an address's flags. */
static void read_ipv6_kinds(struct network *network)
{
    FILE *table = fopen("/proc/self/net/if_inet6", "re");
    char digits[33];
    unsigned flags;

    while (table && fscanf(table, "%32s %*x %*x %*x %x %*s", digits, &flags) == 2) {
        struct ip_address address = {.family = AF_INET6};
        for (unsigned i = 0; i < sizeof address.bytes; i++)
            sscanf(digits + 2 * i, "%2hhx", &address.bytes[i]);
        bool passes = (flags & (IFA_F_TEMPORARY | IFA_F_DEPRECATED | IFA_F_TENTATIVE | IFA_F_DADFAILED)) ||
                      ip_address_needs_zone(&address);
        for (unsigned i = 0; i < network->count; i++)
            if (ip_address_equal(&network->addresses[i].address, &address))
                network->addresses[i].kind = passes                    ? OWN_PASSING
                                             : flags & IFA_F_PERMANENT ? OWN_STATIC
                                                                       : OWN_AUTOMATIC;
    }
    if (table)
        fclose(table);
}

static void mark_virtual(struct network *network)
{
    struct text conf = {0};
    struct vip_entry entry;

    if (file_read(FILES_VIPD, &conf, NULL) == ERR_OK)
        for (unsigned number = 0; vips_read_entry(conf.data, number, &entry); number++)
            for (unsigned i = 0; i < network->count; i++)
                if (ip_address_equal(&network->addresses[i].address, &entry.address))
                    network->addresses[i].kind = OWN_VIRTUAL;
    text_free(&conf);
}

enum error_code network_read(struct network *network, struct error *err)
{
    struct ifaddrs *all;
    size_t most = 1;

    *network = (struct network){0};
    if (getifaddrs(&all) != 0)
        return error_set(err, ERR_IO, "cannot get this host's addresses from the kernel");
    for (const struct ifaddrs *at = all; at; at = at->ifa_next)
        most++;
    network->addresses = calloc(most, sizeof *network->addresses);
    for (const struct ifaddrs *at = all; at && network->addresses; at = at->ifa_next) {
        struct own_address *own = &network->addresses[network->count];
        own->address = ip_address_from_socket(at->ifa_addr);
        own->prefix = ip_address_mask_length(at->ifa_netmask);
        network_name_interface(at->ifa_name, own->interface, sizeof own->interface);
        network->count += own->address.family != 0;
    }
    freeifaddrs(all);
    if (!network->addresses)
        return error_set(err, ERR_NO_MEMORY, "no memory for this host's addresses");
    read_ipv6_kinds(network);
    mark_virtual(network);
    return ERR_OK;
}

void network_free(struct network *network)
{
    free(network->addresses);
    *network = (struct network){0};
}
