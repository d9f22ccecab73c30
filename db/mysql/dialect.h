/* dialect.h - the text of every statement that the worker sends, in one table for each server.
 *
 * A text has places for arguments: $1..$9 are put in as they are (numbers, positions, identifiers made here),
 * ?1..?9 are escaped and quoted by the session that sends it. A statement that was spelt differently in an
 * older server has one row per spelling, each with the first version that understands it. */
#ifndef MHA_DB_MYSQL_DIALECT_H
#define MHA_DB_MYSQL_DIALECT_H

#include <stdbool.h>

enum dialect_kind { DIALECT_MARIADB, DIALECT_MYSQL };

struct dialect {
    enum dialect_kind kind;
    unsigned long version; /* 10.11.4 = 101104 */
};

/* Crash recovery cuts off what the storage engine has not noted as committed, clients' acknowledged writes
 * among it, whenever the server starts with rpl_semi_sync_slave_enabled on. Since MDEV-33465 that takes
 * --init-rpl-role=SLAVE. */
bool dialect_cuts_when_acknowledging(struct dialect dialect);
/* A MariaDB that has the wait which mha4rdb_guard calls (MDEV-33551). */
bool dialect_takes_guard(struct dialect dialect);

/* The oldest MySQL that is understood, well enough to report that it is too old (db/profile.h). */
#define DIALECT_MYSQL_MIN 80026

