#include "common/net/own_name.h"

#include <limits.h>
#include <netdb.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/ip_address.h"

static bool same_first_label(const char *a, const char *b)
{
    size_t length = strcspn(a, ".");

    return length == strcspn(b, ".") && strncasecmp(a, b, length) == 0;
}

static bool is_hidden(const char *host, const struct ip_address *address)
{
    static const struct ip_address debians = {.family = AF_INET, .bytes = {127, 0, 1, 1}};
    char own[HOST_NAME_MAX + 1] = "";

    if (!ip_address_is_loopback(address) || !host[strspn(host, "0123456789.")] || strchr(host, ':') ||
        same_first_label(host, "localhost"))
        return false;
    return ip_address_equal(address, &debians) ||
           (gethostname(own, sizeof own - 1) == 0 && same_first_label(host, own));
}

enum error_code own_name_resolve(const char *host, char address[OWN_NAME_BYTES], struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    struct ip_address best = {0};
    int failed;

    if (strcmp(host, OWN_NAME_ANY) == 0 || strchr(host, '%')) {
        snprintf(address, OWN_NAME_BYTES, "%s", host);
        return ERR_OK;
    }
    if ((failed = getaddrinfo(host, NULL, &hints, &found)))
        return error_set(err, ERR_INVALID, "%s", gai_strerror(failed));
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        struct ip_address next = ip_address_from_socket(one->ai_addr);
        if (!ip_address_needs_zone(&next) &&
            (!best.family || (ip_address_is_loopback(&best) && !ip_address_is_loopback(&next))))
            best = next;
    }
    freeaddrinfo(found);
    if (!best.family)
        return error_set(err, ERR_INVALID, "it has link-local addresses only");
    if (is_hidden(host, &best))
        strcpy(address, OWN_NAME_ANY);
    else
        ip_address_print(&best, address);
    return ERR_OK;
}
