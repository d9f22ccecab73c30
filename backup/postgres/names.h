/* names.h - recognises a table's name in a commit record. Pure.
 *
 * The WAL does not name a dropped table. But a commit lists the cache entries that standbys must forget, and
 * one cache finds relations by a hash of their name and their schema's OID. Given the name, that hash can be
 * solved for the OID, which with a wrong name is almost always implausibly high. */
#ifndef MHA_BACKUP_POSTGRES_NAMES_H
#define MHA_BACKUP_POSTGRES_NAMES_H

#include "backup/postgres/entries.h"

/* Whether it may create, alter, truncate or drop `table`. That is written as in SQL, or in its exact case
 * without quotes; its schema and database are ignored. */
bool wal_entry_may_redefine(const struct wal_entry *entry, const char *table);

#endif