enum statement {
    /* session */
    STATEMENT_SESSION_SETUP,
    STATEMENT_LIMITS_ASK, /* max_connections; and max_user_connections where it binds us, else 0 */
    STATEMENT_CONNECTED,
    STATEMENT_LIMITS_SWAP,   /* each of the two from what to what, unless somebody else has changed it */
    STATEMENT_VARIABLE_ASK,  /* the global number $1 */
    STATEMENT_VARIABLE_SWAP, /* ... from $2 to $3, unless somebody else has changed it */
    /* probing */
    STATEMENT_VARIABLES,
    STATEMENT_OWNED,
    STATEMENT_EXECUTED,
    STATEMENT_SERVER_UUID,
    STATEMENT_STATES,
    STATEMENT_STATE_OF,
    STATEMENT_LOG_FOLDER,
    STATEMENT_DATA_FOLDER,
    STATEMENT_REDO_FOLDER,
    STATEMENT_PROGRAM_FOLDER,
    STATEMENT_SEMI_SYNC_STATUS,
    STATEMENT_ROWS_CHANGED,
    STATEMENT_OPEN_ROWS,
    STATEMENT_REPLICA_STATUS,
    STATEMENT_APPLIER_REASON, /* of a worker of its; NULL: the status has it */
    STATEMENT_WRITTEN_EPOCH,
    STATEMENT_WRITTEN_BY, /* the author of the newest record */
    STATEMENT_USER_SCHEMAS,
    STATEMENT_OLDER_DATA_NOTE,
    STATEMENT_RECORDS, /* for a probe: the newest epoch, and whether older data are noted */
    STATEMENT_START_ROLE,
    STATEMENT_WRITE_CLOSED,
    STATEMENT_SYNC_ENGINES,
    STATEMENT_WRITE_LOGGED,
    STATEMENT_PROBE_SETUP,
    STATEMENT_PROBE_WRITE,
    STATEMENT_GTID_RESET,
    STATEMENT_RESETS,
    STATEMENT_LOG_STATUS,
    STATEMENT_LOG_CONFIGURED,
    STATEMENT_LOG_EVENT,
    STATEMENT_COMMITS_MARK,
    STATEMENT_COMMITS_SYNCING,
    STATEMENT_LOG_FLUSH,
    STATEMENT_LOG_FILES,
    STATEMENT_SERVER_ID,
    STATEMENT_SET_SERVER_ID,
    STATEMENT_RESEND_ACK,
    STATEMENT_DIAGNOSE,
    /* sessions of others */
    STATEMENT_SESSIONS, /* the last column: it is at STATEMENT_WRITE_LOGGED or STATEMENT_HEARTBEAT_WRITE */
    STATEMENT_KILL,
    STATEMENT_KILL_QUERY,
    STATEMENT_KILL_USER,
    STATEMENT_SLEEPS,
    STATEMENT_PRIVILEGED_SESSIONS,
    STATEMENT_LONGEST,
    /* locks of a backup */
    STATEMENT_LOCK_TIMEOUT,
    STATEMENT_APPLIER_HELD,
    STATEMENT_TRY_DDL,
    STATEMENT_TRY_WRITE_LOCK,
    STATEMENT_TRY_BACKUP,
    STATEMENT_END_TRY,
    STATEMENT_LOCK_HOLDERS,
    STATEMENT_LOCK_SUSPECTS,
    /* writability */
    STATEMENT_READ_ONLY_ON,
    STATEMENT_READ_ONLY_OFF,
    STATEMENT_READ_ONLY_ASK,
    STATEMENT_CLOSED_ASK,
    STATEMENT_SUPER_READ_ONLY_ON,
    STATEMENT_SUPER_READ_ONLY_OFF,
    /* commit rule */
    STATEMENT_RULE_ASK,
    STATEMENT_RULE_COUNT,
    STATEMENT_SEMI_SYNC_OFF,
    STATEMENT_SEMI_SYNC_ON,
    STATEMENT_WAITING_ASK,
    STATEMENT_MAY_BE_COMMITTING,
    STATEMENT_SENDERS_STUCK,
    STATEMENT_SENDERS_IN_THE_WAY,
    STATEMENT_SENDERS_REPLACED,
    STATEMENT_RULE_TIMEOUT,
    STATEMENT_RULE_WAIT_NO_REPLICA,
    STATEMENT_RULE_WAIT_POINT,
    /* which replicas may acknowledge */
    STATEMENT_REPLICATION_ACCOUNTS,
    STATEMENT_REPLICATION_ACCOUNTS_NOWAIT, /* the same, while their table is known to be locked */
    STATEMENT_LOG_OFF,
    STATEMENT_LOG_ON,
    STATEMENT_ACCOUNT_LOCK,
    STATEMENT_ACCOUNT_UNLOCK,
    STATEMENT_ACCOUNT_DROP,
    STATEMENT_ACCOUNT_MAY_MAKE, /* a row: our account may create replicas' accounts */
    STATEMENT_ACCOUNT_PASSWORD, /* MariaDB only: an account's hash and plugin, which STATEMENT_ACCOUNT_MAKE
                                   takes, so that no log has the password; MySQL itself hides it in all */
    STATEMENT_ACCOUNT_MAKE,
    STATEMENT_ACCOUNT_GRANT,
    STATEMENT_SESSIONS_OF,
    /* replica */
    STATEMENT_REPLICA_THREADS, /* MySQL only: the ids of its receiver, coordinator and workers */
    STATEMENT_DUMP_THREADS,    /* ?1 is how the replication accounts' names begin */
    STATEMENT_RECEIVER_ID,
    STATEMENT_RECEIVER_AND_APPLIER, /* MariaDB only: their ids, 0 of one that does not run */
    STATEMENT_RECEIVER_STOP,
    STATEMENT_OTHER_RECEIVER_STOP, /* of a named connection; MariaDB */
    STATEMENT_RECEIVER_START,
    STATEMENT_APPLIER_START,
    STATEMENT_APPLIER_STOP,
    STATEMENT_RELAY_LOG_EVENTS, /* its file, from where, how many */
    STATEMENT_APPLY_RELAY_LOG,  /* its file and the place in it; both threads stopped */
    STATEMENT_REPLICA_STOP,
    STATEMENT_REPLICA_START,
    STATEMENT_REPLICA_FORGET,
    STATEMENT_ONLINE,
    STATEMENT_SYNC_RECEIVED_ASK, /* MySQL only: after how many events what was received is on disk */
    STATEMENT_SYNC_RECEIVED,     /* $1 */
    STATEMENT_ACKNOWLEDGE_ON,
    STATEMENT_ACKNOWLEDGE_OFF,
    STATEMENT_STRICT_ON,
    /* MariaDB only: what a closed server wrote to its own log and changed no data by */
    STATEMENT_STRICT_OFF,
    STATEMENT_APPLIED,
    STATEMENT_LOG_PLACE,
    STATEMENT_LOG_OPEN,
    STATEMENT_LOG_EVENTS,
    STATEMENT_UNCHANGED_EXISTS,
    STATEMENT_UNCHANGED_ASK,
    STATEMENT_UNCHANGED_CREATE,
    STATEMENT_UNCHANGED_NOTE,
    STATEMENT_UNCHANGED_DELETE,
    STATEMENT_NET_TIMEOUT,
    STATEMENT_DIAL_TIMEOUT,
    STATEMENT_WAIT_APPLIED,
    STATEMENT_POSITIONS,
    STATEMENT_SET_APPLIED,
    STATEMENT_FOLLOW,
    STATEMENT_FOLLOW_FIRST,
    STATEMENT_FOLLOW_BY_GTID,
    STATEMENT_FOLLOW_LATE,  /* MariaDB only: $1, seconds */
    STATEMENT_PASSWORD_PAD, /* MariaDB only: see mariadb_password.c */
    STATEMENT_PASSWORD_MASKED,
    /* primary */
    STATEMENT_SCHEMA_EXISTS,
    STATEMENT_CREATE_SCHEMA,
    STATEMENT_CREATE_EPOCH,
    STATEMENT_CREATE_PROBE,
    STATEMENT_EPOCH_WRITE,
    STATEMENT_EPOCH_NEW_CREATE, /* these four replace the table of epochs by one that is filled beside it */
    STATEMENT_EPOCH_NEW_WRITE,
    STATEMENT_EPOCH_SWAP,
    STATEMENT_EPOCH_SPARES_DROP,
    STATEMENT_HEARTBEAT_WRITE,
    STATEMENT_HEARTBEAT_WRITE_WITHOUT_TABLE,
    STATEMENT_LAST_GTID,
    /* preflight */
    STATEMENT_CHECK_VARIABLES,
    STATEMENT_CHECK_EVENTS, /* MariaDB only: those that would write on a closed server */
    STATEMENT_CHECK_ORIGINS,
    STATEMENT_ALL_VARIABLES,   /* name, value, and whether somebody has set it */
    STATEMENT_PLUGIN_OPTIONS,  /* likewise: the options that would load the operator's plugins */
    STATEMENT_FOLLOW_FILES,    /* those of the variables ?1 for which nothing overrides the option files */
    STATEMENT_PERSISTED_OPEN,  /* MySQL only: SET PERSIST may make it boot writable, or replicating */
    STATEMENT_CHECK_POSITIONS, /* MariaDB only: the engine of its position as a replica, if that is not InnoDB
                                */
    STATEMENT_CHECK_PLUGINS,
    STATEMENT_LOADED_PLUGINS,   /* name and library */
    STATEMENT_CHECK_FILTERS,    /* MySQL only: replication filters, set before there is a source */
    STATEMENT_CHECK_OLD_PLUGIN, /* a row if the plugin ?1 is loaded, or is to be at each start */
    STATEMENT_CHECK_OWN_EVENTS,
    STATEMENT_CHECK_TABLES, /* those whose rows a crash can take: database, name, engine; MEMORY first */
    STATEMENT_CHECK_KEYS, /* tables that have none by which InnoDB could order them: how many, the first, the first few */
    STATEMENT_CHECK_TRANSACTIONS,
    STATEMENT_CHECK_GRANTS,
    STATEMENT_CHECK_ACCOUNTS,
    STATEMENT_CHECK_EXPIRY,
    /* what a successor needs; sql_needs.c and sql_events.c name the columns */
    STATEMENT_NEEDS_PLUGINS,
    STATEMENT_NEEDS_FUNCTIONS,
    STATEMENT_NEEDS_ACCOUNTS, /* those that can log in from other hosts */
    STATEMENT_ENGINES_IN_USE, /* each between commas */
    STATEMENT_EVENT_SCHEDULER,
    STATEMENT_EVENTS, /* no column is NULL */
    STATEMENT_EVENT_CHARACTERS,
    STATEMENT_EVENT_RESUME, /* definer, name, state */
    STATEMENT_COUNT,
    /* Galera's own have their texts in db/galera/galera_session.c */
    STATEMENT_GALERA_SETUP,
    STATEMENT_GALERA_REPLICATE, /* whether this session takes part in replication */
    STATEMENT_GALERA_STATUS,
    STATEMENT_GALERA_VIEW,
    STATEMENT_GALERA_PROBE_ROWS,
    STATEMENT_GALERA_PROBE_SEED,
    STATEMENT_GALERA_REJECT,
    STATEMENT_GALERA_REJECTS,
    STATEMENT_GALERA_REJECT_END,
    STATEMENT_GALERA_SPARED, /* the ids of sessions with DDL or a state transfer, each between commas */
    STATEMENT_GALERA_THREADS, /* that work on writes: the kernel's id, the session's, and whether it may wait */
    STATEMENT_GALERA_ROW_WAITS, /* the sessions that wait for a row's lock */
    STATEMENT_GALERA_OPTION,
    STATEMENT_GALERA_DATA_BYTES,
    STATEMENT_GALERA_COPY_ACCOUNT, /* whether it is locked, has a copy's privileges, and takes a password alone */
    STATEMENT_GALERA_KEPT_TABLES, /* those with rows, in a database of DIALECT_KEPT: that, and the name */
};

