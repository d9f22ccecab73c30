#include "backup/suspects.h"

#include <stdio.h>
#include <string.h>

#include "backup/base/printable.h"

/* Case is ignored, as some servers do. "database.*" stands for all its tables. */
static bool is_table(const char *name, size_t length, const char *wanted)
{
    size_t size = strlen(wanted);

    if (length >= 2 && memcmp(name + length - 2, ".*", 2) == 0)
        return !strchr(wanted, '.') || strncasecmp(name, wanted, length - 1) == 0;
    return (length == size || (length > size && name[length - size - 1] == '.')) &&
           strncasecmp(name + length - size, wanted, size) == 0;
}

static bool includes_table(const char *tables, const char *wanted)
{
    for (const char *end; tables && (end = strchr(tables, '\n')); tables = end + 1)
        if (is_table(tables, (size_t)(end - tables), wanted))
            return true;
    return false;
}

static bool is_wanted(struct suspects *suspects, const struct log_entry *entry)
{
    bool striking = entry->destroys || entry->bytes >= SUSPECT_LARGE_BYTES;

    if (entry->time_us < suspects->since_us)
        return false;
    if (!suspects->table)
        return striking || entry->unnamed_rows >= SUSPECT_MANY_ROWS;
    if (entry->may_redefine) {
        suspects->unnamed = true;
        return entry->may_redefine(entry, suspects->table);
    }
    return includes_table(striking ? entry->tables : entry->rewritten, suspects->table);
}

static bool make_room(struct suspects *suspects, const struct log_entry *entry)
{
    struct suspect *smallest = &suspects->list[suspects->smallest];

    if (entry->destroys)
        return ++suspects->drops <= SUSPECT_DROPS_MAX;
    if (++suspects->changes <= SUSPECT_CHANGES_MAX)
        return true;
    if (entry->bytes < smallest->bytes)
        return false;
    memmove(smallest, smallest + 1, (--suspects->count - suspects->smallest) * sizeof *smallest);
    return true;
}

void suspects_consider(struct suspects *suspects, unsigned line, const struct log_entry *entry)
{
    struct suspect *list = suspects->list, *added;

    if (!is_wanted(suspects, entry) || !make_room(suspects, entry))
        return;
    added = &list[suspects->count++];
    *added = (struct suspect){
        .line = line, .time_us = entry->time_us, .bytes = entry->bytes, .destroys = entry->destroys};
    snprintf(added->id, sizeof added->id, "%s", entry->id);
    snprintf(added->summary, sizeof added->summary, "%s", entry->summary ? entry->summary : "");
    printable_make(added->summary);
    if (added->destroys)
        return;
    suspects->smallest = suspects->count - 1;
    for (size_t i = suspects->count; i-- > 0;)
        if (!list[i].destroys && list[i].bytes <= list[suspects->smallest].bytes)
            suspects->smallest = i;
}
