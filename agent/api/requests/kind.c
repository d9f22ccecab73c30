#include "agent/api/requests/kind.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/message.h"

bool request_changes_nothing(const struct request_kind *kind, const Mha__ControlRequest *asked)
{
    return kind->changes_nothing && kind->changes_nothing(asked);
}

uint64_t request_timeout_us(const struct request_kind *kind, const struct agent *agent,
                            const Mha__ControlRequest *asked)
{
    if (kind->timeout_us)
        return kind->timeout_us(agent, asked);
    return agent->step.input.settings.switchover_timeout_us +
           REQUEST_SPARE_ELECTIONS * agent->settings->group.election_us;
}

void request_accept(const struct request_kind *kind, struct agent *agent, const Mha__ControlRequest *asked,
                    struct proposal *out)
{
    struct error err;
    bool sound = false;

    *out = (struct proposal){.traced.kind = POLICY_REQUEST_NONE};
    agent_gather(agent);
    if (kind->accept)
        sound = kind->accept(agent, asked, out);
    else
        proposal_refuse(out, "this version does not know the request; install the same version everywhere");
    if (request_changes_nothing(kind, asked))
        return;
    policy_trace_request(&agent->tracer, &agent->step.input, &out->traced, sound ? &out->command : NULL,
                         sound ? "" : out->error);
    snprintf(out->command.by, sizeof out->command.by, "%s", asked->by);
    if (sound && agent_propose(agent, &out->command, &err) != ERR_OK)
        proposal_refuse(out, "%s", err.text);
    agent_wake(agent);
}

struct outcome *outcome_new(const struct request_kind *kind, const struct agent *agent,
                            const Mha__ControlRequest *asked)
{
    struct outcome *outcome = calloc(1, sizeof *outcome);

    if (!outcome || !(outcome->asked = message_copy(&asked->base))) {
        free(outcome);
        return NULL;
    }
    outcome->kind = kind;
    outcome->before = agent->state;
    if (kind->outcome_begin)
        kind->outcome_begin(agent, outcome);
    return outcome;
}

bool outcome_seen(const struct agent *agent, struct outcome *outcome)
{
    outcome->error[0] = outcome->message[0] = '\0';
    /* A newer leader may have accepted what this version does not know. */
    return outcome->kind->outcome_seen && outcome->kind->outcome_seen(agent, outcome);
}

void outcome_free(struct outcome *outcome)
{
    mha__control_request__free_unpacked(outcome->asked, NULL);
    free(outcome);
}

uint64_t request_node_id(const struct agent *agent, const char *name)
{
    const struct policy_node *node = policy_find_named(&agent->step.input, name);

    return node ? node->id : 0;
}

bool proposal_find_node(struct proposal *out, const struct agent *agent, const char *name, uint64_t *id)
{
    const struct policy_node *node = name[0] ? policy_find_named(&agent->step.input, name) : NULL;

    *id = node ? node->id : 0;
    return node || !name[0] || proposal_refuse(out, "no node is called \"%s\"; see mhactl status", name);
}

bool proposal_refuse(struct proposal *out, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(out->error, sizeof out->error, format, arguments);
    va_end(arguments);
    return false;
}

bool outcome_done(struct outcome *outcome, const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(outcome->message, sizeof outcome->message, format, arguments);
    va_end(arguments);
    return true;
}
