/* intersect.c - what two positions both hold. */
#include <string.h>

#include "db/position/position.h"

static void intersect_lists(struct position *into, const struct position *with)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < into->count; i++) {
        struct position_item item = into->items[i];
        for (unsigned k = 0; k < with->count; k++)
            if (with->items[k].domain == item.domain && with->items[k].server == item.server)
                into->items[kept++] = with->items[k].sequence < item.sequence ? with->items[k] : item;
    }
    into->count = kept;
}

static void intersect_sets(struct position *into, const struct position *with)
{
    struct position_interval own[POSITION_ITEMS_MAX];
    unsigned count = into->count;

    memcpy(own, into->intervals, count * sizeof own[0]);
    into->count = 0;
    for (unsigned i = 0; i < count; i++)
        for (unsigned k = 0; k < with->count && into->count < POSITION_ITEMS_MAX; k++) {
            struct position_interval both = with->intervals[k];
            if (own[i].first > both.first)
                both.first = own[i].first;
            if (own[i].last < both.last)
                both.last = own[i].last;
            if (both.first <= both.last && position_compare_origins(&own[i], &both) == 0)
                into->intervals[into->count++] = both;
        }
}

void position_intersect(struct position *into, const struct position *with)
{
    if (position_contains(with, into))
        return;
    if (position_contains(into, with))
        *into = *with;
    else if (into->kind != with->kind || into->kind == POSITION_TIMELINE)
        into->count = 0;
    else if (into->kind == POSITION_GTID_LIST)
        intersect_lists(into, with);
    else
        intersect_sets(into, with);
}
