/* since.h - for how long each member, and the service, have been as they are. Pure.
 *
 * The agent reports the current state. The gate sees it change, and records when, for an operator who opens
 * the page minutes later. What predates the gate's start has lasted for an unknown longer time. */
#ifndef MHA_STATUS_SINCE_H
#define MHA_STATUS_SINCE_H

#include <stdbool.h>
#include <stdint.h>

#include "control.pb-c.h"

#define SINCE_MEMBERS_MAX 16

struct since_item {
    uint64_t what;    /* a digest of how it is */
    uint64_t from_us; /* when it was first seen so; 0: never seen */
    bool seen_before; /* it was another one before, so that `from_us` is when it became so */
};

struct since { /* zeroed: nothing was seen yet */
    struct since_item service;
    struct since_item members[SINCE_MEMBERS_MAX];
    uint64_t ids[SINCE_MEMBERS_MAX];
    unsigned count;
};

void since_note(struct since *since, const Mha__StatusReply *status, uint64_t now_us);
/* NULL: that member was never seen. */
const struct since_item *since_member(const struct since *since, uint64_t id);

#endif
