#include "client/setup/vip/vips.h"

#include <string.h>

#include "common/base/config.h"
#include "common/base/edit.h"

static const char *const lists[] = {[false] = "additional", [true] = "readers"};

static struct ip_address address_of(const char *text)
{
    struct ip_address address;

    ip_address_parse(text, &address);
    return address;
}

struct setup_vip *vips_find(struct setup_spec *spec, const char *address)
{
    for (unsigned i = 0; i < spec->vip_count; i++)
        if (ip_host_equal(spec->vips[i].address, address))
            return &spec->vips[i];
    return NULL;
}

bool vip_is_routed(const struct setup_vip *vip)
{
    return strcmp(vip->interface, NETWORK_LOOPBACK) == 0;
}

bool vips_allow_any_subnet(const struct setup_spec *spec)
{
    return spec->no_vip || vip_is_routed(&spec->vips[0]) || spec->site.name[0];
}

const char *vips_name_entrance(const struct setup_spec *spec)
{
    return spec->no_vip ? "a load balancer" : spec->vips[0].address;
}

bool vips_have_family(const struct setup_spec *spec, int family)
{
    for (unsigned i = 0; i < spec->vip_count; i++)
        if (address_of(spec->vips[i].address).family == family)
            return true;
    return false;
}

/* ---- the command line ---- */

enum error_code vips_add(struct setup_spec *spec, const char *text, bool reader, struct error *err)
{
    unsigned most = reader ? SETUP_READER_VIPS_MAX : SETUP_PRIMARY_VIPS_MAX, alike = 0;
    struct setup_vip vip = {.reader = reader};
    struct ip_address address;

    if (strchr(text, ','))
        return error_set(err, ERR_INVALID, "\"%s\" is a list: repeat --%svip for each address", text,
                         reader ? "reader-" : "");
    if (strchr(text, '%'))
        return error_set(err, ERR_INVALID,
                         "\"%s\" has a zone: leave it out, and name the interface with --interface", text);
    if (!ip_address_parse_prefix(text, &address, &vip.prefix) || vip.prefix == 0)
        return error_set(err, ERR_INVALID, "\"%s\" is not " IP_ADDRESS_WANTED, text);
    ip_address_print(&address, vip.address);
    if (!ip_address_is_unicast(&address) && (address.family == AF_INET6 || spec->vip_count))
        return error_set(err, ERR_INVALID, "%s cannot be a virtual IP; choose %s", vip.address,
                         address.family == AF_INET6 ? "a global or a unique local address"
                                                    : "one that clients can connect to");
    if (vips_find(spec, vip.address))
        return error_set(err, ERR_INVALID, "%s is named twice; each virtual IP has one purpose", vip.address);
    for (unsigned i = 0; i < spec->vip_count; i++)
        alike += spec->vips[i].reader == reader;
    if (alike == most)
        return error_set(err, ERR_INVALID, "%s is one too many: %s at most %u addresses", vip.address,
                         reader ? "readers have" : "the primary has", most);
    spec->vips[spec->vip_count++] = vip;
    return ERR_OK;
}

enum error_code vips_add_all(struct setup_spec *spec, const char *const *texts, unsigned count, bool readers,
                             struct error *err)
{
    for (unsigned i = 0; i < count; i++)
        TRY(vips_add(spec, texts[i], readers, err));
    return ERR_OK;
}

enum error_code vips_name_interfaces(struct setup_spec *spec, const char *const *values, unsigned count,
                                     struct error *err)
{
    const char *rest = "";

