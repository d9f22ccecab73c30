#include "common/status/jobs_verdict.h"

#include <string.h>

#include "common/base/hint.h"
#include "common/base/text.h"
#include "common/status/public_text.h"
#include "common/status/span.h"

#define SCHEDULE_FAILING "schedule-failing"
#define TEXT_BYTES 400

/* ---- faults ---- */

enum jobs_scope jobs_scope_of(const char *fault_name)
{
    if (strcmp(fault_name, "jobs-member") == 0)
        return JOBS_OF_MEMBER;
    if (strcmp(fault_name, "jobs-full") == 0 || strcmp(fault_name, "jobs-failed") == 0 ||
        strcmp(fault_name, SCHEDULE_FAILING) == 0)
        return JOBS_OF_CLUSTER;
    return JOBS_OF_HOST;
}

struct search {
    jobs_fault_found found;
    void *context;
    unsigned count;
};

static void report(struct search *search, const char *name, const char *subject, const char *problem,
                   const char *remedy)
{
    char shown_problem[TEXT_BYTES], shown_remedy[TEXT_BYTES];
    struct jobs_fault fault = {name, subject, jobs_scope_of(name), shown_problem, shown_remedy};

    search->count++;
    if (!search->found)
        return;
    public_text(problem, shown_problem, sizeof shown_problem);
    public_text(remedy, shown_remedy, sizeof shown_remedy);
    hint_adapt(shown_remedy, sizeof shown_remedy, fault.scope == JOBS_OF_MEMBER ? subject : "");
    search->found(search->context, &fault);
}

unsigned jobs_find_faults(const Mha__JobsSummary *summary, jobs_fault_found found, void *context)
{
    struct search search = {found, context, 0};
    unsigned failing = 0;
    char rest[64];

    if (!summary)
        return 0;
    if (summary->silent[0])
        report(&search, "jobs-silent", "", summary->silent, "systemctl status mha4rdb-jobs");
    for (size_t i = 0; i < summary->n_faults; i++) {
        const Mha__JobsFault *fault = summary->faults[i];
        if (jobs_scope_of(fault->name) == JOBS_OF_CLUSTER && !jobs_have_figures(summary))
            continue;
        if (strcmp(fault->name, SCHEDULE_FAILING) != 0 || ++failing <= JOBS_FAILING_SCHEDULES_NAMED)
            report(&search, fault->name, fault->subject, fault->problem, fault->remedy);
    }
    if (failing > JOBS_FAILING_SCHEDULES_NAMED) {
        snprintf(rest, sizeof rest, "%u schedules are failing in all", failing);
        report(&search, SCHEDULE_FAILING, "", rest, "mhactl schedule list");
    }
    return search.count;
}

/* ---- in words ---- */

const char *jobs_state_name(const Mha__JobsSummary *summary)
{
    if (summary->silent[0])
        return "silent";
    if (summary->serving)
        return "serving";
    return jobs_have_figures(summary) || jobs_find_faults(summary, NULL, NULL) ? "stopped" : "starting";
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
