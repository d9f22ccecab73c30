#include <arpa/inet.h>
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/config.h"
#include "common/base/ip_address.h"

static bool is_name(const char *host)
{
    for (const char *at = host; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("-_.", *at))
            return false;
    return host[0] != '.' && !strstr(host, "..");
}

/* Does `host` give these four numbers when it is read as decimal? */
static bool reads_as_decimal(const char *host, struct in_addr number)
{
    for (int shift = 24; shift >= 0; shift -= 8) {
        char *end;

        if (strtoul(host, &end, 10) != (ntohl(number.s_addr) >> shift & 0xff) || *end != (shift ? '.' : '\0'))
            return false;
        host = end + 1;
    }
    return true;
}

/* The resolver follows inet_aton(3): a leading zero means octal, and missing numbers are filled in. */
static void check_number(struct config_file *file, const config_setting_t *at, const char *host)
{
    char plain[IP_ADDRESS_TEXT_BYTES];
    struct ip_address address;
    struct in_addr number;

    if (ip_address_parse(host, &address))
        return;
    if (!inet_aton(host, &number)) {
        config_flag(file, at,
                    "\"%s\" is not an IPv4 address; write four numbers from 0 to 255, without leading zeros",
                    host);
        return;
    }
    address = ip_address_from_bytes(AF_INET, &number);
    ip_address_print(&address, plain);
    if (reads_as_decimal(host, number) || number.s_addr == INADDR_ANY)
        config_warn(file, at, "\"%s\" is read as %s; write it that way", host, plain);
    else
        config_flag(file, at, "\"%s\" is read as %s; write four numbers, without leading zeros", host, plain);
}

void config_check_address(struct config_file *file, const config_setting_t *at, const char *address)
{
    struct ip_address number;
    char host[256];
    unsigned port;

    if (!config_parse_address(address, host, sizeof host, &port)) {
        config_flag(file, at, "\"%s\" is not an address; write host:port or [v6]:port", address);
    } else if (strchr(host, ':')) {
        bool has_zone = strchr(host, '%');

        host[strcspn(host, "%")] = '\0';
        if (!ip_address_parse(host, &number))
            config_flag(file, at, "\"%s\" is not an IPv6 address; write it as in [2001:db8::11]:%u", host,
                        port);
        else if (ip_address_needs_zone(&number) && !has_zone)
            config_flag(file, at,
                        "%s is link-local, and names no interface; use a global or unique local address",
                        host);
    } else if (host[strspn(host, "0123456789.")] == '\0') {
        check_number(file, at, host);
    } else if (!is_name(host) && strcmp(host, "*") != 0) { /* every address */
        config_flag(file, at,
                    "\"%s\" is neither an IP address nor a host name; remove spaces and stray characters",
                    host);
    }
}
