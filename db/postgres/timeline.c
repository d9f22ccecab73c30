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

/* Takes out the timelines that the server never reached. Returns the one that it really left at `end`. */
static uint32_t forget_unreached(struct timeline_history *history, uint32_t parent, uint64_t end)
{
    history->misstated = end;
    while (history->count > 0 && timeline_begin(history) >= end)
        parent = history->left[--history->count].timeline;
    return parent;
}

bool timeline_parse_history(uint32_t timeline, const char *text, struct timeline_history *out)
{
    uint32_t previous = 0;

    *out = (struct timeline_history){.timeline = timeline};
    for (; *text; text = text_next_line(text)) {
        uint32_t parent;
        uint64_t end;
        int at = 0;

        text += strspn(text, " \t");
        if (*text == '#' || *text == '\n' || *text == '\0')
            continue;
        if (sscanf(text, "%" SCNu32 "%n", &parent, &at) != 1 || !lsn_parse(text + at, &end) ||
            parent >= timeline || (out->count > 0 && parent <= previous))
            return false;
        previous = parent;
        if (end < timeline_begin(out))
            parent = forget_unreached(out, parent, end);
        if (out->count == TIMELINE_HISTORY_MAX)
            memmove(&out->left[0], &out->left[1], --out->count * sizeof out->left[0]);
        out->left[out->count].timeline = parent;
        out->left[out->count++].end = end;
    }
    return out->count > 0;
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
    return history->count ? history->left[history->count - 1].end : 0;
}

uint32_t timeline_at(const struct timeline_history *history, uint64_t lsn)
{
    for (unsigned i = 0; i < history->count; i++)
        if (lsn <= history->left[i].end)
            return history->left[i].timeline;
    return history->timeline;
}

void timeline_position(const struct timeline_history *history, uint64_t lsn, char *text, size_t size)
{
    char place[20];
    size_t used = 0;

    for (unsigned i = 0; i < history->count && history->left[i].end < lsn && used < size; i++) {
        lsn_format(history->left[i].end, place, sizeof place);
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
