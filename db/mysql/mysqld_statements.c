/* The statements of dialect.h for MySQL. */
#include "db/mysql/dialect_rows.h"

/* A probe waits for nobody's lock on our own tables, and lock_wait_timeout is at least a second. */
#define MYSQL_SELECT_NOWAIT "SELECT /*+ MAX_EXECUTION_TIME(50) */ "

#define MYSQL_ACCOUNTS                                                         \
    "User, Host, account_locked = 'Y', Repl_slave_priv = 'Y' FROM mysql.user " \
    "WHERE LEFT(User, CHAR_LENGTH(?1)) = ?1"

/* The public key is asked for only on a connection without TLS. The empty password replaces a stored one. */
#define MYSQL_FOLLOW                                                                      \
    "CHANGE REPLICATION SOURCE TO SOURCE_HOST = ?1, SOURCE_PORT = $2, SOURCE_USER = ?3, " \
    "SOURCE_PASSWORD = '', SOURCE_CONNECT_RETRY = 1, SOURCE_RETRY_COUNT = 4294967295, "   \
    "SOURCE_HEARTBEAT_PERIOD = $4, GET_SOURCE_PUBLIC_KEY = 1, $5"

const struct dialect_row mysqld_statements[] = {
    {STATEMENT_SESSION_SETUP, ANY,
     "SET SESSION " SESSION_LOGGING
     "wait_timeout = 31536000, net_read_timeout = 60, net_write_timeout = 60, lock_wait_timeout "
     "= 10, innodb_lock_wait_timeout = 5, max_execution_time = 0, autocommit = 1, sql_mode = '', "
     "transaction_read_only = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615, "
     "group_concat_max_len = 1048576, session_track_gtids = OWN_GTID"},

    {STATEMENT_LIMITS_ASK, ANY, "SELECT @@global.max_connections, @@global.max_user_connections"},
    {STATEMENT_CONNECTED, ANY, "SHOW GLOBAL STATUS LIKE 'Threads_connected'"},
    {STATEMENT_VARIABLE_ASK, ANY, "SELECT @@global.$1"},
    {STATEMENT_VARIABLE_SWAP, ANY, "SET GLOBAL $1 = CAST(IF(@@global.$1 = $2, $3, @@global.$1) AS UNSIGNED)"},
    {STATEMENT_LIMITS_SWAP, ANY,
     "SET GLOBAL max_connections = CAST(IF(@@global.max_connections = $1, $2, @@global.max_connections) AS "
     "UNSIGNED), GLOBAL "
     "max_user_connections = CAST(IF(@@global.max_user_connections = $3, $4, @@global.max_user_connections) "
     "AS UNSIGNED)"},

    {STATEMENT_VARIABLES, ANY,
     "SELECT @@global.version, @@global.read_only, @@global.gtid_executed, @@global.server_uuid, "
     "@@global.rpl_semi_sync_source_enabled, @@global.rpl_semi_sync_source_timeout, "
     "@@global.rpl_semi_sync_source_wait_no_replica, @@global.rpl_semi_sync_source_wait_point, "
     "@@global.rpl_semi_sync_source_wait_for_replica_count, @@global.rpl_semi_sync_replica_enabled, "
     "@@global.log_bin, @@global.gtid_mode, @@global.sync_relay_log, @@global.relay_log_recovery, "
     "@@global.super_read_only, @@global.offline_mode, @@global.binlog_transaction_compression"},
    /* The GTIDs of transactions that are in the binary log, or on their way there, and not committed yet. */
    {STATEMENT_OWNED, ANY, "SELECT @@global.gtid_owned"},
    /* All in one: the server computes all its status variables, however few are asked for. */
    {STATEMENT_SEMI_SYNC_STATUS, ANY,
     "SHOW GLOBAL STATUS WHERE Variable_name IN ('Rpl_semi_sync_source_status', "
     "'Rpl_semi_sync_source_wait_sessions', 'Rpl_semi_sync_source_yes_tx', 'Rpl_semi_sync_source_clients', "
     "'Rpl_semi_sync_replica_status', "
     "'Innodb_redo_log_enabled', 'Com_reset', "
     /* Handler_write counts the rows of this very statement there. */
     "'Innodb_rows_inserted', 'Innodb_rows_updated', 'Innodb_rows_deleted')"},
    {STATEMENT_OPEN_ROWS, ANY, OPEN_ROWS},
    {STATEMENT_REPLICA_STATUS, ANY, "SHOW REPLICA STATUS"},
    {STATEMENT_RELAY_LOG_EVENTS, ANY, "SHOW RELAYLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_SERVER_ID, ANY, "SELECT @@global.server_id"},
    {STATEMENT_APPLIER_REASON, ANY,
     "SELECT LAST_ERROR_NUMBER, LAST_ERROR_MESSAGE FROM "
     "performance_schema.replication_applier_status_by_worker WHERE "
     "CHANNEL_NAME = '' AND LAST_ERROR_NUMBER <> 0 ORDER BY LAST_ERROR_NUMBER = 3030, LAST_ERROR_TIMESTAMP "
     "DESC LIMIT 1"},
    {STATEMENT_WRITTEN_BY, ANY, "SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1"},
    {STATEMENT_WRITTEN_EPOCH, ANY, "SELECT COALESCE(MAX(epoch), 0) FROM mha4rdb.epoch"},
    {STATEMENT_OLDER_DATA_NOTE, ANY, "INSERT IGNORE INTO mha4rdb.epoch (epoch, node) VALUES (0, 'had data')"},
    {STATEMENT_RECORDS, ANY, MYSQL_SELECT_NOWAIT RECORDS},
    {STATEMENT_USER_SCHEMAS, ANY,
     "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN "
     "('information_schema', 'mysql', 'performance_schema', 'sys', 'mha4rdb', '#mysql50#lost+found')"},
    /* The probe's session writes nothing else, and no log ever. The least that lock_wait_timeout takes is a
       second. */
    {STATEMENT_WRITE_LOGGED, ANY,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (2000, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},
    {STATEMENT_SYNC_ENGINES, ANY, "FLUSH LOCAL ENGINE LOGS"},
    {STATEMENT_PROBE_SETUP, ANY,
     "SET SESSION sql_log_bin = 0, lock_wait_timeout = 1, innodb_lock_wait_timeout = 1"},
    {STATEMENT_PROBE_WRITE, ANY,
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1), (2, $2), (3, $3) AS new ON DUPLICATE KEY "
     "UPDATE written_us = new.written_us"},
    {STATEMENT_GTID_RESET, ANY, MYSQL_SELECT_NOWAIT PROBE_GTID_RESET_COLUMNS},

    {STATEMENT_SESSIONS, ANY,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, ''), INFO LIKE 'REPLACE INTO mha4rdb.probe %' FROM "
     "information_schema.PROCESSLIST "
     "WHERE USER NOT IN ('system user', 'event_scheduler') AND COMMAND NOT IN ('Binlog Dump', 'Binlog Dump "
     "GTID', 'Daemon')"},
    {STATEMENT_SESSIONS_OF, ANY,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, '') FROM information_schema.PROCESSLIST "
     "WHERE USER IN (?1, 'unauthenticated user')"},
    {STATEMENT_KILL, ANY, "KILL CONNECTION $1"},
    {STATEMENT_KILL_QUERY, ANY, "KILL QUERY $1"},
    /* The time is in whole seconds, and that of a write counts from when it began to wait for read_only: of
       as old ones the commits come last. */
    {STATEMENT_LONGEST, ANY,
     "SELECT ID, USER, HOST, TIME, COALESCE(STATE, ''), COALESCE(LEFT(INFO, 100), '') "
     "FROM information_schema.PROCESSLIST WHERE USER NOT IN ('system user', 'event_scheduler', ?1) "
     "AND COMMAND NOT IN ('Binlog Dump', 'Binlog Dump GTID', 'Sleep', 'Daemon') "
     "ORDER BY STATE LIKE 'Waiting for %lock', TIME DESC, STATE LIKE '%handler commit', "
     "STATE LIKE 'Waiting for semi-sync%' LIMIT 1"},

    /* Whole seconds, one at the least. */
    {STATEMENT_LOCK_TIMEOUT, ANY,
     "SET SESSION lock_wait_timeout = $1, innodb_lock_wait_timeout = LEAST($1, 5)"},
    {STATEMENT_APPLIER_HELD, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND (STATE LIKE "
     "'Waiting for %lock' OR STATE = 'Waiting for table flush' OR (ID IN (SELECT trx_mysql_thread_id FROM "
     "information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT') AND EXISTS (SELECT 1 FROM "
     "information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST c ON c.ID = t.trx_mysql_thread_id "
     "WHERE c.USER <> 'system user' AND t.trx_rows_locked > 0)))"},
    /* No such table is there: it is refused, or waits for a lock first. So nothing is changed or logged. */
    {STATEMENT_TRY_DDL, ANY, "ALTER TABLE mha4rdb.no_such_table COMMENT = ''"},
    /* Both wait for a server-wide lock before they are refused. Of a table that exists the first would also
       wait for whoever writes to it: for an applier that is behind a large transaction, say. */
    {STATEMENT_TRY_WRITE_LOCK, ANY, "LOCK TABLES mha4rdb.no_such_table WRITE"},
    {STATEMENT_TRY_BACKUP, ANY, "ANALYZE LOCAL TABLE mha4rdb.probe"},
    {STATEMENT_END_TRY, ANY, "UNLOCK TABLES"},
    {STATEMENT_LOCK_HOLDERS, ANY,
     "SELECT DISTINCT t.PROCESSLIST_ID, t.PROCESSLIST_USER, t.PROCESSLIST_HOST, t.PROCESSLIST_TIME, "
     "CASE m.OBJECT_TYPE WHEN 'GLOBAL' THEN 'FLUSH TABLES WITH READ LOCK' WHEN 'TABLE' THEN "
     "'LOCK TABLES ... WRITE' ELSE 'LOCK INSTANCE FOR BACKUP' END "
     "FROM performance_schema.metadata_locks m JOIN performance_schema.threads t ON t.THREAD_ID = "
     "m.OWNER_THREAD_ID WHERE (m.OBJECT_TYPE IN ('GLOBAL', 'BACKUP LOCK') AND m.LOCK_TYPE = 'SHARED' OR "
     "m.LOCK_TYPE = 'SHARED_NO_READ_WRITE' AND t.PROCESSLIST_COMMAND = 'Sleep' AND t.PROCESSLIST_TIME > 1) "
     "AND "
     "m.LOCK_STATUS = 'GRANTED' AND t.PROCESSLIST_USER <> ?1 ORDER BY 4 DESC LIMIT 4"},
    {STATEMENT_LOCK_SUSPECTS, ANY,
     "SELECT ID, USER, HOST, TIME, '' FROM information_schema.PROCESSLIST p "
     "WHERE USER NOT IN ('system user', 'event_scheduler', ?1) AND COMMAND NOT IN ('Killed', 'Binlog Dump', "
     "'Binlog Dump GTID', 'Daemon') AND COALESCE(STATE, '') NOT LIKE 'Waiting for %lock' AND (EXISTS "
     "(SELECT 1 FROM information_schema.USER_PRIVILEGES g WHERE g.PRIVILEGE_TYPE IN ('SUPER', 'RELOAD', "
     "'FLUSH_TABLES', 'BACKUP_ADMIN') AND LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', p.USER, "
     "'''@')) OR EXISTS (SELECT 1 FROM mysql.role_edges e WHERE e.TO_USER = p.USER)) "
     "ORDER BY TIME DESC LIMIT 4"},

    /* Whole seconds; who gives it up earlier ends its session. */
    {STATEMENT_READ_ONLY_ON, ANY, "SET SESSION lock_wait_timeout = $1, GLOBAL super_read_only = 1"},
    /* read_only = 0 takes super_read_only with it. */
    {STATEMENT_READ_ONLY_OFF, ANY, "SET GLOBAL read_only = 0"},
    /* While super_read_only is being switched on it reads as 1 already, though writes go on (tried on 9.7);
       read_only changes at the end. */
    {STATEMENT_READ_ONLY_ASK, ANY, "SELECT @@global.read_only AND @@global.super_read_only"},
    {STATEMENT_CLOSED_ASK, ANY, "SELECT @@global.read_only"},
    {STATEMENT_SUPER_READ_ONLY_OFF, ANY, "SET GLOBAL super_read_only = 0"},
    {STATEMENT_SUPER_READ_ONLY_ON, ANY, "SET GLOBAL super_read_only = 1"},

    {STATEMENT_RULE_ASK, ANY,
     "SELECT @@global.rpl_semi_sync_source_enabled, @@global.rpl_semi_sync_source_timeout, "
     "@@global.rpl_semi_sync_source_wait_no_replica, @@global.rpl_semi_sync_source_wait_point, "
     "@@global.rpl_semi_sync_source_wait_for_replica_count"},
    {STATEMENT_SEMI_SYNC_OFF, ANY, "SET GLOBAL rpl_semi_sync_source_enabled = 0"},
    {STATEMENT_SEMI_SYNC_ON, ANY, "SET GLOBAL rpl_semi_sync_source_enabled = 1"},
    {STATEMENT_WAITING_ASK, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'"},
    {STATEMENT_RULE_COUNT, ANY, "SET GLOBAL rpl_semi_sync_source_wait_for_replica_count = $1"},
    {STATEMENT_RULE_TIMEOUT, ANY, "SET GLOBAL rpl_semi_sync_source_timeout = $1"},
    {STATEMENT_RULE_WAIT_NO_REPLICA, ANY, "SET GLOBAL rpl_semi_sync_source_wait_no_replica = $1"},
    {STATEMENT_RULE_WAIT_POINT, ANY, "SET GLOBAL rpl_semi_sync_source_wait_point = 'AFTER_SYNC'"},

    {STATEMENT_REPLICATION_ACCOUNTS, ANY, "SELECT /*+ MAX_EXECUTION_TIME(500) */ " MYSQL_ACCOUNTS},
    {STATEMENT_REPLICATION_ACCOUNTS_NOWAIT, ANY, MYSQL_SELECT_NOWAIT MYSQL_ACCOUNTS},
    {STATEMENT_LOG_OFF, ANY, "SET SESSION sql_log_bin = 0"},
    {STATEMENT_LOG_ON, ANY, "SET SESSION sql_log_bin = 1"},
    {STATEMENT_ACCOUNT_LOCK, ANY, "ALTER USER ?1@?2 ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_UNLOCK, ANY, "ALTER USER ?1@?2 ACCOUNT UNLOCK"},
    {STATEMENT_ACCOUNT_DROP, ANY, "DROP USER IF EXISTS ?1@?2"},
    {STATEMENT_ACCOUNT_MAY_MAKE, ANY,
     "SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE " OF_OUR_ACCOUNT
     "PRIVILEGE_TYPE IN ('REPLICATION SLAVE', 'BACKUP_ADMIN', 'SHOW VIEW') "
     "HAVING COUNT(*) = 3"},
    {STATEMENT_ACCOUNT_MAKE, ANY,
     "CREATE USER IF NOT EXISTS ?1@?2 IDENTIFIED BY ?3 PASSWORD EXPIRE NEVER ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_GRANT, ANY, "GRANT REPLICATION SLAVE, BACKUP_ADMIN, SHOW VIEW ON *.* TO ?1@?2"},

    {STATEMENT_RECEIVER_STOP, ANY, "STOP REPLICA IO_THREAD"},
    {STATEMENT_RECEIVER_START, ANY, "START REPLICA IO_THREAD USER = ?1 PASSWORD = ?2"},
    {STATEMENT_APPLIER_START, ANY, "START REPLICA SQL_THREAD"},
    {STATEMENT_APPLIER_STOP, ANY, "STOP REPLICA SQL_THREAD"},
    {STATEMENT_APPLY_RELAY_LOG, ANY,
     "CHANGE REPLICATION SOURCE TO SOURCE_DELAY = 0, SOURCE_AUTO_POSITION = 0, RELAY_LOG_FILE = ?1, "
     "RELAY_LOG_POS = $2"},
    {STATEMENT_REPLICA_THREADS, ANY,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE USER = 'system user' AND COMMAND <> 'Daemon'"},
    {STATEMENT_DUMP_THREADS, ANY,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Binlog Dump', 'Binlog Dump GTID') "
     "AND LEFT(USER, CHAR_LENGTH(?1)) = ?1"},
    {STATEMENT_REPLICA_STOP, ANY, "STOP REPLICA"},
    {STATEMENT_REPLICA_START, ANY, "START REPLICA USER = ?1 PASSWORD = ?2"},
    {STATEMENT_REPLICA_FORGET, ANY, "RESET REPLICA ALL"},
    {STATEMENT_ONLINE, ANY, "SET GLOBAL offline_mode = 0"},
    {STATEMENT_SYNC_RECEIVED_ASK, ANY, "SELECT @@global.sync_relay_log"},
    {STATEMENT_SYNC_RECEIVED, ANY, "SET GLOBAL sync_relay_log = $1"},
    {STATEMENT_ACKNOWLEDGE_ON, ANY, "SET GLOBAL rpl_semi_sync_replica_enabled = 1"},
    {STATEMENT_ACKNOWLEDGE_OFF, ANY, "SET GLOBAL rpl_semi_sync_replica_enabled = 0"},
    {STATEMENT_NET_TIMEOUT, ANY, "SET GLOBAL replica_net_timeout = $1"},
    {STATEMENT_WAIT_APPLIED, ANY, "SELECT WAIT_FOR_EXECUTED_GTID_SET(?1, $2)"},
    /* 9.x gives up after 10 tries by default. 0 is no limit only there: 8.0 does not try again at all. At one
       a second these last for 136 years. */
    {STATEMENT_FOLLOW, ANY, MYSQL_FOLLOW},
    /* Only with both threads stopped. In one statement, for each syncs the relay log and two tables. */
    {STATEMENT_FOLLOW_FIRST, ANY, MYSQL_FOLLOW ", SOURCE_AUTO_POSITION = 1"},

    {STATEMENT_SCHEMA_EXISTS, ANY,
     "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND TABLE_NAME IN "
     "('epoch', 'probe')"},
    {STATEMENT_CREATE_SCHEMA, ANY, "CREATE DATABASE IF NOT EXISTS mha4rdb"},
    {STATEMENT_CREATE_EPOCH, ANY,
     "CREATE TABLE IF NOT EXISTS mha4rdb.epoch (epoch BIGINT UNSIGNED NOT NULL PRIMARY KEY, node "
     "VARCHAR(255) NOT NULL, written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)) ENGINE = InnoDB "
     "DEFAULT CHARSET = utf8mb4 COMMENT = 'one row for each opening for writes'"},
    {STATEMENT_CREATE_PROBE, ANY,
     "CREATE TABLE IF NOT EXISTS mha4rdb.probe (id INT NOT NULL PRIMARY KEY, written_us BIGINT UNSIGNED NOT "
     "NULL) ENGINE = InnoDB COMMENT = 'written by each server for itself, never logged'"},
    {STATEMENT_EPOCH_WRITE, ANY, "INSERT INTO mha4rdb.epoch (epoch, node) VALUES ($1, ?2)"},
    /* A row of its own for each session that does it, so that one that is stranded blocks no other; logged,
       and so the same on all servers, unlike row 1. */
    {STATEMENT_HEARTBEAT_WRITE, ANY,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (1000 + $1, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},
    /* Logged though there is no such table, and so held up by no lock on one. */
    {STATEMENT_HEARTBEAT_WRITE_WITHOUT_TABLE, ANY, "DROP TABLE IF EXISTS mha4rdb.no_such_table_$1"},
    {STATEMENT_EPOCH_NEW_CREATE, ANY, "CREATE TABLE mha4rdb.epoch_new LIKE mha4rdb.epoch"},
    {STATEMENT_EPOCH_NEW_WRITE, ANY, "INSERT INTO mha4rdb.epoch_new (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_SWAP, ANY,
     "RENAME TABLE mha4rdb.epoch TO mha4rdb.epoch_old, mha4rdb.epoch_new TO mha4rdb.epoch"},
    {STATEMENT_EPOCH_SPARES_DROP, ANY, "DROP TABLE IF EXISTS mha4rdb.epoch_new, mha4rdb.epoch_old"},
    {STATEMENT_SERVER_UUID, ANY, "SELECT @@global.server_uuid"},
    {STATEMENT_EXECUTED, ANY, "SELECT @@global.gtid_executed"},
    {STATEMENT_LOG_STATUS, ANY, "SHOW MASTER STATUS"},
    {STATEMENT_LOG_STATUS, 80200, "SHOW BINARY LOG STATUS"},
    /* 0: no commit is under way; else a number that changes with each one that ends. */
    {STATEMENT_COMMITS_MARK, ANY,
     "SELECT IF(@@global.gtid_owned = '', 0, CRC32(@@global.gtid_executed) + 1)"},
    /* Tried: 8.0.33 goes on saying that it compresses for the rest of the commit; 8.4.2 does not, and
       there a long compression must not pass for a sync. */
    {STATEMENT_COMMITS_SYNCING, ANY,
     "SELECT COALESCE(SUM(STATE IN ('waiting for handler commit', 'Compressing transaction changes.')) "
     "AND NOT SUM(STATE LIKE 'Waiting for semi-sync%'), 0) FROM information_schema.PROCESSLIST"},
    {STATEMENT_COMMITS_SYNCING, 80400,
     "SELECT COALESCE(SUM(STATE = 'waiting for handler commit') AND NOT SUM(STATE LIKE 'Waiting for "
     "semi-sync%'), 0) "
     "FROM information_schema.PROCESSLIST"},
    {STATEMENT_LOG_FLUSH, ANY, "FLUSH LOCAL BINARY LOGS"},
    {STATEMENT_LOG_FILES, ANY, "SHOW BINARY LOGS"},
    {STATEMENT_LOG_FOLDER, ANY, "SELECT @@global.log_bin_basename"},
    {STATEMENT_DATA_FOLDER, ANY, "SELECT @@global.datadir"},
    {STATEMENT_REDO_FOLDER, ANY, "SELECT @@global.innodb_log_group_home_dir"},
    {STATEMENT_STATE_OF, ANY,
     "SELECT IF(EXISTS (SELECT 1 FROM information_schema.INNODB_TRX WHERE trx_mysql_thread_id = $1 AND "
     "trx_state = 'LOCK WAIT'), 'Waiting for row lock', STATE) FROM information_schema.PROCESSLIST WHERE ID "
     "= $1"},
    {STATEMENT_STATES, ANY,
     "SELECT COALESCE(STATE, ''), COUNT(*) FROM information_schema.PROCESSLIST WHERE COMMAND NOT IN "
     "('Sleep', "
     "'Daemon', 'Binlog Dump GTID') GROUP BY 1"},

    /* 8.0 has expire_logs_days, too, which counts where the seconds are 0 (read, not tried). */
    {STATEMENT_CHECK_VARIABLES, ANY,
     "SHOW GLOBAL VARIABLES WHERE FIND_IN_SET(Variable_name, ?1) AND NOT "
     "(Variable_name = 'binlog_expire_logs_seconds' AND Value = '0' AND EXISTS (SELECT 1 FROM "
     "performance_schema.global_variables v WHERE v.VARIABLE_NAME = 'expire_logs_days' AND v.VARIABLE_VALUE "
     "<> '0'))"},
    {STATEMENT_CHECK_FILTERS, ANY,
     "SELECT FILTER_NAME, FILTER_RULE FROM performance_schema.replication_applier_global_filters WHERE "
     "FILTER_RULE <> ''"},
    {STATEMENT_CHECK_TABLES, ANY, "SELECT /*+ MAX_EXECUTION_TIME(5000) */ " OTHER_TABLES},
    {STATEMENT_CHECK_KEYS, ANY, "SELECT /*+ MAX_EXECUTION_TIME(3000) */ " KEYLESS_TABLES("INNODB_", "")},
    {STATEMENT_NEEDS_PLUGINS, ANY, NEEDS_PLUGINS("0")},
    {STATEMENT_NEEDS_FUNCTIONS, ANY, NEEDS_FUNCTIONS},
    {STATEMENT_NEEDS_ACCOUNTS, ANY,
     "SELECT User, Host FROM mysql.user WHERE " FROM_OTHER_HOSTS
     " AND account_locked = 'N' ORDER BY 1, 2 LIMIT 1000"},
    {STATEMENT_ENGINES_IN_USE, ANY, "SELECT /*+ MAX_EXECUTION_TIME(3000) */ " ENGINES_IN_USE},
    /* Without EVENT none is listed, but those that have run are in the statistics. */
    {STATEMENT_EVENT_SCHEDULER, ANY,
     "SELECT @@global.event_scheduler = 'ON', " MAY_RESUME_EVENTS ", EXISTS (SELECT 1 FROM "
     "performance_schema.events_statements_summary_by_program WHERE OBJECT_TYPE = 'EVENT'), "
     "IF(@@version RLIKE '^8[.][01][.]', 'EVENT, SET_USER_ID', 'EVENT, SET_ANY_DEFINER')"},
    {STATEMENT_EVENTS, ANY,
     "SELECT EVENT_SCHEMA, EVENT_NAME, DEFINER, STATUS, COALESCE(UNIX_TIMESTAMP(LAST_ALTERED), 0), "
     "COALESCE(CONVERT_TZ(EXECUTE_AT, TIME_ZONE, '+00:00') <= UTC_TIMESTAMP(), 0), "
     "CHARACTER_SET_CLIENT, COLLATION_CONNECTION FROM information_schema.EVENTS "
     "WHERE DEFINER LIKE '%@%' ORDER BY 1, 2"},
    {STATEMENT_EVENT_CHARACTERS, ANY, EVENT_CHARACTERS},
    {STATEMENT_EVENT_RESUME, ANY, EVENT_RESUME},
    {STATEMENT_LOADED_PLUGINS, ANY, LOADED_PLUGINS},
    {STATEMENT_PLUGIN_OPTIONS, ANY,
     PLUGIN_OPTIONS " UNION ALL SELECT PLUGIN_NAME, IF(PLUGIN_STATUS = 'ACTIVE', 'ON', 'OFF'), 0 FROM "
                    "information_schema.PLUGINS WHERE PLUGIN_NAME = 'mysql_native_password'"},
    {STATEMENT_ALL_VARIABLES, ANY,
     "SELECT VARIABLE_NAME, VARIABLE_VALUE, VARIABLE_SOURCE <> 'COMPILED' FROM "
     "performance_schema.global_variables "
     "LEFT JOIN performance_schema.variables_info USING (VARIABLE_NAME) ORDER BY 1"},
    {STATEMENT_PERSISTED_OPEN, ANY,
     "SELECT NOT @@performance_schema OR EXISTS (SELECT 1 FROM performance_schema.persisted_variables WHERE "
     "VARIABLE_NAME IN ('read_only', 'super_read_only', 'skip_replica_start', 'skip_slave_start', "
     "'init_file') "
     "AND VARIABLE_VALUE NOT IN ('ON', '1'))"},
    {STATEMENT_FOLLOW_FILES, ANY,
     "SELECT GROUP_CONCAT(VARIABLE_NAME ORDER BY 1 SEPARATOR ', ') FROM performance_schema.variables_info "
     "WHERE FIND_IN_SET(VARIABLE_NAME, ?1) AND VARIABLE_SOURCE NOT IN ('DYNAMIC', 'PERSISTED', "
     "'COMMAND_LINE')"},
    {STATEMENT_CHECK_PLUGINS, ANY,
     "SELECT PLUGIN_NAME, PLUGIN_STATUS = 'ACTIVE' FROM information_schema.PLUGINS WHERE PLUGIN_NAME IN "
     "('rpl_semi_sync_source', 'rpl_semi_sync_replica', 'clone')"},
    {STATEMENT_CHECK_OLD_PLUGIN, ANY,
     "SELECT 1 FROM information_schema.PLUGINS WHERE PLUGIN_NAME = ?1 UNION SELECT 1 FROM mysql.plugin WHERE "
     "name = ?1"},
    /* replicate_same_server_id is an option and no variable: nothing shows it. With log_replica_updates a
       start (10116) warns of it (10190, tried on 9.7); a row, if the log of this start is there and has no
       warning. */
    {STATEMENT_CHECK_OWN_EVENTS, ANY,
     "SELECT 1 FROM (SELECT MAX(LOGGED) AS at FROM performance_schema.error_log WHERE ERROR_CODE = "
     "'MY-010116') AS start WHERE start.at IS NOT NULL AND @@global.log_replica_updates AND "
     "@@global.log_error_verbosity >= 2 AND @@global.log_error_suppression_list = '' AND NOT EXISTS (SELECT "
     "1 "
     "FROM performance_schema.error_log WHERE ERROR_CODE = 'MY-010190' AND LOGGED >= start.at)"},
    {STATEMENT_CHECK_GRANTS, ANY, "SHOW GRANTS"},
    {STATEMENT_CHECK_EXPIRY, ANY,
     "SELECT User, Host FROM mysql.user WHERE COALESCE(password_lifetime, @@default_password_lifetime) > 0"},
    {STATEMENT_CHECK_ACCOUNTS, ANY,
     "SELECT GRANTEE, GROUP_CONCAT(PRIVILEGE_TYPE ORDER BY PRIVILEGE_TYPE SEPARATOR ', '), " ADMINISTRATOR
     " FROM "
     "information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE IN ('SUPER', 'CONNECTION_ADMIN', "
     "'REPLICATION SLAVE', 'BACKUP_ADMIN', 'SHOW VIEW') AND GRANTEE NOT LIKE '''mysql.%' GROUP BY GRANTEE "
     "ORDER BY 3 DESC, GRANTEE DESC"},
    {STATEMENT_CHECK_TRANSACTIONS, ANY,
     "SELECT p.ID, p.USER, p.HOST, TIMESTAMPDIFF(SECOND, t.trx_started, NOW()), t.trx_rows_modified, "
     "COALESCE(LEFT(p.INFO, 100), ''), p.COMMAND <> 'Sleep' AND p.TIME >= $2 AND p.INFO REGEXP "
     "'^[[:space:]]*(INSERT|REPLACE|UPDATE|DELETE|LOAD|ALTER|CREATE[[:space:]]+(OR[[:space:]]+REPLACE[[:"
     "space:]]+)?TABLE)' FROM information_schema.INNODB_TRX t "
     "JOIN "
     "information_schema.PROCESSLIST p ON p.ID = t.trx_mysql_thread_id WHERE p.USER <> ?1 AND "
     "COALESCE(p.STATE, "
     "'') NOT LIKE 'Waiting for semi-sync%' AND COALESCE(p.STATE, '') <> 'Commit' AND t.trx_started < "
     "NOW() - INTERVAL $2 SECOND ORDER BY 7 DESC, t.trx_started LIMIT 5"},
    {0},
};
