/* uncovered.h - how a copy names the data that it does not cover. Pure. */
#ifndef MHA_BACKUP_UNCOVERED_H
#define MHA_BACKUP_UNCOVERED_H

#include "backup/repository/records.h"

/* Adds one item to manifest->uncovered; those that do not fit are counted. `ordinary`: the server itself would keep
 * this data through a crash, so the copy is incomplete. */
void uncovered_add(struct manifest *manifest, bool ordinary, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* The first items, and where to find the rest. */
void uncovered_shorten(const struct manifest *manifest, char *out, size_t size);

#endif
