#include "db/host_name.h"

#include <ifaddrs.h>
#include <linux/in6.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/io.h"
#include "common/base/ip_address.h"
#include "common/net/own_name.h"

#define KEPT_NAME "MHA4RDB_DATABASE_NAME"
#define KEPT_ADDRESS "MHA4RDB_DATABASE_ADDRESS"

static bool is_virtual(const config_t *config, const char *address)
{
    static const char *const keys[] = {"vip.additional", "vip.readers", "vip.address"};

    for (size_t k = 0; k < sizeof keys / sizeof keys[0]; k++) {
        const config_setting_t *setting = config_lookup(config, keys[k]);

        if (setting && ip_host_equal(config_setting_get_string(setting) ?: "", address))
            return true;
        for (int i = 0; setting && i < config_setting_length(setting); i++)
            if (ip_host_equal(config_setting_get_string_elem(setting, i) ?: "", address))
                return true;
    }
    return false;
}

/* false: it is not one at which others could always reach this host. */
static bool take_address(const struct sockaddr *socket, const config_t *config, char out[OWN_NAME_BYTES])
{
    struct ip_address address = ip_address_from_socket(socket);
    char text[IP_ADDRESS_TEXT_BYTES];

    if (!ip_address_is_unicast(&address) || is_virtual(config, ip_address_print(&address, text)))
        return false;
    strcpy(out, text);
    return true;
}

static bool only_address(const config_t *config, int family, char out[OWN_NAME_BYTES])
{
    struct ifaddrs *all;
    unsigned count = 0;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next)
        count += !(one->ifa_flags & IFF_LOOPBACK) && one->ifa_addr && one->ifa_addr->sa_family == family &&
                 take_address(one->ifa_addr, config, out);
    freeifaddrs(all);
    return count == 1;
}

/* The source address that the kernel would choose: nothing is sent. */
static bool address_towards(const char *node, const config_t *config, int family, char out[OWN_NAME_BYTES])
{
    struct addrinfo hints = {.ai_family = family, .ai_socktype = SOCK_DGRAM}, *to;
    struct sockaddr_storage own;
    socklen_t size = sizeof own;
    char host[DB_TEXT_BYTES];
    unsigned port;

    if (!config_parse_address(node, host, sizeof host, &port) ||
        getaddrinfo(host, strrchr(node, ':') + 1, &hints, &to) != 0)
        return false;
    int fd = socket(family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (family == AF_INET6) /* not a temporary address, which is gone tomorrow */
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &(int){IPV6_PREFER_SRC_PUBLIC},
                         sizeof(int));
    bool found = fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
                 take_address((struct sockaddr *)&own, config, out);
    io_close(&fd);
    freeaddrinfo(to);
    return found;
}

static bool find_hidden(const config_t *config, int family, char out[OWN_NAME_BYTES])
{
    const config_setting_t *nodes = config_lookup(config, "nodes");

    if (only_address(config, family, out))
        return true;
    for (int i = 0; nodes && i < config_setting_length(nodes); i++) {
        const config_setting_t *node = config_setting_get_elem(nodes, (unsigned)i);
        const char *address;
        int arbiter = 0;
        config_setting_lookup_bool(node, "arbiter", &arbiter);
        if (!arbiter && config_setting_lookup_string(node, "address", &address) &&
            address_towards(address, config, family, out))
            return true;
    }
    return false;
}

void db_resolve_host(struct config_file *file, const config_setting_t *at, char host[DB_TEXT_BYTES])
{
    const char *kept_name = getenv(KEPT_NAME), *kept = getenv(KEPT_ADDRESS);
    char address[OWN_NAME_BYTES];
    struct ip_address number;
    struct error err;

    if (ip_address_parse(host, &number)) {
        ip_address_print(&number, host);
        return;
    }
    if (file->failed || strpbrk(host, ":*%") || !host[strspn(host, "0123456789. ")])
        return;
    if (kept && kept_name && strcmp(kept_name, host) == 0) {
        snprintf(host, DB_TEXT_BYTES, "%s", kept);
    } else if (own_name_resolve(host, address, &err) != ERR_OK) {
        config_fail(
            file, at,
            "\"host\" is \"%s\", which cannot be resolved (%s); add it to /etc/hosts, or use an IP address",
            host, err.text);
    } else if (ip_address_parse(address, &number) ? ip_address_is_loopback(&number)
                                                  : !find_hidden(&file->config, AF_INET, address) &&
                                                        !find_hidden(&file->config, AF_INET6, address)) {
        config_fail(file, at,
                    "\"host\" is \"%s\", which is a loopback address here; use an IP address that the other "
                    "nodes can reach",
                    host);
    } else {
        if (setenv(KEPT_ADDRESS, address, 1) == 0)
            setenv(KEPT_NAME, host, 1);
        strcpy(host, address);
    }
}
