#include "db/mysql/dialect.h"

#include <stddef.h>

struct row {
    enum statement statement;
    enum dialect_kind kind;
    unsigned long since; /* the first version that understands it */
    const char *text;
};

/* which server, since when */
#define MARIADB DIALECT_MARIADB, 0
#define MYSQL DIALECT_MYSQL, 0

/* A number until 11.8, a word since 12.0: OFF, ON, and two that forbid more. */
#define MARIADB_IS_READ_ONLY "(CAST(@@global.read_only AS CHAR) NOT IN ('0', 'OFF'))"

#define OPEN_ROWS                                                                                       \
    "SELECT COALESCE(MAX(trx_rows_modified), 0) FROM information_schema.INNODB_TRX WHERE trx_state <> " \
    "'ROLLING BACK'"

#define LOADED_PLUGINS \
    "SELECT PLUGIN_NAME, PLUGIN_LIBRARY FROM information_schema.PLUGINS WHERE PLUGIN_LIBRARY IS NOT NULL"

#define PLUGIN_OPTIONS                                                                                  \
    "SELECT 'plugin_load_add', COALESCE(GROUP_CONCAT(DISTINCT PLUGIN_LIBRARY ORDER BY PLUGIN_LIBRARY "  \
    "SEPARATOR ';'), ''), COUNT(*) > 0 FROM information_schema.PLUGINS WHERE PLUGIN_STATUS = 'ACTIVE' " \
    "AND PLUGIN_LIBRARY NOT LIKE 'semisync%' AND PLUGIN_NAME NOT IN ('clone', 'rpl_semi_sync_guard')"

#define OTHER_TABLES \
    "TABLE_SCHEMA, TABLE_NAME, ENGINE FROM " DIALECT_TABLES_AT_RISK " ORDER BY ENGINE <> 'MEMORY', 1, 2"

/* By InnoDB's own books, which hold one row for each index: those of the servers would read a file of each
 * table. */
#define KEYLESS_TABLES(books)                                                                               \
    "COUNT(*), MIN(name), SUBSTRING_INDEX(GROUP_CONCAT(REPLACE(name, '/', '.') ORDER BY name SEPARATOR ', " \
    "'), ', "                                                                                               \
    "', 3) FROM (SELECT DISTINCT SUBSTRING_INDEX(SUBSTRING_INDEX(NAME, '#p#', 1), '#P#', 1) AS name FROM "  \
    "information_schema." books "TABLES WHERE TABLE_ID IN (SELECT TABLE_ID FROM information_schema." books  \
    "INDEXES WHERE NAME = 'GEN_CLUST_INDEX') AND NAME NOT LIKE 'mysql/%' AND NAME NOT LIKE 'sys/%' AND "    \
    "NAME LIKE "                                                                                            \
    "'%/%' AND NAME NOT LIKE '%/#%') t HAVING COUNT(*) > 0"

/* An account's rank: 2: it can let others write on a closed server, and logs in at the server's own
 * host; 1: from elsewhere; 0: it cannot. */
#define ADMINISTRATOR                                                                                    \
    "MAX(IF(IS_GRANTABLE = 'YES' AND PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN', " \
    "'CONNECTION_ADMIN'), IF(SUBSTRING_INDEX(GRANTEE, '@', -1) IN ('''localhost''', '''127.0.0.1''', "   \
    "'''::1'''), 2, 1), 0))"

/* What it may pass on, in information_schema.USER_PRIVILEGES. */
#define OF_OUR_ACCOUNT \
    "GRANTEE = CONCAT('\\'', REPLACE(CURRENT_USER(), '@', '\\'@\\''), '\\'') AND IS_GRANTABLE = 'YES' AND "

/* Rows 2 and 3 of the probe's table; see worker_gtid_reset.c. */
#define PROBE_GTID_RESET_COLUMNS                                                                 \
    "COALESCE(MAX(IF(id = 2, written_us, 0)), 0), COALESCE(MAX(IF(id = 3, written_us, 0)), 0), " \
    "COUNT(*) FROM mha4rdb.probe WHERE id IN (1, 2, 3)"

#define RECORDS                                              \
    "COALESCE(MAX(epoch), 0), COALESCE(MIN(epoch) = 0, 0), " \
    "(SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1) FROM mha4rdb.epoch"

/* A probe waits for nobody's lock on our own tables. MySQL's lock_wait_timeout has no less than a second. */
#define MARIADB_SELECT_NOWAIT "SET STATEMENT lock_wait_timeout = 0 FOR SELECT "
#define MYSQL_SELECT_NOWAIT "SELECT /*+ MAX_EXECUTION_TIME(50) */ "

#define MARIADB_ACCOUNTS                                                             \
    "User, Host, COALESCE(JSON_VALUE(Priv, '$.account_locked'), 0), "                \
    "COALESCE(JSON_VALUE(Priv, '$.access'), 0) & 524288 != 0 OR "                    \
    "COALESCE(JSON_VALUE(Priv, '$.default_role'), '') != '' FROM mysql.global_priv " \
    "WHERE LEFT(User, CHAR_LENGTH(?1)) = ?1 AND COALESCE(JSON_VALUE(Priv, '$.is_role'), 0) = 0"
#define MYSQL_ACCOUNTS                                                         \
    "User, Host, account_locked = 'Y', Repl_slave_priv = 'Y' FROM mysql.user " \
    "WHERE LEFT(User, CHAR_LENGTH(?1)) = ?1"

/* Statements about accounts do not heed lock_wait_timeout (tried on 10.11). */
#define MARIADB_ON_ACCOUNTS "SET STATEMENT sql_log_bin = 0, max_statement_time = 1 FOR "

/* Messages in English, for some are searched for words; and no password of ours in the slow query log. */
#define SESSION_LOGGING "lc_messages = 'en_US', long_query_time = 31536000, "

#define MYSQL_FOLLOW                                                                      \
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?1, SOURCE_PORT = $2, SOURCE_USER = ?3, " \
    "SOURCE_PASSWORD = ?4, SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 4294967295, "   \
    "SOURCE_HEARTBEAT_PERIOD = $5, SOURCE_SSL = $6, GET_SOURCE_PUBLIC_KEY = 1"

