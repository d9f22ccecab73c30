#include "db/host_name.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/io.h"
#include "common/net/own_name.h"

#define KEPT_NAME "MHA4RDB_DATABASE_NAME"
#define KEPT_ADDRESS "MHA4RDB_DATABASE_ADDRESS"

/* false: it is not one at which others could always reach this host. */
static bool take(const struct sockaddr *address, const char *vip, char out[OWN_NAME_BYTES])
{
    char text[OWN_NAME_BYTES];

    if (!address || address->sa_family != AF_INET ||
        getnameinfo(address, sizeof(struct sockaddr_in), text, sizeof text, NULL, 0, NI_NUMERICHOST) != 0 ||
        strncmp(text, "127.", 4) == 0 || strcmp(text, vip) == 0)
        return false;
    strcpy(out, text);
    return true;
}

static bool only_address(const char *vip, char out[OWN_NAME_BYTES])
{
    struct ifaddrs *all;
    unsigned count = 0;

    if (getifaddrs(&all) != 0)
        return false;
    for (const struct ifaddrs *one = all; one; one = one->ifa_next)
        count += !(one->ifa_flags & IFF_LOOPBACK) && take(one->ifa_addr, vip, out);
    freeifaddrs(all);
    return count == 1;
}

/* The source address that the kernel would choose: nothing is sent. */
static bool address_towards(const char *node, const char *vip, char out[OWN_NAME_BYTES])
{
    struct addrinfo hints = {.ai_family = AF_INET, .ai_socktype = SOCK_DGRAM}, *to;
    struct sockaddr_in own;
    socklen_t size = sizeof own;
    char host[DB_TEXT_BYTES];
    unsigned port;

    if (!config_parse_address(node, host, sizeof host, &port) ||
        getaddrinfo(host, strrchr(node, ':') + 1, &hints, &to) != 0)
        return false;
    int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    bool found = fd >= 0 && connect(fd, to->ai_addr, to->ai_addrlen) == 0 &&
                 getsockname(fd, (struct sockaddr *)&own, &size) == 0 &&
                 take((struct sockaddr *)&own, vip, out);
    io_close(&fd);
    freeaddrinfo(to);
    return found;
}

static bool find_hidden(const config_t *config, char out[OWN_NAME_BYTES])
{
    const config_setting_t *nodes = config_lookup(config, "nodes");
    const char *vip = "";

    config_lookup_string(config, "vip.address", &vip);
    if (only_address(vip, out))
        return true;
    for (int i = 0; nodes && i < config_setting_length(nodes); i++) {
        const config_setting_t *node = config_setting_get_elem(nodes, (unsigned)i);
        const char *address;
        int arbiter = 0;
        config_setting_lookup_bool(node, "arbiter", &arbiter);
        if (!arbiter && config_setting_lookup_string(node, "address", &address) &&
            address_towards(address, vip, out))
            return true;
    }
    return false;
}

void db_resolve_host(struct config_file *file, const config_setting_t *at, char host[DB_TEXT_BYTES])
{
    const char *kept_name = getenv(KEPT_NAME), *kept = getenv(KEPT_ADDRESS);
    char address[OWN_NAME_BYTES];
    struct error err;

    if (file->failed || strchr(host, ':') || !host[strspn(host, "0123456789. ")])
        return;
    if (kept && kept_name && strcmp(kept_name, host) == 0) {
        snprintf(host, DB_TEXT_BYTES, "%s", kept);
    } else if (own_name_resolve(host, address, &err) != ERR_OK) {
        config_fail(
            file, at,
            "\"host\" is \"%s\", which cannot be resolved (%s); add it to /etc/hosts, or use an IP address",
            host, err.text);
    } else if (strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
               (strcmp(address, OWN_NAME_ANY) == 0 && !find_hidden(&file->config, address))) {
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
