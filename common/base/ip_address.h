/* ip_address.h - an IPv4 or IPv6 address, with its one parser and its one printer. Pure.
 *
 * An IPv6 address has many spellings. Compare the values, or texts that ip_address_print has made. An IPv4
 * address in its mapped form (::ffff:192.0.2.10), as an IPv6 socket shows it, is always read as IPv4. */
#ifndef MHA_BASE_IP_ADDRESS_H
#define MHA_BASE_IP_ADDRESS_H

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#define IP_ADDRESS_TEXT_BYTES INET6_ADDRSTRLEN
/* For messages: "... is not " IP_ADDRESS_WANTED */
#define IP_ADDRESS_WANTED "an IP address, such as 192.0.2.10 or 2001:db8::10"

struct ip_address {
    uint8_t bytes[16]; /* in network order; IPv4 has the first four, and zeros */
    int family;        /* AF_INET or AF_INET6; 0: no address */
};

/* Four decimal numbers without leading zeros, or IPv6 in any spelling, also in brackets; no zone, no prefix
 * length. false: `out` is no address. */
bool ip_address_parse(const char *text, struct ip_address *out);
/* The same with an optional "/length". Without one `prefix_length` is that of a single host. */
bool ip_address_parse_prefix(const char *text, struct ip_address *out, unsigned *prefix_length);
/* As RFC 5952 recommends, without brackets; "" for no address. Returns `out`. */
const char *ip_address_print(const struct ip_address *address, char out[IP_ADDRESS_TEXT_BYTES]);

/* `bytes`: 4 or 16, by the family. Another family gives no address. */
struct ip_address ip_address_from_bytes(int family, const void *bytes);
/* NULL, or another family, gives no address. */
struct ip_address ip_address_from_socket(const struct sockaddr *socket);
/* The prefix length of a mask as getifaddrs(3) gives it; 0 for NULL. */
unsigned ip_address_mask_length(const struct sockaddr *mask);
/* Returns the length for bind(2) and connect(2). */
socklen_t ip_address_to_socket(const struct ip_address *address, unsigned port, struct sockaddr_storage *out);

unsigned ip_address_size(const struct ip_address *address); /* bytes: 4, 16; 0 for no address */
/* Its 32-bit word `number` (0 to 3) in host order, as a packet filter compares it. */
uint32_t ip_address_word(const struct ip_address *address, unsigned number);
bool ip_address_equal(const struct ip_address *a, const struct ip_address *b);
/* How many leading bits are the same; 0 between families. */
unsigned ip_address_common_bits(const struct ip_address *a, const struct ip_address *b);
/* Never between families, not even with a length of 0. */
bool ip_address_in_network(const struct ip_address *address, const struct ip_address *network,
                           unsigned prefix_length);
/* With the bits after the prefix cleared. */
struct ip_address ip_address_network(const struct ip_address *address, unsigned prefix_length);

bool ip_address_is_any(const struct ip_address *address); /* 0.0.0.0 or :: */
bool ip_address_is_loopback(const struct ip_address *address);
/* fe80::/10, which means nothing without a zone. */
bool ip_address_needs_zone(const struct ip_address *address);
/* Other hosts could connect to it: none of the three above, and no multicast or reserved address. */
bool ip_address_is_unicast(const struct ip_address *address);

/* ---- for texts that are an address or a host's name ---- */

/* The same address in any spelling, or else the same text. */
bool ip_host_equal(const char *a, const char *b);
/* false for every name. */
bool ip_host_is_loopback(const char *host);
/* An address, or a name of letters, digits, dots, dashes and underscores: it needs no quotes anywhere. */
bool ip_host_is_plain(const char *host);
/* "host:port", or "[host]:port" for IPv6; cut to fit. Returns `out`. */
const char *ip_host_print_port(const char *host, unsigned port, char *out, size_t size);
/* The same for a message; it lasts until the end of the enclosing block. */
#define IP_HOST_PORT(host, port) ip_host_print_port(host, port, (char[128]){0}, 128)

#endif
