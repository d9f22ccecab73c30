/* jobs_check.h - the faults of the job queue as findings. Always warnings: they name causes, and a broken
 * promise has a finding of its own (agent/api/tries/jobs.h).
 *
 * An agent knows only its own host's summary, so each reports all that it sees, and the one that was asked
 * merges them. Pure. */
#ifndef MHA_API_CHECK_JOBS_CHECK_H
#define MHA_API_CHECK_JOBS_CHECK_H

#include "common/status/finding.h"
#include "jobs_control.pb-c.h"

/* `summary` NULL: jobs are off. */
void jobs_check(const Mha__JobsSummary *summary, struct findings *out);
/* Takes what `node` found, unless the list has it from another host. false: it is no fault of the queue that
 * hosts share, and is left to the caller. */
bool jobs_check_merge(struct findings *list, const char *node, const Mha__Finding *finding);

#endif
