/* account.h - says what a transaction did, with the names of its tables. Pure.
 *
 * The WAL has no statements, so they are told by their effect on pg_class. A DROP removes a row. A TRUNCATE gives it
 * a new file. So does a rewrite, but it first fills that file under another name. */
#ifndef MHA_BACKUP_POSTGRES_ACCOUNT_H
#define MHA_BACKUP_POSTGRES_ACCOUNT_H

#include "backup/kind.h"
#include "backup/postgres/deeds.h"

/* Zeroed at first. */
struct account {
    struct deeds deeds;

    /* private */
    char summary[400];
    struct text touched, rewritten;
    struct text names, changes; /* each with its NUL; an array */
};

/* Ends the entry's transaction, and fills what `shown` has only from a scan that describes. That lasts until the
 * next call. `may_redefine` is cleared unless names are missing. */
void account_give(struct account *account, const struct wal_entry *entry, struct log_entry *shown);
void account_free(struct account *account);

#endif
