#include "agent/api/tries/jobs.h"

#include "agent/api/links/jobs.h"
#include "common/status/jobs_verdict.h"
#include "common/status/public_text.h"

static void take_try(struct tries *out, const Mha__JobsTry *given)
{
    Mha__TryResult result = try_result_of(TRIED(TRY_JOB, .node = given->node, .subject = given->subject));
    char failure[TRY_TEXT_BYTES], remedy[REMEDY_BYTES];

    public_text(given->failure, failure, sizeof failure);
    public_text(given->remedy, remedy, sizeof remedy);
    result.has_passed = given->has_passed;
    result.unproven_ms = given->unproven_ms;
    result.failure = failure;
    result.failing_ms = given->failing_ms;
    result.remedy = remedy;
    tries_take(out, "", &result);
}

void tries_report_jobs(struct agent *agent, struct tries *out)
{
    const struct policy_input *input = &agent->step.input;
    const Mha__JobsSummary *summary = agent->jobs ? jobs_link_summary(agent->jobs) : NULL;
    Mha__JobsTry silence = MHA__JOBS_TRY__INIT;

    if (!summary || !verdict_takes_part(input, input->self))
        return;
    for (size_t i = 0; i < summary->n_tries; i++)
        take_try(out, summary->tries[i]);
    silence.node = (char *)input->self->name;
    silence.failure = summary->silent;
    silence.failing_ms = JOBS_TRY_CERTAIN_MS;
    silence.remedy = (char *)JOBS_SILENT_REMEDY;
    if (summary->silent[0])
        take_try(out, &silence);
}
