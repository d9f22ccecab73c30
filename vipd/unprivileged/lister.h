/* lister.h - when the clients of each address are listed, and the changes passed on.
 *
 * A client is to be on the list before its host can die under it: its first segment puts it there. The kernel
 * is asked for all of them from time to time, which drops those that have left. It is bounded: a listing
 * takes some 40 ms with 65536 clients, and no more than a twentieth of the time; no more than 150 KB a second
 * go out. */
#ifndef MHA_VIPD_LISTER_H
#define MHA_VIPD_LISTER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "vipd/diag.h"
#include "vipd/unprivileged/listing.h"

/* Half-open connections too: a client far away may be let in at any moment. */
#define LISTER_STATES (DIAG_STATES_OPEN | 1u << TCP_SYN_RECV)

struct lister {
    const struct vipd_settings *settings;
    /* A packet of an address's list. What is lost is replaced by a refresh. */
    void (*pass)(void *context, unsigned address, const uint8_t *data, size_t size);
    void *context;
    struct listing *listings[VIPD_ADDRESSES_MAX]; /* NULL until it is first listed */
    vipd_set listed;
    bool arrived[VIPD_ADDRESSES_MAX]; /* a client has, and is not sorted in yet */
    uint64_t list_us, refresh_us;     /* UINT64_MAX: never */
    uint64_t pass_us;                 /* the next packet, if there is something to pass */
    uint64_t pass_not_before_us;
};

void lister_init(struct lister *lister, const struct vipd_settings *settings,
                 void (*pass)(void *context, unsigned address, const uint8_t *data, size_t size),
                 void *context);
/* From now on, all of them; or no more. */
void lister_list(struct lister *lister, unsigned address, bool on);
/* This one connects. */
void lister_arrived(struct lister *lister, unsigned address, const struct segment_ends *to_client);
/* From the address to the client. */
struct segment_ends lister_ends(const struct inet_diag_msg *connection);
/* What is due. How long until there is more to do, in milliseconds; -1: for ever. */
int lister_run(struct lister *lister);

#endif
