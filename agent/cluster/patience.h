/* patience.h - a timeout that grows after repeated failures, and shrinks again. Pure: no clock, no I/O.
 *
 * On an overloaded machine a fixed timeout fails again and again, and each remedy adds to the load. The first
 * two failures are found as quickly as ever. After the second and each further one the timeout doubles, up to
 * PATIENCE_FACTOR_MAX times its length. Every PATIENCE_FORGOTTEN_US without a failure one is forgotten. */
#ifndef MHA_CLUSTER_PATIENCE_H
#define MHA_CLUSTER_PATIENCE_H

#include <stdint.h>

#define PATIENCE_FACTOR_MAX 8u
#define PATIENCE_FORGOTTEN_US 300000000u

/* Zeroed at first. */
struct patience {
    unsigned failures; /* as of needed_us */
    uint64_t needed_us;
};

void patience_fail(struct patience *patience, uint64_t now_us);
/* Only the longer timeout has prevented a failure, so it is too early to shrink it. */
void patience_keep(struct patience *patience, uint64_t now_us);
unsigned patience_factor(const struct patience *patience, uint64_t now_us); /* 1, 2, 4, ... */

#endif
