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

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define SEGMENT_BYTES 40 /* both headers, without options */

enum tickle { TICKLE_ACK, TICKLE_SYN_ACK, TICKLE_KINDS };

/* Ports in the host's byte order. */
struct segment_ends {
    struct in_addr from, to;
    uint16_t from_port, to_port;
};

/* `packet`: what a client has sent, from its IPv4 header on, or at least as much as the headers. false:
 * nothing answers it, for it is a reset, a fragment, or no whole TCP header. */
bool segment_refuse(const uint8_t *packet, size_t size, uint8_t out[SEGMENT_BYTES]);
void segment_tickle(const struct segment_ends *ends, enum tickle kind, uint8_t out[SEGMENT_BYTES]);

#endif
