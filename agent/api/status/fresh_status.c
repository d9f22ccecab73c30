#include "agent/api/status/fresh_status.h"

#include <stdlib.h>
#include <sys/param.h>

#include "agent/api/forward.h"
#include "agent/cluster/takeover_time.h"
#include "common/base/clock.h"
#include "common/base/message.h"
#include "common/base/timer.h"

#define WAITING_MAX 8

struct waiting {
    struct control_request *request;
    uint64_t asked_us;
    uint64_t probed_by_us, measured_by_us; /* deadlines */
};

struct fresh_status {
    struct agent *agent;
    fresh_status_ready ready;
    void *context;
    struct timer *timer;
    unsigned count;
    struct waiting waiting[WAITING_MAX];
};

/* 0: there is nothing to wait for. */
static uint64_t waits_until_us(const struct policy_input *input, const struct waiting *one)
{
    uint64_t until_us = 0;

    for (unsigned i = 0; i < input->node_count; i++) {
        if (takeover_time_is_being_measured(input, &input->nodes[i]))
            return one->measured_by_us;
        if (takeover_time_probe_is_older(input, &input->nodes[i], one->asked_us))
            until_us = one->probed_by_us;
    }
    return until_us;
}

static void answer_waiting_request(struct fresh_status *fresh, unsigned index)
{
    struct waiting one = fresh->waiting[index];

    fresh->waiting[index] = fresh->waiting[--fresh->count];
    fresh->ready(fresh->context, one.request, one.asked_us);
}

void fresh_status_step(struct fresh_status *fresh)
{
    uint64_t next_us = UINT64_MAX;

    for (unsigned i = fresh->count; i-- > 0;) {
        uint64_t until_us = waits_until_us(&fresh->agent->step.input, &fresh->waiting[i]);

        if (clock_now_us() < until_us)
            next_us = MIN(next_us, until_us);
        else
            answer_waiting_request(fresh, i);
    }
    if (fresh->count)
        timer_set(fresh->timer, next_us);
}

static void on_timer(void *context)
{
    struct fresh_status *fresh = context;

    agent_gather(fresh->agent);
    fresh_status_step(fresh);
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

void fresh_status_ask(struct fresh_status *fresh, struct control_request *request, uint64_t max_us)
{
    const struct policy_input *input = &fresh->agent->step.input;
    uint64_t probe_us;

    if (fresh->count == WAITING_MAX) {
        fresh->ready(fresh->context, request, 0);
        return;
    }
    agent_gather(fresh->agent);
    for (unsigned i = 0; i < input->node_count; i++)
        if (takeover_time_probe_is_older(input, &input->nodes[i], input->now_us))
            ask_for_probe(fresh->agent, &input->nodes[i]);
    probe_us = takeover_time_source_rows(input) ? FRESH_STATUS_LARGE_WAIT_US : FRESH_STATUS_WAIT_US;
    fresh->waiting[fresh->count++] =
        (struct waiting){request, input->now_us, input->now_us + MIN(max_us, probe_us),
                         input->now_us + MIN(max_us, FRESH_STATUS_LARGE_WAIT_US)};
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
        answer_waiting_request(fresh, 0);
    timer_free(fresh->timer);
    free(fresh);
}
