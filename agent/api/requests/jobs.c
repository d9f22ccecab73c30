/* jobs.c - all that mhactl asks of mha4rdb-jobs. */
#include "agent/api/links/jobs.h"

#include <stdio.h>

#include "agent/api/parts.h"
#include "agent/api/requests/table.h"
#include "common/status/jobs.h"

/* mha4rdb-jobs checks it again, also for the jobs and schedules that a request only names. */
static enum role jobs_role(const Mha__ControlRequest *asked)
{
    const Mha__JobsRequest *jobs = asked->jobs;
    const Mha__JobOrder *order;
    enum jobs_verb verb;

    if (!jobs)
        return ROLE_ADMIN;
    if (jobs_request_only_reads(jobs))
        return ROLE_OBSERVER;
    order = jobs->n_orders ? jobs->orders[0] : NULL;
    if (jobs->schedule)
        order = jobs->schedule->order;
    verb = order ? jobs_verb_of(order->verb) : JOBS_VERBS;
    return verb < JOBS_VERBS && jobs_verbs[verb].for_admin ? ROLE_ADMIN : ROLE_OPERATOR;
}

static void describe_jobs(const Mha__ControlRequest *asked, char *text, size_t size)
{
    static const char *const changes[] = {[MHA__JOBS_ACTION__JOBS_CANCEL] = "the cancellation",
                                          [MHA__JOBS_ACTION__JOBS_RETRY] = "a retry",
                                          [MHA__JOBS_ACTION__JOBS_SET] = "a new version",
                                          [MHA__JOBS_ACTION__JOBS_PAUSE] = "a pause",
                                          [MHA__JOBS_ACTION__JOBS_RESUME] = "the resumption",
                                          [MHA__JOBS_ACTION__JOBS_REMOVE] = "the removal"};
    const Mha__JobsRequest *jobs = asked->jobs;
    size_t action = (size_t)jobs->action;
    const char *change =
        action < sizeof changes / sizeof changes[0] && changes[action] ? changes[action] : "a change";

    if (jobs->n_orders == 1 && jobs->orders[0]->verb[0])
        snprintf(text, size, "a job: %s%s%s", jobs->orders[0]->verb, jobs->orders[0]->n_args ? " " : "",
                 jobs->orders[0]->n_args ? jobs->orders[0]->args[0] : "");
    else if (jobs->action == MHA__JOBS_ACTION__JOBS_ADD)
        snprintf(text, size, "new jobs (%zu)", jobs->n_orders);
    else if (jobs->id)
        snprintf(text, size, "%s of job %llu", change, (unsigned long long)jobs->id);
    else
        snprintf(text, size, "%s of schedule %s", change, jobs->schedule ? jobs->schedule->name : jobs->name);
}

static void answer_jobs(struct api_parts *parts, const struct requester *requester,
                        const Mha__ControlRequest *asked)
{
    jobs_link_ask(parts->agent->jobs, requester->request, requester->role, asked);
}

const struct request_kind request_jobs = {
    .role_of = jobs_role, .words_of = describe_jobs, .answer = answer_jobs};
