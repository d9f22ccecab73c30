/* probe.h - what a PostgreSQL server is and holds, by one query and, if that is inconclusive, a few more. For
 * the dbworker and for rebuilds. */
#ifndef MHA_DB_POSTGRES_PROBE_H
#define MHA_DB_POSTGRES_PROBE_H

#include "db/postgres/session.h"
#include "db/postgres/timeline.h"

#define PG_SETTING_BYTES 1024
#define PG_POSITION_BYTES 1024
/* A transaction that is flushed, and changes nothing. */
#define PG_EMPTY_WRITE "SELECT pg_logical_emit_message(true, 'mha4rdb', '')"

struct pg_records;

/* What does not change while one connection lasts, or seldom. Zeroed at first; one for each session. */
struct pg_known {
    uint64_t connection;        /* pg_session.connections that it is of */
    struct pg_records *records; /* the owner's to set (record.h); NULL: each probe reads the table */
    char version[64];
    char recovery_target[32]; /* the name of the setting, if one was given at this start; else "" */
    char data_directory[DB_PATH_BYTES];
    uint64_t system_identifier, started_us; /* the latter: of the postmaster, since 1970 */
    uint64_t page_bytes, segment_bytes;
    uint32_t highest;                /* timeline with a history file, skipped ones included; 1: none has */
    struct timeline_history history; /* the newest that was not skipped */
    uint32_t replayed_on;            /* the timeline that replay was last seen on */
    bool has_timelines;              /* of this start of the server */
    uint64_t schema_retry_us;        /* until then it probes without the schema mha4rdb; 0: with it */
    bool caught_up;                  /* a standby has replayed all that it had at its start */
    /* Replay has been asking for other WAL at this position: for how long, and when that was last seen. */
    uint64_t rejected_at, rejected_us, rejected_seen_us;
};

struct pg_probe {
    bool standby;
    /* A standby that has just started does not know how much WAL it has until it has replayed it: nothing
     * below counts before that. */
    bool starting;
    /* `received` is on the disk, and ends with a whole record once `drained`. Of a primary both are what it
     * has flushed. */
    uint64_t replayed, received;
    bool drained;
    /* It has no source, and replay rejects what was received after `replayed`. That takes seconds of probes. */
    bool damaged;
    struct timeline_history history; /* the way that it is on */
    char startup_waits[64];          /* wait_event of the process that replays; "": none */
    bool paused, has_receiver, streams;
    uint64_t lag_ms, delay_ms, retry_ms;
    char conninfo[PG_SETTING_BYTES], slot[DB_NODE_BYTES], standby_names[PG_SETTING_BYTES];
    bool syncs; /* fsync is on */
    unsigned synchronous_standbys, waiting_commits;
    uint64_t acknowledged; /* what as many of them as the rule asks for have flushed */
    uint64_t epoch;        /* of the newest record; 0: none */
    int64_t timeline_base;
    bool epoch_unconfirmed;             /* as in struct pg_record */
    char epoch_author[DB_AUTHOR_BYTES]; /* the same */
    bool empty;                         /* no record, and no database or table of anybody's */
};

/* Connects if need be. ERR_REFUSED also where the schema mha4rdb or a privilege is missing, with the remedy,
 * unless this session has probed the same start of the server before. */
enum error_code pg_probe(struct pg_session *session, struct pg_known *known, struct pg_probe *out,
                         struct error *err);
/* The base for the timeline of `epoch`; NULL: there is no record, or only another cluster's. */
static inline const int64_t *pg_probe_base(const struct pg_probe *probe, uint64_t epoch)
{
    return probe->epoch && probe->epoch <= epoch ? &probe->timeline_base : NULL;
}

#endif
