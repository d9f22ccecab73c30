#include "agent/api/deferred.h"

#include "common/base/message.h"

bool deferred_add(struct deferred *deferred, struct agent *agent, const struct requester *requester,
                  const Mha__ControlRequest *asked, unsigned level)
{
    agent_gather(agent);
    if (!policy_level_is_due(&agent->step.input, level))
        return false;
    for (unsigned i = 0; i < DEFERRED_MAX; i++) {
        struct deferred_command *command = &deferred->commands[i];
        if (command->asked)
            continue;
        /* A change of leader starts the period again. */
        *command = (struct deferred_command){*requester, message_copy(&asked->base), level,
                                             agent->step.input.now_us + 2 * LEVEL_CALM_US};
        return command->asked != NULL;
    }
    return false;
}

static void refuse(struct deferred_command *command, struct agent *agent, const char *why)
{
    requester_reply_text(agent, &command->requester, why, "");
    mha__control_request__free_unpacked(command->asked, NULL);
    command->asked = NULL;
}

bool deferred_take(struct deferred *deferred, struct agent *agent, struct deferred_command *out)
{
    const struct policy_input *input = &agent->step.input;

    for (unsigned i = 0; i < DEFERRED_MAX; i++) {
        struct deferred_command *command = &deferred->commands[i];
        if (command->asked && control_request_uid(command->requester.request) == (uid_t)-1)
            refuse(command, agent, "it was interrupted while it waited for the feature level");
        if (!command->asked || (input->now_us < command->until_us && input->state->level < command->level))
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
