#include "agent/api/tries/restore.h"

#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "agent/api/api.h"
#include "agent/api/links/backups.h"
#include "common/base/clock.h"
#include "common/base/data_dir.h"
#include "common/base/note.h"

static bool any_makes_backups(const struct policy_input *input)
{
    for (unsigned i = 0; i < input->node_count; i++)
        if (input->nodes[i].report && input->nodes[i].report->makes_backups)
            return true;
    return false;
}

void tries_report_restore(struct agent *agent, struct tries *out)
{
    const struct policy_input *input = &agent->step.input;
    Mha__StatusReply *status;

    if (!agent->backups)
        return;
    if (!input->self || input->self->id != agent->state.primary.node || !any_makes_backups(input) ||
        strcmp(policy_node_role(input, input->self), "primary") != 0) {
        *backups_promise(agent->backups) = (struct backup_promise){0};
        return;
    }
    if (!(status = api_status_make(agent, 0))) {
        out->incomplete = true;
        return;
    }
    backup_promise_judge(backups_promise(agent->backups), status, clock_now_us(), out);
    api_status_free(status);
}

void tries_report_unchecked_copy(const struct agent *agent, struct tries *out)
{
    const char *self = agent->settings->group.node;
    Mha__TryResult result = try_result_of(TRIED(TRY_VERIFY, .node = self, .subject = "rebuild"));
    char path[PATH_MAX], why[256], failure[TRY_TEXT_BYTES], remedy[PATH_MAX + 256];

    snprintf(path, sizeof path, "%s/" REBUILD_UNCHECKED_FILE, agent->settings->data_dir);
    note_read(path, why, sizeof why);
    if (!why[0])
        return;
    snprintf(failure, sizeof failure,
             "the donor of its last rebuild could not check that the copy has every table: %s", why);
    snprintf(remedy, sizeof remedy,
             "mhactl rebuild --node %.64s   (once the cause is removed; or, if mariadb-check --all-databases "
             "finds no error there, remove %s)",
             self, path);
    result.failure = failure;
    result.remedy = remedy;
    tries_take(out, "", &result);
}
