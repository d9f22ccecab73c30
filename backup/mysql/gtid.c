#include "backup/mysql/gtid.h"

#include <string.h>

struct gtid_text gtid_format(const struct position *position)
{
    struct gtid_text out = {"the beginning"};

    if (position->count && !position_format(position, out.text, sizeof out.text - 3))
        strcat(out.text, "...");
    return out;
}

/* NULL: it has no such domain. */
static const struct position_item *last_of(const struct position *position, uint32_t domain)
{
    const struct position_item *last = NULL;

    for (unsigned i = 0; position->kind == POSITION_GTID_LIST && i < position->count; i++)
        if (position->items[i].domain == domain && (!last || position->items[i].sequence > last->sequence))
            last = &position->items[i];
    return last;
}

static const struct position_item *last_beside(const struct position *position, const struct position *gtid)
{
    return gtid->kind == POSITION_GTID_LIST ? last_of(position, gtid->items[0].domain) : NULL;
}

static bool has_item(const struct position *position, const struct position_item *item)
{
    for (unsigned i = 0; position->kind == POSITION_GTID_LIST && i < position->count; i++)
        if (position->items[i].domain == item->domain && position->items[i].server == item->server)
            return position->items[i].sequence >= item->sequence;
    return false;
}

bool gtid_covers(const struct position *a, const struct position *b)
{
    if (b->kind != POSITION_GTID_LIST)
        return position_contains(a, b);
    for (const struct position_item *item = b->items; item < b->items + b->count; item++)
        if (!has_item(a, item) && item->sequence == last_of(b, item->domain)->sequence)
            return false;
    return true;
}

bool gtid_is_within(const struct position *position, const struct position *gtid)
{
    const struct position_item *last = last_beside(position, gtid);

    return last ? gtid->items[0].sequence <= last->sequence : position_contains(position, gtid);
}

enum gtid_place gtid_locate(const struct position *position, const struct position *logged,
                            const struct position *gtid)
{
    const struct position_item *last = last_beside(position, gtid);

    if (position_contains(position, gtid))
        return GTID_PASSED;
    if (!last || has_item(logged, last) || gtid->items[0].sequence == last->sequence + 1)
        return GTID_NEXT;
    return gtid->items[0].sequence <= last->sequence ? GTID_PASSED : GTID_AFTER_GAP;
}

uint64_t gtid_rank(const struct position *position)
{
    uint64_t sum = 0;

    for (unsigned i = 0; position->kind == POSITION_GTID_LIST && i < position->count; i++)
        if (last_of(position, position->items[i].domain) == &position->items[i])
            sum += position->items[i].sequence;
    return sum;
}

static enum error_code holds_gtid(enum position_kind kind, const char *example,
                                  const struct position *position, const char *id, bool *held,
                                  struct error *err)
{
    struct position gtid;

    if (strchr(id, ',') || !position_parse(id, &gtid) || gtid.count != 1 || gtid.kind != kind ||
        (kind == POSITION_GTID_SET && gtid.intervals[0].first != gtid.intervals[0].last))
        return error_set(err, ERR_INVALID, "\"%.100s\" is not the GTID of one transaction, such as %s", id,
                         example);
    *held = position_contains(position, &gtid);
    return ERR_OK;
}

enum error_code gtid_holds_mariadb(const struct position *position, const char *id, bool *held,
                                   struct error *err)
{
    return holds_gtid(POSITION_GTID_LIST, "0-11-84964", position, id, held, err);
}

enum error_code gtid_holds_mysql(const struct position *position, const char *id, bool *held,
                                 struct error *err)
{
    return holds_gtid(POSITION_GTID_SET, "3e11fa47-71ca-11e1-9e33-c80aa9429562:84964", position, id, held,
                      err);
}
