/* suspects.h - which entries of the log `mhactl backup find` shows. Pure, and bounded.
 *
 * The log does not say how many rows a table had, so a mistake is told from routine by being rare. Entries are
 * alike if their largest change does the same to the same table, to within a power of two in rows. Each such
 * group gets a place before any gets a second, and the rarest come first. */
#ifndef MHA_BACKUP_SUSPECTS_H
#define MHA_BACKUP_SUSPECTS_H

#include "backup/kind.h"

#define SUSPECT_LARGE_BYTES 1000000
#define SUSPECT_MANY_ROWS 10   /* of one table */
#define SUSPECT_DROPS_MAX 5000 /* the earliest are kept */
#define SUSPECT_CHANGES_MAX 100
#define SUSPECT_ALIKE_MAX 5   /* unless a table is asked for. The largest are kept; of equals, the latest */
#define SUSPECT_POOL_MAX 2000 /* changes that are held until the end shows which are rare */
#define SUSPECT_GROUPS_MAX 16384

struct suspect_group {
    uint64_t hash, found;
    size_t kept;
};

struct suspect {
    struct suspect_group *group; /* NULL for a drop */
    uint64_t order;
    uint64_t rows; /* updated or deleted, as far as the log counts them */
    uint64_t time_us, bytes;
    unsigned line;
    bool destroys;
    char id[96];
    /* Each is one line of UTF-8, without control characters. */
    char table[200]; /* of its largest change; "": it has none */
    char summary[400];
};

/* Zeroed at first, but for the question. */
struct suspects {
    uint64_t since_us;
    const char *table; /* the last parts of "database.schema.table"; NULL: all */

    uint64_t drops, changes; /* that were found, kept or not */
    bool unnamed;            /* some entry changed a table whose name is not known */
    size_t count;
    struct suspect list[SUSPECT_DROPS_MAX + SUSPECT_POOL_MAX + 1];

    /* private */
    size_t pooled; /* the changes, which come first in the list */
    struct suspect_group groups[SUSPECT_GROUPS_MAX];
};

void suspects_consider(struct suspects *suspects, unsigned line, const struct log_entry *entry);
/* After the last entry: leaves in the list what is to be shown, in the order of the log. */
void suspects_finish(struct suspects *suspects);

#endif
