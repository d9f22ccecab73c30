#include "agent/cluster/recurrence.h"

#include <stdio.h>
#include <sys/param.h>

#define MEMORY_FACTOR 120u
#define WAIT_WEIGHT_MAX_US 4000000u
#define EVENT_WEIGHT_US (RECURRENCE_FAULT_US / 4)
_Static_assert(2 * WAIT_WEIGHT_MAX_US < RECURRENCE_FAULT_US, "a fault has at least three episodes");
/* A receiver that is restarted in vain seems well for a moment: that is still the same episode. */
#define FLICKER_US 1000000u

static bool is_remembered(const struct recurrence_episode *episode, uint64_t now_us)
{
    return now_us - episode->began_us < MEMORY_FACTOR * episode->weight_us;
}

static void begin_episode(struct recurrence *recurrence, bool excused, uint64_t now_us)
{
    unsigned kept = 0;

    recurrence->counts = !excused;
    if (excused)
        return;
    for (unsigned i = recurrence->count == RECURRENCE_EPISODES_MAX; i < recurrence->count; i++)
        if (is_remembered(&recurrence->episodes[i], now_us))
            recurrence->episodes[kept++] = recurrence->episodes[i];
    recurrence->episodes[kept] = (struct recurrence_episode){.began_us = now_us};
    recurrence->count = kept + 1;
}

static void weigh_episode(struct recurrence *recurrence, uint64_t weight_us, uint64_t now_us)
{
    recurrence->seen_us = now_us;
    if (recurrence->counts)
        recurrence->episodes[recurrence->count - 1].weight_us = weight_us;
}

void recurrence_note_wait(struct recurrence *recurrence, uint64_t waited_us, bool excused, uint64_t now_us)
{
    if (waited_us && (!recurrence->waited_us || waited_us < recurrence->waited_us))
        begin_episode(recurrence, excused, now_us);
    if (waited_us)
        weigh_episode(recurrence, MIN(waited_us, WAIT_WEIGHT_MAX_US), now_us);
    recurrence->waited_us = waited_us;
}

static bool is_same_event(const struct recurrence *recurrence, uint64_t now_us)
{
    return recurrence->waited_us || (recurrence->seen_us && now_us - recurrence->seen_us < FLICKER_US) ||
           (recurrence->counts &&
            now_us - recurrence->episodes[recurrence->count - 1].began_us < EVENT_WEIGHT_US);
}

void recurrence_note_event(struct recurrence *recurrence, bool holds, bool excused, uint64_t now_us)
{
    if (holds && !is_same_event(recurrence, now_us))
        begin_episode(recurrence, excused, now_us);
    if (holds)
        weigh_episode(recurrence, EVENT_WEIGHT_US, now_us);
    recurrence->waited_us = holds;
}

uint64_t recurrence_over_us(uint64_t began_us, uint64_t gap_us)
{
    return began_us + MAX(2 * gap_us, RECURRENCE_QUIET_MIN_US);
}

/* From the beginning of the newest episode: one that does not end is a fault in its own right. */
bool recurrence_is_fault(const struct recurrence *recurrence, uint64_t now_us)
{
    const struct recurrence_episode *last;
    uint64_t sum_us = 0;

    for (unsigned i = 0; i < recurrence->count; i++)
        sum_us += recurrence->episodes[i].weight_us;
    if (sum_us < RECURRENCE_FAULT_US)
        return false;
    last = &recurrence->episodes[recurrence->count - 1];
    return now_us < recurrence_over_us(last->began_us, MAX(last->began_us - last[-1].began_us,
                                                           last[-1].began_us - last[-2].began_us));
}

bool recurrence_is_forgotten(const struct recurrence *recurrence, uint64_t now_us)
{
    for (unsigned i = 0; i < recurrence->count; i++)
        if (is_remembered(&recurrence->episodes[i], now_us))
            return false;
    return !recurrence->waited_us;
}

void recurrence_describe(const struct recurrence *recurrence, char text[RECURRENCE_WORDS_BYTES])
{
    uint64_t span_us =
        recurrence->episodes[recurrence->count - 1].began_us - recurrence->episodes[0].began_us;

    snprintf(text, RECURRENCE_WORDS_BYTES, "%u times in %u s", recurrence->count,
             (unsigned)(span_us / 1000000 + 1));
}
