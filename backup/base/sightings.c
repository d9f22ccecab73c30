#include "backup/base/sightings.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"

#define STEP_US 200000u
#define IN_PIECE_MAX 512
#define RING_MARGIN 64 /* the oldest may be overwritten while they are read */
#define WATCHED " watched="
#define SEEN " seen="

static const struct sighting *sighting_at(const struct sightings *sightings, uint64_t index)
{
    return &sightings->ring[index % SIGHTINGS_MAX];
}

void sightings_add(struct sightings *sightings, struct sighting now)
{
    uint64_t count = sightings->count;
    const struct sighting *last = count ? sighting_at(sightings, count - 1) : NULL;

    if (last && now.rank < last->rank)
        sightings->count = count = 0;
    else if (last && (now.rank == last->rank || now.time_us - last->time_us < STEP_US))
        return;
    sightings->ring[count % SIGHTINGS_MAX] = now;
    sightings->count = count + 1;
}

void sightings_write(const struct sightings *sightings, uint64_t from, struct sighting end, char *detail,
                     size_t size)
{
    uint64_t count = sightings->count, kept = SIGHTINGS_MAX - RING_MARGIN;
    uint64_t oldest = count > kept ? count - kept : 0, first = count, stop, step;

    while (first > oldest && sighting_at(sightings, first - 1)->rank > from)
        first--;
    for (stop = first; stop < count && sighting_at(sightings, stop)->rank < end.rank;)
        stop++;
    if (stop < count && sighting_at(sightings, stop)->time_us < end.time_us)
        end.time_us = sighting_at(sightings, stop)->time_us;
    if (count)
        text_append(detail, size, WATCHED "%" PRIu64, sighting_at(sightings, oldest)->time_us);
    text_append(detail, size, SEEN);
    step = (stop - first) / IN_PIECE_MAX + 1;
    for (uint64_t i = first; i < stop && sighting_at(sightings, i)->time_us < end.time_us; i += step)
        text_append(detail, size, "%" PRIu64 ":%" PRIu64 ",", sighting_at(sightings, i)->rank,
                    sighting_at(sightings, i)->time_us);
    text_append(detail, size, "%" PRIu64 ":%" PRIu64, end.rank, end.time_us);
}

uint64_t sightings_committed_us(const char *detail, uint64_t rank)
{
    const char *word = strstr(detail, SEEN);
    char *next;

    for (const char *item = word ? word + strlen(SEEN) : NULL; item; item = *next == ',' ? next + 1 : NULL) {
        uint64_t seen = strtoull(item, &next, 10), time_us = *next == ':' ? strtoull(next + 1, &next, 10) : 0;

        if (seen >= rank)
            return time_us;
    }
    return 0;
}

uint64_t sightings_watched_us(const char *detail)
{
    const char *word = strstr(detail, WATCHED);

    return word ? strtoull(word + strlen(WATCHED), NULL, 10) : UINT64_MAX;
}
