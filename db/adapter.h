/* adapter.h - what the worker asks of a database, whichever it is. One table of functions per kind; mariadb.c
 * is the first, and db/postgres/postgres.h says where PostgreSQL's differs from what follows.
 *
 * All of it blocks, and each call names its connection, which belongs to one thread of the worker:
 *
 *   probe            observes the server
 *   ops              does what the agent asks
 *   fence            is kept open, so that a fence depends neither on a free slot nor on the others
 *   sweep            a second one of the fence's thread, which ends sessions while the first one waits
 *   log              runs a query that waits for the server's log writer, as every commit does
 *   diagnosis        finds out why another query hangs
 *   check            runs the checks, in parallel with all operations
 *   login            logs in again and again
 *   disk             writes on closed servers
 *   probe write      the probe's, for a statement that it does not wait for
 *   heartbeat write  the same, for writes that take waiting commits along
 *   housekeeping     is opened now and then, for slow work
 *   brake            is open while commits are delayed
 *   visit            is opened to see whether a client would be let in
 *
 * No late statements (design, section 5): a statement that its caller has given up may still run in the
 * server. So before the first statement of the ops connection, before every opening, and in every fence, all
 * sessions of the agent's own account that are not on a connection's list are killed and seen gone. A fence
 * ends the ops connection's session in the same way.
 *
 * Errors are in English with the remedy, fit for the operator. */
#ifndef MHA_DB_ADAPTER_H
#define MHA_DB_ADAPTER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/error.h"
#include "common/base/text.h"
#include "common/status/finding.h"
#include "db/catalogue.h"
#include "db/order.h"
#include "db/settings.h"
#include "dbworker.pb-c.h"

#define DB_DISKS_MAX 3 /* devices that a server writes to */

#define PROBE_POSITION_BYTES 16384
#define PROBE_LOG_FILE_SHIFT 40 /* a place in a log is the file's number, shifted by this, plus the offset */
#define PROBE_LARGE_ROWS 50000  /* about a second of applying */
#define PROBE_TEXT_BYTES 512
#define ACKNOWLEDGERS_MAX 16
#define VISIT_TIMEOUT_S 3u /* of each step of adapter_kind.visit */

enum adapter_connection {
    CONN_PROBE,
    CONN_OPS,
    CONN_CHECK,
    CONN_LOGIN,
    CONN_DISK,
    CONN_COMMITS,
    CONN_FENCE,
    CONN_SWEEP,
    CONN_LOG,
    CONN_DIAGNOSE,
    CONN_PROBE_WRITE,
    CONN_HEARTBEAT_WRITE,
    CONN_HEARTBEAT_WRITE_LAST = CONN_HEARTBEAT_WRITE + 2,
    CONN_HOUSEKEEPING,
    CONN_BRAKE,
    CONN_VISIT,
    CONN_RECORD,  /* connected while the epoch record is restored, or events are resumed */
    CONN_RESERVE, /* by which the others get a connection on a full server; of whichever thread needs one */
    CONN_COUNT
};

struct adapter; /* one database, with one session per connection */

/* Why a server does not respond. */
struct diagnosis {
    Mha__DbTrouble kind;       /* DB_TROUBLE_NONE: cause unknown */
    bool has_room;             /* of DISK_FULL: no longer, but the server has not noticed yet */
    uint64_t log_bytes;        /* grows with what is written where the log lies, by whomever; 0: not known */
    dev_t disks[DB_DISKS_MAX]; /* the devices that it writes to; 0: not known */
    char text[PROBE_TEXT_BYTES]; /* for a person; "": nothing seen */
};

#define GALERA_MEMBERS_MAX 16
#define GALERA_THREADS_MAX 128

/* See GaleraView. */
struct galera_view {
    char uuid[GALERA_UUID_BYTES]; /* "": there is none */
    uint64_t conf_id, seqno;
    unsigned member_count;
    struct galera_member {
        char id[GALERA_UUID_BYTES];
        char name[DB_NODE_BYTES];
        bool garbd;
    } members[GALERA_MEMBERS_MAX];
};

