#include "agent/api/jobs_check.h"

#include <stdio.h>
#include <string.h>

#include "common/status/jobs_verdict.h"

static void take_fault(void *context, const struct jobs_fault *fault)
{
    Mha__Finding finding = MHA__FINDING__INIT;
    char subject[sizeof "schedule " + JOBS_NAME_BYTES_MAX] = "jobs";

    if (fault->scope == JOBS_OF_CLUSTER && fault->subject[0])
        snprintf(subject, sizeof subject, "schedule %s", fault->subject);
    finding.name = (char *)fault->name;
    finding.subject = subject;
    finding.problem = (char *)fault->problem;
    finding.remedy = (char *)fault->remedy;
    findings_take(context, fault->scope == JOBS_OF_MEMBER ? fault->subject : "", &finding);
}

void jobs_check(const Mha__JobsSummary *summary, struct findings *out)
{
    jobs_find_faults(summary, take_fault, out);
}

bool jobs_check_merge(struct findings *list, const char *node, const Mha__Finding *finding)
{
    bool stopped = strcmp(finding->name, finding_name(FINDING_JOBS_STOPPED)) == 0;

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
