/* jobs_verdict.h - the state of the job queue, from one host's summary. mhactl status and check, the page and
 * the metrics all show this one verdict; nothing else depends on it. Pure. */
#ifndef MHA_STATUS_JOBS_VERDICT_H
#define MHA_STATUS_JOBS_VERDICT_H

#include "common/status/jobs.h"

#define JOBS_LINE_BYTES 256
/* Further ones make one fault together: a page's event must fit into what the gate keeps for its clients. */
#define JOBS_FAILING_SCHEDULES_NAMED 8

enum jobs_scope {
    JOBS_OF_HOST,   /* that has reported it */
    JOBS_OF_MEMBER, /* that the subject names */
    JOBS_OF_CLUSTER
};

/* Valid during the callback. Its texts are fit for everybody (public_text.h). */
struct jobs_fault {
    const char *name;    /* as in db/finding.h */
    const char *subject; /* a member or a schedule; "": none */
    enum jobs_scope scope;
    const char *problem, *remedy;
};
typedef void (*jobs_fault_found)(void *context, const struct jobs_fault *fault);

/* Returns how many there are. `summary` NULL: jobs are off. `found` may be NULL. */
unsigned jobs_find_faults(const Mha__JobsSummary *summary, jobs_fault_found found, void *context);
enum jobs_scope jobs_scope_of(const char *fault_name);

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
