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

static bool append_timeline(struct position *position, struct position_timeline next)
{
    struct position_timeline last = history_end(position);

    if (position->count == POSITION_ITEMS_MAX)
        memmove(position->timelines, position->timelines + 1, --position->count * sizeof next);
    position->timelines[position->count++] = next;
    return next.timeline > last.timeline && next.lsn >= last.lsn;
}

/* Takes out the timelines that the server never reached (db/postgres/timeline.h), as the agent does. */
static bool append_fork(struct position *position, struct position_timeline left)
{
    bool misstated = left.lsn < history_end(position).lsn && left.timeline > history_end(position).timeline;

    while (misstated && position->count > 0 && history_end(position).lsn >= left.lsn)
        left.timeline = position->timelines[--position->count].timeline;
    return append_timeline(position, left);
}

bool history_parse(const char *text, struct position_timeline end, struct position *out)
{
    *out = (struct position){.kind = POSITION_TIMELINE};
    for (; *(text += strspn(text, " \t\r\n")); text += strcspn(text, "\n")) {
        struct position_timeline left;
        int at = 0;

        if (*text != '#' && (sscanf(text, "%" SCNu32 "%n", &left.timeline, &at) != 1 ||
                             !lsn_parse(text + at, &left.lsn) || !append_fork(out, left)))
            return false;
    }
    return append_timeline(out, end);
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
