#include "db/postgres/timeline.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

#define PAGE_HEADER_BYTES 24
#define FIRST_PAGE_HEADER_BYTES 40 /* of a segment */

bool lsn_parse(const char *text, uint64_t *lsn)
{
    uint32_t high, low;

    if (sscanf(text, "%8" SCNx32 "/%8" SCNx32, &high, &low) != 2)
        return false;
    *lsn = (uint64_t)high << 32 | low;
    return true;
}

void lsn_format(uint64_t lsn, char *text, size_t size)
{
    snprintf(text, size, "%" PRIX64 "/%" PRIX64, lsn >> 32, lsn & UINT32_MAX);
}

/* ---- histories ---- */

int timeline_read_forks(uint32_t timeline, const char *text, struct position_timeline *forks, int max,
                        uint64_t *misstated)
{
    uint32_t previous = 0;
    int count = 0;

    *misstated = 0;
    for (; *(text += strspn(text, " \t\r\n")); text = text_next_line(text)) {
        struct position_timeline left;
        int at = 0;

        if (*text == '#')
            continue;
        if (sscanf(text, "%" SCNu32 "%n", &left.timeline, &at) != 1 || !lsn_parse(text + at, &left.lsn) ||
            left.timeline <= previous || left.timeline >= timeline)
            return -1;
        previous = left.timeline;
        if (count > 0 && left.lsn < forks[count - 1].lsn) {
            *misstated = left.lsn;
            /* What it really left is the timeline that has this LSN. */
            while (count > 0 && forks[count - 1].lsn >= left.lsn)
                left.timeline = forks[--count].timeline;
        }
        if (count == max)
            memmove(forks, forks + 1, (size_t)--count * sizeof *forks);
        forks[count++] = left;
    }
    return count;
}

bool timeline_parse_history(uint32_t timeline, const char *text, struct timeline_history *out)
{
    *out = (struct timeline_history){.timeline = timeline};
    int count = timeline_read_forks(timeline, text, out->left, TIMELINE_HISTORY_MAX, &out->misstated);

    out->count = count > 0 ? (unsigned)count : 0;
    return count > 0;
}

bool timeline_leave_last(struct timeline_history *history)
{
    if (history->count == 0)
        return false;
    history->timeline = history->left[--history->count].timeline;
    return true;
}

uint64_t timeline_begin(const struct timeline_history *history)
{
    return history->count ? history->left[history->count - 1].lsn : 0;
}

uint32_t timeline_at(const struct timeline_history *history, uint64_t lsn)
{
    for (unsigned i = 0; i < history->count; i++)
        if (lsn <= history->left[i].lsn)
            return history->left[i].timeline;
    return history->timeline;
}

void timeline_position(const struct timeline_history *history, uint64_t lsn, char *text, size_t size)
{
    char place[20];
    size_t used = 0;

    for (unsigned i = 0; i < history->count && history->left[i].lsn < lsn && used < size; i++) {
        lsn_format(history->left[i].lsn, place, sizeof place);
        used +=
            (size_t)snprintf(text + used, size - used, "%" PRIu32 "@%s,", history->left[i].timeline, place);
    }
    lsn_format(lsn, place, sizeof place);
    if (used < size)
        snprintf(text + used, size - used, "%" PRIu32 "@%s", timeline_at(history, lsn), place);
}

/* ---- numbers ---- */

uint32_t timeline_for_epoch(uint64_t epoch, const int64_t *base, uint32_t newest)
{
    int64_t wanted = (int64_t)epoch + (base ? *base : newest);

    return wanted > (int64_t)newest && wanted <= UINT32_MAX ? (uint32_t)wanted : newest + 1;
}

uint32_t timeline_above_forgotten(uint32_t wanted, uint32_t forgotten, uint64_t epoch, uint64_t recorded)
{
    return wanted > forgotten ? wanted : forgotten + (epoch > recorded ? (uint32_t)(epoch - recorded) : 1);
}

int64_t timeline_base(uint64_t epoch, const int64_t *base, uint32_t timeline)
{
    int64_t least = (int64_t)timeline - (int64_t)epoch;

    return base && *base > least ? *base : least;
}

/* ---- WAL ---- */

void timeline_wal_file(uint32_t timeline, uint64_t lsn, uint64_t segment_bytes,
                       char name[TIMELINE_FILE_BYTES])
{
    snprintf(name, TIMELINE_FILE_BYTES, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, timeline,
             (uint32_t)(lsn >> 32), (uint32_t)((lsn & UINT32_MAX) / segment_bytes));
}

uint64_t wal_record_begin(uint64_t lsn, uint64_t page_bytes, uint64_t segment_bytes)
{
    if (lsn % page_bytes != 0)
        return lsn;
    return lsn + (lsn % segment_bytes == 0 ? FIRST_PAGE_HEADER_BYTES : PAGE_HEADER_BYTES);
}

uint64_t wal_record_end(uint64_t begin, uint32_t length, uint64_t page_bytes, uint64_t segment_bytes)
{
    uint64_t at = begin, left = length;

    while (left > page_bytes - at % page_bytes) {
        left -= page_bytes - at % page_bytes;
        at = wal_record_begin(at + page_bytes - at % page_bytes, page_bytes, segment_bytes);
    }
    return at + left;
}
