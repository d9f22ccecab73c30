/* sql.h - what the adapters of MariaDB and MySQL share. Their flows are the same, written once. Where the
 * servers differ by more than the text of a statement (dialect.h), a flow calls one of the functions of
 * struct sql_kind.
 *
 * The files, each of which uses those above it: sql.c (the adapter itself, what all use), sql_space.c
 * (folders without room, removed files), sql_probe.c (parts of a probe), sql_gtid_reset.c (notes of the
 * GTIDs), sql_sessions.c (ending sessions), sql_replica.c (status), sql_relay_log.c and sql_drain.c (applying
 * what was received), sql_accounts.c (which replicas acknowledge), sql_check_accounts.c (privileges),
 * sql_login.c (trial logins), sql_locks.c (locks of a backup), sql_primary.c (promote, open, close),
 * sql_check.c (the preflight). */
#ifndef MHA_DB_MYSQL_SQL_H
#define MHA_DB_MYSQL_SQL_H

#include "db/adapter.h"
#include "db/mysql/session.h"
#include "db/mysql/sql_brake.h"
#include "db/mysql/sql_needs.h"
#include "db/mysql/sql_rows.h"
#include "db/peer_tls.h"
#include "db/position/position.h"

/* What a variable must be, and why. */
struct sql_wanted {
    const char *name; /* NULL: the table's end */
    const char *value;
    bool fatal;
    const char *problem;
    const char *remedy;
};

enum sql_privilege_for {
    FOR_ALL,
    FOR_NODES_ACCOUNTS, /* where each node replicates by an account of its own */
    FOR_REBUILDS,       /* and to name what they lose; everything else goes well without it */
};

/* A privilege that the agent's account needs. */
struct sql_privilege {
    const char *names[2]; /* in SHOW GRANTS, of whatever version; names[0] NULL: the table's end */
    const char *what_for;
    enum sql_privilege_for needed;
};

/* A privilege that a rebuild needs on its donor. */
struct sql_donor_privilege {
    const char *name; /* NULL: the table's end */
    const char *problem;
};

#define SQL_LOGGED_AGAIN " SET sql_log_bin = 1;"

/* Where the preflights of the kinds differ. */
struct sql_check {
    /* Not NULL: in place of the checks for a server with replicas. `is_source`: of a switchover. */
    enum error_code (*run)(struct adapter *adapter, struct session *session,
                           const struct check_request *request, bool *is_source, struct findings *out,
                           struct error *err);
    const struct sql_wanted *wanted;
    const char *net_timeout; /* the variable with the seconds after which a replica misses its source */
    const char *net_timeout_remedy;
    const char *log_expiry_remedy, *log_size_remedy;
    uint32_t (*own_number)(uint32_t server_id); /* what members compare; NULL: the server_id as it is */
    /* What a table cannot tell about one variable. */
    void (*variable)(const char *name, const char *value, struct findings *out);
    /* What a start of the server brings. */
    enum error_code (*start)(struct session *session, bool booted_writable, struct findings *out,
                             struct error *err);
    /* What only the option files tell; `printed`: the server's --print-defaults. NULL: nothing. */
    enum error_code (*options)(struct session *session, const char *printed, struct findings *out,
                               struct error *err);
    const char *other_engines; /* what happens to rows that are not InnoDB's */
    bool only_innodb_replicates;
    /* What a rebuild of this node, or from it, needs on its host. NULL: nothing. */
    enum error_code (*copies)(struct session *session, struct findings *out, struct error *err);
    /* Before a statement about accounts, as none is for the log; SQL_LOGGED_AGAIN comes after it. */
    const char *for_accounts;
    const char *unblock_hosts; /* a host that failed to connect too often is let in again */
    const char *offer_tls;     /* what a server that offers none needs */
    const struct sql_privilege *rights;
    /* What a replica's account needs; and what the standby account needs besides, as a rebuild logs in to its
     * donor with it. */
    const char *replica_privilege;
    const struct sql_donor_privilege *donor_privileges;
    const char *replica_grants; /* all of them, for a GRANT */
    const char *replica_remedy;
    /* By each of these an account can write though the server is closed; NULL at their end. */
    const char *writers_privileges[4];
    const char *writers_revoked, *writers_problem;
    /* What holds a switchover up at its source, beside long transactions. NULL: nothing. */
    enum error_code (*source)(struct adapter *adapter, struct session *session, struct findings *out,
                              struct error *err);
};

