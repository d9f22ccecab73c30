/* postgres.h - the dbworker's adapter for PostgreSQL 15 and later (db/adapter.h).
 *
 * A server is closed while it is a standby, or while its commit rule is RULE_CLOSED. It starts as both
 * (postgresql-before-start). A promotion leaves it closed; the rule that it is to open with is only
 * remembered until then. Nothing makes an open server read-only again: a fence and a switchover stop it.
 *
 *   postgres.c               the table, probes and logins
 *   postgres_standby.c       freeze, drain, follow, and why a standby does not receive
 *   postgres_primary.c       promote, open, close, fence
 *   postgres_rule.c          a commit rule, set and seen to be in force
 *   postgres_disk.c          which disks it writes to, and whether one is full
 *   postgres_locks.c         a lock on a system catalogue
 *   postgres_housekeeping.c  spare sessions, slots, WAL that is not archived
 *   postgres_slots.c         a former primary's failover slots
 *   postgres_visit.c         a client's new connection
 *   postgres_server.c        what they share: settings, stopping */
#ifndef MHA_DB_POSTGRES_POSTGRES_H
#define MHA_DB_POSTGRES_POSTGRES_H

#include <pthread.h>

#include "db/adapter.h"
#include "db/postgres/check_needs.h"
#include "db/postgres/connections.h"
#include "db/postgres/poolers.h"
#include "db/postgres/probe.h"
#include "db/postgres/record.h"
#include "db/postgres/rule.h"

#define PG_POLL_US 1000
#define PG_STOP_STANDBY "SELECT mha4rdb.stop_server('fast') WHERE pg_is_in_recovery()"
#define PG_WAITING_WRITE PG_EMPTY_WRITE ", set_config('synchronous_commit', 'on', true)"

/* What is remembered until the server restarts. */
struct pg_memory {
    uint64_t started_us;
    struct pg_rule opening; /* the rule that a closed server is to open with */
    bool has_opening;
    /* This worker has seen to RULE_CLOSED. An earlier one may have ended before that was in force, or between
     * writing another rule and loading it. */
    bool closed_here;
    /* Backends wait for standbys at all. They go by a flag that the checkpointer sets when it comes to read
     * its configuration, which a checkpoint can delay for as long as it takes. */
    bool backends_wait;
    char proven[PG_SETTING_BYTES]; /* the rule that every walsender is known to go by; "": none is */
    Mha__DbTrouble receiver_trouble;
    char receiver_text[PROBE_TEXT_BYTES];
    uint64_t trouble_received;    /* it is over once more than that has been received */
    bool trouble_while_streaming; /* its receiver streams for a moment at each attempt */
};

/* What the server's processes showed when a login was last not answered. */
struct pg_lock_signs {
    bool logins_wait;               /* for a lock */
    char way_out[PROBE_TEXT_BYTES]; /* "; if ...", of a standby that receives nothing; else "" */
};

struct adapter {
    const struct db_settings *settings;
    struct pg_session conns[CONN_COUNT]; /* sweep and heartbeat write are the ops thread's here */
    struct pg_known known[CONN_COUNT];
    struct pg_records records;
    struct pg_databases databases;
    struct poolers *poolers;
    pthread_mutex_t operating;    /* held while using the ops thread's connections: the housekeeping thread
                                  keeps them connected */
    uint64_t swept;               /* the generation of the ops connection that is the only one */
    uint64_t password_started_us; /* the start of the server that has been given the replication password */
    uint64_t stopped_short_at;    /* the ops connection's: where a promotion last stopped the server */
    uint32_t stopped_short_of;    /* the same: the timeline that it was to forget */
    unsigned stuck_in_a_row;      /* the housekeeping connection's */
    unsigned source_timeouts;     /* the same: in a row, at its source, up to a limit */
    uint64_t stalled_at;          /* the same: what it had received when only its receiver last failed */
    struct pg_session source;     /* the housekeeping thread's second one, to a standby's source */
    /* the same: when the disks were asked for, and of which start */
    uint64_t disks_asked_us, disks_started_us;
    atomic_bool login_hangs; /* the login connection's last one was not answered */
    /* the probe's: when it last asked for the cause of that, and what it found */
    uint64_t lock_asked_us;
    char lock_text[PROBE_TEXT_BYTES];
    uint64_t rehearsed_us; /* the probe's, too */
    uint64_t shut_out_us;  /* the same: since when the server has been starting or stopping; 0: it is not */
    pthread_mutex_t lock;
    struct pg_memory memory;             /* under `lock` */
    dev_t disks[DB_DISKS_MAX];           /* the same */
    Mha__DbTrouble housekeeping_trouble; /* the same */
    char housekeeping_text[PROBE_TEXT_BYTES];
    struct pg_lock_signs lock_signs; /* the same */
};

/* ---- postgres_server.c ---- */

/* Locked until pg_memory_leave, and empty if it was of another start than `conn` last probed. */
struct pg_memory *pg_memory_enter(struct adapter *adapter, enum adapter_connection conn);
void pg_memory_leave(struct adapter *adapter);