    if (spec->no_vip && count)
        return error_set(err, ERR_INVALID,
                         "--interface places a virtual IP, and this cluster has none; leave it out");
    for (unsigned i = 0; i < count; i++) {
        const char *sign = strchr(values[i], '=');
        char address[SETUP_NAME_BYTES];
        struct setup_vip *vip;

        if (!sign && rest[0] && strcmp(rest, values[i]) != 0 && spec->vip_count > 1)
            return error_set(err, ERR_INVALID,
                             "--interface names both %s and %s for all addresses; name each address's like "
                             "this: --interface %s=%s",
                             rest, values[i], spec->vips[1].address, values[i]);
        if (!sign) {
            rest = values[i];
            continue;
        }
        snprintf(address, sizeof address, "%.*s", (int)strcspn(values[i], "/="), values[i]);
        if (!(vip = vips_find(spec, address)) || !sign[1])
            return error_set(err, ERR_INVALID,
                             "--interface %s does not name one of the virtual IPs and an interface, as in "
                             "--interface %s=eth0",
                             values[i], spec->vips[0].address);
        network_name_interface(sign + 1, vip->interface, sizeof vip->interface);
    }
    for (unsigned i = 0; i < spec->vip_count; i++)
        if (!spec->vips[i].interface[0])
            network_name_interface(rest, spec->vips[i].interface, sizeof spec->vips[i].interface);
    return ERR_OK;
}

/* ---- the files ---- */

bool vips_read_entry(const char *vipd, unsigned number, struct vip_entry *out)
{
    char key[64], value[SETUP_NAME_BYTES];

    snprintf(key, sizeof key, "addresses.%u.address", number);
    if (!conf_get(vipd, key, value, sizeof value) ||
        !ip_address_parse_prefix(value, &out->address, &out->prefix_length))
        return false;
    snprintf(key, sizeof key, "addresses.%u.interface", number);
    return conf_get(vipd, key, out->interface, sizeof out->interface);
}

/* conf_get counts the elements of a list, but not those of an array. */
static bool read_listed(const char *agent, bool reader, unsigned number, char out[SETUP_NAME_BYTES])
{
    char key[64], array[4096], list[sizeof array + 8];

    snprintf(key, sizeof key, "vip.%s", lists[reader]);
    if (!conf_get(agent, key, array, sizeof array) || strlen(array) < 2)
        return false;
    snprintf(list, sizeof list, "l = (%.*s)", (int)strlen(array) - 2, array + 1);
    snprintf(key, sizeof key, "l.%u", number);
    return conf_get(list, key, out, SETUP_NAME_BYTES);
}

const char *vips_list_of(const char *agent, const struct ip_address *address)
{
    char listed[SETUP_NAME_BYTES], text[IP_ADDRESS_TEXT_BYTES];

    ip_address_print(address, text);
    for (unsigned reader = 0; reader < 2; reader++)
        for (unsigned i = 0; read_listed(agent, reader, i, listed); i++)
            if (ip_host_equal(listed, text))
                return lists[reader];
    return NULL;
}

enum error_code vips_take_own(struct setup_spec *spec, const char *agent, const char *vipd, struct error *err)
{
    char text[SETUP_NAME_BYTES];
    struct vip_entry entry;
    struct setup_vip *vip;

    for (unsigned i = 1; i < spec->vip_count; i++) {
        struct ip_address address = address_of(spec->vips[i].address);
        if (vips_list_of(agent, &address) != lists[spec->vips[i].reader])
            return error_set(err, ERR_REFUSED,
                             "this host is already set up, without %s in vip.%s: add it to " SETUP_AGENT_FILE
                             " and vipd.conf on all database hosts, see \"Adding an address\" in "
                             "operations.md",
                             spec->vips[i].address, lists[spec->vips[i].reader]);
    }
    for (unsigned reader = 0; reader < 2; reader++)
        for (unsigned i = 0; read_listed(agent, reader, i, text); i++)
            if (!vips_find(spec, text) && vips_add(spec, text, reader, err) != ERR_OK)
                return error_prefix(err, SETUP_AGENT_FILE);
    for (unsigned i = 0; vipd && vips_read_entry(vipd, i, &entry); i++)
        if ((vip = vips_find(spec, ip_address_print(&entry.address, text))) && !vip->interface[0])
            snprintf(vip->interface, sizeof vip->interface, "%s", entry.interface);
    return ERR_OK;
}

/* ---- on this host ---- */

