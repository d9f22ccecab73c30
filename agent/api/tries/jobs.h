/* jobs.h - the try `job`. mha4rdb-jobs makes it (jobs/try/trials.h), and one that says nothing has failed it. */
#ifndef MHA_API_TRIES_JOBS_H
#define MHA_API_TRIES_JOBS_H

#include "agent/agent.h"

void tries_report_jobs(struct agent *agent, struct tries *out);

#endif
