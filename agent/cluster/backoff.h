/* backoff.h - a timeout that grows after repeated failures, and shrinks again. Pure: no clock, no I/O.
 *
 * On an overloaded machine a fixed timeout fails again and again, and each remedy adds to the load. The first
 * two failures are found as quickly as ever. After the second and each further one the timeout doubles, up to
 * BACKOFF_FACTOR_MAX times its length. Every BACKOFF_FORGOTTEN_US without a failure one is forgotten. */
#ifndef MHA_CLUSTER_BACKOFF_H
#define MHA_CLUSTER_BACKOFF_H

#include <stdint.h>

#define BACKOFF_FACTOR_MAX 8u
#define BACKOFF_FORGOTTEN_US 300000000u

/* Zeroed at first. */
struct backoff {
    unsigned failures; /* as of needed_us */
    uint64_t needed_us;
};

void backoff_fail(struct backoff *backoff, uint64_t now_us);
/* Only the longer timeout has prevented a failure, so it is too early to shrink it. */
void backoff_keep(struct backoff *backoff, uint64_t now_us);
unsigned backoff_factor(const struct backoff *backoff, uint64_t now_us); /* 1, 2, 4, ... */

#endif