/* Names of the status variables. */
struct sql_status_names {
    const char *source_on, *replica_on, *waiting, *clients;
    const char *acknowledged;
    const char *sent, *unacked_commits; /* may be NULL */
    const char *guard_unacked_commits;  /* MariaDB: replaces that count where the guard is loaded */
    const char *redo_log;               /* MySQL; NULL: it cannot be switched off */
    const char *resets;                 /* NULL: it takes a statement of its own */
    const char *rows;                   /* how the counters of changed rows begin; NULL: likewise */
};

struct sql_kind {
    const struct sql_status_names *status;
    const struct sql_words *words;
    const struct sql_check *check;
    /* The server's executed position: the end of its own log, and what it applied. */
    enum error_code (*executed)(struct session *session, struct position *out, struct error *err);
    /* The GTID of the transaction that this session has just committed: canonical text. */
    enum error_code (*written)(struct session *session, char *out, size_t size, struct error *err);
    /* The GTID of the last transaction in the server's log: canonical text. */
    enum error_code (*log_end)(struct session *session, char *out, size_t size, struct error *err);
    /* The commit rule in force when it returns. Nothing is touched if it is so already. */
    enum error_code (*rule)(struct session *session, unsigned acks, struct error *err);
    /* On a closed server: what it commits from now on waits for nobody. NULL: rule(0) does that as quickly.
     */
    enum error_code (*suspend_rule)(struct session *session, struct error *err);
    /* Read-only, confirmed; no waiting commit is released. ERR_TIMEOUT: given up at `deadline_us`, the
     * statement too. */
    enum error_code (*read_only)(struct adapter *adapter, struct session *session, uint64_t deadline_us,
                                 struct error *err);
    /* For a promotion: ends both threads of a replica that has applied all that it received, whatever part of
     * a transaction came after that, and lets clients in. NULL: STATEMENT_REPLICA_STOP is all. */
    enum error_code (*end_replica)(struct session *session, struct error *err);
    /* NULL: not needed. Its replication is over, all that it received is applied, nothing is written yet. */
    enum error_code (*leave_replication)(struct session *session, struct error *err);
    /* NULL: not needed. Without replication: its next GTIDs lie beyond all that it has applied. */
    enum error_code (*number_on)(struct session *session, struct error *err);
    /* Writable for clients, confirmed. */
    enum error_code (*writable)(struct session *session, struct error *err);
    /* NULL: not needed. What this session writes is not logged, or is again. */
    enum error_code (*unlogged)(struct session *session, bool unlogged, struct error *err);
    /* A backup's lock that is held, found by trying what it would block: its name as a statement, NULL: none.
     * `closed`: read-only is on already. The session is as before. */
    enum error_code (*try_locks)(struct session *session, bool closed, const char **lock, struct error *err);
    /* NULL: not needed. Before and after the agent writes something itself on a server that may be closed. */
    enum error_code (*admit)(struct adapter *adapter, struct session *session, bool admitted,
                             struct error *err);
    /* NULL: none. The clients that are not to be ended now, as ",7,12,". */
    enum error_code (*spared)(struct session *session, char *ids, size_t size, struct error *err);
    /* A receiver that is cut off while it logs in gives up, so the nodes' replication accounts are no clients. */
    bool spares_replicas;
};

#define DIAGNOSE_FOLDERS 2

/* See mysqld_heartbeat_write.c. */
struct mysqld_heartbeat_writes {
    struct position committed; /* as it was last seen to move */
    uint64_t since_us;         /* when */
    uint64_t heartbeat_written_us;
};

