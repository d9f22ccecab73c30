/* brake.h - takeover_most_ms: by how much the primary's commits are delayed, so that the replica that would
 * take over keeps up. Pure. It is no part of the policy: no rule of safety depends on it.
 *
 * The delay is none while the backlog needs less than half of the bound, and rises evenly to its longest at the
 * bound. It rises at once and falls slowly, since the backlog is heard of late. dbworker/worker_brake.c puts it
 * in force. */
#ifndef MHA_CLUSTER_BRAKE_H
#define MHA_CLUSTER_BRAKE_H

#include "agent/cluster/policy.h"

/* Backlogs are reported four times a second: a shorter bound could not be held. */
#define BRAKE_BOUND_MIN_MS 1000
#define BRAKE_BOUND_MAX_MS 3600000

/* Zeroed at first. */
struct brake {
    unsigned delay_us;
    uint64_t changed_us;
};

/* The delay from now on; 0 on any node but the serving primary, and if `bound_ms` is 0. */
unsigned brake_update(struct brake *brake, const struct policy_input *input, unsigned bound_ms);
/* Appends a sentence while writers are slowed, or the bound is exceeded. Any node may be asked. */
void brake_describe(const struct policy_input *input, char *text, size_t size);

#endif
