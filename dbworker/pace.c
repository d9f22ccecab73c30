#include "dbworker/pace.h"

#define WATCH_MIN_US 1000
#define WATCH_LONGEST_US 60000000
/* Two, for the agent often waits for a probe that began after it learned of the first. */
#define PROBES_TO_REST 2

void pace_watch(struct pace *pace, uint64_t now_us, uint64_t interval_us, uint64_t duration_us)
{
    pace->interval_us = interval_us < WATCH_MIN_US ? WATCH_MIN_US : interval_us;
    pace->until_us = now_us + (duration_us > WATCH_LONGEST_US ? WATCH_LONGEST_US : duration_us);
    pace->probes_at_rest = 0;
    pace->done = false;
}

void pace_operated(struct pace *pace, bool opened)
{
    pace->probes_at_rest = 0;
    pace->done = opened;
}

void pace_seen(struct pace *pace, const struct probe_result *probed, uint64_t source_epoch)
{
    bool at_rest = probed->read_only && !probed->galera.name[0] &&
                   (!probed->has_source || (probed->receiver_stopped && probed->drained));

    if (!at_rest)
        pace->probes_at_rest = 0;
    else if (pace->probes_at_rest < PROBES_TO_REST)
        pace->probes_at_rest++;
    if (probed->written_epoch == source_epoch && pace->written_epoch < source_epoch)
        pace->done = true;
    pace->written_epoch = probed->written_epoch;
}

uint64_t pace_interval_us(const struct pace *pace, uint64_t now_us, uint64_t usual_us, bool unneeded)
{
    uint64_t slack_us = usual_us < PACE_SLACK_US ? usual_us : PACE_SLACK_US;

    if (now_us >= pace->until_us)
        return usual_us;
    if (unneeded || pace->done || pace->probes_at_rest == PROBES_TO_REST)
        return slack_us > pace->interval_us ? slack_us : pace->interval_us;
    return pace->interval_us;
}