/* See mariadb_own.c. */
#define MARIADB_UNCHANGED_MAX 32

/* The transactions of this server in a domain after `kept` up to `last` changed no data. With `last` 0, the log
 * lacks `kept` of `server`, which the data has. */
struct mariadb_unchanged_row {
    uint32_t domain, server;
    uint64_t last, kept;
};
struct mariadb_unchanged {
    unsigned count;
    struct mariadb_unchanged_row rows[MARIADB_UNCHANGED_MAX];
};
struct mariadb_log_place {
    char file[512]; /* "": not known */
    uint64_t position;
};
struct mariadb_own {
    /* The probe's thread changes these two under the lock of the list of sessions; others read them so. */
    bool asked;
    struct mariadb_unchanged unchanged;
    uint64_t compared_us, differs_since_us; /* its table with `unchanged`; 0: it does not differ */
    struct mariadb_log_place place;         /* before the last probe of a closed server, which has ... */
    struct position seen;                   /* ... shown this */
    struct position passed;                 /* for probe_result.own_passed */
};

/* How a MariaDB was started. */
struct mariadb_start {
    unsigned long asked_by; /* the connection; 0: not yet */
    bool to_follow;
};

/* What our own tables held when a probe could last read them, on the probe's present connection. */
struct sql_tables {
    bool epoch_known, notes_known;
    uint64_t written_epoch, numbers_since_us, noted_logged;
    bool older_data;
    char record_author[DB_AUTHOR_BYTES];
};

/* adapter_kind.disown_records. Clearing read_only clears MySQL's super_read_only too. */
#define SQL_DISOWN_RECORDS "SET GLOBAL read_only = 0; DROP DATABASE mha4rdb;"

/* The members of adapter_kind that are the same for both servers. */
#define SQL_ADAPTER_MEMBERS                                                                             \
    .open_library = session_open_library, .interrupt = sql_interrupt, .refuse = sql_refuse,             \
    .note_gtid_reset = sql_note_gtid_reset, .log_file = sql_log_file, .login = sql_login,               \
    .login_as_replica = sql_login_as_replica, .visit = sql_visit, .renew = sql_renew,                   \
    .write_logged = sql_write_logged, .make_account = sql_make_account, .write_notes = sql_write_notes, \
    .restore_record = sql_restore_record, .resume_events = sql_resume_events,                           \
    .disown_records = SQL_DISOWN_RECORDS, .forget_node = sql_drop_account, .check = sql_check

struct adapter {
    const struct sql_kind *sql;
    const struct db_settings *settings;
    struct sessions list;
    struct session sessions[CONN_COUNT];
    struct sql_brake brake;
    struct sql_engines engines;
    /* The tables that are not InnoDB, as last scanned; the check's thread. */
    struct other_tables {
        const struct sql_check *kind;
        unsigned long count;
        char names[128], remedy[REMEDY_BYTES];
        bool outdated; /* a later scan has timed out */
        uint64_t again_us;
    } other_tables;
    struct position fetched_again_at; /* see sql_damage_is_new; the ops thread's */
    struct round probe;               /* the probe connection's */
    char log_end[512];                /* the log connection's last result */
    unsigned log_end_missing;  /* so many answers in a row named a place that the log's file does not have */
    const void *swept_session; /* the ops connection's session that has seen the foreign sessions gone; only
                                  compared */
    char folders[DIAGNOSE_FOLDERS][DB_PATH_BYTES]; /* where the server writes; the diagnosis connection's */
    dev_t disks[DB_DISKS_MAX];                     /* the same; all 0: one is not known */
    atomic_bool was_full;                          /* MySQL: one of them, since its log was written on last */
    atomic_bool log_is_gone;                       /* the file in use, by the last housekeeping */
    bool probe_writing;                            /* MySQL: CONN_PROBE_WRITE has a write under way */
    char probe_waits[128];              /* MySQL: its state, when it was last seen to wait for a lock */
    uint64_t probe_locked_us;           /* since when its table is locked; 0: it is not */
    uint64_t accounts_locked_us;        /* likewise, for the table of accounts */
    struct sql_tables tables;           /* the probe's thread */
    struct sql_open_rows open_rows;     /* the probe's thread */
    atomic_uint_fast64_t probe_rows_us; /* when the probe's table was last seen with rows */
    bool probe_reloads;                 /* the probe's thread: see sql_probe_may_be_written */
    struct mysqld_heartbeat_writes heartbeat_writes; /* the probe's thread */
    struct mariadb_own own;                          /* the probe's thread */
    struct mariadb_start start;                      /* the probe's thread */
    atomic_uint admissions;                          /* changes of `admit`: odd while the agent may write */
    atomic_uint_fast64_t numbers_since_us, noted_logged; /* see note_gtid_reset */
    atomic_uint_fast64_t log_file;  /* the number of its current file, as the log connection last saw it */
    atomic_bool gtid_reset_unnoted; /* and the table does not have it yet */
    /* Galera, with several_writers: when this node was given the writer's role; 0: it does not hold it. */
    atomic_uint_fast64_t writer_since_us;
    atomic_uint_fast64_t
        disk_write_us; /* Galera: when the disk connection's write began; 0: none is under way */
};

