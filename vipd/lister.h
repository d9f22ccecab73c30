/* lister.h - when the clients of each address are listed, and the changes passed to vipd.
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

#include "vipd/settings.h"

struct lister {
    const struct vipd_settings *settings;
    /* A packet of an address's list, for vipd. What is lost is replaced by a refresh. */
    void (*pass)(void *context, unsigned address, const uint8_t *data, size_t size);
    void *context;
    bool listed[VIPD_ADDRESSES_MAX];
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
/* These connect, as in VipClientsPart. */
void lister_arrived(struct lister *lister, unsigned address, const uint64_t *clients, unsigned count);
/* What is due. How long until there is more to do, in milliseconds; -1: for ever. */
int lister_run(struct lister *lister);

#endif
