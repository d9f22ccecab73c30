/* names.h - recognises tables in a commit record. Pure.
 *
 * Where the catalogues' rows are not known (deeds.h), a dropped table has no name. But a commit lists the cache entries that standbys must forget, and
 * one cache finds relations by a hash of their name and their schema's OID. Given the name, that hash can be
 * solved for the OID, which with a wrong name is almost always implausibly high. */
#ifndef MHA_BACKUP_POSTGRES_NAMES_H
#define MHA_BACKUP_POSTGRES_NAMES_H

#include "backup/postgres/entries.h"

/* Whether it may create, alter, truncate or drop `table`. That is written as in SQL, or in its exact case
 * without quotes; its schema and database are ignored. */
bool wal_entry_may_redefine(const struct wal_entry *entry, const char *table);
/* Takes the next relation off an entry's invalidations. false: there is no more. */
bool wal_next_redefined(struct span *invalidations, uint32_t *database, uint32_t *oid);

#endif
