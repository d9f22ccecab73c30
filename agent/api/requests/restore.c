/* restore.c - the cluster's part in `mhactl restore --over`. */
#include "agent/cluster/restore.h"

#include <stdio.h>

#include "agent/api/access/audit.h"
#include "agent/api/requests/table.h"

static void describe_restore(const Mha__ControlRequest *asked, char *text, size_t size)
{
    const Mha__RestoreRequest *restore = asked->restore;
    const char *part = restore->cancel ? "the end of " : "";

    snprintf(text, size, "%sa restore on %s to %s", restore->check ? "a check of " : part, restore->node,
             restore->target);
}

static bool restore_is_check(const Mha__ControlRequest *asked)
{
    return asked->restore->check;
}

static bool accept_restore(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out)
{
    const struct policy_input *input = &agent->step.input;
    const Mha__RestoreRequest *restore = asked->restore;
    char target[CLUSTER_TEXT_BYTES - 16];
    uint64_t node;
    bool sound;

    if (!proposal_find_node(out, agent, restore->node, &node))
        return false;
    if (restore->cancel) {
        sound = policy_request_restore_cancel(input, node, &out->command, out->error, sizeof out->error);
    } else {
        sound = policy_request_restore(input, node, restore->without_primary, restore->old_primary_is_off,
                                       &out->command, out->error, sizeof out->error);
        audit_reason(restore->target, target, sizeof target);
        snprintf(out->command.text, sizeof out->command.text, "restored to %s", target);
    }
    if (sound && restore->check)
        snprintf(out->message, sizeof out->message, "nothing is blocking a restore");
    return sound;
}

static bool restore_seen(const struct agent *agent, struct outcome *outcome)
{
    return agent->state.restore.id != outcome->before.restore.id &&
           outcome_done(outcome, "the restore has %s", agent->state.restore.id ? "begun" : "ended");
}

const struct request_kind request_restore = {
    .needs_database = "so there is nothing to restore",
    .role = ROLE_ADMIN,
    .words_of = describe_restore,
    .level = LEVEL_OPERATIONS,
    .changes_nothing = restore_is_check,
    .accept = accept_restore,
    .outcome_seen = restore_seen,
};
