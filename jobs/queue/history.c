/* What a schedule remembers beyond its last results: since when it has failed, and the instants that had no run.
 * It is only ever shown, since members of release 0.3.0 do not keep it. */
#include <sys/param.h>

#include "jobs/queue/internal.h"

static void forget_failure(Mha__Schedule *schedule, size_t i)
{
    owned_free(OWNED_REMOVE(schedule, failures, i));
}

static bool has_state(const Mha__JobInfo *result, const char *state)
{
    return strcmp(result->state, state) == 0;
}

void history_note_result(Mha__Schedule *schedule, const Mha__JobInfo *result)
{
    const char *place = order_is_for_each_host(schedule->order) ? result->order->on : "";
    uint64_t since_ms = result->instant_ms;
    Mha__ScheduleFailure *failure;

    schedule->noted = result->number;
    if (has_state(result, "skipped") || has_state(result, "cancelled"))
        return;
    for (size_t i = schedule->n_failures; i-- > 0;) {
        failure = schedule->failures[i];
        if (place[0] && failure->place[0] && strcmp(failure->place, place) != 0)
            continue;
        since_ms = MIN(since_ms, failure->since_ms);
        forget_failure(schedule, i);
    }
    if (has_state(result, "done") || result->number <= schedule->resumed_after)
        return;
    OWNED_ADD(schedule, failures, failure = owned_new(&mha__schedule_failure__descriptor));
    owned_set(&failure->place, place);
    failure->since_ms = since_ms;
    failure->number = result->number;
    failure->instant_ms = result->instant_ms;
    failure->missed = has_state(result, "missed");
    owned_set(&failure->host, result->host);
    owned_print(&failure->outcome, "%.*s", HISTORY_TEXT_BYTES, result->outcome);
}

void history_keep_hosts(Mha__Schedule *schedule, char *const *hosts, size_t count)
{
    for (size_t i = schedule->n_failures; i-- > 0;)
        if (schedule->failures[i]->place[0] &&
            owned_find_text(hosts, count, schedule->failures[i]->place) == count)
            forget_failure(schedule, i);
}

void history_catch_up(Mha__Schedule *schedule)
{
    /* A success may be among the results that are no longer kept. */
    bool has_gap = schedule->n_results > 0 && schedule->results[0]->number > schedule->noted;

    for (size_t i = schedule->n_failures; i-- > 0;)
        if (has_gap || schedule->failures[i]->number <= schedule->resumed_after)
            forget_failure(schedule, i);
    for (size_t i = 0; i < schedule->n_results; i++)
        if (schedule->results[i]->number > schedule->noted)
            history_note_result(schedule, schedule->results[i]);
}

void history_note_drop(Mha__Schedule *schedule, uint64_t first_ms, uint64_t until_ms, uint64_t count,
                       const char *why)
{
    Mha__ScheduleDrop *drop = schedule->n_drops ? schedule->drops[schedule->n_drops - 1] : NULL;

    if (count == 0)
        return;
    if (!drop || drop->until_ms != first_ms || strcmp(drop->why, why) != 0) {
        if (schedule->n_drops >= HISTORY_DROPS)
            owned_free(OWNED_REMOVE(schedule, drops, 0));
        OWNED_ADD(schedule, drops, drop = owned_new(&mha__schedule_drop__descriptor));
        drop->first_ms = first_ms;
        owned_print(&drop->why, "%.*s", HISTORY_TEXT_BYTES, why);
    }
    drop->until_ms = until_ms;
    drop->count += count;
    drop->at_least |= count >= QUEUE_PASSED_OVER_MAX;
    schedule->dropped += count;
}