/* What a Galera server says of itself; see GaleraState. worker_galera.c adds the rest. */
struct galera_probe {
    char uuid[GALERA_UUID_BYTES];
    uint64_t seqno;
    struct galera_view view; /* the Primary view that it is in now, if this probe could read it */
    char id[GALERA_UUID_BYTES];
    char name[DB_NODE_BYTES];
    bool primary, ready, lazy_commits, inconsistent;
    unsigned local_state, cluster_size;
    uint64_t receive_queue, cached_from;
    uint64_t replicated; /* how many of its own write sets Galera has ordered */
    bool holds_up;       /* it has asked the other nodes to pause: flow control */
    bool can_evict, copy_blocks;
    /* The threads that work on writes. Only of a server that is open, or holds the others up. */
    unsigned thread_count;
    struct galera_thread {
        pid_t id;
        bool may_wait; /* a client's, which does not wait for another client or by its own wish */
    } threads[GALERA_THREADS_MAX];
};

/* What one probe of the database shows. Everything is measured. */
struct probe_result {
    char version[64];
    bool read_only;
    bool half_closed; /* not read_only in this sense, but ordinary accounts cannot write */
    bool empty;
    bool started_to_follow;
    uint64_t written_epoch;
    unsigned acks;
    bool acks_enforced;
    /* Nodes whose own replication account may log in here; false: this server's accounts are not one per
     * node. */
    bool acknowledgers_known;
    unsigned acknowledger_count;
    char acknowledgers[ACKNOWLEDGERS_MAX][DB_NODE_BYTES];
    unsigned account_count; /* nodes that have such an account here, locked or not; known with the former */
    char accounts[ACKNOWLEDGERS_MAX][DB_NODE_BYTES];
    unsigned acknowledging_clients;
    bool not_ready; /* it listens, but starts or shuts down; nothing else is filled in */
    unsigned waiting_commits;
    bool replicas_locked_out; /* no replica can connect until the commit rule is set again */
    bool has_source;
    char source[DB_TEXT_BYTES + 8];
    bool receiving;
    bool receiver_stopped; /* seen stopped, of each connection; true without replication */
    bool applying;
    bool applier_failed;                      /* it has stopped with an error */
    uint64_t receiver_thread, applier_thread; /* their thread ids; 0: not running, or not reported */
    bool drained;
    uint64_t lag_ms;
    uint64_t applier_delay_s; /* it stays so far behind on purpose */
    bool standby_account;
    bool withdrawn;        /* the receiver found its account locked, as when the node leaves the sync set */
    uint64_t received_log; /* where the receiver is in its source's log; 0: not known */
    uint64_t applied_log;  /* likewise the applier */
    uint64_t relay_log_bytes;   /* what it keeps of all that it has received; 0: it has no such log */
    uint64_t relay_log_applied; /* the applier's offset in its current relay log */
    uint64_t rows_changed; /* a counter; 0: not told, or too little waits to be applied for it to matter */
    uint64_t open_rows;    /* of a primary's largest open transaction; 0: none is large, or not told */
    char open_rows_trouble[ERROR_TEXT_BYTES]; /* why they could not be counted; "": nothing */
    bool counts_rows;                         /* this kind of server has the three above */
    bool log_is_compressed;                   /* its own, and so presumably its source's */
    bool acknowledging;
    /* What shows that the receiver has reconnected between two probes (MariaDB, tried on 10.11): its
     * acknowledgements are counted from 0 again, and it begins another relay log; the name of that is known
     * once the applier has reached it. */
    uint64_t acknowledgements_sent;
    char relay_log[128];
    uint64_t acknowledged;    /* commits so far that one has */
    uint64_t unacked_commits; /* commits so far that no replica acknowledged; 0 where not reported */
    bool unacked_by_reset;    /* if that count has grown, MariaDB's RESET MASTER explains it */
    bool standing_by;
    bool applier_may_go_on; /* it stopped over what may be over by now (sql_replica.c) */
    bool offline;           /* it refuses ordinary clients */
    bool filtered;          /* it drops a part of what it receives, and acknowledges it anyway */
    char doubt[192];        /* see DbObservation */
    bool received_is_durable;
    bool foreign; /* no epoch record; or, by worker_records.c, only another cluster's */
    char record_author[DB_AUTHOR_BYTES]; /* of the newest record (db_record_author); "": not known */
    bool older_data;
    /* Grows with each transaction that this server originates in its log, not with what it applies as a
     * replica; 0: not reported. Growth while it is read-only means that a session bypasses that. */
    uint64_t own_writes;
    char own_last[96];        /* the GTID of the last of them; "": not reported */
    bool own_writes_received; /* all of them may have come by replication, after a crash that had cut them off
                               */
    char own_passed[PROBE_POSITION_BYTES]; /* see DbObservation */
    char unlogged[PROBE_POSITION_BYTES];   /* likewise */
    Mha__DbTrouble trouble_kind;
    /* For detecting a reset (worker_gtid_reset.c): its log's position, as one number that grows until a
     * reset; how many RESETs of any kind began since the server's start; and what its probe table has
     * recorded. */
    uint64_t logged, resets;
    uint64_t numbers_since_us, noted_logged;
    bool log_is_on;
    bool write_refused; /* the requested write, by the server's files rather than by a lock or privilege */
    char executed[PROBE_POSITION_BYTES]; /* canonical, db/position/position.h */
    char received[PROBE_POSITION_BYTES];
    char trouble[PROBE_TEXT_BYTES]; /* "" = nothing */
    struct galera_probe galera;
};