/* Commits waiting under a rule wait this long: 31.7 years. The servers take up to 2^64-1, and MariaDB 10.11
 * really waits with that too; this value stays below every overflow of a conversion to nanoseconds (2^63 ns
 * = 9.2e12 ms), in the server, its C library and the kernel. */
#define RULE_TIMEOUT_MS "1000000000000"
#define RULE_TIMEOUT_MS_MIN 4000000000ULL

struct replica_status {
    bool configured;
    bool receiver_runs; /* in any state: connected, connecting */
    bool receiving;
    bool applying;
    bool has_lag;
    uint64_t lag_s;
    unsigned port;
    unsigned receiver_errno, applier_errno;
    char host[DB_TEXT_BYTES];
    char user[DB_TEXT_BYTES];
    struct receiver_tls tls;
    bool by_gtid;                            /* MySQL: SOURCE_AUTO_POSITION; MariaDB: Using_Gtid */
    char received[2 * PROBE_POSITION_BYTES]; /* Gtid_IO_Pos, Retrieved_Gtid_Set; a longer one has too many
                                                items */
    char relay_log[128];                     /* where the applier reads */
    uint64_t relay_log_position;             /* ... goes on after what it has applied */
    uint64_t relay_log_bytes;                /* of all its files */
    char log_file[512];                      /* in the source's log, up to where the receiver has read */
    uint64_t log_position;
    char applied_log_file[512]; /* MySQL: the same, up to where all is applied */
    uint64_t applied_log_position;
    char applier_file[512]; /* on either server, the source's file that the applier has got to */
    uint64_t applied_log;   /* on either server, as sql_received_log; for estimates only */
    char receiver_state[64], applier_state[64]; /* what they are at, as the process list has it */
    char receiver_error[256];
    char applier_error[512]; /* its number and place, and its private text */
    uint64_t delay_s;        /* the applier stays behind on purpose */
    bool skips;              /* the applier is to skip the next transactions */
    char filter[128]; /* a filter by which it drops what it acknowledges, as "Replicate_Ignore_DB: shop" */
    char other[128];  /* another connection than the agent's, by its name; one that receives, if any does */
    bool other_runs;  /* its receiver, that is */
};

#define SQL_LOCK_TIMEOUT_S "10" /* as STATEMENT_SESSION_SETUP says */

/* sql.c */

