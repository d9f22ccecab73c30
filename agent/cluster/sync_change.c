/* sync_change.c - the changes of the sync set, as they are proposed: a member more or less, one
 * acknowledgement more or fewer. When each is due, and what must be done before it, is sync_set.c's. */
#include <stdarg.h>
#include <stdio.h>

#include "agent/cluster/policy_internal.h"

__attribute__((format(printf, 4, 5))) static void propose_sync_set(const struct policy_input *input,
                                                                   struct policy_output *output,
                                                                   const struct sync_set *sync,
                                                                   const char *format, ...)
{
    va_list arguments;

    output->propose = true;
    output->command =
        (struct cluster_command){.kind = COMMAND_SYNC, .epoch = input->state->primary.epoch, .sync = *sync};
    output->command.sync.version = input->state->sync.version + 1;
    va_start(arguments, format);
    vsnprintf(output->command.text, sizeof output->command.text, format, arguments);
    va_end(arguments);
}

void policy_propose_join(const struct policy_input *input, struct policy_output *output,
                         const struct policy_node *node, const char *why)
{
    struct sync_set sync = input->state->sync;

    if (sync.count == CLUSTER_SYNC_MAX)
        return;
    sync.members[sync.count++] = (struct sync_member){node->id, policy_fresh_db(input, node)->incarnation};
    if (sync.acks == 0)
        sync.acks = 1;
    propose_sync_set(input, output, &sync, "%s joined the sync set%s", node->name, why);
}

void policy_propose_leave(const struct policy_input *input, struct policy_output *output, uint64_t node,
                          const char *why)
{
    const struct sync_set *old = &input->state->sync;
    struct sync_set sync = {.acks = old->acks};

    for (unsigned i = 0; i < old->count; i++)
        if (old->members[i].node != node)
            sync.members[sync.count++] = old->members[i];
    propose_sync_set(input, output, &sync, "%s left the sync set: %s", policy_node_name(input, node), why);
}

void policy_propose_raise(const struct policy_input *input, struct policy_output *output)
{
    struct sync_set sync = input->state->sync;

    sync.acks++;
    propose_sync_set(input, output, &sync, "more acknowledgements");
}

void policy_propose_lower(const struct policy_input *input, struct policy_output *output, const char *format,
                          ...)
{
    struct sync_set sync = input->state->sync;
    char text[CLUSTER_TEXT_BYTES];
    va_list arguments;

    sync.acks--;
    if (sync.acks == 0) {
        sync.members[0] = *cluster_sync_find(&input->state->sync, input->self->id);
        sync.count = 1;
    }
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    propose_sync_set(input, output, &sync, "%s", text);
}
