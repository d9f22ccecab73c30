/* entries.h - the places in the WAL where a restore can stop, and what happened there. Pure.
 *
 * They are the records that commit or prepare a transaction or roll a prepared one back, and the start of a
 * DROP DATABASE, which destroys the database before it commits. */
#ifndef MHA_BACKUP_POSTGRES_ENTRIES_H
#define MHA_BACKUP_POSTGRES_ENTRIES_H

#include "backup/postgres/wal.h"

#define ENTRIES_OPEN_MAX 4096
#define ENTRIES_OPEN_TEXT_BYTES 1024

/* What a transaction has written, including catalogues and TOAST. */
struct wal_work {
    uint32_t xid;
    uint64_t bytes, updates, deletes;
};

struct wal_entry {
    uint64_t before, begin, end;
    unsigned type; /* WAL_UPDATE_IN_PLACE: a DROP DATABASE */
    uint64_t time_us;
    struct wal_work work;
    uint64_t removed;                    /* relations whose files it removes */
    uint32_t xid;                        /* of the transaction that it ends, also a prepared one */
    struct span children, invalidations; /* valid during the visit */
    char database[64]; /* that is dropped; "": the record is compressed, and may also be a VACUUM's */
};

/* The owner sets the first three members, and zeroes the rest. */
struct wal_entries {
    unsigned major;
    bool (*visit)(void *context, const struct wal_entry *entry); /* false stops */
    void *context;
    struct wal_entry drop;                  /* has no time, so it waits for that of the next entry */
    struct wal_work open[ENTRIES_OPEN_MAX]; /* if they do not fit, small ones are forgotten */
};

/* A record from WAL_COMMIT to WAL_ABORT_PREPARED, without the work that went before it. */
struct wal_entry wal_entry_read(unsigned major, const struct wal_record *record);
/* Its context is a struct wal_entries. */
wal_visit wal_entries_add;
/* Visits an entry that still waits for its time. false: the visitor has stopped. */
bool wal_entries_flush(struct wal_entries *entries, uint64_t time_us);
/* Carry the large open transactions from one piece to the next, as one word. */
void wal_entries_save(const struct wal_entries *entries, char text[ENTRIES_OPEN_TEXT_BYTES]);
void wal_entries_load(struct wal_entries *entries, const char *text);

bool wal_entry_destroys(const struct wal_entry *entry);
void wal_entry_describe(const struct wal_entry *entry, char *text, size_t size);

#endif
