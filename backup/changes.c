#include "backup/changes.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"

/* The largest first, since a summary is cut to fit. */
static int by_size(const void *left, const void *right)
{
    const struct log_change *a = left, *b = right;

    if (a->count != b->count && (a->count == ROWS_ALL || b->count == ROWS_ALL))
        return a->count == ROWS_ALL ? -1 : 1;
    if (a->rows != b->rows)
        return a->rows > b->rows ? -1 : 1;
    return b->deletes - a->deletes ?: strcmp(a->table, b->table);
}

void changes_describe(struct log_change *changes, size_t count, struct log_entry *entry, char *summary,
                      size_t size)
{
    if (count > 1)
        qsort(changes, count, sizeof *changes, by_size);
    entry->changes = changes;
    entry->change_count = count;
    for (size_t i = 0; i < count && strlen(summary) + 1 < size; i++) {
        text_append(summary, size, "%s%s %s ", summary[0] ? ", " : "",
                    changes[i].deletes ? "deletes from" : "updates", changes[i].table);
        if (changes[i].count == ROWS_ALL)
            text_append(summary, size, "(no WHERE)");
        else
            text_append(summary, size, "(%s%" PRIu64 " %s)",
                        changes[i].count == ROWS_AT_LEAST ? "at least " : "", changes[i].rows,
                        changes[i].rows == 1 ? "row" : "rows");
    }
}
