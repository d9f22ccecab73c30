/* restore.h - the steps of a restore of PostgreSQL, and what they share.
 *
 * restore.c unpacks the copy, places.c gives tablespaces and WAL their folders, segments.c writes the WAL up to
 * the target, and replay.c runs the server. The working directory is the new data directory. */
#ifndef MHA_BACKUP_POSTGRES_RESTORE_H
#define MHA_BACKUP_POSTGRES_RESTORE_H

#include <limits.h>

#include "backup/postgres/parts.h"

/* The settings that a server records in its WAL, in the order of xl_parameter_change. The restore keeps them:
 * other values would discard commit times or logical WAL, prevent pg_rewind, or stop the standbys. */
enum pg_parameter {
    PG_CONNECTIONS,
    PG_WORKERS,
    PG_SENDERS,
    PG_PREPARED, /* the highest since the copy, which the replay needs */
    PG_LOCKS,
    PG_WAL_LEVEL,
    PG_LOG_HINTS,
    PG_COMMIT_TIMES,
    PG_PARAMETER_COUNT
};

struct pg_restore {
    const struct restore_order *order;
    enum { PG_FROM_BACKUP, PG_KEPT_PROVE, PG_KEPT_REVIVE } kept; /* kept.h: it replays all that is there */
    struct words detail;                                         /* the manifest's */
    struct wal_format format;
    uint64_t redo;
    struct position_timeline until;
    uint32_t timeline;       /* of the result */
    char programs[PATH_MAX]; /* their folder */
    unsigned parameters[PG_PARAMETER_COUNT];
    uint64_t last_record;
    struct text staged;  /* the folders made outside the directory, each with its NUL */
    struct text patches; /* segments.c's */
    char superuser[64];  /* after the replay */
    unsigned prepared;   /* transactions that were undecided at the target */
};

/* ---- places.c ---- */

/* ERR_IO, with errno. `path` may be relative. */
enum error_code pg_restore_failed(const char *verb, const char *path, struct error *err);
enum error_code pg_restore_write(const char *path, const struct text *text, struct error *err);
enum error_code pg_places_add_wal(struct pg_restore *restore, struct error *err);
/* Makes pg_tblspc/OID lead to an empty folder of the restore's own, unless it has one. */
enum error_code pg_places_add_tablespace(struct pg_restore *restore, unsigned oid, const char *location,
                                         struct error *err);
enum error_code pg_places_sync(const struct pg_restore *restore, struct error *err);
/* What was staged outside the directory. */
void pg_places_remove(const struct pg_restore *restore);

/* ---- segments.c ---- */

/* Fills pg_wal, and updates `parameters` and `last_record`. */
enum error_code pg_segments_write(struct pg_restore *restore, struct feed *feed, struct error *err);
/* After the replay: makes the WAL the original again, which standbys may ask for. */
enum error_code pg_segments_unpatch(const struct pg_restore *restore, struct error *err);

/* ---- replay.c ---- */

enum error_code pg_replay_find_programs(struct pg_restore *restore, struct error *err);
/* Beyond `until` and the order's ends. */
uint32_t pg_restore_new_timeline(const struct pg_restore *restore);
/* `parameters`, from the copy. */
enum error_code pg_replay_read_control(struct pg_restore *restore, struct error *err);
/* Writes the configuration, replays, checks the position reached, and leaves the server shut down. */
enum error_code pg_replay(struct pg_restore *restore, struct error *err);

#endif