enum log_answer {
    LOG_HOLDS_ALL,
    LOG_REFUSES, /* its file does not grow: commits are refused */
    LOG_IS_OFF,  /* until the server is restarted: commits are in no log, and wait for no acknowledgement */
};

/* Why a call should end early; set by the main thread at any time. */
enum adapter_stop { STOP_NONE, STOP_NEWER, STOP_DEADLINE, STOP_FENCE };

/* Shared by the main thread and the call's thread. */
struct adapter_call {
    atomic_int stop;                        /* enum adapter_stop */
    atomic_uint_fast64_t writable_until_us; /* the lease that an opening may rely on; 0: none */
    uint64_t deadline_us;
    bool leased;          /* the lease of the order's epoch lived when the call began */
    bool foreign_records; /* promote: the table of epochs is another cluster's, and is to be replaced */
    const struct db_order *order;        /* NULL: a check */
    char position[PROBE_POSITION_BYTES]; /* promote: the epoch record's own, or if it was there before, the
                                          * end of the log */
    bool needs_fence;                    /* a close that has failed has begun to shut the server down */
    atomic_bool preparing;               /* a close waits for others, and has not touched the server yet */
    int shutdown_fd; /* an eventfd, written when a switchover has shut new clients out for good */
    pid_t ending; /* the operation has stopped this server, whose processes may take long to end; 0: none */
    bool kill_ending; /* at once: if left, it would still write to its log */
};

/* Carries an order out. ERR_BUSY: stopped early, as asked. What is done by then, by enum db_op:
 *
 *   close              read-only with all clients gone by call->deadline_us, or writable as before (unless
 *                      a fence or the lease's end forbids it)
 *   freeze             receiver stopped and seen stopped, applier running; at once without replication.
 *                      If `was_chosen`, replication whose relay log is gone is forgotten
 *   drain              all that was received is applied
 *   follow             read-only, replicating from host:port: by this node's own account and
 *                      acknowledging, or `standing_by`: by the account of those whose acknowledgements
 *                      never count, and giving none. Which of the two changes only while the receiver is
 *                      stopped. Nothing if it does so already. If `counted_on`, it drops nothing
 *                      that it has received: an error if it cannot be applied. With `fetch_again`, what a
 *                      standby has received from the same source may be dropped all the same
 *   promote            replication ended and forgotten, epoch record written, rule in force; still
 *                      read-only
 *   open               writable, if the newest epoch record is `epoch` and the lease is valid
 *   set_commit_rule    commits wait for `acks` acknowledgements, of `names` where the server knows names;
 *                      ERR_INVALID: this database cannot wait for that many
 *   set_acknowledging  whether acknowledgements of `node` count here: its account unlocked; or locked
 *                      without logging, its dump thread killed, and both seen done. ERR_INVALID: the
 *                      accounts are not one per node
 */
typedef enum error_code adapter_operation(struct adapter *adapter, struct adapter_call *call,
                                          struct error *err);

/* What the members compare: the fields of DbReply with these names. */
struct check_facts {
    uint64_t server_id;
    char limits[256];
    char settings[CATALOGUE_REPORT_BYTES];
    /* The files with which Galera encrypts; "": none. */
    char galera_certificate[DB_PATH_BYTES], galera_authorities[DB_PATH_BYTES];
    bool galera_shares_certificate; /* the server presents the same file to its clients */
    /* Where a joiner awaits an IST and an SST, at its database host; 0: it may be elsewhere. */
    unsigned transfer_ports[2];
};

