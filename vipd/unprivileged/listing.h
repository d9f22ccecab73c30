/* listing.h - the clients of an address, as changes (VipClients of vipd.proto).
 *
 * The list is cut into parts by client, so that one that comes or goes changes one part. listing_next says
 * what is to be sent: parts that have changed, a packet at a time; and now and then some that have not, in
 * case they were missed. Pure: no clock, no I/O. */
#ifndef MHA_VIPD_LISTING_H
#define MHA_VIPD_LISTING_H

#include "vipd/unprivileged/segment.h"

#define LISTING_CLIENTS_MAX 65536 /* further ones are not listed */
#define LISTING_CLIENT_BYTES 20   /* at most */
/* A part fits into a packet, and with 65536 clients hardly one is left out of it. IPv6 has twice as many
 * parts, of half as many clients. */
#define LISTING_PARTS 256
#define LISTING_PART_MAX 300

/* Large: its memory is taken where it is used. Begins as zeros and a family. */
struct listing {
    int family;
    unsigned count;
    uint32_t first[2 * LISTING_PARTS + 1]; /* of each part in `sorted` */
    uint64_t sent[2 * LISTING_PARTS];      /* a digest of what was sent last; 0: nothing */
    unsigned turn;                         /* the next part that is sent though it has not changed */
    uint64_t sorted[LISTING_CLIENTS_MAX * LISTING_CLIENT_BYTES / 8]; /* by part */
    uint8_t clients[LISTING_CLIENTS_MAX * LISTING_CLIENT_BYTES];     /* as they were found */
};

/* A client is kept as VipClientsPart has it: a uint64_t of this host for IPv4, 20 bytes for IPv6. */
size_t listing_client_bytes(int family);
/* From the address to the client. */
struct segment_ends listing_read_client(const struct ip_address *address, const uint8_t *client);

/* Nothing was sent to anybody yet. */
void listing_forget(struct listing *listing);
void listing_begin(struct listing *listing);
void listing_add(struct listing *listing, const struct segment_ends *to_client);
void listing_end(struct listing *listing);
/* An encoded VipClients of at most `room` bytes (3020 and more); 0: nothing is to be sent. `refresh`: parts
 * that have not changed, too, as many as there is room for. */
size_t listing_next(struct listing *listing, bool refresh, uint8_t *out, size_t room);

#endif