struct adapter *sql_create(const struct sql_kind *kind, const struct db_settings *settings);
void sql_interrupt(struct adapter *adapter, enum adapter_connection conn);
void sql_refuse(struct adapter *adapter, enum adapter_connection conn, bool refused);
void sql_renew(struct adapter *adapter);
/* A pause in a loop that asks the server again; the server offers nothing to wait on. */
void sql_pause_us(uint64_t us);
/* Pauses, and doubles the next pause, up to 16 ms. */
void sql_pause_longer(uint64_t *us);
/* ERR_BUSY with its reason when the call is to end early. */
enum error_code sql_stopped(struct adapter_call *call, struct error *err);
/* "1" or "ON" */
bool sql_truth(const char *text);
/* One of the accounts by which replicas connect. */
bool sql_is_replication_user(const struct db_settings *settings, const char *user);
/* A KILL failed since the session has gone by itself. */
bool sql_no_such_session(const struct session *session);
/* The last statement failed because what it names does not exist. */
bool sql_table_missing(const struct session *session);
/* The ops connection, open, for what is done between two operations: nobody needs to be ended before. */
enum error_code sql_ops_unswept(struct adapter *adapter, struct session **out, struct error *err);
/* Until it is called with `brief` false, the session waits for a lock for a second at most. One that cannot
 * be set back is closed. */
enum error_code sql_wait_briefly(struct session *session, bool brief, struct error *err);
/* A row of its own, logged, and so the same on all servers. */
enum error_code sql_write_logged(struct adapter *adapter, struct error *err);
/* Around something that the agent writes itself: both are always called, whether or not the first one or what
 * is in between failed. */
enum error_code sql_begin_own_write(struct adapter *adapter, struct session *session, struct error *err);
enum error_code sql_end_own_write(struct adapter *adapter, struct session *session, struct error *err);

/* sql_gtid_reset.c */

/* What its table has recorded about its own GTIDs, and how many RESETs have begun. Call it after reading the
 * position: a RESET that changed that is counted by then. */
enum error_code sql_probe_gtid_reset(struct adapter *adapter, struct session *session,
                                     struct probe_result *probed, struct error *err);
/* false: the probe's table has just lost its rows, as it does while a dump is loaded, whose INSERT would fail
 * over a row of ours: on the primary the load would end, on a replica the applier. */
bool sql_probe_may_be_written(struct adapter *adapter, struct session *session);
/* Visits each row of STATEMENT_LOG_STATUS; the context is the adapter. */
void sql_read_log_file(void *context, MYSQL_ROW row);
uint64_t sql_log_file(struct adapter *adapter);
void sql_note_gtid_reset(struct adapter *adapter, uint64_t since_us, bool unnoted, uint64_t logged);
/* On the ops connection: writes that down where the probe writes nothing, for the server is closed. */
void sql_write_gtid_reset(struct adapter *adapter, struct session *session);
/* Writes the pending notes between two operations. */
enum error_code sql_write_notes(struct adapter *adapter, struct error *err);
enum error_code sql_number_on(struct adapter *adapter, struct error *err); /* needs sql_kind.number_on */

/* sql_probe.c */

/* Semi-synchronous replication as it is, rather than as it is set; and what else that query returns. */
struct semi_sync_status {
    bool source_on, replica_on;
    bool guarded;             /* MariaDB has loaded mha4rdb_guard */
    unsigned waiting;         /* sessions that wait for an acknowledgement */
    unsigned clients;         /* replicas that may acknowledge */
    uint64_t sent;            /* acknowledgements, since the receiver has connected last; 0 if not reported */
    uint64_t unacked_commits; /* commits that were not acknowledged; 0 if not reported */
    uint64_t acknowledged;    /* those that were */
    uint64_t resets;          /* RESET statements; 0 if not reported */
    uint64_t rows_changed;    /* 0 if not reported */
    /* unacked_commits as of the last commit, so without a killed one that the guard still holds */
    uint64_t guard_unacked_commits;
    bool redo_off; /* InnoDB's redo log: after a crash the server never starts again (tried on 9.7) */
};
enum error_code sql_semi_sync_status(const struct sql_status_names *names, struct session *session,
                                     struct semi_sync_status *out, struct error *err);
/* For a probe of a server that has no GTID: whether it has no schema of its owner's either. */
enum error_code sql_probe_for_schemas(struct session *session, struct probe_result *probed,
                                      struct error *err);
