#include "agent/api/fresh_status.h"

#include <stdlib.h>
#include <string.h>

#include "agent/api/forward.h"
#include "agent/cluster/verdict.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/timer.h"

#define WAITING_MAX 8

struct fresh_status {
    struct agent *agent;
    fresh_status_ready ready;
    void *context;
    struct timer *timer;
    unsigned count;
    struct {
        struct control_request *request;
        uint64_t asked_us, until_us;
    } waiting[WAITING_MAX]; /* the oldest first */
};

static bool some_probe_is_older(const struct policy_input *input, uint64_t asked_us)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (verdict_backlog_is_older(input, &input->nodes[i], asked_us))
            return true;
    return false;
}

static void answer_oldest(struct fresh_status *fresh)
{
    struct control_request *request = fresh->waiting[0].request;

    memmove(fresh->waiting, fresh->waiting + 1, --fresh->count * sizeof fresh->waiting[0]);
    fresh->ready(fresh->context, request);
}

void fresh_status_step(struct fresh_status *fresh)
{
    while (fresh->count) {
        uint64_t asked_us = fresh->waiting[0].asked_us, until_us = fresh->waiting[0].until_us;

        if (clock_now_us() < until_us && some_probe_is_older(&fresh->agent->step.input, asked_us)) {
            timer_set(fresh->timer, until_us);
            return;
        }
        answer_oldest(fresh);
    }
}

static void on_timer(void *context)
{
    fresh_status_step(context);
}

static void ask_for_probe(struct agent *agent, const struct policy_node *node)
{
    Mha__AgentMessage message = MHA__AGENT_MESSAGE__INIT;
    Mha__DbProbe probe = MHA__DB_PROBE__INIT;

    message_set_body(&message.base, &probe.base);
    if (node->self)
        agent_probe_now(agent);
    else
        forward_message(agent, node->id, &message);
}

void fresh_status_ask(struct fresh_status *fresh, struct control_request *request)
{
    const struct policy_input *input = &fresh->agent->step.input;

    if (fresh->count == WAITING_MAX) {
        fresh->ready(fresh->context, request);
        return;
    }
    agent_gather(fresh->agent);
    for (unsigned i = 0; i < input->node_count; i++)
        if (verdict_backlog_is_older(input, &input->nodes[i], input->now_us))
            ask_for_probe(fresh->agent, &input->nodes[i]);
    fresh->waiting[fresh->count].request = request;
    fresh->waiting[fresh->count].until_us =
        input->now_us + (verdict_source_rows(input) ? FRESH_STATUS_LARGE_WAIT_US : FRESH_STATUS_WAIT_US);
    fresh->waiting[fresh->count++].asked_us = input->now_us;
    fresh_status_step(fresh);
}

struct fresh_status *fresh_status_new(struct agent *agent, fresh_status_ready ready, void *context)
{
    struct fresh_status *fresh = calloc(1, sizeof *fresh);

    if (!fresh)
        return NULL;
    *fresh = (struct fresh_status){.agent = agent, .ready = ready, .context = context};
    fresh->timer = timer_new_light(agent->base, on_timer, fresh);
    if (fresh->timer)
        return fresh;
    free(fresh);
    return NULL;
}

void fresh_status_free(struct fresh_status *fresh)
{
    if (!fresh)
        return;
    while (fresh->count)
        answer_oldest(fresh);
    timer_free(fresh->timer);
    free(fresh);
}
