#include "vipd/lister.h"

#include <arpa/inet.h>

#include "common/base/clock.h"
#include "vipd/clients.h"
#include "vipd/diag.h"
#include "vipd/listing.h"

#define LIST_US 500000u
#define LIST_SHARE 20u
#define REFRESH_US 1000000u
#define PASS_BYTE_US 7u
/* With more clients a new one is on the list with the next listing: to sort them in takes too long. */
#define SORTED_AT_ONCE_MAX 8192u

static struct listing listings[VIPD_ADDRESSES_MAX]; /* memory is taken where it is used */

void lister_init(struct lister *lister, const struct vipd_settings *settings,
                 void (*pass)(void *context, unsigned address, const uint8_t *data, size_t size),
                 void *context)
{
    *lister = (struct lister){
        .settings = settings, .pass = pass, .context = context, .list_us = UINT64_MAX, .pass_us = UINT64_MAX};
}

void lister_list(struct lister *lister, unsigned address, bool on)
{
    lister->listed[address] = on && lister->settings->addresses[address].address.family == AF_INET;
    listing_forget(&listings[address]);
    lister->list_us = UINT64_MAX;
    for (unsigned i = 0; i < lister->settings->address_count; i++)
        if (lister->listed[i])
            lister->list_us = clock_now_us();
}

static void pass_soon(struct lister *lister)
{
    if (lister->pass_us == UINT64_MAX)
        lister->pass_us = lister->pass_not_before_us;
}

void lister_arrived(struct lister *lister, unsigned address, const uint64_t *clients, unsigned count)
{
    struct listing *listing = &listings[address];

    if (!lister->listed[address] || listing->count + count > SORTED_AT_ONCE_MAX)
        return;
    for (unsigned i = 0; i < count; i++)
        listing_add(listing, clients[i]);
    lister->arrived[address] = true;
    pass_soon(lister);
}

static void add_found(void *context, const struct inet_diag_msg *found)
{
    const struct segment_ends ends = diag_ends(found);

    listing_add(context, (uint64_t)ntohl(found->id.idiag_dst[found->idiag_family == AF_INET6 ? 3 : 0]) << 32 |
                             (uint64_t)ends.to_port << 16 | ends.from_port);
}

/* Half-open connections are listed too: a client far away may be let in at any moment. */
static void list_all(struct lister *lister)
{
    uint64_t began_us = clock_now_us(), took_us;

    for (unsigned i = 0; i < lister->settings->address_count; i++) {
        if (!lister->listed[i])
            continue;
        listing_begin(&listings[i]);
        diag_list(&lister->settings->addresses[i].address, DIAG_STATES_OPEN | 1u << TCP_SYN_RECV, add_found,
                  &listings[i]);
        listing_end(&listings[i]);
    }
    took_us = clock_now_us() - began_us;
    lister->list_us = began_us + (took_us * LIST_SHARE > LIST_US ? took_us * LIST_SHARE : LIST_US);
    pass_soon(lister);
}

/* A packet of each list. */
static void pass_some(struct lister *lister, uint64_t now_us)
{
    bool refresh = now_us >= lister->refresh_us;

    lister->pass_us = UINT64_MAX;
    for (unsigned i = 0; i < lister->settings->address_count; i++) {
        uint8_t packet[CLIENTS_LIST_BYTES];
        size_t size;

        if (!lister->listed[i])
            continue;
        if (lister->arrived[i])
            listing_end(&listings[i]); /* once for all that came meanwhile */
        lister->arrived[i] = false;
        size = listing_next(&listings[i], refresh, packet, sizeof packet);
        if (size == 0)
            continue;
        lister->pass(lister->context, i, packet, size);
        lister->pass_not_before_us = now_us + size * PASS_BYTE_US;
        lister->pass_us = lister->pass_not_before_us;
    }
    if (refresh)
        lister->refresh_us = now_us + REFRESH_US;
}

int lister_run(struct lister *lister)
{
    uint64_t now_us = clock_now_us(), next_us;

    if (now_us >= lister->list_us)
        list_all(lister);
    if (now_us >= lister->pass_us)
        pass_some(lister, now_us);
    next_us = lister->list_us < lister->pass_us ? lister->list_us : lister->pass_us;
    if (next_us == UINT64_MAX)
        return -1;
    now_us = clock_now_us();
    return next_us > now_us ? (int)((next_us - now_us + 999) / 1000) : 0;
}
