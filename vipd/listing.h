/* listing.h - the clients of an address, as changes (VipClients of vipd.proto).
 *
 * The list is cut into parts by client, so that one that comes or goes changes one part. listing_next says
 * what is to be sent: parts that have changed, a packet at a time; and now and then some that have not, in
 * case they were missed. Pure: no clock, no I/O. */
#ifndef MHA_VIPD_LISTING_H
#define MHA_VIPD_LISTING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define LISTING_CLIENTS_MAX 65536 /* further ones are not listed */
#define LISTING_PARTS 256
#define LISTING_PART_MAX 300 /* of a part; so with 65536 hardly one is left out */

struct listing {
    unsigned count;
    uint64_t clients[LISTING_CLIENTS_MAX]; /* as they were found, then ... */
    uint64_t sorted[LISTING_CLIENTS_MAX];  /* ... by part */
    uint32_t first[LISTING_PARTS + 1];     /* of each part in `sorted` */
    uint64_t sent[LISTING_PARTS];          /* a digest of what was sent last; 0: nothing */
    unsigned turn;                         /* the next part that is sent though it has not changed */
};

/* Nothing was sent to anybody yet. */
void listing_forget(struct listing *listing);
void listing_begin(struct listing *listing);
void listing_add(struct listing *listing, uint64_t client);
void listing_end(struct listing *listing);
/* An encoded VipClients of at most `room` bytes (2500 and more); 0: nothing is to be sent. `refresh`: parts
 * that have not changed, too, as many as there is room for. */
size_t listing_next(struct listing *listing, bool refresh, uint8_t *out, size_t room);

#endif
