#include "common/status/backup.h"
#include "common/status/json.h"

static json_t *moment_to_json(struct backup_moment moment)
{
    char at[STATUS_TIME_BYTES];

    status_wall_time(moment.at_us, at);
    return moment.at_us ? json_pack("{s:s s:I}", "at", at, "age_s", (json_int_t)moment.age_s) : json_null();
}

static json_t *verification_to_json(const struct backup_summary *summary)
{
    json_t *json = moment_to_json(summary->verified);

    if (summary->verified.at_us) {
        json_object_set_new(json, "outcome", json_string(backup_outcome(summary->restored)));
        json_object_set_new(json, "why_only_read", text_or_null(summary->why_only_read));
    }
    return json;
}

static json_t *faults_to_json(const struct findings *found)
{
    json_t *faults = json_array();

    for (size_t i = 0; i < found->count; i++) {
        const Mha__Finding *fault = found->items[i];
        json_array_append_new(faults,
                              json_pack("{s:s s:o s:o s:o}", "name", fault->name, "node",
                                        text_or_null(fault->node), "problem", text_to_json(fault->problem),
                                        "remedy", text_to_json(fault->remedy)));
    }
    return faults;
}

static json_t *tasks_to_json(const Mha__StatusReply *status)
{
    json_t *tasks = json_array();
    char text[BACKUP_LINE_BYTES];

    for (size_t i = 0; i < status->n_nodes; i++) {
        const Mha__BackupState *state = status->nodes[i]->backup;
        if (backup_describe_task(status->nodes[i], text))
            json_array_append_new(tasks, json_pack("{s:o s:o s:o s:I s:o s:o}", "node",
                                                   text_to_json(status->nodes[i]->name), "summary",
                                                   text_to_json(text), "phase", text_to_json(state->phase),
                                                   "done_bytes", (json_int_t)state->done_bytes, "total_bytes",
                                                   number_or_null(state->total_bytes), "left_s",
                                                   number_or_null(state->left_s)));
    }
    return tasks;
}

static json_t *repository_to_json(const Mha__StatusReply *status)
{
    struct backup_summary summary;
    char ages[BACKUP_LINE_BYTES];
    const char *repository, *uncovered;
    struct findings found = {0};
    json_t *faults;
    bool ok;

    if (!backup_summarise(status, &summary))
        return json_null();
    repository = summary.reference->backup->repository;
    uncovered = summary.reference->backup->uncovered;
    backup_find_faults(status, &found);
    ok = findings_none(&found) && summary.archived.at_us && summary.copied.at_us;
    faults = faults_to_json(&found);
    findings_free(&found);
    backup_describe_ages(&summary, ages);
    return json_pack("{s:b s:s s:o s:o s:o s:o s:o s:o s:o s:o s:o s:b}", "ok", ok, "summary", ages,
                     "repository", text_or_null(repository), "line", number_or_null(summary.line), "position",
                     text_or_null(summary.position), "archived", moment_to_json(summary.archived), "copied",
                     moment_to_json(summary.copied), "verified", verification_to_json(&summary), "running",
                     tasks_to_json(status), "faults", faults, "uncovered", text_or_null(uncovered),
                     "unsigned", summary.reference->backup->copy_unsigned);
}

/* The second repository's faults are among the first's too, so that `ok` speaks for both. */
json_t *backup_to_json(const Mha__StatusReply *status)
{
    struct backup_second_view view;
    json_t *json = repository_to_json(status),
           *second = repository_to_json(backup_view_second(status, &view));

    if (json_is_object(second))
        json_object_set_new(json, "second", second);
    return json;
}
