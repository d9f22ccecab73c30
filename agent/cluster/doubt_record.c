#include "agent/cluster/doubt_record.h"

#include <stdio.h>
#include <string.h>

/* record->count: it is not listed. */
static unsigned find_doubt(const struct doubt_record *record, uint64_t node)
{
    unsigned i = 0;

    while (i < record->count && record->list[i].node != node)
        i++;
    return i;
}

const struct doubt *doubt_record_find(const struct doubt_record *record, uint64_t node)
{
    unsigned i = find_doubt(record, node);

    return i < record->count ? &record->list[i] : NULL;
}

const struct doubt *doubt_record_find_named(const struct doubt_record *record, uint64_t node,
                                            const char *name)
{
    const struct doubt *found = doubt_record_find(record, node);

    for (unsigned i = 0; i < record->count && !found && name && name[0]; i++)
        if (strcmp(record->list[i].name, name) == 0)
            found = &record->list[i];
    return found;
}

bool doubt_record_covers(const struct doubt_record *record, const struct doubt *doubt)
{
    const struct doubt *listed = doubt_record_find(record, doubt->node);

    return listed && (listed->only_copy || !doubt->only_copy) && listed->epoch >= doubt->epoch;
}

const char *doubt_record_add(struct doubt_record *record, const struct doubt *doubt)
{
    const struct doubt *listed = doubt_record_find_named(record, doubt->node, doubt->name);
    unsigned i = listed ? (unsigned)(listed - record->list) : record->count;

    if (doubt->node == 0)
        return "it names no node";
    if (doubt_record_covers(record, doubt))
        return "its data is in doubt already";
    if (i == DOUBTS_MAX)
        return "too many nodes are in doubt";
    record->list[i] = *doubt;
    record->count += i == record->count;
    return NULL;
}

bool doubt_record_remove(struct doubt_record *record, uint64_t node)
{
    unsigned i = find_doubt(record, node);

    if (i == record->count)
        return false;
    record->list[i] = record->list[--record->count];
    memset(&record->list[record->count], 0, sizeof record->list[0]);
    return true;
}

void doubt_to_message(const struct doubt *doubt, Mha__Doubt *out)
{
    mha__doubt__init(out);
    out->node = doubt->node;
    out->only_copy = doubt->only_copy;
    out->epoch = doubt->epoch;
    out->reason = (char *)doubt->reason;
    out->name = (char *)doubt->name;
}

bool doubt_from_message(const Mha__Doubt *message, struct doubt *out)
{
    memset(out, 0, sizeof *out);
    out->node = message->node;
    out->only_copy = message->only_copy;
    out->epoch = message->epoch;
    snprintf(out->reason, sizeof out->reason, "%s", message->reason);
    snprintf(out->name, sizeof out->name, "%s", message->name);
    return message->base.n_unknown_fields == 0 && strlen(message->reason) < sizeof out->reason &&
           strlen(message->name) < sizeof out->name;
}