/* The ops connection is open, and no session of an earlier connection of it is left. */
enum error_code pg_connect_exclusively(struct adapter *adapter, struct error *err);
/* Begins an operation: that, and a first probe. */
enum error_code pg_begin(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                         struct error *err);
/* Another probe, after a pause. ERR_BUSY: the operation is to give way. */
enum error_code pg_probe_again(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                               struct error *err);
/* ALTER SYSTEM, without a reload. */
enum error_code pg_alter(struct pg_session *session, const char *name, const char *value, struct error *err);
/* Returns once every process has been signalled to read the configuration in which `name` is `value`.
 * ERR_REFUSED: the server does not load it, and why. */
enum error_code pg_reload(struct pg_session *session, const char *name, const char *value, struct error *err);
/* Both. */
enum error_code pg_set(struct pg_session *session, const char *name, const char *value, struct error *err);
/* Immediate shutdown; returns once the postmaster has ended, which it does last. If `ending` is given, stores
 * the postmaster's pid there and returns as soon as no process of the server runs a client's statement any
 * more. */
enum error_code pg_stop(struct pg_session *session, pid_t *ending, struct error *err);
/* Fast shutdown: all that writes WAL ends first, and the walsenders pass on what it wrote. Returns when the
 * server has ended, or after `wait_us`, with call->ending set to have it killed in its checkpoint. */
enum error_code pg_stop_fast(struct pg_session *session, uint64_t wait_us, struct adapter_call *call,
                             struct error *err);
bool pg_is_closed(const struct pg_probe *probe);

/* ---- postgres_disk.c ---- */

/* true: the disk of its data is full, which is added to `text`. */
bool pg_mention_full_disk(const struct pg_known *known, char *text, size_t size);
/* After a probe on the housekeeping connection; asks the server once in a long while, and may wait for its
 * disk. */
void pg_learn_disks(struct adapter *adapter);
/* The disks, and a lock that logins wait for, as they were seen last. */
enum error_code pg_diagnose(struct adapter *adapter, struct diagnosis *out, struct error *err);

/* ---- postgres_locks.c ---- */

/* On a standby, now and then: the session caches what a failover needs of the catalogues. Changes nothing. */
void pg_rehearse(struct pg_session *session);
/* After each login. */
void pg_note_login(struct adapter *adapter, bool hangs);
/* Adds to `text` how to end the lock, if only an operator can. */
void pg_mention_way_out(struct adapter *adapter, char *text, size_t size);
/* ERR_BUSY, with the cause, if the session's last statement gave up on a lock; else `code`. */
enum error_code pg_explain_lock(const struct pg_session *session, enum error_code code, struct error *err);
/* On the probe connection: names the lock that logins wait for in `probed`, unless that has worse trouble. */
void pg_report_lock(struct adapter *adapter, struct probe_result *probed);

/* ---- postgres_housekeeping.c ---- */

/* After a probe on the housekeeping connection, which has ended with `probe_code`. What is wrong shows in the
 * next views. */
void pg_housekeeping(struct adapter *adapter, enum error_code probe_code, const struct pg_probe *probe);
/* The cluster's slots that nobody uses: those that are invalid, which their standbys then create again; or
 * `all`, as on a former primary, where they would hold WAL for ever. */
enum error_code pg_drop_slots(struct pg_session *session, bool all, struct error *err);
enum error_code pg_drop_slot_of(struct adapter *adapter, const char *node, struct error *err);

/* ---- postgres_slots.c ---- */

/* On the housekeeping connection of a standby that streams: drops the failover slots that it had as the primary, if
 * its source has them now. */
enum error_code pg_drop_superseded_slots(struct adapter *adapter, struct error *err);

/* ---- postgres_rule.c ---- */

/* On a server that is no standby: from the rule in `probe` to `wanted`, or to RULE_CLOSED with NULL. */
enum error_code pg_enforce(struct adapter *adapter, const struct pg_probe *probe,
                           const struct pg_rule *wanted, struct error *err);

/* ---- postgres_standby.c ---- */

adapter_operation pg_freeze, pg_drain, pg_follow;
/* A step of pg_freeze, after pg_begin. */
enum error_code pg_stop_receiving(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                                  struct error *err);
/* Now and then, after a probe on the housekeeping connection. */
enum error_code pg_maintain_receiver(struct adapter *adapter, const struct pg_probe *probe,
                                     struct error *err);
/* ERR_REFUSED, with the remedy: this standby has a recovery target. Resuming replay there ends recovery,
 * without what was received since; a promotion before it makes the server crash. */
enum error_code pg_refuse_recovery_target(const struct pg_known *known, struct error *err);
/* The same, also for damaged WAL: it will not replay all that it has received. */
enum error_code pg_refuse_unreplayable(const struct pg_known *known, const struct pg_probe *probe,
                                       struct error *err);
/* false: none. */
bool pg_source_of(const char *conninfo, char host[DB_TEXT_BYTES], unsigned *port);

/* ---- postgres_primary.c ---- */

adapter_operation pg_promote, pg_open, pg_close, pg_set_commit_rule;
enum error_code pg_fence(struct adapter *adapter, uint64_t deadline_us, struct error *err);

/* ---- postgres_visit.c ---- */

/* adapter_kind.visit */
enum error_code pg_visit(struct adapter *adapter, const char *host, unsigned port, char *identity,
                         size_t size, struct error *err);

#endif