static const struct row rows[] = {
    /* Our own sessions: no limits of a global default (sql_select_limit cuts SHOW's answers too), no
       reconnect after a night, nothing that waits for a metadata lock for ever. */
    {STATEMENT_SESSION_SETUP, MARIADB,
     "SET SESSION " SESSION_LOGGING
     "wait_timeout = 31536000, net_read_timeout = 60, net_write_timeout = 60, lock_wait_timeout "
     "= 10, "
     "innodb_lock_wait_timeout = 5, max_statement_time = 0, autocommit = 1, sql_mode = '', "
     "tx_read_only = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615, group_concat_max_len = "
     "1048576"},

    /* max_user_connections does not bind who has CONNECTION ADMIN. */
    {STATEMENT_LIMITS_ASK, MARIADB, "SELECT @@global.max_connections, 0"},
    {STATEMENT_CONNECTED, MARIADB, "SHOW GLOBAL STATUS LIKE 'Threads_connected'"},
    {STATEMENT_VARIABLE_ASK, MARIADB, "SELECT @@global.$1"},
    {STATEMENT_VARIABLE_SWAP, MARIADB,
     "SET GLOBAL $1 = CAST(IF(@@global.$1 = $2, $3, @@global.$1) AS UNSIGNED)"},
    {STATEMENT_LIMITS_SWAP, MARIADB,
     "SET GLOBAL max_connections = IF(@@global.max_connections = $1, $2, @@global.max_connections)"},

    {STATEMENT_VARIABLES, MARIADB,
     "SELECT @@global.version AS version, " MARIADB_IS_READ_ONLY
     " AS read_only, @@global.gtid_binlog_state AS "
     "binlog_state, "
     "@@global.gtid_slave_pos AS slave_pos, @@global.rpl_semi_sync_master_enabled AS master_enabled, "
     "@@global.rpl_semi_sync_master_timeout AS master_timeout, "
     "@@global.rpl_semi_sync_master_wait_no_slave AS wait_no_replica, "
     "@@global.rpl_semi_sync_master_wait_point AS "
     "wait_point, "
     "@@global.rpl_semi_sync_slave_enabled AS slave_enabled, @@global.log_bin AS log_bin, @@global.server_id "
     "AS "
     "server_id"},
    /* LIKE picks them by name; WHERE, and the information schema, work out all first, and wait for the lock
       that a GRANT or CREATE USER holds while it waits for its acknowledgement (tried on 10.11). */
    {STATEMENT_SEMI_SYNC_STATUS, MARIADB, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%'"},
    {STATEMENT_ROWS_CHANGED, MARIADB, "SHOW GLOBAL STATUS LIKE 'Handler_%te'"}, /* write, update, delete */
    {STATEMENT_OPEN_ROWS, MARIADB, OPEN_ROWS},
    /* of named connections, too */
    {STATEMENT_REPLICA_STATUS, MARIADB, "SHOW ALL SLAVES STATUS"},
    {STATEMENT_WRITTEN_BY, MARIADB, "SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1"},
    {STATEMENT_WRITTEN_EPOCH, MARIADB, "SELECT COALESCE(MAX(epoch), 0) FROM mha4rdb.epoch"},
    {STATEMENT_OLDER_DATA_NOTE, MARIADB,
     "INSERT IGNORE INTO mha4rdb.epoch (epoch, node) VALUES (0, 'had data')"},
    {STATEMENT_RECORDS, MARIADB, MARIADB_SELECT_NOWAIT RECORDS},
    {STATEMENT_USER_SCHEMAS, MARIADB,
     "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN "
     "('information_schema', 'mysql', 'performance_schema', 'sys', 'mha4rdb', 'test', "
     "'#mysql50#lost+found') AND SCHEMA_NAME NOT LIKE '#mysql50#.%'"},
    {STATEMENT_START_ROLE, MARIADB, "SHOW GLOBAL STATUS LIKE 'Rpl_status'"},
    /* A lock held by somebody (FLUSH TABLES WITH READ LOCK, a backup) is no hang: it is refused at once with
       1205. */
    {STATEMENT_PROBE_WRITE, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR "
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1), (2, $2), (3, $3) ON DUPLICATE KEY UPDATE "
     "written_us = VALUES(written_us)"},
    {STATEMENT_WRITE_CLOSED, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR "
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1) ON DUPLICATE KEY UPDATE written_us = "
     "VALUES(written_us)"},
    {STATEMENT_GTID_RESET, MARIADB, MARIADB_SELECT_NOWAIT PROBE_GTID_RESET_COLUMNS},
    {STATEMENT_RESETS, MARIADB, "SHOW GLOBAL STATUS LIKE 'Com_reset'"},

    /* Unlike row 1 it is logged, and so the same on all servers. */
    {STATEMENT_WRITE_LOGGED, MARIADB,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (2000, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},

    /* Takes the lock under which the log is written. */
    {STATEMENT_LOG_STATUS, MARIADB, "SHOW MASTER STATUS"},
    {STATEMENT_LOG_CONFIGURED, MARIADB, "SELECT @@global.log_bin"},
    {STATEMENT_LOG_EVENT, MARIADB, "SHOW BINLOG EVENTS IN ?1 FROM $2 LIMIT 1"},
    {STATEMENT_LOG_FLUSH, MARIADB, "FLUSH LOCAL BINARY LOGS"},
    {STATEMENT_SERVER_ID, MARIADB, "SELECT @@global.server_id"},
    {STATEMENT_SET_SERVER_ID, MARIADB, "SET GLOBAL server_id = $1"},
    /* A heartbeat each 20 ms: so the source soon sees that the connection was closed. */
    {STATEMENT_RESEND_ACK, MARIADB,
     "SET @rpl_semi_sync_slave = 1, @master_binlog_checksum = @@global.binlog_checksum, "
     "@mariadb_slave_capability = 4, @master_heartbeat_period = 20000000"},
    {STATEMENT_LOG_FOLDER, MARIADB, "SELECT @@global.log_bin_basename"},
    {STATEMENT_DATA_FOLDER, MARIADB, "SELECT @@global.datadir"},
    {STATEMENT_REDO_FOLDER, MARIADB, "SELECT @@global.innodb_log_group_home_dir"},
    {STATEMENT_PROGRAM_FOLDER, MARIADB, "SELECT CONCAT(@@global.basedir, '/bin')"},
    {STATEMENT_DIAGNOSE, MARIADB,
     "SELECT COALESCE(SUM(STATE = 'Waiting for someone to free space'), 0), COALESCE(SUM(STATE = 'Commit'), "
     "0) "
     "FROM information_schema.PROCESSLIST"},

    {STATEMENT_SESSIONS, MARIADB,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, ''), INFO LIKE 'REPLACE INTO mha4rdb.probe %' FROM "
     "information_schema.PROCESSLIST "
     "WHERE USER NOT IN ('system user', 'event_scheduler') AND COMMAND NOT IN ('Binlog Dump', 'Daemon', "
     "'Slave_SQL', 'Slave_worker')"}, /* in a trigger an applier has the definer's name */
    {STATEMENT_KILL, MARIADB, "KILL HARD CONNECTION $1"},
    {STATEMENT_PRIVILEGED_SESSIONS, MARIADB,
     "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST p "
     "WHERE USER NOT IN ('system user', 'event_scheduler', ?1) AND COMMAND NOT IN ('Killed', 'Slave_SQL', "
     "'Slave_worker') AND (EXISTS "
     "(SELECT 1 FROM information_schema.USER_PRIVILEGES g "
     "WHERE g.PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN') "
     "AND LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', p.USER, '''@')) OR EXISTS "
     "(SELECT 1 FROM mysql.roles_mapping m JOIN information_schema.USER_PRIVILEGES g "
     "ON LEFT(g.GRANTEE, CHAR_LENGTH(m.Role) + 2) = CONCAT('''', m.Role, '''') "
     "WHERE m.User = p.USER AND g.PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN')))"},
    {STATEMENT_KILL_QUERY, MARIADB, "KILL SOFT QUERY $1"},
    {STATEMENT_STATE_OF, MARIADB, "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID = $1"},
    {STATEMENT_KILL_USER, MARIADB, "KILL HARD CONNECTION USER ?1"},
    {STATEMENT_SLEEPS, MARIADB,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID = $1 AND STATE = 'User sleep'"},
    {STATEMENT_LONGEST, MARIADB,
     "SELECT ID, USER, HOST, ROUND(TIME_MS / 1000, 1), COALESCE(STATE, ''), COALESCE(LEFT(INFO, 100), '') "
     "FROM information_schema.PROCESSLIST WHERE USER NOT IN ('system user', 'event_scheduler', ?1) "
     "AND COMMAND NOT IN ('Binlog Dump', 'Sleep', 'Daemon') "
     "ORDER BY COALESCE(STATE, '') LIKE 'Waiting for %lock', TIME_MS DESC LIMIT 1"},

    {STATEMENT_LOCK_TIMEOUT, MARIADB,
     "SET SESSION lock_wait_timeout = $1, innodb_lock_wait_timeout = LEAST($1, 5)"},
    /* Threads of the applier's that wait for a client's lock: of a whole table or more, or of a row. For rows
       they also wait for one another. In a trigger they have the definer's name. */
    {STATEMENT_APPLIER_HELD, MARIADB,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST "
     "WHERE (USER = 'system user' OR COMMAND LIKE 'Slave%') AND (STATE LIKE "
     "'Waiting for %lock' OR STATE = 'Waiting for table flush' OR (ID IN (SELECT trx_mysql_thread_id FROM "
     "information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT') AND EXISTS (SELECT 1 FROM "
     "information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST c ON c.ID = t.trx_mysql_thread_id "
     "WHERE c.USER <> 'system user' AND c.COMMAND NOT LIKE 'Slave%' AND t.trx_rows_locked > 0)))"},
    /* No such table is there: it is refused, or waits for a lock first. So nothing is changed or logged. */
    {STATEMENT_TRY_DDL, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, sql_log_bin = 0 FOR ALTER TABLE mha4rdb.no_such_table COMMENT = "
     "''"},
    {STATEMENT_TRY_BACKUP, MARIADB, "SET STATEMENT lock_wait_timeout = 0 FOR BACKUP STAGE START"},
    {STATEMENT_END_TRY, MARIADB, "BACKUP STAGE END"},
    /* Those who may take a backup's lock come before those who may only lock tables. */
    {STATEMENT_LOCK_SUSPECTS, MARIADB,
     "SELECT ID, p.USER, p.HOST, TIME, '' FROM information_schema.PROCESSLIST p JOIN (SELECT GRANTEE, "
     "PRIVILEGE_TYPE FROM information_schema.USER_PRIVILEGES UNION SELECT GRANTEE, PRIVILEGE_TYPE FROM "
     "information_schema.SCHEMA_PRIVILEGES) g ON g.PRIVILEGE_TYPE IN ('SUPER', 'RELOAD', 'LOCK TABLES') AND "
     "(LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', p.USER, '''@') OR EXISTS (SELECT 1 FROM "
     "mysql.roles_mapping m WHERE m.User = p.USER AND "
     "LEFT(g.GRANTEE, CHAR_LENGTH(m.Role) + 2) = CONCAT('''', m.Role, ''''))) "
     "WHERE p.USER NOT IN ('system user', 'event_scheduler', ?1) AND COMMAND NOT IN ('Killed', 'Binlog "
     "Dump', "
     "'Daemon') AND COALESCE(STATE, '') NOT LIKE 'Waiting for %lock' "
     "GROUP BY ID ORDER BY MIN(g.PRIVILEGE_TYPE = 'LOCK TABLES'), TIME DESC LIMIT 4"},

    /* max_statement_time has microseconds, lock_wait_timeout only seconds; both ended it in trials. */
    {STATEMENT_READ_ONLY_ON, MARIADB,
     "SET STATEMENT max_statement_time = $1, lock_wait_timeout = 86400 FOR SET GLOBAL read_only = 1"},
    {STATEMENT_READ_ONLY_OFF, MARIADB, "SET GLOBAL read_only = 0"},
    {STATEMENT_READ_ONLY_ASK, MARIADB, "SELECT " MARIADB_IS_READ_ONLY},
    {STATEMENT_CLOSED_ASK, MARIADB, "SELECT " MARIADB_IS_READ_ONLY},

    {STATEMENT_RULE_ASK, MARIADB,
     "SELECT @@global.rpl_semi_sync_master_enabled, @@global.rpl_semi_sync_master_timeout, "
     "@@global.rpl_semi_sync_master_wait_no_slave, @@global.rpl_semi_sync_master_wait_point"},
    {STATEMENT_SEMI_SYNC_OFF, MARIADB, "SET GLOBAL rpl_semi_sync_master_enabled = 0"},
    {STATEMENT_SEMI_SYNC_ON, MARIADB, "SET GLOBAL rpl_semi_sync_master_enabled = 1"},
    {STATEMENT_WAITING_ASK, MARIADB,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'"},
    /* Seen on 10.11 after cuts that carried one way: a killed dump thread waits in Ack_receiver::remove_slave
       for the acknowledgement receiver, which sleeps as there is no replica; every later dump thread of the
       same replica waits for the killed one to end. Switching semi-sync off wakes it. Seen each time, too,
       where the log that the replica needs next was torn by a crash: the dump thread that is to tell it so
       (error 1236) ends like that instead, unless the replica's side of semi-sync is off. */
    {STATEMENT_SENDERS_STUCK, MARIADB,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND = 'Killed' AND TIME_MS > 2000 "
     "AND STATE = 'Waiting to finalize termination'"},
    {STATEMENT_RULE_TIMEOUT, MARIADB, "SET GLOBAL rpl_semi_sync_master_timeout = $1"},
    {STATEMENT_RULE_WAIT_NO_REPLICA, MARIADB, "SET GLOBAL rpl_semi_sync_master_wait_no_slave = $1"},
    {STATEMENT_RULE_WAIT_POINT, MARIADB, "SET GLOBAL rpl_semi_sync_master_wait_point = 'AFTER_SYNC'"},

    /* 524288 is REPLICATION SLAVE; who has a role at login may have it by that. The table is locked while a
       GRANT waits for its acknowledgement. */
    {STATEMENT_REPLICATION_ACCOUNTS, MARIADB,
     "SET STATEMENT max_statement_time = 0.25, lock_wait_timeout = 1 FOR SELECT " MARIADB_ACCOUNTS},
    {STATEMENT_REPLICATION_ACCOUNTS_NOWAIT, MARIADB,
     "SET STATEMENT max_statement_time = 0.05, lock_wait_timeout = 0 FOR SELECT " MARIADB_ACCOUNTS},
    {STATEMENT_ACCOUNT_LOCK, MARIADB, MARIADB_ON_ACCOUNTS "ALTER USER ?1@?2 ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_UNLOCK, MARIADB, MARIADB_ON_ACCOUNTS "ALTER USER ?1@?2 ACCOUNT UNLOCK"},
    {STATEMENT_ACCOUNT_DROP, MARIADB, MARIADB_ON_ACCOUNTS "DROP USER IF EXISTS ?1@?2"},
    {STATEMENT_ACCOUNT_MAY_MAKE, MARIADB,
     "SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE " OF_OUR_ACCOUNT
     "PRIVILEGE_TYPE = 'REPLICATION SLAVE'"},
    {STATEMENT_ACCOUNT_PASSWORD, MARIADB,
     "SELECT JSON_VALUE(Priv, '$.authentication_string'), JSON_VALUE(Priv, '$.plugin') FROM "
     "mysql.global_priv "
     "WHERE User = ?1 AND Host = ?2"},
    {STATEMENT_ACCOUNT_MAKE, MARIADB,
     MARIADB_ON_ACCOUNTS "CREATE USER IF NOT EXISTS ?1@?2 IDENTIFIED VIA ?4 USING ?3 ACCOUNT LOCK "
                         "PASSWORD EXPIRE NEVER"},
    {STATEMENT_ACCOUNT_GRANT, MARIADB, MARIADB_ON_ACCOUNTS "GRANT REPLICATION SLAVE ON *.* TO ?1@?2"},
    {STATEMENT_SESSIONS_OF, MARIADB,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, '') FROM information_schema.PROCESSLIST "
     "WHERE USER IN (?1, 'unauthenticated user')"},

    {STATEMENT_RECEIVER_ID, MARIADB,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_IO'"},
    {STATEMENT_RECEIVER_AND_APPLIER, MARIADB,
     "SELECT COALESCE(MAX(IF(COMMAND = 'Slave_IO', ID, 0)), 0), COALESCE(MAX(IF(COMMAND = 'Slave_SQL', ID, "
     "0)), 0) FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Slave_IO', 'Slave_SQL')"},
    {STATEMENT_RECEIVER_STOP, MARIADB, "STOP SLAVE IO_THREAD"},
    {STATEMENT_OTHER_RECEIVER_STOP, MARIADB, "STOP SLAVE ?1 IO_THREAD"},
    {STATEMENT_APPLIER_START, MARIADB, "START SLAVE SQL_THREAD"},
    {STATEMENT_APPLIER_STOP, MARIADB, "STOP SLAVE SQL_THREAD"},
    {STATEMENT_RELAY_LOG_EVENTS, MARIADB, "SHOW RELAYLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_APPLY_RELAY_LOG, MARIADB,
     "CHANGE MASTER TO MASTER_DELAY = 0, MASTER_USE_GTID = no, RELAY_LOG_FILE = ?1, RELAY_LOG_POS = $2"},
    {STATEMENT_FOLLOW_BY_GTID, MARIADB, "CHANGE MASTER TO MASTER_USE_GTID = slave_pos"},
    {STATEMENT_FOLLOW_LATE, MARIADB, "CHANGE MASTER TO MASTER_DELAY = $1"},
    {STATEMENT_REPLICA_STOP, MARIADB, "STOP SLAVE"},
    {STATEMENT_REPLICA_START, MARIADB, "START SLAVE"},
    {STATEMENT_REPLICA_FORGET, MARIADB, "RESET SLAVE ALL"},
    {STATEMENT_ACKNOWLEDGE_ON, MARIADB, "SET GLOBAL rpl_semi_sync_slave_enabled = 1"},
    {STATEMENT_ACKNOWLEDGE_OFF, MARIADB, "SET GLOBAL rpl_semi_sync_slave_enabled = 0"},
    {STATEMENT_STRICT_ON, MARIADB, "SET GLOBAL gtid_strict_mode = 1"},
    {STATEMENT_STRICT_OFF, MARIADB, "SET GLOBAL gtid_strict_mode = 0"},
    {STATEMENT_APPLIED, MARIADB, "SELECT @@global.gtid_slave_pos"},
    /* Unlike SHOW MASTER STATUS it waits for nobody who writes the log. */
    {STATEMENT_LOG_PLACE, MARIADB, "SHOW GLOBAL STATUS LIKE 'Binlog_snapshot%'"},
    {STATEMENT_LOG_EVENTS, MARIADB, "SHOW BINLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_UNCHANGED_EXISTS, MARIADB,
     MARIADB_SELECT_NOWAIT "COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND "
                           "TABLE_NAME LIKE 'unchanged'"},
    {STATEMENT_UNCHANGED_ASK, MARIADB,
     MARIADB_SELECT_NOWAIT "domain, server, last, kept FROM mha4rdb.unchanged"},
    {STATEMENT_UNCHANGED_CREATE, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, sql_log_bin = 0 FOR CREATE TABLE IF NOT EXISTS mha4rdb.unchanged "
     "(domain INT UNSIGNED NOT NULL, server INT UNSIGNED NOT NULL, last BIGINT UNSIGNED NOT NULL, kept "
     "BIGINT "
     "UNSIGNED NOT NULL, PRIMARY KEY (domain, server)) ENGINE = InnoDB COMMENT = 'written by each server for "
     "itself, never logged'"},
    {STATEMENT_UNCHANGED_NOTE, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR REPLACE INTO "
     "mha4rdb.unchanged (domain, server, last, kept) VALUES ($1, $2, $3, $4)"},
    {STATEMENT_UNCHANGED_DELETE, MARIADB,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR DELETE FROM "
     "mha4rdb.unchanged WHERE domain = $1 AND server = $2 AND last = $3 AND kept = $4"},
    {STATEMENT_DIAL_TIMEOUT, MARIADB, "SET GLOBAL rpl_semi_sync_slave_kill_conn_timeout = $1"},
    {STATEMENT_NET_TIMEOUT, MARIADB, "SET GLOBAL slave_net_timeout = $1"},
    {STATEMENT_WAIT_APPLIED, MARIADB, "SELECT MASTER_GTID_WAIT(?1, $2)"},
    {STATEMENT_POSITIONS, MARIADB,
     "SELECT @@global.gtid_binlog_pos, @@global.gtid_slave_pos, @@global.gtid_binlog_state"},
    /* What MASTER_DEMOTE_TO_SLAVE=1 (10.10) does, for every version alike: the own log counts as applied. */
    {STATEMENT_SET_APPLIED, MARIADB, "SET GLOBAL gtid_slave_pos = ?1"},
    {STATEMENT_FOLLOW, MARIADB,
     "CHANGE MASTER TO MASTER_HOST = ?1, MASTER_PORT = $2, MASTER_USER = ?3, MASTER_PASSWORD = ?4, "
     "MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = $5, MASTER_SSL = $6, "
     "MASTER_SSL_VERIFY_SERVER_CERT = 0"},

    {STATEMENT_PASSWORD_PAD, MARIADB, "SELECT NULL"},
    {STATEMENT_PASSWORD_PAD, DIALECT_MARIADB, 101000,
     "SELECT IF(@@global.general_log, HEX(@pad := RANDOM_BYTES(256)), NULL)"},
    {STATEMENT_PASSWORD_MASKED, MARIADB,
     "BEGIN NOT ATOMIC DECLARE masked VARBINARY(256) DEFAULT UNHEX(?1); DECLARE plain VARBINARY(256) DEFAULT "
     "''; "
     "FOR i IN 1 .. LENGTH(masked) DO SET plain = CONCAT(plain, CHAR(ASCII(SUBSTR(masked, i)) ^ "
     "ASCII(SUBSTR(@pad, i)))); END FOR; SET @pad = NULL; "
     "EXECUTE IMMEDIATE CONCAT('CHANGE MASTER TO MASTER_PASSWORD = ', QUOTE(plain)); END"},

    {STATEMENT_SCHEMA_EXISTS, MARIADB,
     "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND TABLE_NAME IN "
     "('epoch', 'probe')"},
    {STATEMENT_CREATE_SCHEMA, MARIADB, "CREATE DATABASE IF NOT EXISTS mha4rdb"},
    {STATEMENT_CREATE_EPOCH, MARIADB,
     "CREATE TABLE IF NOT EXISTS mha4rdb.epoch (epoch BIGINT UNSIGNED NOT NULL PRIMARY KEY, node "
     "VARCHAR(255) NOT NULL, "
     "written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)) ENGINE = InnoDB DEFAULT CHARSET = "
     "utf8mb4 "
     "COMMENT = 'one row for each opening for writes'"},
    {STATEMENT_CREATE_PROBE, MARIADB,
     "CREATE TABLE IF NOT EXISTS mha4rdb.probe (id INT NOT NULL PRIMARY KEY, written_us BIGINT UNSIGNED NOT "
     "NULL) "
     "ENGINE = InnoDB COMMENT = 'written by each server for itself, never logged'"},
    {STATEMENT_EPOCH_WRITE, MARIADB, "INSERT INTO mha4rdb.epoch (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_NEW_CREATE, MARIADB, "CREATE TABLE mha4rdb.epoch_new LIKE mha4rdb.epoch"},
    {STATEMENT_EPOCH_NEW_WRITE, MARIADB, "INSERT INTO mha4rdb.epoch_new (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_SWAP, MARIADB,
     "RENAME TABLE mha4rdb.epoch TO mha4rdb.epoch_old, mha4rdb.epoch_new TO mha4rdb.epoch"},
    {STATEMENT_EPOCH_SPARES_DROP, MARIADB, "DROP TABLE IF EXISTS mha4rdb.epoch_new, mha4rdb.epoch_old"},
    {STATEMENT_LAST_GTID, MARIADB, "SELECT @@last_gtid"},

    {STATEMENT_CHECK_VARIABLES, MARIADB, "SHOW GLOBAL VARIABLES WHERE FIND_IN_SET(Variable_name, ?1)"},
    /* Those that read_only does not hold; and on the primary those that its replication has switched off. */
    {STATEMENT_CHECK_EVENTS, MARIADB,
     "SELECT name, definer, enabled FROM (SELECT CONCAT('`', db, '`.`', name, '`') AS name, CONCAT('''', "
     "REPLACE(definer, '@', '''@'''), '''') AS definer, status = 'ENABLED' AS enabled FROM mysql.event WHERE "
     "status IN ('ENABLED', 'SLAVESIDE_DISABLED')) e WHERE @@global.event_scheduler = 'ON' AND IF(enabled, "
     "EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES g WHERE g.PRIVILEGE_TYPE IN ('SUPER', "
     "'READ_ONLY ADMIN', 'READ ONLY ADMIN') AND g.GRANTEE = e.definer), NOT " MARIADB_IS_READ_ONLY
     ") LIMIT 5"},
    /* Nothing but names and engines is asked for: so it opens no table, and reads a small file of each. */
    {STATEMENT_CHECK_TABLES, MARIADB, "SET STATEMENT max_statement_time = 5 FOR SELECT " OTHER_TABLES},
    {STATEMENT_CHECK_KEYS, MARIADB,
     "SET STATEMENT max_statement_time = 3 FOR SELECT " KEYLESS_TABLES("INNODB_SYS_")},
    /* There may be more such tables, one for each of gtid_pos_auto_engines. */
    {STATEMENT_LOADED_PLUGINS, MARIADB, LOADED_PLUGINS},
    {STATEMENT_PLUGIN_OPTIONS, MARIADB, PLUGIN_OPTIONS},
    {STATEMENT_ALL_VARIABLES, MARIADB,
     "SELECT LOWER(VARIABLE_NAME), GLOBAL_VALUE, GLOBAL_VALUE_ORIGIN IN ('CONFIG', 'COMMAND-LINE') OR "
     "(GLOBAL_VALUE_ORIGIN = 'SQL' AND COMMAND_LINE_ARGUMENT IS NOT NULL) OR (VARIABLE_NAME IN "
     "('LC_MESSAGES', 'LC_TIME_NAMES') AND GLOBAL_VALUE <> 'en_US') FROM information_schema.SYSTEM_VARIABLES "
     "ORDER BY 1"},
    {STATEMENT_FOLLOW_FILES, MARIADB,
     "SELECT GROUP_CONCAT(LOWER(VARIABLE_NAME) ORDER BY 1 SEPARATOR ', ') FROM "
     "information_schema.SYSTEM_VARIABLES "
     "WHERE FIND_IN_SET(LOWER(VARIABLE_NAME), ?1) AND GLOBAL_VALUE_ORIGIN NOT IN ('SQL', 'COMMAND-LINE')"},
    {STATEMENT_CHECK_POSITIONS, MARIADB,
     "SELECT MIN(ENGINE) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME LIKE "
     "'gtid_slave_pos%' HAVING SUM(ENGINE = 'InnoDB') = 0"},
    {STATEMENT_CHECK_ORIGINS, MARIADB,
     "SELECT GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = ?1"},
    {STATEMENT_CHECK_TRANSACTIONS, MARIADB,
     "SELECT p.ID, p.USER, p.HOST, TIMESTAMPDIFF(SECOND, t.trx_started, NOW()), t.trx_rows_modified, "
     "COALESCE(LEFT(p.INFO, 100), ''), p.COMMAND <> 'Sleep' AND p.TIME >= $2 AND p.INFO REGEXP "
     "'^[[:space:]]*(INSERT|REPLACE|UPDATE|DELETE|LOAD|ALTER|CREATE[[:space:]]+(OR[[:space:]]+REPLACE[[:"
     "space:]]+)?TABLE)' FROM information_schema.INNODB_TRX t "
     "JOIN "
     "information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id WHERE p.USER <> ?1 AND "
     "COALESCE(p.STATE, "
     "'') NOT LIKE 'Waiting for semi-sync%' AND COALESCE(p.STATE, '') <> 'Commit' AND t.trx_started < "
     "NOW() - INTERVAL $2 SECOND ORDER BY 7 DESC, t.trx_started LIMIT 5"},
    {STATEMENT_CHECK_GRANTS, MARIADB, "SHOW GRANTS"},
    {STATEMENT_CHECK_EXPIRY, MARIADB,
     "SELECT User, Host FROM mysql.global_priv WHERE IF(COALESCE(JSON_VALUE(Priv, '$.password_lifetime'), "
     "-1) "
     "< 0, @@default_password_lifetime, JSON_VALUE(Priv, '$.password_lifetime')) > 0"},
    {STATEMENT_CHECK_ACCOUNTS, MARIADB,
     "SELECT GRANTEE, GROUP_CONCAT(PRIVILEGE_TYPE ORDER BY PRIVILEGE_TYPE SEPARATOR ', '), " ADMINISTRATOR
     " FROM "
     "information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY "
     "ADMIN', 'REPLICATION SLAVE', 'SHOW DATABASES') GROUP BY GRANTEE ORDER BY 3 DESC, GRANTEE DESC"},

    /* ---- MySQL ---- */

    {STATEMENT_SESSION_SETUP, MYSQL,
     "SET SESSION " SESSION_LOGGING
     "wait_timeout = 31536000, net_read_timeout = 60, net_write_timeout = 60, lock_wait_timeout "
     "= 10, innodb_lock_wait_timeout = 5, max_execution_time = 0, autocommit = 1, sql_mode = '', "
     "transaction_read_only = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615, "
     "group_concat_max_len = 1048576, session_track_gtids = OWN_GTID"},

    {STATEMENT_LIMITS_ASK, MYSQL, "SELECT @@global.max_connections, @@global.max_user_connections"},
    {STATEMENT_CONNECTED, MYSQL, "SHOW GLOBAL STATUS LIKE 'Threads_connected'"},
    {STATEMENT_VARIABLE_ASK, MYSQL, "SELECT @@global.$1"},
    {STATEMENT_VARIABLE_SWAP, MYSQL,
     "SET GLOBAL $1 = CAST(IF(@@global.$1 = $2, $3, @@global.$1) AS UNSIGNED)"},
    {STATEMENT_LIMITS_SWAP, MYSQL,
     "SET GLOBAL max_connections = CAST(IF(@@global.max_connections = $1, $2, @@global.max_connections) AS "
     "UNSIGNED), GLOBAL "
     "max_user_connections = CAST(IF(@@global.max_user_connections = $3, $4, @@global.max_user_connections) "
     "AS UNSIGNED)"},

    {STATEMENT_VARIABLES, MYSQL,
     "SELECT @@global.version, @@global.read_only, @@global.gtid_executed, @@global.server_uuid, "
     "@@global.rpl_semi_sync_source_enabled, @@global.rpl_semi_sync_source_timeout, "
     "@@global.rpl_semi_sync_source_wait_no_replica, @@global.rpl_semi_sync_source_wait_point, "
     "@@global.rpl_semi_sync_source_wait_for_replica_count, @@global.rpl_semi_sync_replica_enabled, "
     "@@global.log_bin, @@global.gtid_mode, @@global.sync_relay_log, @@global.relay_log_recovery, "
     "@@global.super_read_only, @@global.offline_mode, @@global.binlog_transaction_compression"},
    /* The GTIDs of transactions that are in the binary log, or on their way there, and not committed yet. */
    {STATEMENT_OWNED, MYSQL, "SELECT @@global.gtid_owned"},
    /* All in one: the server computes all its status variables, however few are asked for. */
    {STATEMENT_SEMI_SYNC_STATUS, MYSQL,
     "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_status', "
     "'Rpl_semi_sync_source_wait_sessions', 'Rpl_semi_sync_source_yes_tx', 'Rpl_semi_sync_source_clients', "
     "'Rpl_semi_sync_replica_status', "
     "'Innodb_redo_log_enabled', 'Com_reset', "
     /* Handler_write counts the rows of this very statement there. */
     "'Innodb_rows_inserted', 'Innodb_rows_updated', 'Innodb_rows_deleted')"},
    {STATEMENT_OPEN_ROWS, MYSQL, OPEN_ROWS},
    {STATEMENT_REPLICA_STATUS, MYSQL, "SHOW REPLICA STATUS"},
    {STATEMENT_RELAY_LOG_EVENTS, MYSQL, "SHOW RELAYLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_SERVER_ID, MYSQL, "SELECT @@global.server_id"},
    {STATEMENT_APPLIER_REASON, MYSQL,
     "SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE FROM "
     "performance_schema.replication_applier_status_by_worker WHERE "
     "CHANNEL_NAME = '' AND LAST_ERROR_NUMBER <> 0 ORDER BY LAST_ERROR_NUMBER = 3030, LAST_ERROR_TIMESTAMP "
     "DESC LIMIT 1"},
    {STATEMENT_WRITTEN_BY, MYSQL, "SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1"},
    {STATEMENT_WRITTEN_EPOCH, MYSQL, "SELECT COALESCE(MAX(epoch), 0) FROM mha4rdb.epoch"},
    {STATEMENT_OLDER_DATA_NOTE, MYSQL,
     "INSERT IGNORE INTO mha4rdb.epoch (epoch, node) VALUES (0, 'had data')"},
    {STATEMENT_RECORDS, MYSQL, MYSQL_SELECT_NOWAIT RECORDS},
    {STATEMENT_USER_SCHEMAS, MYSQL,
     "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN "
     "('information_schema', 'mysql', 'performance_schema', 'sys', 'mha4rdb', '#mysql50#lost+found')"},
    /* The probe's session writes nothing else, and no log ever. The least that lock_wait_timeout takes is a
       second. */
    {STATEMENT_WRITE_LOGGED, MYSQL,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (2000, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},
    {STATEMENT_SYNC_ENGINES, MYSQL, "FLUSH LOCAL ENGINE LOGS"},
    {STATEMENT_PROBE_SETUP, MYSQL,
     "SET SESSION sql_log_bin = 0, lock_wait_timeout = 1, innodb_lock_wait_timeout = 1"},
    {STATEMENT_PROBE_WRITE, MYSQL,
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1), (2, $2), (3, $3) AS new ON DUPLICATE KEY "
     "UPDATE written_us = new.written_us"},
    {STATEMENT_GTID_RESET, MYSQL, MYSQL_SELECT_NOWAIT PROBE_GTID_RESET_COLUMNS},

    {STATEMENT_SESSIONS, MYSQL,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, ''), INFO LIKE 'REPLACE INTO mha4rdb.probe %' FROM "
     "information_schema.PROCESSLIST "
     "WHERE USER NOT IN ('system user', 'event_scheduler') AND COMMAND NOT IN ('Binlog Dump', 'Binlog Dump "
     "GTID', 'Daemon')"},
    {STATEMENT_SESSIONS_OF, MYSQL,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, '') FROM information_schema.PROCESSLIST "
     "WHERE USER IN (?1, 'unauthenticated user')"},
    {STATEMENT_KILL, MYSQL, "KILL CONNECTION $1"},
    {STATEMENT_KILL_QUERY, MYSQL, "KILL QUERY $1"},
    /* The time is in whole seconds, and that of a write counts from when it began to wait for read_only: of
       as old ones the commits come last. */
    {STATEMENT_LONGEST, MYSQL,
     "SELECT ID, USER, HOST, TIME, COALESCE(STATE, ''), COALESCE(LEFT(INFO, 100), '') "
     "FROM information_schema.PROCESSLIST WHERE USER NOT IN ('system user', 'event_scheduler', ?1) "
     "AND COMMAND NOT IN ('Binlog Dump', 'Binlog Dump GTID', 'Sleep', 'Daemon') "
     "ORDER BY STATE LIKE 'Waiting for %lock', TIME DESC, STATE LIKE '%handler commit', "
     "STATE LIKE 'Waiting for semi-sync%' LIMIT 1"},

    /* Whole seconds, one at the least. */
    {STATEMENT_LOCK_TIMEOUT, MYSQL,
     "SET SESSION lock_wait_timeout = $1, innodb_lock_wait_timeout = LEAST($1, 5)"},
    {STATEMENT_APPLIER_HELD, MYSQL,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND (STATE LIKE "
     "'Waiting for %lock' OR STATE = 'Waiting for table flush' OR (ID IN (SELECT trx_mysql_thread_id FROM "
     "information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT') AND EXISTS (SELECT 1 FROM "
     "information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST c ON c.ID = t.trx_mysql_thread_id "
     "WHERE c.USER <> 'system user' AND t.trx_rows_locked > 0)))"},
    /* No such table is there: it is refused, or waits for a lock first. So nothing is changed or logged. */
    {STATEMENT_TRY_DDL, MYSQL, "ALTER TABLE mha4rdb.no_such_table COMMENT = ''"},
    /* Both wait for a server-wide lock before they are refused. Of a table that exists the first would also
       wait for whoever writes to it: for an applier that is behind a large transaction, say. */
    {STATEMENT_TRY_WRITE_LOCK, MYSQL, "LOCK TABLES mha4rdb.no_such_table WRITE"},
    {STATEMENT_TRY_BACKUP, MYSQL, "ANALYZE LOCAL TABLE mha4rdb.probe"},
    {STATEMENT_END_TRY, MYSQL, "UNLOCK TABLES"},
    {STATEMENT_LOCK_HOLDERS, MYSQL,
     "SELECT DISTINCT t.PROCESSLIST_ID, t.PROCESSLIST_USER, t.PROCESSLIST_HOST, t.PROCESSLIST_TIME, "
     "CASE m.OBJECT_TYPE WHEN 'GLOBAL' THEN 'FLUSH TABLES WITH READ LOCK' WHEN 'TABLE' THEN "
     "'LOCK TABLES ... WRITE' ELSE 'LOCK INSTANCE FOR BACKUP' END "
     "FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = "
     "m.OWNER_THREAD_ID WHERE (m.OBJECT_TYPE IN ('GLOBAL', 'BACKUP LOCK') AND m.LOCK_TYPE = 'SHARED' OR "
     "m.LOCK_TYPE = 'SHARED_NO_READ_WRITE' AND t.PROCESSLIST_COMMAND = 'Sleep' AND t.PROCESSLIST_TIME > 1) "
     "AND "
     "m.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_USER <> ?1 ORDER BY 4 DESC LIMIT 4"},
    {STATEMENT_LOCK_SUSPECTS, MYSQL,
     "SELECT ID, USER, HOST, TIME, '' FROM information_schema.PROCESSLIST p "
     "WHERE USER NOT IN ('system user', 'event_scheduler', ?1) AND COMMAND NOT IN ('Killed', 'Binlog Dump', "
     "'Binlog Dump GTID', 'Daemon') AND COALESCE(STATE, '') NOT LIKE 'Waiting for %lock' AND (EXISTS "
     "(SELECT 1 FROM information_schema.USER_PRIVILEGES g WHERE g.PRIVILEGE_TYPE IN ('SUPER', 'RELOAD', "
     "'FLUSH_TABLES', 'BACKUP_ADMIN') AND LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', p.USER, "
     "'''@')) OR EXISTS (SELECT 1 FROM mysql.role_edges e WHERE e.TO_USER = p.USER)) "
     "ORDER BY TIME DESC LIMIT 4"},

    /* Whole seconds; who gives it up earlier ends its session. */
    {STATEMENT_READ_ONLY_ON, MYSQL, "SET SESSION lock_wait_timeout = $1, GLOBAL super_read_only = 1"},
    /* read_only = 0 takes super_read_only with it. */
    {STATEMENT_READ_ONLY_OFF, MYSQL, "SET GLOBAL read_only = 0"},
    /* While super_read_only is being switched on it reads as 1 already, though writes go on (tried on 9.7);
       read_only changes at the end. */
    {STATEMENT_READ_ONLY_ASK, MYSQL, "SELECT @@global.read_only AND @@global.super_read_only"},
    {STATEMENT_CLOSED_ASK, MYSQL, "SELECT @@global.read_only"},
    {STATEMENT_SUPER_READ_ONLY_OFF, MYSQL, "SET GLOBAL super_read_only = 0"},
    {STATEMENT_SUPER_READ_ONLY_ON, MYSQL, "SET GLOBAL super_read_only = 1"},

    {STATEMENT_RULE_ASK, MYSQL,
     "SELECT @@global.rpl_semi_sync_source_enabled, @@global.rpl_semi_sync_source_timeout, "
     "@@global.rpl_semi_sync_source_wait_no_replica, @@global.rpl_semi_sync_source_wait_point, "
     "@@global.rpl_semi_sync_source_wait_for_replica_count"},
    {STATEMENT_SEMI_SYNC_OFF, MYSQL, "SET GLOBAL rpl_semi_sync_source_enabled = 0"},
    {STATEMENT_SEMI_SYNC_ON, MYSQL, "SET GLOBAL rpl_semi_sync_source_enabled = 1"},
    {STATEMENT_WAITING_ASK, MYSQL,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'"},
    {STATEMENT_RULE_COUNT, MYSQL, "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = $1"},
    {STATEMENT_RULE_TIMEOUT, MYSQL, "SET GLOBAL rpl_semi_sync_source_timeout = $1"},
    {STATEMENT_RULE_WAIT_NO_REPLICA, MYSQL, "SET GLOBAL rpl_semi_sync_source_wait_no_replica = $1"},
    {STATEMENT_RULE_WAIT_POINT, MYSQL, "SET GLOBAL rpl_semi_sync_source_wait_point = 'AFTER_SYNC'"},

    {STATEMENT_REPLICATION_ACCOUNTS, MYSQL, "SELECT /*+ MAX_EXECUTION_TIME(500) */ " MYSQL_ACCOUNTS},
    {STATEMENT_REPLICATION_ACCOUNTS_NOWAIT, MYSQL, MYSQL_SELECT_NOWAIT MYSQL_ACCOUNTS},
    {STATEMENT_LOG_OFF, MYSQL, "SET SESSION sql_log_bin = 0"},
    {STATEMENT_LOG_ON, MYSQL, "SET SESSION sql_log_bin = 1"},
    {STATEMENT_ACCOUNT_LOCK, MYSQL, "ALTER USER ?1@?2 ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_UNLOCK, MYSQL, "ALTER USER ?1@?2 ACCOUNT UNLOCK"},
    {STATEMENT_ACCOUNT_DROP, MYSQL, "DROP USER IF EXISTS ?1@?2"},
    {STATEMENT_ACCOUNT_MAY_MAKE, MYSQL,
     "SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE " OF_OUR_ACCOUNT
     "PRIVILEGE_TYPE IN ('REPLICATION SLAVE', 'BACKUP_ADMIN', 'SHOW VIEW') "
     "HAVING COUNT(*) = 3"},
    {STATEMENT_ACCOUNT_MAKE, MYSQL,
     "CREATE USER IF NOT EXISTS ?1@?2 IDENTIFIED BY ?3 PASSWORD EXPIRE NEVER ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_GRANT, MYSQL, "GRANT REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW ON *.* TO ?1@?2"},

    {STATEMENT_RECEIVER_STOP, MYSQL, "STOP REPLICA IO_THREAD"},
    {STATEMENT_RECEIVER_START, MYSQL, "START REPLICA IO_THREAD"},
    {STATEMENT_APPLIER_START, MYSQL, "START REPLICA SQL_THREAD"},
    {STATEMENT_APPLIER_STOP, MYSQL, "STOP REPLICA SQL_THREAD"},
    {STATEMENT_APPLY_RELAY_LOG, MYSQL,
     "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0, SOURCE_AUTO_POSITION = 0, RELAY_LOG_FILE = ?1, "
     "RELAY_LOG_POS = $2"},
    {STATEMENT_REPLICA_THREADS, MYSQL,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND COMMAND <> 'Daemon'"},
    {STATEMENT_DUMP_THREADS, MYSQL,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Binlog Dump', 'Binlog Dump GTID') "
     "AND LEFT(USER, CHAR_LENGTH(?1)) = ?1"},
    {STATEMENT_REPLICA_STOP, MYSQL, "STOP REPLICA"},
    {STATEMENT_REPLICA_START, MYSQL, "START REPLICA"},
    {STATEMENT_REPLICA_FORGET, MYSQL, "RESET REPLICA ALL"},
    {STATEMENT_ONLINE, MYSQL, "SET GLOBAL offline_mode = 0"},
    {STATEMENT_SYNC_RECEIVED_ASK, MYSQL, "SELECT @@global.sync_relay_log"},
    {STATEMENT_SYNC_RECEIVED, MYSQL, "SET GLOBAL sync_relay_log = $1"},
    {STATEMENT_ACKNOWLEDGE_ON, MYSQL, "SET GLOBAL rpl_semi_sync_replica_enabled = 1"},
    {STATEMENT_ACKNOWLEDGE_OFF, MYSQL, "SET GLOBAL rpl_semi_sync_replica_enabled = 0"},
    {STATEMENT_NET_TIMEOUT, MYSQL, "SET GLOBAL replica_net_timeout = $1"},
    {STATEMENT_WAIT_APPLIED, MYSQL, "SELECT WAIT_FOR_EXECUTED_GTID_SET(?1, $2)"},
    /* 9.x gives up after 10 tries by default. 0 is no limit only there: 8.0 does not try again at all. At one
       a second these last for 136 years. */
    {STATEMENT_FOLLOW, MYSQL, MYSQL_FOLLOW},
    /* Only with both threads stopped. In one statement, for each syncs the relay log and two tables. */
    {STATEMENT_FOLLOW_FIRST, MYSQL, MYSQL_FOLLOW ", SOURCE_AUTO_POSITION = 1"},

    {STATEMENT_SCHEMA_EXISTS, MYSQL,
     "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND TABLE_NAME IN "
     "('epoch', 'probe')"},
    {STATEMENT_CREATE_SCHEMA, MYSQL, "CREATE DATABASE IF NOT EXISTS mha4rdb"},
    {STATEMENT_CREATE_EPOCH, MYSQL,
     "CREATE TABLE IF NOT EXISTS mha4rdb.epoch (epoch BIGINT UNSIGNED NOT NULL PRIMARY KEY, node "
     "VARCHAR(255) NOT NULL, written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)) ENGINE = InnoDB "
     "DEFAULT CHARSET = utf8mb4 COMMENT = 'one row for each opening for writes'"},
    {STATEMENT_CREATE_PROBE, MYSQL,
     "CREATE TABLE IF NOT EXISTS mha4rdb.probe (id INT NOT NULL PRIMARY KEY, written_us BIGINT UNSIGNED NOT "
     "NULL) ENGINE = InnoDB COMMENT = 'written by each server for itself, never logged'"},
    {STATEMENT_EPOCH_WRITE, MYSQL, "INSERT INTO mha4rdb.epoch (epoch, node) VALUES ($1, ?2)"},
    /* A row of its own for each session that does it, so that one that is stranded blocks no other; logged,
       and so the same on all servers, unlike row 1. */
    {STATEMENT_HEARTBEAT_WRITE, MYSQL,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (1000 + $1, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},
    /* Logged though there is no such table, and so held up by no lock on one. */
    {STATEMENT_HEARTBEAT_WRITE_WITHOUT_TABLE, MYSQL, "DROP TABLE IF EXISTS mha4rdb.no_such_table_$1"},
    {STATEMENT_EPOCH_NEW_CREATE, MYSQL, "CREATE TABLE mha4rdb.epoch_new LIKE mha4rdb.epoch"},
    {STATEMENT_EPOCH_NEW_WRITE, MYSQL, "INSERT INTO mha4rdb.epoch_new (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_SWAP, MYSQL,
     "RENAME TABLE mha4rdb.epoch TO mha4rdb.epoch_old, mha4rdb.epoch_new TO mha4rdb.epoch"},
    {STATEMENT_EPOCH_SPARES_DROP, MYSQL, "DROP TABLE IF EXISTS mha4rdb.epoch_new, mha4rdb.epoch_old"},
    {STATEMENT_SERVER_UUID, MYSQL, "SELECT @@global.server_uuid"},
    {STATEMENT_EXECUTED, MYSQL, "SELECT @@global.gtid_executed"},
    {STATEMENT_LOG_STATUS, MYSQL, "SHOW MASTER STATUS"},
    {STATEMENT_LOG_STATUS, DIALECT_MYSQL, 80200, "SHOW BINARY LOG STATUS"},
    /* 0: no commit is under way; else a number that changes with each one that ends. */
    {STATEMENT_COMMITS_MARK, MYSQL,
     "SELECT IF(@@global.gtid_owned = '', 0, CRC32(@@global.gtid_executed) + 1)"},
    {STATEMENT_COMMITS_SYNCING, MYSQL,
     "SELECT COALESCE(SUM(STATE = 'waiting for handler commit') AND NOT SUM(STATE LIKE 'Waiting for "
     "semi-sync%'), 0) "
     "FROM information_schema.PROCESSLIST"},
    {STATEMENT_LOG_FLUSH, MYSQL, "FLUSH LOCAL BINARY LOGS"},
    {STATEMENT_LOG_FILES, MYSQL, "SHOW BINARY LOGS"},
    {STATEMENT_LOG_FOLDER, MYSQL, "SELECT @@global.log_bin_basename"},
    {STATEMENT_DATA_FOLDER, MYSQL, "SELECT @@global.datadir"},
    {STATEMENT_REDO_FOLDER, MYSQL, "SELECT @@global.innodb_log_group_home_dir"},
    {STATEMENT_STATE_OF, MYSQL,
     "SELECT IF(EXISTS (SELECT 1 FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id = $1 AND "
     "trx_state = 'LOCK WAIT'), 'Waiting for row lock', STATE) FROM information_schema.PROCESSLIST WHERE ID "
     "= $1"},
    {STATEMENT_STATES, MYSQL,
     "SELECT COALESCE(STATE, ''), COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND NOT IN "
     "('Sleep', "
     "'Daemon', 'Binlog Dump GTID') GROUP BY 1"},

    /* 8.0 has expire_logs_days, too, which counts where the seconds are 0 (read, not tried). */
    {STATEMENT_CHECK_VARIABLES, MYSQL,
     "SHOW GLOBAL VARIABLES WHERE FIND_IN_SET(Variable_name, ?1) AND NOT "
     "(Variable_name = 'binlog_expire_logs_seconds' AND Value = '0' AND EXISTS (SELECT 1 FROM "
     "performance_schema.global_variables v WHERE v.VARIABLE_NAME = 'expire_logs_days' AND v.VARIABLE_VALUE "
     "<> '0'))"},
    {STATEMENT_CHECK_FILTERS, MYSQL,
     "SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters WHERE "
     "FILTER_RULE <> ''"},
    {STATEMENT_CHECK_TABLES, MYSQL, "SELECT /*+ MAX_EXECUTION_TIME(5000) */ " OTHER_TABLES},
    {STATEMENT_CHECK_KEYS, MYSQL, "SELECT /*+ MAX_EXECUTION_TIME(3000) */ " KEYLESS_TABLES("INNODB_")},
    {STATEMENT_LOADED_PLUGINS, MYSQL, LOADED_PLUGINS},
    {STATEMENT_PLUGIN_OPTIONS, MYSQL,
     PLUGIN_OPTIONS " UNION ALL SELECT PLUGIN_NAME, IF(PLUGIN_STATUS = 'ACTIVE', 'ON', 'OFF'), 0 FROM "
                    "information_schema.PLUGINS WHERE PLUGIN_NAME = 'mysql_native_password'"},
    {STATEMENT_ALL_VARIABLES, MYSQL,
     "SELECT VARIABLE_NAME, VARIABLE_VALUE, VARIABLE_SOURCE <> 'COMPILED' FROM "
     "performance_schema.global_variables "
     "LEFT JOIN performance_schema.variables_info USING (VARIABLE_NAME) ORDER BY 1"},
    {STATEMENT_PERSISTED_OPEN, MYSQL,
     "SELECT NOT @@performance_schema OR EXISTS (SELECT 1 FROM performance_schema.persisted_variables WHERE "
     "VARIABLE_NAME IN ('read_only', 'super_read_only', 'skip_replica_start', 'skip_slave_start', "
     "'init_file') "
     "AND VARIABLE_VALUE NOT IN ('ON', '1'))"},
    {STATEMENT_FOLLOW_FILES, MYSQL,
     "SELECT GROUP_CONCAT(VARIABLE_NAME ORDER BY 1 SEPARATOR ', ') FROM performance_schema.variables_info "
     "WHERE FIND_IN_SET(VARIABLE_NAME, ?1) AND VARIABLE_SOURCE NOT IN ('DYNAMIC', 'PERSISTED', "
     "'COMMAND_LINE')"},
    {STATEMENT_CHECK_PLUGINS, MYSQL,
     "SELECT PLUGIN_NAME, PLUGIN_STATUS = 'ACTIVE' FROM information_schema.PLUGINS WHERE PLUGIN_NAME IN "
     "('rpl_semi_sync_source', 'rpl_semi_sync_replica', 'clone')"},
    {STATEMENT_CHECK_OLD_PLUGIN, MYSQL,
     "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = ?1 UNION SELECT 1 FROM mysql.plugin WHERE "
     "name = ?1"},
    /* replicate_same_server_id is an option and no variable: nothing shows it. With log_replica_updates a
       start (10116) warns of it (10190, tried on 9.7); a row, if the log of this start is there and has no
       warning. */
    {STATEMENT_CHECK_OWN_EVENTS, MYSQL,
     "SELECT 1 FROM (SELECT MAX(LOGGED) AS at FROM performance_schema.error_log WHERE ERROR_CODE = "
     "'MY-010116') AS start WHERE start.at IS NOT NULL AND @@global.log_replica_updates AND "
     "@@global.log_error_verbosity >= 2 AND @@global.log_error_suppression_list = '' AND NOT EXISTS (SELECT "
     "1 "
     "FROM performance_schema.error_log WHERE ERROR_CODE = 'MY-010190' AND LOGGED >= start.at)"},
    {STATEMENT_CHECK_GRANTS, MYSQL, "SHOW GRANTS"},
    {STATEMENT_CHECK_EXPIRY, MYSQL,
     "SELECT User, Host FROM mysql.user WHERE COALESCE(password_lifetime, @@default_password_lifetime) > 0"},
    {STATEMENT_CHECK_ACCOUNTS, MYSQL,
     "SELECT GRANTEE, GROUP_CONCAT(PRIVILEGE_TYPE ORDER BY PRIVILEGE_TYPE SEPARATOR ', '), " ADMINISTRATOR
     " FROM "
     "information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE IN ('SUPER', 'CONNECTION_ADMIN', "
     "'REPLICATION SLAVE', 'BACKUP_ADMIN', 'SHOW VIEW') AND GRANTEE NOT LIKE '''mysql.%' GROUP BY GRANTEE "
     "ORDER BY 3 DESC, GRANTEE DESC"},
    {STATEMENT_CHECK_TRANSACTIONS, MYSQL,
     "SELECT p.ID, p.USER, p.HOST, TIMESTAMPDIFF(SECOND, t.trx_started, NOW()), t.trx_rows_modified, "
     "COALESCE(LEFT(p.INFO, 100), ''), p.COMMAND <> 'Sleep' AND p.TIME >= $2 AND p.INFO REGEXP "
     "'^[[:space:]]*(INSERT|REPLACE|UPDATE|DELETE|LOAD|ALTER|CREATE[[:space:]]+(OR[[:space:]]+REPLACE[[:"
     "space:]]+)?TABLE)' FROM information_schema.INNODB_TRX t "
     "JOIN "
     "information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id WHERE p.USER <> ?1 AND "
     "COALESCE(p.STATE, "
     "'') NOT LIKE 'Waiting for semi-sync%' AND COALESCE(p.STATE, '') <> 'Commit' AND t.trx_started < "
     "NOW() - INTERVAL $2 SECOND ORDER BY 7 DESC, t.trx_started LIMIT 5"},
};

/* `since`: the first version of each series that has a change, up to a 0. Series after 11.4 always had it. */
static bool mariadb_is_before(struct dialect dialect, const unsigned long *since)
{
    while (*since && *since / 100 != dialect.version / 100)
        since++;
    return dialect.kind == DIALECT_MARIADB && dialect.version < (*since ?: 110400);
}

bool dialect_cuts_when_acknowledging(struct dialect dialect)
{
    return mariadb_is_before(dialect, (const unsigned long[]){100619, 101109, 110106, 110205, 110403, 0});
}

bool dialect_takes_guard(struct dialect dialect)
{
    return !mariadb_is_before(dialect,
                              (const unsigned long[]){100618, 101108, 110006, 110105, 110204, 110402, 0});
}

const char *dialect_text(enum statement statement, struct dialect dialect)
{
    const struct row *best = NULL;

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        if (rows[i].statement == statement && rows[i].kind == dialect.kind &&
            (!best || (rows[i].since <= dialect.version && rows[i].since >= best->since)))
            best = &rows[i];
    return best ? best->text : NULL;
}
