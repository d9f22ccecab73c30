#include "db/position/errant.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "db/position/kinds.h"

static bool add_range(struct errant *out, const struct errant_range *range)
{
    if (out->count == ERRANT_RANGES_MAX)
        return false;
    out->ranges[out->count++] = *range;
    return true;
}

static bool subtract_interval(const struct position_interval *mine, const struct position *theirs,
                              struct errant *out)
{
    struct position_interval rest[POSITION_ITEMS_MAX + 1];
    unsigned count = position_subtract_interval(mine, theirs, rest);

    for (unsigned i = 0; i < count; i++) {
        struct errant_range range = {.first = rest[i].first, .last = rest[i].last};
        memcpy(range.uuid, rest[i].uuid, sizeof range.uuid);
        memcpy(range.tag, rest[i].tag, sizeof range.tag);
        if (!add_range(out, &range))
            return false;
    }
    return true;
}

static bool subtract_item(const struct position_item *mine, const struct position *theirs, struct errant *out)
{
    struct errant_range rest = {
        .domain = mine->domain, .server = mine->server, .first = 1, .last = mine->sequence};

    for (unsigned i = 0; i < theirs->count; i++)
        if (theirs->items[i].domain == mine->domain && theirs->items[i].server == mine->server)
            rest.first = theirs->items[i].sequence + 1;
    return rest.first > rest.last || add_range(out, &rest);
}

/* Up to where two histories are one; 0: they have no timeline in common. Either may be cut at its beginning.
 */
static uint64_t find_fork(const struct position *mine, const struct position *theirs)
{
    const struct position_timeline *a = mine->timelines, *b = theirs->timelines;
    const struct position_timeline *a_end = a + mine->count, *b_end = b + theirs->count;
    uint64_t fork = 0;

    while (a < a_end && b < b_end && a->timeline < b->timeline)
        a++;
    while (a == mine->timelines && b < b_end && b->timeline < a->timeline)
        b++;
    for (; a < a_end && b < b_end && a->timeline == b->timeline; a++, b++) {
        fork = a->lsn < b->lsn ? a->lsn : b->lsn;
        if (a->lsn != b->lsn)
            break;
    }
    return fork;
}

static void subtract_history(const struct position *mine, const struct position *theirs, struct errant *out)
{
    uint64_t from = find_fork(mine, theirs);

    for (unsigned i = 0; i < mine->count; i++) {
        const struct position_timeline *item = &mine->timelines[i];
        if (item->lsn <= from)
            continue;
        add_range(out,
                  &(struct errant_range){.timeline = item->timeline, .first = from, .last = item->lsn - 1});
        from = item->lsn;
    }
}

bool errant_find(const struct position *mine, const struct position *theirs, struct errant *out)
{
    memset(out, 0, sizeof *out);
    out->kind = mine->kind;
    if (mine->count == 0)
        return true;
    if (theirs->count != 0 && theirs->kind != mine->kind)
        return false;
    if (mine->kind == POSITION_TIMELINE) {
        subtract_history(mine, theirs, out);
        return true;
    }
    for (unsigned i = 0; i < mine->count; i++)
        if (mine->kind == POSITION_GTID_SET ? !subtract_interval(&mine->intervals[i], theirs, out)
                                            : !subtract_item(&mine->items[i], theirs, out))
            return false;
    return true;
}

bool errant_is_all(const struct errant *errant, const struct position *mine)
{
    const struct position nothing = {0};
    struct errant all;

    if (!errant_find(mine, &nothing, &all) || all.count != errant->count)
        return false;
    for (unsigned i = 0; i < all.count; i++)
        if (all.ranges[i].first != errant->ranges[i].first || all.ranges[i].last != errant->ranges[i].last)
            return false;
    return true;
}

