#include "common/net/own_name.h"

#include <limits.h>
#include <netdb.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0;
}

static bool same_first_label(const char *a, const char *b)
{
    size_t length = strcspn(a, ".");

    return length == strcspn(b, ".") && strncasecmp(a, b, length) == 0;
}

static bool is_hidden(const char *host, const char *address)
{
    char own[HOST_NAME_MAX + 1] = "";

    if (!is_loopback(address) || is_loopback(host) || same_first_label(host, "localhost"))
        return false;
    return strcmp(address, "127.0.1.1") == 0 ||
           (gethostname(own, sizeof own - 1) == 0 && same_first_label(host, own));
}

enum error_code own_name_resolve(const char *host, char address[OWN_NAME_BYTES], struct error *err)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *found;
    int failed = getaddrinfo(host, NULL, &hints, &found);

    if (failed)
        return error_set(err, ERR_INVALID, "%s", gai_strerror(failed));
    address[0] = '\0';
    for (const struct addrinfo *one = found; one; one = one->ai_next) {
        char text[OWN_NAME_BYTES];
        if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, NULL, 0, NI_NUMERICHOST) == 0 &&
            (!address[0] || (is_loopback(address) && !is_loopback(text))))
            strcpy(address, text);
    }
    freeaddrinfo(found);
    if (is_hidden(host, address))
        strcpy(address, OWN_NAME_ANY);
    return address[0] ? ERR_OK : error_set(err, ERR_INVALID, "it has no address");
}
