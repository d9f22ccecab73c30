/* views.h - the answers to requests that only read. Pure. */
#ifndef MHA_JOBS_DESK_VIEWS_H
#define MHA_JOBS_DESK_VIEWS_H

#include "jobs/run/runner.h"

/* For JOBS_LIST and JOBS_SHOW. `answer` is owned (queue/owned.h). */
void view_jobs(const struct queue *queue, const struct runner_facts *facts, const Mha__JobsRequest *request,
               Mha__JobsReply *answer);
/* For JOBS_SCHEDULES. Their `trouble` is left to the caller. */
void view_schedules(const struct queue *queue, const Mha__JobsRequest *request, Mha__JobsReply *answer);
/* Removes the payloads, arguments and output that `role` may not see. */
void view_hide_secrets(const char *role, Mha__JobsReply *answer);

#endif
