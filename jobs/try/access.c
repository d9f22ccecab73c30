#include "jobs/try/access.h"

#include <stdio.h>
#include <string.h>

void access_describe(const struct port_settings *settings, struct access *out)
{
    struct ip_address address;

    *out = (struct access){.network_count = settings->network_count};
    if (!settings->listen[0])
        return;
    snprintf(out->way, sizeof out->way, "port %u %s%s", settings->port,
             settings->tls.client_ca[0]     ? "with TLS and client certificates"
             : settings->tls.certificate[0] ? "with TLS"
                                            : "without TLS",
             settings->ranges_cover_members ? "" : " (not for members)");
    out->on_all_addresses = !ip_address_parse(settings->host, &address) || ip_address_is_any(&address);
    memcpy(out->networks, settings->networks, sizeof out->networks);
}

bool access_admits(const struct port_settings *settings, const struct ip_address *client, bool of_member)
{
    for (const struct network *one = settings->networks; one < settings->networks + settings->network_count;
         one++) {
        bool is_meant = one->prefix_length == 8 * ip_address_size(client) ||
                        (ip_address_is_loopback(&one->address) && one->prefix_length >= 8);

        if (ip_address_in_network(client, &one->address, one->prefix_length) && (is_meant || !of_member))
            return true;
    }
    return settings->network_count == 0;
}

bool access_names(const struct access *access, const struct ip_address *address)
{
    for (unsigned i = 0; i < access->network_count; i++)
        if (ip_address_in_network(address, &access->networks[i].address, access->networks[i].prefix_length))
            return true;
    return false;
}

char *access_print_network(const struct network *network, char out[ACCESS_TEXT_BYTES])
{
    char address[IP_ADDRESS_TEXT_BYTES];

    snprintf(out, ACCESS_TEXT_BYTES, "%s/%u", ip_address_print(&network->address, address),
             network->prefix_length);
    return out;
}

static bool has_network(const struct network *outer, const struct network *inner)
{
    return outer->prefix_length <= inner->prefix_length &&
           ip_address_in_network(&inner->address, &outer->address, outer->prefix_length);
}

/* Several smaller networks may do so together. */
static bool admits_network(const struct access *access, struct network wanted)
{
    unsigned bit = wanted.prefix_length;
    bool in_part = false;

    for (unsigned i = 0; i < access->network_count; i++) {
        if (has_network(&access->networks[i], &wanted))
            return true;
        in_part |= has_network(&wanted, &access->networks[i]);
    }
    if (!in_part)
        return false;
    wanted = (struct network){ip_address_network(&wanted.address, bit), bit + 1};
    if (!admits_network(access, wanted))
        return false;
    wanted.address.bytes[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
    return admits_network(access, wanted);
}

bool access_lacks_network(const struct access *access, const struct access *other,
                          char out[ACCESS_TEXT_BYTES])
{
    static const struct network all[] = {{{.family = AF_INET}, 0}, {{.family = AF_INET6}, 0}};
    const struct network *wanted = other->network_count ? other->networks : all;

    for (unsigned i = 0; access->network_count && i < (other->network_count ?: 2); i++)
        if (!ip_address_is_loopback(&wanted[i].address) && !admits_network(access, wanted[i])) {
            access_print_network(&wanted[i], out);
            return true;
        }
    return false;
}