/* To follow FROM: the users' tables of which a crash can take rows. Others hold none themselves, or keep them
 * as InnoDB does. */
#define DIALECT_TABLES_AT_RISK                                                                      \
    "information_schema.TABLES WHERE ENGINE IN ('MyISAM', 'Aria', 'CSV', 'ARCHIVE', 'MEMORY') AND " \
    "TABLE_SCHEMA NOT IN ('mysql', 'sys', 'information_schema', 'performance_schema') AND "         \
    "NOT " DIALECT_IS_KEPT
/* A conversion by copying keeps the old table in a database with this after its name. Those are not checked,
 * so it must be no name that a user would choose. */
#define DIALECT_KEPT "_mha4rdb_old"
#define DIALECT_IS_KEPT "(TABLE_SCHEMA RLIKE '" DIALECT_KEPT "$')"

/* Where a statement asks for the sessions. MySQL means to remove that table, and has the other one, with the
 * same columns, since 8.0.22; that one is empty where performance_schema is off. */
#define DIALECT_PROCESSLIST "information_schema.PROCESSLIST"
#define DIALECT_PROCESSLIST_NEXT "performance_schema.processlist"

/* NULL: this kind of server has no such statement. */
const char *dialect_text(enum statement statement, struct dialect dialect);

#endif
