/* gauss.h - the dbworker's adapter for openGauss and Vastbase (db/adapter.h), on the sessions,
 * rules and histories of db/postgres.
 *
 * IT HAS NEVER RUN AGAINST A REAL SERVER. It follows the source of openGauss-server as of 1 August 2025
 * (commit 7e1fc94a), which comments cite by file and function, and is tested against a stand-in written from
 * the same source. Vastbase's source is not public: it is taken to behave alike. So whatever the promise
 * rests on is observed on the running server before it counts, and other modes of operation are refused.
 *
 * As on PostgreSQL a server is closed while it is a standby or has RULE_CLOSED; opengauss-ctl starts it as
 * both. No statement promotes or stops it: the commands promote, stop and kill of agent.conf do.
 *
 *   gauss.c           the table, views and logins
 *   gauss_probe.c     what a server is and holds
 *   gauss_server.c    what the operations share: memory, settings, commands
 *   gauss_standby.c   freeze, drain, follow
 *   gauss_primary.c   promote, open, close, fence
 *   gauss_rule.c      a commit rule, set and seen to be in force
 *   gauss_check.c     the settings that it needs, and the preflight
 *
 * Errors are those of db/postgres/session.h. */
#ifndef MHA_DB_OPENGAUSS_GAUSS_H
#define MHA_DB_OPENGAUSS_GAUSS_H

#include <pthread.h>

#include "db/adapter.h"
#include "db/postgres/connections.h"
#include "db/postgres/rule.h"
#include "db/postgres/session.h"
#include "db/postgres/timeline.h"

#define GAUSS_STATE_FIRST_CHANNEL "42804" /* read_disable_conn_file() cannot read replconninfo1 */
#define GAUSS_POLL_US 2000
#define GAUSS_RULE_BYTES 1024
#define GAUSS_WORD_BYTES 64
#define GAUSS_SENDERS_MAX 32
#define GAUSS_WRITE "INSERT INTO mha4rdb.probe VALUES (now())"
#define GAUSS_WAIT "SET synchronous_commit = on"

/* Which servers a standby's receiver may connect to, of those in its replconninfo (postmaster.cpp,
 * disable_conn). */
enum gauss_connects { CONNECTS_TO_ANY, CONNECTS_TO_ONE, CONNECTS_TO_NONE };

struct gauss_sender {
    char name[DB_NODE_BYTES]; /* "": not known */
    bool streams, counts;
    uint64_t flushed;
};

struct gauss_probe {
    char version[GAUSS_WORD_BYTES];
    char started[GAUSS_WORD_BYTES]; /* differs after every start */
    uint64_t system_identifier;
    /* From pg_stat_get_stream_replications(), in the words of walreceiverfuncs.cpp (wal_get_role_string,
     * wal_get_rebuild_reason_string) and postmaster.cpp (wal_get_db_state_string). */
    char role[GAUSS_WORD_BYTES], state[GAUSS_WORD_BYTES], detail[GAUSS_WORD_BYTES];
    bool standby; /* in recovery, whatever its role */
    uint64_t end; /* of what a standby has replayed, or a primary has written */
    /* A promotion keeps the timeline (xlog.cpp, StartupXLOG), so the epochs stand in for timelines here. 0 is
     * what came before the first record. */
    struct timeline_history history;
    char rule[GAUSS_RULE_BYTES];
    bool most_available, syncs;

    /* a standby's */
    enum gauss_connects connects;
    char host[GAUSS_WORD_BYTES]; /* of CONNECTS_TO_ONE; with CONNECTS_TO_ANY, of the one that it has found */
    unsigned port;               /* for replication, not that of clients */
    bool has_receiver, streams;
    bool frozen; /* it may not connect, has no receiver, and has replayed all that it has */
    uint64_t received, lag_ms;

    /* a primary's */
    unsigned waiting_commits, sender_count;
    struct gauss_sender senders[GAUSS_SENDERS_MAX];
};

/* What is remembered until the server restarts. */
struct gauss_memory {
    char started[GAUSS_WORD_BYTES];
    struct pg_rule opening; /* the rule that a closed server is to open with */
    bool has_opening;
    bool closed_here; /* this worker has seen to RULE_CLOSED */
    /* The command has been run. It leaves a file and a signal, and may take effect at any later time
     * (pg_ctl.cpp, do_failover). */
    bool promoting;
    uint64_t fork;                   /* where replay ended before that, until it is in a record; 0: none */
    char named_at[GAUSS_WORD_BYTES]; /* by the server's clock: its rule has had names since; "": not known */
    bool sessions_wait;              /* no statement is left that may have begun without names */
    bool commits_wait;               /* and one was seen to wait */
    char proven[GAUSS_RULE_BYTES];   /* the rule that every walsender is known to go by; "": none is */
};

