#include "vipd/unprivileged/lister.h"

#include <errno.h>
#include <string.h>
#include <sys/mman.h>

#include "common/base/clock.h"
#include "vipd/unprivileged/clients.h"

#define LIST_US 500000u
#define LIST_SHARE 20u
#define REFRESH_US 1000000u
#define PASS_BYTE_US 7u
/* With more clients a new one is on the list with the next listing: to sort them in takes too long. */
#define SORTED_AT_ONCE_MAX 8192u

void lister_init(struct lister *lister, const struct vipd_settings *settings,
                 void (*pass)(void *context, unsigned address, const uint8_t *data, size_t size),
                 void *context)
{
    *lister = (struct lister){
        .settings = settings, .pass = pass, .context = context, .list_us = UINT64_MAX, .pass_us = UINT64_MAX};
}

static struct listing *new_listing(const struct vipd_address_settings *address)
{
    struct listing *listing =
        mmap(NULL, sizeof *listing, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (listing == MAP_FAILED) {
        log_warning("cannot list the clients of %s: %s; if this host dies they wait for their own timeouts",
                    address->text, strerror(errno));
        return NULL;
    }
    listing->family = address->address.family;
    return listing;
}

void lister_list(struct lister *lister, unsigned address, bool on)
{
    if (on && !lister->listings[address])
        lister->listings[address] = new_listing(&lister->settings->addresses[address]);
    lister->listed &= ~(1u << address);
    if (on && lister->listings[address]) {
        lister->listed |= 1u << address;
        listing_forget(lister->listings[address]);
        lister->list_us = clock_now_us();
    }
    if (!lister->listed)
        lister->list_us = UINT64_MAX;
}

static void pass_soon(struct lister *lister)
{
    if (lister->pass_us == UINT64_MAX)
        lister->pass_us = lister->pass_not_before_us;
}

void lister_arrived(struct lister *lister, unsigned address, const struct segment_ends *to_client)
{
    if (!(lister->listed >> address & 1) || lister->listings[address]->count >= SORTED_AT_ONCE_MAX)
        return;
    listing_add(lister->listings[address], to_client);
    lister->arrived[address] = true;
    pass_soon(lister);
}

struct segment_ends lister_ends(const struct inet_diag_msg *found)
{
    return (struct segment_ends){.from = ip_address_from_bytes(found->idiag_family, found->id.idiag_src),
                                 .to = ip_address_from_bytes(found->idiag_family, found->id.idiag_dst),
                                 .from_port = ntohs(found->id.idiag_sport),
                                 .to_port = ntohs(found->id.idiag_dport)};
}

static int add_found(void *context, unsigned address, const struct inet_diag_msg *found)
{
    const struct lister *lister = context;
    const struct segment_ends ends = lister_ends(found);

    if (lister->listed >> address & 1)
        listing_add(lister->listings[address], &ends);
    return 0;
}

static void list_connections(struct lister *lister)
{
    uint64_t began_us = clock_now_us(), took_us;

    for (unsigned i = 0; i < lister->settings->address_count; i++)
        if (lister->listed >> i & 1)
            listing_begin(lister->listings[i]);
    diag_list(lister->settings, lister->listed, LISTER_STATES, add_found, lister);
    for (unsigned i = 0; i < lister->settings->address_count; i++)
        if (lister->listed >> i & 1)
            listing_end(lister->listings[i]);
    took_us = clock_now_us() - began_us;
    lister->list_us = began_us + (took_us * LIST_SHARE > LIST_US ? took_us * LIST_SHARE : LIST_US);
    pass_soon(lister);
}

/* A packet of each list. */
static void pass_some(struct lister *lister, uint64_t now_us)
{
    bool refresh = now_us >= lister->refresh_us;
    size_t passed = 0;

    lister->pass_us = UINT64_MAX;
    for (unsigned i = 0; i < lister->settings->address_count; i++) {
        uint8_t packet[CLIENTS_LIST_BYTES];
        size_t size;

        if (!(lister->listed >> i & 1))
            continue;
        if (lister->arrived[i])
            listing_end(lister->listings[i]); /* once for all that came meanwhile */
        lister->arrived[i] = false;
        size = listing_next(lister->listings[i], refresh, packet, sizeof packet);
        if (size == 0)
            continue;
        lister->pass(lister->context, i, packet, size);
        passed += size;
        lister->pass_not_before_us = now_us + passed * PASS_BYTE_US;
        lister->pass_us = lister->pass_not_before_us;
    }
    if (refresh)
        lister->refresh_us = now_us + REFRESH_US;
}

int lister_run(struct lister *lister)
{
    uint64_t now_us = clock_now_us(), next_us;

    if (now_us >= lister->list_us)
        list_connections(lister);
    if (now_us >= lister->pass_us)
        pass_some(lister, now_us);
    next_us = lister->list_us < lister->pass_us ? lister->list_us : lister->pass_us;
    if (next_us == UINT64_MAX)
        return -1;
    now_us = clock_now_us();
    return next_us > now_us ? (int)((next_us - now_us + 999) / 1000) : 0;
}
