#include "common/base/ip_address.h"

#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const uint8_t mapped_prefix[12] = {[10] = 0xff, [11] = 0xff};

struct ip_address ip_address_from_bytes(int family, const void *bytes)
{
    struct ip_address address = {.family = family == AF_INET || family == AF_INET6 ? family : 0};
    const uint8_t *first = bytes;

    if (family == AF_INET6 && memcmp(first, mapped_prefix, sizeof mapped_prefix) == 0) {
        address.family = AF_INET;
        first += sizeof mapped_prefix;
    }
    memcpy(address.bytes, first, ip_address_size(&address));
    return address;
}

static bool parse_address(const char *text, size_t length, struct ip_address *out)
{
    bool brackets = length >= 2 && text[0] == '[' && text[length - 1] == ']';
    char plain[IP_ADDRESS_TEXT_BYTES];
    uint8_t bytes[16];
    int family;

    *out = (struct ip_address){0};
    if (brackets) {
        text++;
        length -= 2;
    }
    if (length >= sizeof plain)
        return false;
    memcpy(plain, text, length);
    plain[length] = '\0';
    family = brackets || strchr(plain, ':') ? AF_INET6 : AF_INET;
    if (inet_pton(family, plain, bytes) != 1)
        return false;
    *out = ip_address_from_bytes(family, bytes);
    return true;
}

bool ip_address_parse(const char *text, struct ip_address *out)
{
    return parse_address(text, strlen(text), out);
}

bool ip_address_parse_prefix(const char *text, struct ip_address *out, unsigned *prefix_length)
{
    const char *slash = strchrnul(text, '/');
    unsigned mapped_bits, length;
    size_t digits;

    if (!parse_address(text, (size_t)(slash - text), out))
        return false;
    *prefix_length = 8 * ip_address_size(out);
    if (!*slash)
        return true;
    digits = strspn(slash + 1, "0123456789");
    mapped_bits = out->family == AF_INET && strchr(text, ':') ? 96 : 0;
    length = digits > 0 && digits <= 3 ? (unsigned)atoi(slash + 1) : UINT_MAX;
    if (slash[1 + digits] || length < mapped_bits || length - mapped_bits > *prefix_length) {
        *out = (struct ip_address){0};
        return false;
    }
    *prefix_length = length - mapped_bits;
    return true;
}

const char *ip_address_print(const struct ip_address *address, char out[IP_ADDRESS_TEXT_BYTES])
{
    if (!inet_ntop(address->family, address->bytes, out, IP_ADDRESS_TEXT_BYTES))
        out[0] = '\0';
    return out;
}

struct ip_address ip_address_from_socket(const struct sockaddr *socket)
{
    const char *bytes = (const char *)socket;

    if (socket && socket->sa_family == AF_INET)
        return ip_address_from_bytes(AF_INET, bytes + offsetof(struct sockaddr_in, sin_addr));
    if (socket && socket->sa_family == AF_INET6)
        return ip_address_from_bytes(AF_INET6, bytes + offsetof(struct sockaddr_in6, sin6_addr));
    return (struct ip_address){0};
}

unsigned ip_address_mask_length(const struct sockaddr *mask)
{
    struct ip_address bits = ip_address_from_socket(mask);
    unsigned length = 0;

    for (unsigned i = 0; i < ip_address_size(&bits); i++)
        length += (unsigned)__builtin_popcount(bits.bytes[i]);
    return length;
}

socklen_t ip_address_to_socket(const struct ip_address *address, unsigned port, struct sockaddr_storage *out)
{
    struct sockaddr_in6 v6 = {.sin6_family = AF_INET6, .sin6_port = htons((uint16_t)port)};
    struct sockaddr_in v4 = {.sin_family = AF_INET, .sin_port = htons((uint16_t)port)};

    memset(out, 0, sizeof *out);
    if (address->family == AF_INET6) {
        memcpy(&v6.sin6_addr, address->bytes, sizeof v6.sin6_addr);
        memcpy(out, &v6, sizeof v6);
        return sizeof v6;
    }
    memcpy(&v4.sin_addr, address->bytes, sizeof v4.sin_addr);
    memcpy(out, &v4, sizeof v4);
    return sizeof v4;
}

unsigned ip_address_size(const struct ip_address *address)
{
    return address->family == AF_INET6 ? 16 : address->family == AF_INET ? 4 : 0;
}

uint32_t ip_address_word(const struct ip_address *address, unsigned number)
{
    uint32_t word;

    memcpy(&word, address->bytes + 4 * number, sizeof word);
    return ntohl(word);
}

bool ip_address_equal(const struct ip_address *a, const struct ip_address *b)
{
    return a->family == b->family && memcmp(a->bytes, b->bytes, ip_address_size(a)) == 0;
}

static unsigned bit_at(const struct ip_address *address, unsigned number)
{
    return address->bytes[number / 8] >> (7 - number % 8) & 1;
}

unsigned ip_address_common_bits(const struct ip_address *a, const struct ip_address *b)
{
    unsigned bits = 0;

    while (a->family == b->family && bits < 8 * ip_address_size(a) && bit_at(a, bits) == bit_at(b, bits))
        bits++;
    return bits;
}

bool ip_address_in_network(const struct ip_address *address, const struct ip_address *network,
                           unsigned prefix_length)
{
    return address->family && address->family == network->family &&
           ip_address_common_bits(address, network) >= prefix_length;
}

struct ip_address ip_address_network(const struct ip_address *address, unsigned prefix_length)
{
    struct ip_address network = *address;

    for (unsigned bit = prefix_length; bit < 8 * sizeof network.bytes; bit++)
        network.bytes[bit / 8] &= (uint8_t) ~(0x80 >> bit % 8);
    return network;
}

bool ip_address_is_any(const struct ip_address *address)
{
    return address->family && ip_address_equal(address, &(struct ip_address){.family = address->family});
}

bool ip_address_is_loopback(const struct ip_address *address)
{
    if (address->family == AF_INET)
        return address->bytes[0] == IN_LOOPBACKNET;
    return ip_address_equal(address, &(struct ip_address){.family = AF_INET6, .bytes[15] = 1});
}

bool ip_address_needs_zone(const struct ip_address *address)
{
    return ip_address_in_network(address, &(struct ip_address){.family = AF_INET6, .bytes = {0xfe, 0x80}},
                                 10);
}

bool ip_address_is_unicast(const struct ip_address *address)
{
    if (!address->family || ip_address_is_any(address) || ip_address_is_loopback(address))
        return false;
    if (address->family == AF_INET)
        return address->bytes[0] != 0 && address->bytes[0] < 224;
    return address->bytes[0] != 0xff && !ip_address_needs_zone(address);
}

bool ip_host_equal(const char *a, const char *b)
{
    struct ip_address one, other;

    if (ip_address_parse(a, &one) && ip_address_parse(b, &other))
        return ip_address_equal(&one, &other);
    return strcmp(a, b) == 0;
}

bool ip_host_is_loopback(const char *host)
{
    struct ip_address address;

    return ip_address_parse(host, &address) && ip_address_is_loopback(&address);
}

bool ip_host_is_plain(const char *host)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";

    if (host[0] && !host[strspn(host, plain)])
        return true;
    return host[0] != '[' && ip_address_parse(host, &(struct ip_address){0});
}

const char *ip_host_print_port(const char *host, unsigned port, char *out, size_t size)
{
    snprintf(out, size, strchr(host, ':') && host[0] != '[' ? "[%s]:%u" : "%s:%u", host, port);
    return out;
}