/* What a preflight is to check. */
struct check_request {
    uint64_t
        lost_record; /* the epoch whose record a closed server had, and has lacked for a while; 0: none */
    pid_t server;    /* its process; 0: not known */
    bool booted_writable; /* how this start of the server was first seen */
    bool booted_foreign;  /* it had no epoch record then */
    bool commits_move;    /* some were acknowledged a moment ago: those that wait are not stuck */
    bool switchover; /* only what would stand in the way of a switchover now, as its source if the server is
                      * open, else as its target */
    const char *source_host; /* log in there as this node would to replicate: at its source, or, before a
                              * switchover from here, at its target; "": nowhere */
    unsigned source_port;
    bool copies; /* MariaDB: mariadb-donate and mariadb-receive are to find their programs */
    /* The agent's own, every few seconds: the same fatal findings, without the warnings that cost much. */
    bool regular;
    struct check_facts *facts; /* zeroed; gets those that this check learns */
    struct text *rules;        /* gets DbReply.access_rules; NULL: not wanted */
    struct text *needs;        /* gets db/needs.h; NULL: not wanted */
    /* Not NULL: nothing is checked, and this gets the server's part of a db/configuration.h. */
    struct text *configuration;
};

struct adapter_kind {
    const char *name; /* settings.kind */
    /* Once in this process, before any thread of it: what the client library needs. false: it cannot. */
    bool (*open_library)(void);
    /* NULL: no memory. `settings` must outlive it. */
    struct adapter *(*create)(const struct db_settings *settings);

    /* ---- from any thread ---- */

    /* The call that blocks on `conn` returns soon, with an error; its statement may go on in the server. */
    void (*interrupt)(struct adapter *adapter, enum adapter_connection conn);
    /* While refused, `conn` may not connect. */
    void (*refuse)(struct adapter *adapter, enum adapter_connection conn, bool refused);

    /* What is noted beside the probe's row from now on; `unnoted`: on a closed server by the next operation,
     * for the mark is new. */
    void (*note_gtid_reset)(struct adapter *adapter, uint64_t since_us, bool unnoted, uint64_t logged);
    /* The number of the log's current file, as the last answer of ask_log had it; 0: none had. */
    uint64_t (*log_file)(struct adapter *adapter);

    /* ---- from several threads at once ---- */

    /* Logs in at host:port without an administrator's privileges, asks for a text that differs between servers,
     * and logs out. ERR_REFUSED: the server refuses our account, which says nothing of other clients. ERR_BUSY:
     * it turns every client away. Any other error: there was no answer. NULL: this kind has no account for
     * other hosts. */
    enum error_code (*visit)(struct adapter *adapter, const char *host, unsigned port, char *identity,
                             size_t size, struct error *err);
    /* Where there is no `visit`. ERR_BUSY: the own server has no connection free for a client. Any other error:
     * not known. May be NULL. */
    enum error_code (*find_room)(struct adapter *adapter, struct error *err);

    /* ---- probe connection ---- */

    /* `write`: if the server is writable, write a row too that no log sees. ERR_OK: `probed` is filled in.
     * ERR_BUSY: it is up but has no connection free. ERR_REFUSED: it refuses our account. ERR_IO: lost or not
     * listening. ERR_TIMEOUT with probed->not_ready, which is always set: it counts as down. */
    enum error_code (*probe)(struct adapter *adapter, bool write, struct probe_result *probed,
                             struct error *err);

    /* ---- log connection ---- */

    /* Returns once no writer of the server's log is busy, so it hangs as commits do when the log's device is
     * full or hangs. NULL: this adapter has no such query. */
    enum error_code (*ask_log)(struct adapter *adapter, enum log_answer *answer, struct error *err);
    /* Acknowledges to the source again, by this node's own account, what was received: a commit there that
     * waits for it, since its acknowledgement was lost, goes on. NULL: this server does so itself when it
     * connects. */
    enum error_code (*resend_ack)(struct adapter *adapter, struct error *err);

    /* ---- login connection ---- */

    /* Logs in afresh with `password`, checks the account's privileges, and disconnects. ERR_REFUSED: the
     * login failed or one is missing; the text has the remedy. Any other error: unknown. NULL: it has no accounts. */
    enum error_code (*login)(struct adapter *adapter, const char *password, struct error *err);
    /* Tests the login at host:port with this node's replication accounts. `standing_by`: only the standby
     * account, as the primary creates the other once the node's acknowledgements are to count. */
    enum error_code (*login_as_replica)(struct adapter *adapter, const char *host, unsigned port,
                                        bool standing_by, struct error *err);
    /* All connections log in again before their next use, to pick up changed privileges. */
    void (*renew)(struct adapter *adapter);

