#include "common/status/jobs_verdict.h"

#include <stdio.h>
#include <string.h>

#include "common/base/text.h"
#include "common/status/public_text.h"
#include "common/status/span.h"
#include "common/status/tries.h"

#define PROBLEM_BYTES 400

/* ---- faults ---- */

enum jobs_scope jobs_scope_of(const char *fault_name)
{
    if (finding_is(fault_name, FINDING_JOBS_MEMBER) || finding_is(fault_name, FINDING_CANNOT_RUN_JOBS))
        return JOBS_OF_MEMBER;
    if (finding_is(fault_name, FINDING_JOBS_FULL) || finding_is(fault_name, FINDING_JOBS_FAILED) ||
        finding_is(fault_name, FINDING_SCHEDULE_FAILING) ||
        finding_is(fault_name, FINDING_SCHEDULE_AMBIGUOUS))
        return JOBS_OF_CLUSTER;
    return JOBS_OF_HOST;
}

static bool fault_counts(const Mha__JobsSummary *summary, const Mha__JobsFault *fault)
{
    return jobs_have_figures(summary) || jobs_scope_of(fault->name) != JOBS_OF_CLUSTER;
}

static void take_fault(struct findings *out, const Mha__JobsFault *fault)
{
    Mha__Finding finding = MHA__FINDING__INIT;
    char problem[PROBLEM_BYTES], remedy[REMEDY_BYTES];

    public_text(fault->problem, problem, sizeof problem);
    public_text(fault->remedy, remedy, sizeof remedy);
    finding.name = fault->name;
    finding.subject = fault->subject;
    finding.problem = problem;
    finding.remedy = remedy;
    findings_take(out, jobs_scope_of(fault->name) == JOBS_OF_MEMBER ? fault->subject : "", &finding);
}

void jobs_find_faults(const Mha__JobsSummary *summary, struct findings *out)
{
    char silent[PROBLEM_BYTES];
    unsigned failing = 0;

    if (!summary)
        return;
    public_text(summary->silent, silent, sizeof silent);
    if (summary->silent[0])
        finding_add(out, FOUND(FINDING_JOBS_SILENT, .subject = ""), JOBS_SILENT_REMEDY, "%s", silent);
    for (size_t i = 0; i < summary->n_faults; i++) {
        const Mha__JobsFault *fault = summary->faults[i];
        if (fault_counts(summary, fault) &&
            (!finding_is(fault->name, FINDING_SCHEDULE_FAILING) || ++failing <= JOBS_FAILING_SCHEDULES_NAMED))
            take_fault(out, fault);
    }
    if (failing > JOBS_FAILING_SCHEDULES_NAMED)
        finding_add(out, FOUND(FINDING_SCHEDULE_FAILING, .subject = ""), "mhactl schedule list",
                    "%u schedules are failing in all", failing);
}

bool jobs_member_is_connected(const Mha__JobsSummary *summary, const char *name)
{
    for (size_t i = 0; i < summary->n_members; i++)
        if (strcmp(summary->members[i]->name, name) == 0)
            return summary->members[i]->connected;
    return false;
}

bool jobs_promise_is_broken(const Mha__StatusReply *status)
{
    const Mha__TryResult *worst = tries_find_worst(status, TRY_JOB);

    return worst && try_is_broken(worst);
}

/* Their problems are of different moments, so they are known by their remedies. */
static bool says_the_same(const Mha__JobsSummary *summary, const Mha__Finding *promise,
                          const Mha__Finding *fault)
{
    if (!finding_is(promise->name, FINDING_CANNOT_RUN_JOBS) ||
        (fault->node[0] && strcmp(fault->node, promise->node) != 0))
        return false;
    return strcmp(promise->remedy, fault->remedy) == 0 ||
           (finding_is(fault->name, FINDING_JOBS_MEMBER) && !jobs_member_is_connected(summary, fault->node));
}

bool jobs_fault_is_said(const Mha__StatusReply *status, const Mha__Finding *fault)
{
    for (size_t i = 0; i < status->n_nodes; i++)
        for (size_t k = 0; k < status->nodes[i]->n_findings; k++)
            if (says_the_same(status->jobs, status->nodes[i]->findings[k], fault))
                return true;
    return false;
}

/* ---- in words ---- */

const char *jobs_state_name(const Mha__JobsSummary *summary)
{
    if (summary->silent[0])
        return "silent";
    if (summary->serving)
        return "serving";
    for (size_t i = 0; i < summary->n_faults; i++)
        if (fault_counts(summary, summary->faults[i]))
            return "stopped";
    return jobs_have_figures(summary) ? "stopped" : "starting";
}

void jobs_describe_queue(const Mha__JobsSummary *summary, char text[JOBS_LINE_BYTES])
{
    if (!jobs_have_figures(summary)) {
        snprintf(text, JOBS_LINE_BYTES, "%s", summary->silent[0] ? "not known" : jobs_state_name(summary));
        return;
    }
    snprintf(text, JOBS_LINE_BYTES, "%s%" PRIu64 " waiting, %" PRIu64 " ready",
             summary->serving ? "" : "stopped; last known: ", summary->waiting, summary->ready);
    if (summary->ready && summary->oldest_ready_ms >= 1000)
        text_append(text, JOBS_LINE_BYTES, " (the oldest for %s)",
                    span(summary->oldest_ready_ms / 1000).text);
    text_append(text, JOBS_LINE_BYTES, ", %" PRIu64 " running", summary->running);
    if (summary->dead_letters)
        text_append(text, JOBS_LINE_BYTES, ", %" PRIu64 " dead letter%s", summary->dead_letters,
                    summary->dead_letters == 1 ? "" : "s");
}

bool jobs_describe_schedules(const Mha__JobsSummary *summary, char text[JOBS_LINE_BYTES])
{
    const Mha__Schedule *next = NULL;
    size_t paused = 0, failing = 0;

    if (!summary->n_schedules || !jobs_have_figures(summary))
        return false;
    for (size_t i = 0; i < summary->n_schedules; i++) {
        const Mha__Schedule *schedule = summary->schedules[i];
        paused += schedule->paused;
        failing += schedule->trouble[0] != '\0';
        if (!schedule->paused && schedule->next_ms > summary->now_ms &&
            (!next || schedule->next_ms < next->next_ms))
            next = schedule;
    }
    snprintf(text, JOBS_LINE_BYTES, "%zu active", summary->n_schedules - paused);
    if (failing)
        text_append(text, JOBS_LINE_BYTES, " (%zu failing)", failing);
    if (paused)
        text_append(text, JOBS_LINE_BYTES, ", %zu paused", paused);
    if (next && summary->serving)
        text_append(text, JOBS_LINE_BYTES, "; next: %s in %s", next->name,
                    span((next->next_ms - summary->now_ms + 999) / 1000).text);
    return true;
}
