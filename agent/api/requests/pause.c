/* pause.c - `mhactl pause` and `mhactl resume`. */
#include "agent/api/requests/table.h"
#include "common/base/clock.h"

#define PAUSE_MS_MAX 600000u

static bool accept_pause(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    uint64_t length_ms =
        asked->pause->length_ms ? asked->pause->length_ms : input->settings.pause_length_us / 1000;

    if (length_ms > PAUSE_MS_MAX)
        return proposal_refuse(out, "a pause lasts at most %u ms", PAUSE_MS_MAX);
    out->traced = (struct policy_request){.kind = POLICY_REQUEST_PAUSE, .us = MS_TO_US(length_ms)};
    if (!policy_request_pause(input, out->traced.us, &out->command, out->error, sizeof out->error))
        return false;
    step_pause(&agent->step);
    return true;
}

static bool pause_seen(const struct agent *agent, struct outcome *outcome)
{
    const struct cluster_pause *pause = &agent->state.pause;

    return pause->id && pause->id != outcome->before.pause.id &&
           outcome_done(
               outcome, "paused for %llu s: until then %s stays the primary even if its agent %s",
               (unsigned long long)(pause->length_us / 1000000), agent_node_name(agent, pause->holder),
               agent->settings->database.kind->queue_only
                   ? "restarts"
                   : "or database restarts; the agents stay active, and start a stopped database again");
}

const struct request_kind request_pause = {
    .role = ROLE_OPERATOR,
    .words = "a pause",
    .accept = accept_pause,
    .outcome_seen = pause_seen,
};

/* The step proposes the command itself. */
static bool accept_resume(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_request traced = {.kind = POLICY_REQUEST_RESUME};

    (void)asked;
    if (policy_request_resume(&agent->step.input, &out->command, out->error, sizeof out->error)) {
        policy_trace_request(&agent->tracer, &agent->step.input, &traced, &out->command, "");
        step_resume(&agent->step);
    } else {
        out->traced = traced;
    }
    return false;
}

static bool resume_seen(const struct agent *agent, struct outcome *outcome)
{
    return agent->state.pause.id != outcome->before.pause.id && outcome_done(outcome, "the pause is over");
}

const struct request_kind request_resume = {
    .role = ROLE_OPERATOR,
    .words = "the end of a pause",
    .accept = accept_resume,
    .outcome_seen = resume_seen,
};
