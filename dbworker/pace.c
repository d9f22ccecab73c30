#include "dbworker/pace.h"

#define WATCH_LEAST_US 1000
#define WATCH_LONGEST_US 60000000
/* Two, for the agent often waits for a look that began after it learned of the first. */
#define LOOKS_TO_REST 2

void pace_watch(struct pace *pace, uint64_t now_us, uint64_t interval_us, uint64_t duration_us)
{
    pace->interval_us = interval_us < WATCH_LEAST_US ? WATCH_LEAST_US : interval_us;
    pace->until_us = now_us + (duration_us > WATCH_LONGEST_US ? WATCH_LONGEST_US : duration_us);
    pace->looks_at_rest = 0;
    pace->done = false;
}

void pace_operated(struct pace *pace, bool opened)
{
    pace->looks_at_rest = 0;
    pace->done = opened;
}

void pace_seen(struct pace *pace, const struct db_view *view, uint64_t source_epoch)
{
    bool at_rest = view->read_only && (!view->has_source || (view->receiver_stopped && view->drained));

    if (!at_rest)
        pace->looks_at_rest = 0;
    else if (pace->looks_at_rest < LOOKS_TO_REST)
        pace->looks_at_rest++;
    if (view->written_epoch == source_epoch && pace->written_epoch < source_epoch)
        pace->done = true;
    pace->written_epoch = view->written_epoch;
}

uint64_t pace_interval_us(const struct pace *pace, uint64_t now_us, uint64_t usual_us, bool unneeded)
{
    uint64_t slack_us = usual_us < PACE_SLACK_US ? usual_us : PACE_SLACK_US;

    if (now_us >= pace->until_us)
        return usual_us;
    if (unneeded || pace->done || pace->looks_at_rest == LOOKS_TO_REST)
        return slack_us > pace->interval_us ? slack_us : pace->interval_us;
    return pace->interval_us;
}