/* Connects the probe connection, and the reserve beside it. */
enum error_code sql_connect_probe(struct adapter *adapter, struct error *err);
/* session_ask_rows, for a query that does not wait for a lock on our tables. ERR_TIMEOUT: one is held. MySQL
 * says the same when it was only slow, so it is asked again; more often where there is no `known` answer. */
enum error_code sql_ask_table(struct session *session, enum statement statement, bool known,
                              session_visit visit, void *context, struct error *err);
/* A probe has found one of our tables locked (`err`), and has never seen it otherwise: ERR_BUSY. */
enum error_code sql_table_unseen(const char *table, struct probe_result *probed, struct error *err);
/* The newest epoch record, and whether there is one; the previous result while the table is locked.
 */
enum error_code sql_probe_epoch(struct adapter *adapter, struct session *session, struct probe_result *probed,
                                struct error *err);
/* Writes the probe's row. ERR_TIMEOUT: a lock is held. */
enum error_code sql_send_probe(struct adapter *adapter, struct session *session, struct error *err);
enum error_code sql_finish_probe(struct adapter *adapter, struct session *session,
                                 struct probe_result *probed, struct error *err);
/* Records that in the probe result, with the server's `words`. `server_wide`: the lock is not just on the
 * probe's table. */
void sql_judge_held_write(struct adapter *adapter, bool server_wide, const char *words,
                          struct probe_result *probed);

/* sql_space.c */

/* The diagnosis connection, which learns where the server writes when it connects: in trouble no variable can
 * be had. */
enum error_code sql_diagnose_connect(struct adapter *adapter, struct session *session, struct error *err);
/* One of those folders that has no room left; NULL: none is known to have none. `has_room`: all of them have
 * some. */
const char *sql_full_folder(const struct adapter *adapter, bool *has_room);
/* The last statement failed since a file of the server's was removed from the disk. */
bool sql_file_is_gone(MYSQL *mysql);
/* Where the file that the log is written to was removed from the disk: the server begins the next one, as it
 * does when one is full. ERR_BUSY: the disk is full, and one server would end itself then, the other go on
 * without a log. */
enum error_code sql_begin_log_file(struct session *session, struct error *err);
/* log_bytes and disks. */
void sql_diagnose_disks(const struct adapter *adapter, struct diagnosis *out);

/* sql_sessions.c */

/* The ops connection, open, with no foreign session left. */
enum error_code sql_ops(struct adapter *adapter, struct session **out, struct error *err);
enum sql_victims {
    VICTIMS_BUSY_FOREIGN,    /* sessions of our own account on no connection that do more than commit */
    VICTIMS_FOREIGN,         /* and those that only do that */
    VICTIMS_RECORD,          /* and our record and commits connections, which no other kind includes */
    VICTIMS_CLIENTS,         /* the foreign sessions, and sessions of all other accounts */
    VICTIMS_CLIENTS_AND_OPS, /* and our own ops connection: a fence */
};
/* Ends them and sees them gone; those that come later are not waited for. While one of our connections logs
 * in, every unfinished login counts as a later one, since it may be ours. ERR_TIMEOUT: some are left;
 * `all_dying` (may be NULL) says whether each of them is at least killed already: such a one rolls back, and
 * writes no more. A large transaction takes minutes for that, so clients are not waited for then. */
enum error_code sql_end_sessions(struct adapter *adapter, struct session *session, enum sql_victims victims,
                                 uint64_t deadline_us, bool *all_dying, struct error *err);
/* Kills the sessions whose ids the statement lists, and does not wait for them. `hangs`: they are dump
 * threads, and each kill is logged with what hangs on them; NULL: nothing is logged. */
enum error_code sql_kill_listed(struct session *session, enum statement statement,
                                const char *const *arguments, const char *hangs, struct error *err);
/* Kills those that serve the accounts by which replicas connect. Other readers of the log stay. */
enum error_code sql_end_dump_threads(const struct adapter *adapter, struct session *session,
                                     struct error *err);
