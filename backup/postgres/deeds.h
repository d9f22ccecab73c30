/* deeds.h - what each transaction in the WAL does to which files and to the catalogues. Pure, and bounded.
 *
 * A page's first change after a checkpoint comes with its image. So from a checkpoint on, the WAL shows each row of
 * a catalogue that it updates or deletes. */
#ifndef MHA_BACKUP_POSTGRES_DEEDS_H
#define MHA_BACKUP_POSTGRES_DEEDS_H

#include "backup/postgres/catalogue.h"
#include "backup/postgres/entries.h"

#define DEEDS_OPEN_BYTES_MAX (64u << 20)

struct rows_deed {
    uint32_t database, file;
    uint64_t inserted, updated, deleted;
};

/* A row with the OID 0 is none: the object is created, or dropped. */
struct catalogue_deed {
    uint32_t database, table, oid;
    uint64_t lsn;
    struct catalogue_row before, after;
};

/* Of a transaction and its children: one deed for each file, and one for each object. */
struct done_deeds {
    const struct rows_deed *rows;
    const struct catalogue_deed *objects; /* by database, table and OID */
    size_t rows_count, object_count;
    bool incomplete; /* some change to an object could not be followed */
};

struct open_deeds {
    uint32_t xid;
    bool incomplete;
    struct text rows, objects; /* arrays */
};

/* Zeroed at first. */
struct deeds {
    struct catalogue catalogue;

    /* private */
    void *open;
    size_t open_bytes;
    bool overflowed;
    uint64_t reached;
    struct open_deeds ended;
};

/* Takes each record before wal_entries_add does. After a gap in them, open transactions are forgotten. */
void deeds_add(struct deeds *deeds, const struct wal_record *record);
/* Ends the entry's transaction. Until the next record the result lasts, and the catalogue has both the old files and
 * the new ones. */
struct done_deeds deeds_end(struct deeds *deeds, const struct wal_entry *entry);
void deeds_free(struct deeds *deeds);

#endif
