#include "agent/api/check/jobs_check.h"

#include <stdio.h>
#include <string.h>

#include "common/base/cron.h"
#include "common/base/text.h"
#include "common/status/jobs_verdict.h"

static void check_times(const Mha__Schedule *schedule, struct findings *out)
{
    struct error err;

    if (cron_check(schedule->cron, &err) != ERR_OK)
        finding_add(out, FOUND(FINDING_SCHEDULE_AMBIGUOUS, .subject = SPRINTF("schedule %s", schedule->name)),
                    SPRINTF("mhactl schedule show %s   (then set it again with other times)", schedule->name),
                    "%s", err.text);
}

void jobs_check(const Mha__JobsSummary *summary, struct findings *out)
{
    struct findings faults = {0};

    jobs_find_faults(summary, &faults);
    for (size_t i = 0; i < faults.count; i++) {
        Mha__Finding shown = *faults.items[i];
        char subject[sizeof "schedule " + JOBS_NAME_BYTES_MAX] = "jobs";

        if (finding_is(shown.name, FINDING_CANNOT_RUN_JOBS)) /* it comes with the tries */
            continue;
        if (!finding_is(shown.name, FINDING_SCHEDULE_FAILING))
            shown.node = shown.subject; /* a member, if any */
        else if (shown.subject[0])
            snprintf(subject, sizeof subject, "schedule %s", shown.subject);
        shown.subject = subject;
        findings_take(out, "", &shown);
    }
    for (size_t i = 0; summary && i < summary->n_schedules; i++)
        check_times(summary->schedules[i], out);
    out->incomplete = out->incomplete || faults.incomplete;
    findings_free(&faults);
}

bool jobs_check_merge(struct findings *list, const char *node, const Mha__Finding *finding)
{
    bool stopped = finding_is(finding->name, FINDING_JOBS_STOPPED);

    if (jobs_scope_of(finding->name) == JOBS_OF_HOST && !stopped)
        return false;
    for (size_t i = 0; i < list->count; i++) {
        Mha__Finding *earlier = list->items[i];
        if (strcmp(earlier->name, finding->name) != 0 || strcmp(earlier->subject, finding->subject) != 0)
            continue;
        if (stopped) /* one host may be cut off; with several it is the cluster's matter */
            earlier->node[0] = '\0';
        if (strcmp(earlier->node, finding->node) == 0)
            return true;
    }
    findings_take(list, stopped ? node : "", finding);
    return true;
}