/* On a server that has just become read-only: the sessions of the record and commits connections, which write
 * to the log, are ended and seen gone. One that connects later finds the server closed, and writes
 * nothing. */
enum error_code sql_end_record_conn(struct adapter *adapter, struct session *session, uint64_t deadline_us,
                                    struct error *err);
/* What to do about the session `id`, which is in the way: end it, or wait for `what`. Only the latter if a fence would
 * spare it too. `id` NULL: it is not known which one that is. */
void sql_advise_on_session(struct adapter *adapter, struct session *session, const char *id, const char *what,
                           char remedy[REMEDY_BYTES]);
enum error_code sql_is_read_only(struct session *session, bool *out, struct error *err);
enum error_code sql_prepare_fence(struct adapter *adapter, struct error *err);

/* sql_replica.c */

enum error_code sql_replica_status(struct session *session, struct replica_status *out, struct error *err);
/* Visits each connection that has a source, whoever has set it up. `name` is "" for the default one. */
typedef void sql_source_visit(void *context, const char *name, const char *address, bool runs);
enum error_code sql_list_sources(struct session *session, sql_source_visit *visit, void *context,
                                 struct error *err);
/* log_file and log_position as one number that grows; 0: it has read nothing. */
uint64_t sql_received_log(const struct replica_status *replica);
/* How a kind of server says it, for statements to paste: before and behind the other connection's name. */
struct sql_words {
    const char *start_applier, *stop_other, *reset_other[2]; /* around the connection's name */
    const char *end_delay;                                   /* of the applier */
};
extern const struct sql_words mariadb_words, mysqld_words;
/* What is wrong with a replica, into the view. */
void sql_judge_replica(const struct replica_status *replica, const struct sql_words *words,
                       struct probe_result *probed);
/* ERR_REFUSED, and how the other connection is ended. */
enum error_code sql_refuse_other(const struct replica_status *replica, const struct sql_words *words,
                                 struct error *err);
/* The applier has stopped at an event in the relay log that is damaged, or not whole yet. */
bool sql_relay_log_unreadable(const struct replica_status *replica);
/* That, and fetching the relay log again may help; the caller is taken to do that now. While it receives as
 * it is to, that is tried once for each transaction: an event may be unreadable at its source, or too large. */
enum error_code sql_damage_is_new(struct adapter *adapter, struct session *session,
                                  const struct replica_status *replica, bool receives_well, bool *out,
                                  struct error *err);
/* Received by this node's own account and acknowledged, or by the standby account, without: its receiver
 * `acknowledges`, or `gives_none` and will not. */
void sql_judge_account(const struct db_settings *settings, const struct replica_status *replica,
                       bool acknowledges, bool gives_none, struct probe_result *probed);

/* sql_relay_log.c */

/* With the receiver stopped: what was received is applied from where the applier is, or was stopped, without
 * any delay; nothing of it is lost. ERR_REFUSED: that place cannot be determined. */
enum error_code sql_apply_relay_log(struct adapter *adapter, struct session *session, struct error *err);

/* sql_drain.c */

/* All that it received is applied, judging by positions in the source's log: a MySQL server whose GTIDs were
 * reset by hand does not know any more which ones it has applied. */
bool sql_applied_to_the_end(struct adapter *adapter, const struct replica_status *status);
/* All that it received is applied. */
enum error_code sql_is_drained(struct adapter *adapter, struct session *session,
                               const struct replica_status *status, bool *out, struct error *err);
enum error_code sql_drain_until(struct adapter *adapter, struct session *session, struct adapter_call *call,
                                uint64_t deadline_us, struct error *err);
/* Ends a delayed replica's delay, if something is left to apply. Only with the receiver stopped. */
enum error_code sql_end_delay(struct adapter *adapter, struct session *session, struct error *err);
adapter_operation sql_drain;

/* sql_accounts.c */

