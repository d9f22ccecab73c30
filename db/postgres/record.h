/* record.h - a server's newest epoch record, whatever has become of the table mha4rdb.epoch.
 *
 * Users can lock that table, and a standby replays the lock; a restore can empty it, or fill it with older
 * rows or another cluster's. So a record is read once, without waiting, and then holds for as long as the
 * server has the WAL position at which it was seen. Only two rows can take its place: that of the timeline
 * that the server is on (timeline.h), and that of an epoch which the agent has named. Errors are those of
 * session.h. */
#ifndef MHA_DB_POSTGRES_RECORD_H
#define MHA_DB_POSTGRES_RECORD_H

#include <limits.h>
#include <pthread.h>

#include "db/postgres/probe.h"

struct pg_record {
    uint64_t epoch; /* 0: none */
    int64_t base;
    bool unconfirmed; /* merely the table's newest row: neither its timeline nor the agent bears it out */
    uint64_t system_identifier, lsn; /* where it was seen */
    uint32_t timeline;
    char author[DB_AUTHOR_BYTES]; /* of a row that was read before any order of the agent's; else "" */
};

struct pg_record_state {
    struct pg_record record;
    uint64_t ordered;       /* the epoch that the server last followed, or was promoted for; 0: none yet */
    uint32_t primary_on;    /* the last timeline on which it was a primary; 0: none */
    uint64_t read_after_us; /* each refusal is a line in the server's log */
    bool disowned;          /* until there is a record again, rows that name another cluster do not count */
    uint64_t changes;       /* of `record` */
};

/* Shared by all sessions of a worker, from any thread. */
struct pg_records {
    pthread_mutex_t lock, saving;
    struct pg_record_state state; /* under `lock` */
    char path[PATH_MAX];          /* of the note for the next worker; "": none */
    char saved[128];              /* under `saving` */
};

/* Takes up the note beside `lock_path`, which may be NULL. */
void pg_records_init(struct pg_records *records, const char *lock_path);
/* Writes the note if it has changed. Waits for the disk, but not for another thread that does. */
void pg_records_save(struct pg_records *records);
struct pg_record_state pg_records_get(struct pg_records *records);
void pg_records_follow(struct pg_records *records, uint64_t epoch);
/* Forgets a record that names another cluster. Such rows still count where the accounts cannot remove them.
 */
void pg_records_disown(struct pg_records *records, const struct db_settings *settings);

/* For pg_probe: fills in the record of `probe`, whose positions were read after `before`. *unread: there is
 * no record, but the table is locked. ERR_REFUSED only where no record is known. */
enum error_code pg_record_find(struct pg_session *session, const struct pg_known *known,
                               const struct pg_record_state *before, struct pg_probe *probe, bool *unread,
                               struct error *err);
/* On a primary. Where the table is locked or being restored, an empty transaction marks the place in the WAL,
 * and pg_record_insert adds the row later. *lsn: the end of either. */
enum error_code pg_record_write(struct pg_session *session, const struct pg_known *known,
                                const struct pg_probe *probe, uint64_t epoch, const char *node, uint64_t *lsn,
                                struct error *err);

/* This primary's table can be read, and lacks the record of `probe` or has another cluster's rows to remove.
 */
bool pg_record_is_missing(struct pg_session *session, const struct pg_probe *probe);
/* If the table has another cluster's rows, the same transaction empties it first, accounts permitting. */
enum error_code pg_record_insert(struct pg_session *session, uint64_t epoch, int64_t base, const char *node,
                                 struct error *err);

#endif
