#include "backup/postgres/history.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "db/postgres/timeline.h"

struct lsn_text lsn_text(uint64_t lsn)
{
    struct lsn_text out;

    lsn_format(lsn, out.text, sizeof out.text);
    return out;
}

struct position_timeline history_end(const struct position *position)
{
    if (position->kind != POSITION_TIMELINE || position->count == 0)
        return (struct position_timeline){0};
    return position->timelines[position->count - 1];
}

bool history_parse(const char *text, struct position_timeline end, struct position *out)
{
    uint64_t misstated;

    *out = (struct position){.kind = POSITION_TIMELINE};
    int count = timeline_read_forks(end.timeline, text, out->timelines, POSITION_ITEMS_MAX - 1, &misstated);

    if (end.timeline == 0 || count < 0 || (count > 0 && end.lsn < out->timelines[count - 1].lsn))
        return false;
    out->timelines[count] = end;
    out->count = (unsigned)count + 1;
    return true;
}

/* Of the timeline that has the byte before `lsn`. */
static unsigned index_at(const struct position *position, uint64_t lsn)
{
    unsigned i = position->count - 1;

    while (i > 0 && position->timelines[i - 1].lsn >= lsn)
        i--;
    return i;
}

void history_cut(const struct position *position, uint64_t lsn, struct position *out)
{
    out->count = index_at(position, lsn) + 1;
    out->kind = POSITION_TIMELINE;
    memmove(out->timelines, position->timelines, out->count * sizeof out->timelines[0]);
    out->timelines[out->count - 1].lsn = lsn;
}

struct position_timeline history_file_at(const struct position *position, uint64_t lsn,
                                         uint64_t segment_bytes)
{
    unsigned i = index_at(position, lsn - lsn % segment_bytes + segment_bytes);
    struct position_timeline found = position->timelines[i];

    if (i + 1 < position->count)
        found.lsn -= found.lsn % segment_bytes;
    return found;
}

void history_write(const struct position *position, uint32_t timeline, struct text *out)
{
    unsigned parents = 0;

    for (unsigned i = 0; i < position->count; i++)
        if (position->timelines[i].timeline == timeline)
            parents = i;
    if (parents == 0)
        text_add(out, "# mha4rdb: skipped\n");
    for (unsigned i = 0; i < parents; i++)
        text_add(out, "%s%" PRIu32 "\t%s\tno recovery target specified\n", i ? "\n" : "",
                 position->timelines[i].timeline, lsn_text(position->timelines[i].lsn).text);
}