struct adapter {
    const struct db_settings *settings;
    struct pg_session conns[CONN_COUNT]; /* sweep and heartbeat write are the ops thread's */
    uint64_t swept;                      /* the generation of the ops connection that is the only one */
    pthread_mutex_t lock;
    struct gauss_memory memory; /* under `lock` */
};

/* ---- gauss_probe.c ---- */

/* As pg_connect. ERR_REFUSED, with the remedy, also where the server asks for a method that libpq lacks. */
enum error_code gauss_connect(struct pg_session *session, const char *password, struct error *err);
/* Connects if need be. ERR_REFUSED also where the schema is missing or its records do not fit the WAL. */
enum error_code gauss_probe(struct pg_session *session, struct gauss_probe *out, struct error *err);
/* Renews only the senders. */
enum error_code gauss_probe_senders(struct pg_session *session, struct gauss_probe *probe, struct error *err);
bool gauss_is_closed(const struct gauss_probe *probe);

/* ---- gauss_server.c ---- */

/* Locked until gauss_memory_leave, and empty if it was of another start than `probe`. */
struct gauss_memory *gauss_memory_enter(struct adapter *adapter, const struct gauss_probe *probe);
void gauss_memory_leave(struct adapter *adapter);
struct gauss_memory gauss_recall(struct adapter *adapter, const struct gauss_probe *probe);

/* The ops connection is open, and no session of an earlier connection of it is left. */
enum error_code gauss_connect_exclusively(struct adapter *adapter, struct error *err);
/* Begins an operation: that, and a first probe. ERR_REFUSED: its role is neither Primary nor Standby. */
enum error_code gauss_begin(struct adapter *adapter, struct adapter_call *call, struct gauss_probe *probe,
                            struct error *err);
/* Another probe, after a pause. ERR_BUSY: the operation is to give way. */
enum error_code gauss_probe_again(struct adapter *adapter, struct adapter_call *call,
                                  struct gauss_probe *probe, struct error *err);
/* Returns once every thread has been signalled to read the configuration in which `name` is `value`. */
enum error_code gauss_set(struct pg_session *session, const char *name, const char *value, struct error *err);
/* A command of agent.conf, within the ops connection's deadline. ERR_REFUSED: it has failed. */
enum error_code gauss_run(struct adapter *adapter, const char *command, struct error *err);
/* gauss_run for a command that ends the server; returns once it has ended. */
enum error_code gauss_end_server(struct adapter *adapter, const char *command, struct error *err);

/* ---- gauss_rule.c ---- */

/* On a primary: from the rule in `probe` to `wanted`, or to RULE_CLOSED with NULL. */
enum error_code gauss_enforce(struct adapter *adapter, const struct gauss_probe *probe,
                              const struct pg_rule *wanted, struct error *err);

/* ---- gauss_standby.c ---- */

adapter_operation gauss_freeze, gauss_drain, gauss_follow;
/* Stops a standby's receiver, after gauss_begin; waits for probe->frozen. */
enum error_code gauss_stop_receiving(struct adapter *adapter, struct adapter_call *call,
                                     struct gauss_probe *probe, struct error *err);

/* ---- gauss_primary.c ---- */

adapter_operation gauss_promote, gauss_open, gauss_close, gauss_set_commit_rule;
enum error_code gauss_fence(struct adapter *adapter, uint64_t deadline_us, struct error *err);

/* ---- gauss_check.c ---- */

/* ERR_REFUSED: the first setting under which the promise would not hold. Uses the sweep connection. */
enum error_code gauss_require_settings(struct adapter *adapter, struct error *err);
/* The other end of a replconninfo. */
struct gauss_channel {
    char host[GAUSS_WORD_BYTES]; /* as it is spelled there */
    unsigned port;
};
/* The server's replconninfo for `host`. ERR_REFUSED: it has none, or several. */
enum error_code gauss_find_channel(struct pg_session *session, const char *host, struct gauss_channel *out,
                                   struct error *err);
enum error_code gauss_check(struct adapter *adapter, struct adapter_call *call,
                            const struct check_request *request, struct findings *out, struct error *err);

#endif