    /* ---- disk connection ---- */

    /* Has a closed server write something to its disk that no log sees. Any error that it answers says
     * nothing about the disk. May be NULL. */
    enum error_code (*write_closed)(struct adapter *adapter, struct error *err);
    /* ---- housekeeping connection ---- */
    /* Called now and then while it is up: checks that replicas can read its active log file, and starts a new
     * one if not. The next probes report what is still wrong. May be NULL. */
    enum error_code (*housekeeping)(struct adapter *adapter, struct error *err);
    bool housekeeping_learns_disks; /* those that `diagnose` reports on */

    /* ---- commits connection ---- */

    /* Writes a row that is logged, as a client would: done once it is acknowledged. NULL: it has no rows. */
    enum error_code (*write_logged)(struct adapter *adapter, struct error *err);

    /* ---- brake connection ---- */

    /* From now on each commit waits about so long. 0: the server's own values are back, also those that an
     * earlier worker has replaced. NULL: this kind has no sound way (db_kind.no_brake). */
    enum error_code (*brake)(struct adapter *adapter, unsigned delay_us, struct error *err);

    /* ---- record connection ---- */

    /* On an open primary: logs that the table of epochs holds this record, and no other. NULL: no dump
     * replaces it. */
    enum error_code (*restore_record)(struct adapter *adapter, uint64_t epoch, const char *node,
                                      struct error *err);

    /* On an open primary: events that replication has disabled get the state that they had on the former one,
     * whose list (db/needs.h) that is. NULL: this kind has no events. */
    enum error_code (*resume_events)(struct adapter *adapter, const char *former_needs, struct error *err);

    /* For an operator: statements that remove a dump's records from a closed server, and open it. */
    const char *disown_records;

    /* ---- diagnosis connection ---- */

    /* Why the server does not respond. No query of it waits for a disk or a lock. NULL: this adapter cannot
     * find out. */
    enum error_code (*diagnose)(struct adapter *adapter, struct diagnosis *out, struct error *err);

    /* ---- fence connection ---- */

    /* Be connected, so that the next fence is quick. Only a db_kind that is `queue_only` needs none: its
     * `fence` neither blocks nor fails, so the main thread calls it, and nothing is killed for being late. */
    enum error_code (*prepare_fence)(struct adapter *adapter, struct error *err);
    /* Read-only, then all clients' sessions and our own ops connection ended and seen gone by
     * `deadline_us`. ERR_TIMEOUT or ERR_IO: not in time, the server must be killed. No session is killed
     * before read-only is confirmed: that would let a commit that waits for its acknowledgement go.
     * Acknowledgements stay demanded throughout. */
    enum error_code (*fence)(struct adapter *adapter, uint64_t deadline_us, struct error *err);

    /* What a person does about a write to a closed server. */
    const char *intruder;
    /* Ends the sessions of all accounts but our own that can write though the server is read-only; `who`:
     * whose they were, "" if none was there. NULL: this does not depend on accounts. */
    enum error_code (*expel)(struct adapter *adapter, char *who, size_t size, struct error *err);

    /* ---- ops connection ---- */

    adapter_operation *operations[DB_OPS];
    /* Between two operations, unlogged, on a closed server too; NULL: not needed. The first creates the
     * account by which `node` replicates, locked; the second writes what note_gtid_reset was given. */
    enum error_code (*make_account)(struct adapter *adapter, const char *node, struct error *err);
    enum error_code (*write_notes)(struct adapter *adapter, struct error *err);
    /* Likewise, on an open server whose GTIDs were reset: the next ones lie beyond all that it has applied. */
    enum error_code (*number_on)(struct adapter *adapter, struct error *err);
    /* Likewise: drops the account or slot of a node that has left the cluster. An error: try again later. */
    enum error_code (*forget_node)(struct adapter *adapter, const char *node, struct error *err);

    /* ---- check connection ---- */

    /* Adds to `out`, which is empty at first. */
    enum error_code (*check)(struct adapter *adapter, struct adapter_call *call,
                             const struct check_request *request, struct findings *out, struct error *err);
};

/* Each is linked only into the program that lists it. */
extern const struct adapter_kind adapter_mariadb, adapter_galera, adapter_mysql, adapter_postgresql,
    adapter_gauss, adapter_queue;

#endif
