#include "backup/suspects.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "backup/base/printable.h"

#define NEIGHBOURS 16 /* the places that a group may take */

/* Case is ignored, as some servers do. */
static bool is_table(const char *name, size_t length, const char *wanted)
{
    size_t size = strlen(wanted);

    if (length >= 2 && memcmp(name, "*.", 2) == 0 && strchr(wanted, '.'))
        return is_table(name, length, strrchr(wanted, '.') + 1);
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
    const struct log_change *largest = entry->change_count ? entry->changes : NULL;
    bool striking = entry->destroys || entry->bytes >= SUSPECT_LARGE_BYTES;

    if (entry->time_us < suspects->since_us)
        return false;
    suspects->unnamed |= entry->unnamed;
    if (!suspects->table)
        return striking || entry->notable ||
               (largest && (largest->count == ROWS_ALL || largest->rows >= SUSPECT_MANY_ROWS));
    return includes_table(striking ? entry->tables : entry->rewritten, suspects->table) ||
           (entry->may_redefine && entry->may_redefine(entry, suspects->table));
}

/* ---- groups ---- */

/* FNV-1a. */
static uint64_t hash_group(const struct log_entry *entry)
{
    const struct log_change *largest = entry->change_count ? entry->changes : NULL;
    uint64_t hash = 0xcbf29ce484222325;

    if (largest)
        hash += largest->deletes +
                2u * (largest->count == ROWS_ALL ? 65 : 1 + __builtin_clzll(largest->rows | 1));
    for (const char *at = largest ? largest->table : entry->tables ?: ""; *at; at++)
        hash = (hash * 0x100000001b3) ^ (uint8_t)*at;
    return hash * 0x100000001b3;
}

/* Where there is no room, it joins the rarest neighbour. */
static struct suspect_group *group_of(struct suspects *suspects, const struct log_entry *entry)
{
    uint64_t hash = hash_group(entry);
    struct suspect_group *rarest = NULL;

    for (unsigned i = 0; i < NEIGHBOURS; i++) {
        struct suspect_group *group = &suspects->groups[((hash >> 32) + i) % SUSPECT_GROUPS_MAX];

        if (!group->found)
            group->hash = hash;
        if (group->hash == hash)
            return group;
        if (!rarest || group->found < rarest->found)
            rarest = group;
    }
    return rarest;
}

static bool is_less_telling(const struct suspect *a, const struct suspect *b)
{
    if (a->group->kept != b->group->kept)
        return a->group->kept > b->group->kept;
    if (a->group->found != b->group->found)
        return a->group->found > b->group->found;
    if (a->rows != b->rows)
        return a->rows < b->rows;
    return a->bytes != b->bytes ? a->bytes < b->bytes : a->order < b->order;
}

/* One of the fullest group. */
static void remove_change(struct suspects *suspects)
{
    struct suspect *list = suspects->list, *least = list;

    for (struct suspect *each = list + 1; each < list + suspects->pooled; each++)
        if (is_less_telling(each, least))
            least = each;
    least->group->kept--;
    *least = list[--suspects->pooled];
    list[suspects->pooled] = list[--suspects->count];
}

/* ---- the list ---- */

static void fill_suspect(struct suspect *suspect, const struct log_entry *entry)
{
    suspect->time_us = entry->time_us;
    suspect->bytes = entry->bytes;
    suspect->destroys = entry->destroys;
    for (size_t i = 0; i < entry->change_count; i++)
        suspect->rows += entry->changes[i].rows;
    snprintf(suspect->id, sizeof suspect->id, "%s", entry->id);
    snprintf(suspect->table, sizeof suspect->table, "%s", entry->change_count ? entry->changes->table : "");
    snprintf(suspect->summary, sizeof suspect->summary, "%s", entry->summary ? entry->summary : "");
    printable_make(suspect->table);
    printable_make(suspect->summary);
}

void suspects_consider(struct suspects *suspects, unsigned line, const struct log_entry *entry)
{
    struct suspect added = {.line = line, .order = suspects->drops + suspects->changes};

    if (!is_wanted(suspects, entry) || (entry->destroys && ++suspects->drops > SUSPECT_DROPS_MAX))
        return;
    fill_suspect(&added, entry);
    if (entry->destroys) {
        suspects->list[suspects->count++] = added;
        return;
    }
    added.group = group_of(suspects, entry);
    added.group->found++;
    added.group->kept++;
    suspects->changes++;
    suspects->list[suspects->count++] = suspects->list[suspects->pooled];
    suspects->list[suspects->pooled++] = added;
    if (suspects->pooled > SUSPECT_POOL_MAX ||
        added.group->kept > (suspects->table ? SUSPECT_CHANGES_MAX : SUSPECT_ALIKE_MAX))
        remove_change(suspects);
}

static int by_order(const void *left, const void *right)
{
    const struct suspect *a = left, *b = right;

    return (a->order > b->order) - (a->order < b->order);
}

void suspects_finish(struct suspects *suspects)
{
    while (suspects->pooled > SUSPECT_CHANGES_MAX)
        remove_change(suspects);
    qsort(suspects->list, suspects->count, sizeof *suspects->list, by_order);
}
