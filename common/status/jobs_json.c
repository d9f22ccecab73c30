#include "common/status/jobs_verdict.h"
#include "common/status/json.h"
#include "common/status/status.h"

static json_t *time_or_null(uint64_t ms)
{
    char at[STATUS_TIME_BYTES];

    status_wall_time(ms * 1000, at);
    return text_or_null(at);
}

static json_t *faults_to_json(const struct findings *found)
{
    json_t *faults = json_array();

    for (size_t i = 0; i < found->count; i++) {
        const Mha__Finding *fault = found->items[i];
        json_array_append_new(faults,
                              json_pack("{s:o s:o s:o s:o}", "name", text_to_json(fault->name), "subject",
                                        text_or_null(fault->subject), "problem", text_to_json(fault->problem),
                                        "remedy", text_to_json(fault->remedy)));
    }
    return faults;
}

static json_t *queue_to_json(const Mha__JobsSummary *jobs)
{
    if (!jobs_have_figures(jobs))
        return json_null();
    return json_pack("{s:I s:I s:I s:I s:I s:I s:I s:I}", "waiting", (json_int_t)jobs->waiting, "ready",
                     (json_int_t)jobs->ready, "running", (json_int_t)jobs->running, "dead_letters",
                     (json_int_t)jobs->dead_letters, "oldest_ready_ms", (json_int_t)jobs->oldest_ready_ms,
                     "bytes", (json_int_t)jobs->bytes, "jobs_max", (json_int_t)jobs->jobs_max, "bytes_max",
                     (json_int_t)jobs->bytes_max);
}

static json_t *queue_members_to_json(const Mha__JobsSummary *jobs)
{
    json_t *list = json_array();

    for (size_t i = 0; i < jobs->n_members; i++)
        json_array_append_new(list, json_pack("{s:o s:b s:b}", "name", text_to_json(jobs->members[i]->name),
                                              "voter", jobs->members[i]->voter, "connected",
                                              jobs->members[i]->connected));
    return list;
}

/* Not who set them, nor their arguments: anybody may read this. */
static json_t *schedules_to_json(const Mha__JobsSummary *jobs)
{
    json_t *list = json_array();

    for (size_t i = 0; i < jobs->n_schedules && jobs_have_figures(jobs); i++) {
        const Mha__Schedule *schedule = jobs->schedules[i];
        json_array_append_new(
            list, json_pack("{s:o s:o s:o s:o s:b s:b s:o s:o}", "name", text_to_json(schedule->name), "cron",
                            text_to_json(schedule->cron), "zone", text_or_null(schedule->zone), "verb",
                            text_or_null(schedule->order ? schedule->order->verb : ""), "paused",
                            schedule->paused, "failing", schedule->trouble[0] != '\0', "next",
                            time_or_null(schedule->paused ? 0 : schedule->next_ms), "last_success",
                            time_or_null(schedule->last_success_ms)));
    }
    return list;
}

json_t *jobs_summary_to_json(const Mha__JobsSummary *jobs)
{
    char text[JOBS_LINE_BYTES];
    struct findings found = {0};
    json_t *faults;
    bool ok;

    if (!jobs)
        return json_null();
    jobs_find_faults(jobs, &found);
    ok = findings_none(&found) && jobs->serving;
    faults = faults_to_json(&found);
    findings_free(&found);
    jobs_describe_queue(jobs, text);
    return json_pack("{s:b s:s s:s s:o s:o s:o s:o s:o s:o}", "ok", ok, "state", jobs_state_name(jobs),
                     "summary", text, "leader", text_or_null(jobs->leader), "listen",
                     text_or_null(jobs->listen), "members", queue_members_to_json(jobs), "queue",
                     queue_to_json(jobs), "schedules", schedules_to_json(jobs), "faults", faults);
}