static enum error_code check_owners(const struct setup_spec *spec, const struct setup_vip *vip,
                                    const struct setup_host *host, const struct network *network,
                                    struct error *err)
{
    struct ip_address address = address_of(vip->address);
    const struct own_address *own = network_find(network, &address);
    /* A cluster may take over the one IPv4 address that has been moved by hand so far. */
    bool adopted = vip == spec->vips && address.family == AF_INET;
    char member[SETUP_ADDRESS_BYTES];
    unsigned port;

    if (ip_host_equal(vip->address, host->address) || (own && own->kind != OWN_VIRTUAL && !adopted))
        return error_set(err, ERR_INVALID,
                         "%s is this host's own address: the virtual IP must be a different one",
                         vip->address);
    for (unsigned i = 0; i < spec->node_count; i++)
        if (config_parse_address(spec->nodes[i].address, member, sizeof member, &port) &&
            ip_host_equal(member, vip->address))
            return error_set(err, ERR_INVALID,
                             "%s is the address of the member %s: the virtual IP must be a different one",
                             vip->address, spec->nodes[i].name);
    return ERR_OK;
}

/* People write an address as `ip address` shows it. vipd gets a single host's length: its sample says why. */
static enum error_code drop_prefix(struct setup_vip *vip, const char *own, unsigned own_prefix,
                                   struct error *err)
{
    struct ip_address address = address_of(vip->address);
    unsigned single = 8 * ip_address_size(&address);

    if (vip->prefix != single && vip->prefix != own_prefix)
        return error_set(err, ERR_INVALID,
                         "this host is %s/%u: give the virtual IP without /%u, as --%svip %s", own,
                         own_prefix, vip->prefix, vip->reader ? "reader-" : "", vip->address);
    vip->prefix = single;
    return ERR_OK;
}

static enum error_code choose_interface(struct setup_spec *spec, struct setup_vip *vip,
                                        const struct setup_host *host, const struct network *network,
                                        struct error *err)
{
    struct ip_address address = address_of(vip->address), hosts = address_of(host->address);
    const struct own_address *subnet = network_subnet_of(network, &address);
    bool for_site = spec->role == SETUP_DATABASE && !vip->inherited;
    bool goes_with_host = vip == spec->vips && address.family == hosts.family && !for_site;
    char own[SETUP_NAME_BYTES];

    snprintf(own, sizeof own, "%s", host->address);
    if (subnet)
        ip_address_print(&subnet->address, own);
    TRY(check_owners(spec, vip, host, network, err));
    if (!vip->inherited)
        TRY(drop_prefix(vip, own, subnet ? subnet->prefix : host->prefix, err));
    if (subnet && network_is_for_all(&address, subnet->prefix))
        return error_set(err, ERR_INVALID, "%s is not a host address: it stands for the whole subnet %s/%u",
                         vip->address, own, subnet->prefix);
    vip->in_subnet = subnet != NULL;
    if (vip->interface[0])
        return ERR_OK;
    /* Clients would find that out at the first failover to this site. */
    if (!subnet && vip == spec->vips && vip->inherited && spec->site.name[0])
        return error_set(
            err, ERR_REFUSED,
            "the virtual IP %s is in none of this host's subnets: if this is the first host of the "
            "site %s, give that an address of its own with --vip. If the address does work here, "
            "add --interface %s",
            vip->address, spec->site.name, host->interface);
    if (!subnet && !goes_with_host)
        return error_set(err, ERR_REFUSED,
                         "%s is in none of this host's subnets: give the host an address in that subnet, or "
                         "name the interface (lo for a routed address): --interface %s=NAME",
                         vip->address, vip->address);
    /* Several interfaces may be in one subnet. */
    if (!subnet || ip_address_in_network(&address, &hosts, host->prefix))
        snprintf(vip->interface, sizeof vip->interface, "%s", host->interface);
    else
        snprintf(vip->interface, sizeof vip->interface, "%s", subnet->interface);
    return ERR_OK;
}

enum error_code vips_place(struct setup_spec *spec, const struct setup_host *host,
                           const struct network *network, struct error *err)
{
    for (unsigned i = 0; i < spec->vip_count; i++)
        TRY(choose_interface(spec, &spec->vips[i], host, network, err));
    return ERR_OK;
}
