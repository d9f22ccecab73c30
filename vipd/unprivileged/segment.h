/* segment.h - the TCP segments that vipd sends for its addresses, to clients whose server is elsewhere
 * now (clients.h). Pure.
 *
 * A refusal is the reset that a host with that address and nobody on the port would send (RFC
 * 9293, 3.10.7.1). A tickle is a bare ACK whose numbers fit no connection: whoever has one with these ends
 * answers with the right numbers (RFC 9293, 3.10.7.4), and that answer can be refused. Samba's CTDB moves its
 * clients in this way.
 *
 * A stateful firewall drops most such ACKs, for their numbers. Linux's connection tracking lets a SYN-ACK
 * through to a connection that it knows, whatever its numbers, and that is answered likewise (RFC 5961, 4.2).
 * Some kernels limit the rate of those answers, so both kinds are sent. */
#ifndef MHA_VIPD_SEGMENT_H
#define MHA_VIPD_SEGMENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/ip_address.h"

#define SEGMENT_BYTES 60 /* at most: both headers, without options */

enum tickle { TICKLE_ACK, TICKLE_SYN_ACK, TICKLE_KINDS };

/* Ports in the host's byte order. */
struct segment_ends {
    struct ip_address from, to;
    uint16_t from_port, to_port;
};

/* `packet`: what a client has sent, from its IP header on, or at least as much as the headers. false: it is a
 * fragment, has IPv6 extension headers, or no whole TCP header. */
bool segment_read_ends(const uint8_t *packet, size_t size, struct segment_ends *out);
/* These return the size. 0: nothing answers `packet`, for it is a reset or cannot be read. */
size_t segment_refuse(const uint8_t *packet, size_t size, uint8_t out[SEGMENT_BYTES]);
size_t segment_tickle(const struct segment_ends *ends, enum tickle kind, uint8_t out[SEGMENT_BYTES]);

#endif
