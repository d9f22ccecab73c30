/* takeover_time.h - how long writes would stop if the primary's host were lost now, and what has been seen that
 * makes that figure unreliable. Pure. The replicas estimate their own backlogs: dbworker/backlog/backlog.h. */
#ifndef MHA_CLUSTER_TAKEOVER_TIME_H
#define MHA_CLUSTER_TAKEOVER_TIME_H

#include "agent/cluster/node_set.h"

struct takeover_time {
    uint64_t ms;             /* 0: not known */
    char why_uncertain[512]; /* why it may be far off; "": no reason was seen */
};

/* `successors` is not empty. `asked_us`: the replicas were asked for a new
 * probe then; 0: their regular probes will do. */
void takeover_time_predict(const struct policy_input *input, node_set successors, uint64_t asked_us,
                           struct takeover_time *out);
/* Whether the time may depend on this member's backlog, and the probe that showed it began before `at_us`.
 * Its report's transit time is unknown and taken as zero. */
bool takeover_time_probe_is_older(const struct policy_input *input, const struct policy_node *node,
                                  uint64_t at_us);
/* Whether this member's next probes may improve its estimate. */
bool takeover_time_is_being_measured(const struct policy_input *input, const struct policy_node *node);
/* The rows of the primary's largest open transaction; 0: none is large, or it is not known. */
uint64_t takeover_time_source_rows(const struct policy_input *input);

#endif
