/* backlog.h - how long a replica would need to apply what it has received. Pure.
 *
 * That is the bytes of its source's log between receiver and applier, divided by the rates at which it has lately
 * applied them. Transactions would not do as the unit, since one may change a million rows. The rate is measured
 * only while the applier cannot keep up; otherwise it would be that of the writers.
 * A transaction of very many rows is estimated by those instead (large_transactions.h).
 *
 * The prediction is frozen. Its rules are heuristics that affect each other, and its result steers switchovers and
 * the brake. A new rule, or another value for a constant, needs a recording of a real server's probes for which the
 * prediction misses the real outage by more than a factor of two without the change, and does not with it.
 * docs/testing.md, "Recorded probes", says how to make one; tests/unit/test_backlog_replay.c replays them all.
 *
 * Code outside this folder includes only this header. */
#ifndef MHA_DBWORKER_BACKLOG_H
#define MHA_DBWORKER_BACKLOG_H

#include "db/adapter.h"
#include "dbworker/backlog/large_transactions.h"

#define BACKLOG_FILES 64

/* Zeroed at first. Callers read only the last three members. Bytes are counted through all files of the source's log. */
struct backlog {
    uint64_t first_file, last_file; /* that `begins` has, each at its number modulo BACKLOG_FILES */
    uint64_t begins[BACKLOG_FILES];
    /* How much of the file before the last a probe had seen; UINT64_MAX: the applier was far behind then. */
    uint64_t seen_end;
    uint64_t probed_us; /* 0: the next probe is not compared with the last */
    uint64_t received, applied;
    uint64_t arrived;                                    /* between the last two probes */
    uint64_t burst_begins;                               /* the one that is arriving, if any is */
    uint64_t applied_log, relay_log_bytes, rows_changed; /* as in the last probe */
    bool none_whole;                                     /* no whole transaction was waiting then */
    uint64_t first_ends; /* the transaction that is being applied, at the latest */
    uint64_t busy_us;    /* since `applied` last grew */
    struct apply_work work;
    struct large_transactions large;
    struct apply_rate rate;
    uint64_t drain_ms;   /* the result; 0: there is nothing to apply, or the server does not tell */
    uint64_t overrun_ms; /* by which the current transaction has taken longer than its size explains */
    bool unmeasured;     /* see large_is_unmeasured */
};

/* After every probe, which began at `now_us`. */
void backlog_update(struct backlog *backlog, const struct probe_result *probed, uint64_t now_us);
/* The rows of the source's largest open transaction have changed; 0: none is large. */
void backlog_note_source_rows(struct backlog *backlog, uint64_t rows, uint64_t now_us);
/* The server has restarted, so the next probe is not compared with the last. Measured rates are kept. */
void backlog_restart(struct backlog *backlog);

#endif
