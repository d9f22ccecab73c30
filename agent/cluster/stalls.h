/* stalls.h - what keeps happening in the cluster, as this agent sees it. Pure: no clock, no I/O.
 *
 * The policy deals with each stall on its own, and between two of them all looks well. Here they add up
 * (recurrence.h), for each member, and become findings. What an operator has planned does not count. Each agent
 * keeps its own tally from the members' reports, so that it also covers a member whose agent keeps restarting.
 * The policy decides nothing by it. */
#ifndef MHA_CLUSTER_STALLS_H
#define MHA_CLUSTER_STALLS_H

#include "agent/cluster/policy.h"
#include "common/status/finding.h"

/* After planned work, and after the agent's start, things take so long to settle. */
#define STALLS_SETTLE_US 10000000u

struct stalls;

struct stalls *stalls_new(void); /* NULL: no memory */
void stalls_free(struct stalls *stalls);
/* After every step. */
void stalls_track(struct stalls *stalls, const struct policy_input *input);
/* Adds FINDING_STALLS_RECUR and FINDING_REBUILD_FUTILE, at most one of each for a member. */
void stalls_find(const struct stalls *stalls, const struct policy_input *input, struct findings *out);
/* Planned work on the whole cluster is under way, or has just ended. */
bool stalls_are_excused(const struct stalls *stalls, uint64_t now_us);
/* The factor for this node's probe_timeout_ms (backoff.h). It grows if a primary, whichever that is, or this
 * node's own server keeps running into that timeout. */
unsigned stalls_probe_factor(const struct stalls *stalls, uint64_t now_us);

#endif
