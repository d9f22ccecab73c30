#include "agent/api/deferred.h"

#include "common/base/message.h"

static unsigned level_wanted(const Mha__ControlRequest *asked)
{
    switch (asked->body_case) {
    case MHA__CONTROL_REQUEST__BODY_CONFIG:
        return LEVEL_SETTINGS;
    case MHA__CONTROL_REQUEST__BODY_MAINTENANCE:
        if (asked->maintenance->over)
            return LEVEL_FIRST;
        return asked->reason[0] ? LEVEL_OPERATIONS : LEVEL_EXCLUSION_REASON;
    case MHA__CONTROL_REQUEST__BODY_PRIORITY:
    case MHA__CONTROL_REQUEST__BODY_RESTORE:
    case MHA__CONTROL_REQUEST__BODY_VIP:
        return LEVEL_OPERATIONS;
    case MHA__CONTROL_REQUEST__BODY_REBUILD:
        return asked->rebuild->discard ? LEVEL_DOUBT : LEVEL_FIRST;
    case MHA__CONTROL_REQUEST__BODY_TRUST:
        return LEVEL_DOUBT;
    default:
        return LEVEL_FIRST;
    }
}

bool deferred_add(struct deferred *deferred, struct agent *agent, struct control_request *request,
                  const Mha__ControlRequest *asked)
{
    agent_gather(agent);
    if (!policy_level_is_due(&agent->step.input, level_wanted(asked)))
        return false;
    for (unsigned i = 0; i < DEFERRED_MAX; i++) {
        struct deferred_command *command = &deferred->commands[i];
        if (command->asked)
            continue;
        /* A change of leader starts the period again. */
        *command = (struct deferred_command){request, message_copy(&asked->base),
                                             agent->step.input.now_us + 2 * LEVEL_CALM_US};
        return command->asked != NULL;
    }
    return false;
}

static void refuse(struct deferred_command *command, struct agent *agent, const char *why)
{
    requester_reply_text(agent, &(struct requester){.request = command->request}, why, "");
    mha__control_request__free_unpacked(command->asked, NULL);
    command->asked = NULL;
}

bool deferred_take(struct deferred *deferred, struct agent *agent, struct deferred_command *out)
{
    const struct policy_input *input = &agent->step.input;

    for (unsigned i = 0; i < DEFERRED_MAX; i++) {
        struct deferred_command *command = &deferred->commands[i];
        if (command->asked && control_request_uid(command->request) == (uid_t)-1)
            refuse(command, agent, "it was interrupted while it waited for the feature level");
        if (!command->asked ||
            (input->now_us < command->until_us && input->state->level < level_wanted(command->asked)))
            continue;
        *out = *command;
        command->asked = NULL;
        return true;
    }
    return false;
}

void deferred_stop(struct deferred *deferred, struct agent *agent)
{
    for (unsigned i = 0; i < DEFERRED_MAX; i++)
        if (deferred->commands[i].asked)
            refuse(&deferred->commands[i], agent, "the agent is being stopped");
}
