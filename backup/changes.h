/* changes.h - a transaction's updates and deletes, in the same order and words on every kind of server. Pure. */
#ifndef MHA_BACKUP_CHANGES_H
#define MHA_BACKUP_CHANGES_H

#include "backup/kind.h"

/* Sorts `changes`, gives them to the entry, and appends them to `summary`: "deletes from shop.item (20 rows)". */
void changes_describe(struct log_change *changes, size_t count, struct log_entry *entry, char *summary,
                      size_t size);

#endif