/* Puts the replicas that may acknowledge here into the probe result. */
enum error_code sql_acknowledgers(struct adapter *adapter, struct session *session,
                                  struct probe_result *probed, struct error *err);
adapter_operation sql_set_acknowledging;
enum error_code sql_drop_account(struct adapter *adapter, const char *node, struct error *err);
enum error_code sql_make_account(struct adapter *adapter, const char *node, struct error *err);

/* sql_primary.c */

adapter_operation sql_close;
adapter_operation sql_promote;
adapter_operation sql_open;
adapter_operation sql_set_commit_rule;
enum error_code sql_restore_record(struct adapter *adapter, uint64_t epoch, const char *node,
                                   struct error *err);

/* sql_locks.c */

/* FLUSH TABLES WITH READ LOCK, BACKUP STAGE, LOCK INSTANCE FOR BACKUP: the holders of such a lock, as fatal
 * findings. `closed`: read-only is on already. */
enum error_code sql_find_backups(struct adapter *adapter, struct session *session, bool closed,
                                 struct findings *out, struct error *err);

/* sql_check.c */

/* Passes `code` on, unless the session lacked a privilege: that becomes a finding. */
enum error_code sql_if_allowed(struct adapter *adapter, struct session *session, enum error_code code,
                               struct findings *out);
/* One variable against the kind's table, and the expiry of its logs. */
void sql_check_wanted(const struct sql_check *kind, const char *name, const char *value,
                      struct findings *out);
/* What a switchover from this server would end, or wait for. */
enum error_code sql_check_source(struct adapter *adapter, struct session *session, struct findings *out,
                                 struct error *err);
enum error_code sql_check(struct adapter *adapter, struct adapter_call *call,
                          const struct check_request *request, struct findings *out, struct error *err);

/* sql_login.c */

/* Connects `session` afresh with `password`; not connected after ERR_OK: it was refused, and `out` says
 * so. */
enum error_code sql_fresh_login(struct adapter *adapter, struct session *session, const char *password,
                                struct findings *out, struct error *err);
enum error_code sql_login(struct adapter *adapter, const char *password, struct error *err);
enum error_code sql_login_as_replica(struct adapter *adapter, const char *host, unsigned port,
                                     bool standing_by, struct error *err);

/* sql_visit.c: adapter_kind's */
enum error_code sql_visit(struct adapter *adapter, const char *host, unsigned port, char *identity,
                          size_t size, struct error *err);
enum error_code sql_find_room(struct adapter *adapter, struct error *err);

/* sql_check_tables.c */

/* Tables whose rows a crash can take; and, on an open server, those that slow down a replica's applier.
 * `regular`: only the former, and by the last scan unless another is due. */
enum error_code sql_check_tables(struct adapter *adapter, struct session *session, bool regular,
                                 struct findings *out, struct error *err);

/* sql_check_accounts.c */

/* The server has just refused the agent's own account on that session. */
void sql_check_refused(struct adapter *adapter, const struct session *session, struct findings *out);
/* Whether the agent's own account has its privileges; `all`: those for a rebuild, too. */
enum error_code sql_check_grants(struct adapter *adapter, struct session *session, bool all,
                                 struct findings *out, struct error *err);
/* Passwords of the cluster's accounts that will expire. */
enum error_code sql_check_expiry(struct adapter *adapter, struct session *session, struct findings *out,
                                 struct error *err);
/* Accounts that can write on a closed server. */
enum error_code sql_check_writers(struct adapter *adapter, struct session *session, struct findings *out,
                                  struct error *err);
/* The accounts by which this node replicates; `all`: what a rebuild from here needs of them, and those that
 * can write on a closed server, too. */
enum error_code sql_check_accounts(struct adapter *adapter, struct session *session, bool all,
                                   struct findings *out, struct error *err);
/* Logs in as a replica would, over TCP: to the address that the other nodes are given, and to the requested
 * source, by this node's own account and by the standby account. One that is locked is no finding. */
void sql_check_replication_login(struct adapter *adapter, const struct check_request *request,
                                 struct findings *out);

#endif
