/* suspects.h - which entries of the log `mhactl backup find` shows. Pure, and bounded. */
#ifndef MHA_BACKUP_SUSPECTS_H
#define MHA_BACKUP_SUSPECTS_H

#include "backup/kind.h"

#define SUSPECT_LARGE_BYTES 1000000
#define SUSPECT_MANY_ROWS 100   /* where --table cannot find them; a deleted row takes only 54 bytes of WAL */
#define SUSPECT_DROPS_MAX 5000  /* the earliest are kept */
#define SUSPECT_CHANGES_MAX 100 /* the largest are kept; of equals, the latest */

struct suspect {
    unsigned line;
    uint64_t time_us, bytes;
    bool destroys;
    char id[96];
    char summary[400]; /* one line of UTF-8, without control characters */
};

/* Zeroed at first, but for the question. */
struct suspects {
    uint64_t since_us;
    const char *table; /* "database.table", or "table" in any database; NULL: all */

    uint64_t drops, changes; /* that were found, kept or not */
    bool unnamed;            /* the log does not say whose rows were changed */
    size_t count, smallest;
    struct suspect list[SUSPECT_DROPS_MAX + SUSPECT_CHANGES_MAX]; /* in the order of the log */
};

void suspects_consider(struct suspects *suspects, unsigned line, const struct log_entry *entry);

#endif
