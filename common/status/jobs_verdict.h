/* jobs_verdict.h - the state of the job queue, from one host's summary. mhactl status and check, the page and
 * the metrics all show this one verdict. What breaks the promise also goes the way of tries.h. Pure. */
#ifndef MHA_STATUS_JOBS_VERDICT_H
#define MHA_STATUS_JOBS_VERDICT_H

#include "common/status/finding.h"
#include "common/status/jobs.h"
#include "control.pb-c.h"

#define JOBS_LINE_BYTES 256
/* Further ones make one fault together: a page's event must fit into what the gate keeps for its clients. */
#define JOBS_FAILING_SCHEDULES_NAMED 8
#define JOBS_TRY_CERTAIN_MS UINT32_MAX /* the failing_ms of a failure that no patience will cure */
#define JOBS_SILENT_REMEDY "systemctl status mha4rdb-jobs"

enum jobs_scope {
    JOBS_OF_HOST,   /* that has reported it */
    JOBS_OF_MEMBER, /* that the subject names */
    JOBS_OF_CLUSTER
};

/* Adds them to `out`, in words that are fit for everybody (public_text.h). The subject of each is the member or the
 * schedule concerned, or ""; only JOBS_OF_MEMBER has a node. `summary` NULL: jobs are off. */
void jobs_find_faults(const Mha__JobsSummary *summary, struct findings *out);
enum jobs_scope jobs_scope_of(const char *fault_name);
bool jobs_member_is_connected(const Mha__JobsSummary *summary, const char *name);
bool jobs_promise_is_broken(const Mha__StatusReply *status); /* by any member's try */
/* A member's broken promise says the same as that one of jobs_find_faults, whose node is set unless it has none. */
bool jobs_fault_is_said(const Mha__StatusReply *status, const Mha__Finding *fault);

/* Until the process has served it has not replayed its log, so what it says of jobs and schedules is wrong. */
static inline bool jobs_have_figures(const Mha__JobsSummary *summary)
{
    return summary->serving || summary->recovery_ms;
}

/* "serving", "stopped", "starting" or "silent" */
const char *jobs_state_name(const Mha__JobsSummary *summary);
/* "3 waiting, 1 ready (the oldest for 5 s), 2 running, 1 dead letter" */
void jobs_describe_queue(const Mha__JobsSummary *summary, char text[JOBS_LINE_BYTES]);
/* "2 active (1 failing), 1 paused; next: nightly in 5 h". false: none is known. */
bool jobs_describe_schedules(const Mha__JobsSummary *summary, char text[JOBS_LINE_BYTES]);

#endif