static int print_range(const struct errant *errant, unsigned i, char *text, size_t size)
{
    const struct errant_range *range = &errant->ranges[i];
    struct position two = {.kind = POSITION_GTID_SET};
    char last[24] = "";

    if (errant->kind == POSITION_TIMELINE)
        return snprintf(text, size, "%s%" PRIu32 "@%" PRIX64 "/%" PRIX64 "..%" PRIX64 "/%" PRIX64,
                        i ? "," : "", range->timeline, range->first >> 32, range->first & UINT32_MAX,
                        (range->last + 1) >> 32, (range->last + 1) & UINT32_MAX);
    if (errant->kind == POSITION_GTID_LIST) {
        if (range->last > range->first)
            snprintf(last, sizeof last, "..%" PRIu64, range->last);
        return snprintf(text, size, "%s%" PRIu32 "-%" PRIu32 "-%" PRIu64 "%s", i ? "," : "", range->domain,
                        range->server, range->first, last);
    }
    /* as a GTID set is written, after the one before it */
    for (unsigned j = i ? i - 1 : 0; j <= i; j++) {
        struct position_interval *interval = &two.intervals[two.count++];
        interval->first = errant->ranges[j].first;
        interval->last = errant->ranges[j].last;
        memcpy(interval->uuid, errant->ranges[j].uuid, sizeof interval->uuid);
        memcpy(interval->tag, errant->ranges[j].tag, sizeof interval->tag);
    }
    return position_print_gtid_set(&two, two.count - 1, text, size);
}

bool errant_format(const struct errant *errant, char *text, size_t size)
{
    size_t used = 0;

    text[0] = '\0';
    for (unsigned i = 0; i < errant->count; i++) {
        int n = print_range(errant, i, text + used, size - used);
        if (n < 0 || (size_t)n >= size - used)
            return false;
        used += (size_t)n;
    }
    return true;
}

bool errant_has_item(const struct errant *errant, uint32_t domain, uint32_t server, uint64_t sequence)
{
    for (unsigned i = 0; i < errant->count; i++) {
        const struct errant_range *range = &errant->ranges[i];
        if (errant->kind == POSITION_GTID_LIST && range->domain == domain && range->server == server)
            return sequence >= range->first && sequence <= range->last;
    }
    return false;
}

static const struct position_item *find_item(const struct position *in, uint32_t domain,
                                             const uint32_t *server)
{
    for (unsigned i = 0; i < in->count; i++)
        if (in->items[i].domain == domain && (!server || in->items[i].server == *server))
            return &in->items[i];
    return NULL;
}

void errant_add_earlier(struct position *state, struct position_item item)
{
    const struct position one = {.kind = POSITION_GTID_LIST, .count = 1, .items = {item}};

    if (position_has_passed(state, &one))
        position_merge(state, &one);
}

bool errant_is_left_from_reset(const struct position *at, const struct position *logged)
{
    for (unsigned i = 0; i < at->count; i++)
        for (unsigned j = 0; j < logged->count; j++)
            if (at->items[i].domain == logged->items[j].domain &&
                at->items[i].server != logged->items[j].server &&
                at->items[i].sequence > logged->items[j].sequence)
                return true;
    return false;
}

bool errant_take_newer(struct position *at, const struct position *other)
{
    for (unsigned i = 0; i < other->count; i++) {
        const struct position_item *item = &other->items[i];
        struct position one = {.kind = POSITION_GTID_LIST, .count = 1, .items = {*item}};
        unsigned known = 0;
        while (known < at->count && at->items[known].domain != item->domain)
            known++;
        if (known == at->count) {
            if (!position_merge(at, &one))
                return false;
        } else if (item->sequence > at->items[known].sequence) {
            at->items[known] = *item;
        }
    }
    return true;
}

bool errant_state_at(const struct position *before, const struct position *after, const struct position *at,
                     struct position *out)
{
    *out = *at;
    if ((before->count && before->kind != POSITION_GTID_LIST) || after->kind != POSITION_GTID_LIST ||
        at->kind != POSITION_GTID_LIST)
        return after->count == 0 && at->count == 0;
    for (unsigned i = 0; i < after->count; i++) {
        struct position one = {.kind = POSITION_GTID_LIST, .count = 1};
        const struct position_item *item = &after->items[i];
        const struct position_item *newest = find_item(at, item->domain, NULL), *earlier;
        if (!newest || newest->server == item->server)
            continue; /* a domain that came later, or who wrote the newest */
        earlier = find_item(before, item->domain, &item->server);
        if (item->sequence > newest->sequence && !earlier)
            continue;
        one.items[0] = item->sequence > newest->sequence ? *earlier : *item;
        if (!position_merge(out, &one))
            return false;
    }
    return true;
}
