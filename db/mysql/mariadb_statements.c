/* The statements of dialect.h for MariaDB. */
#include "db/mysql/dialect_rows.h"

/* A number until 11.8, a word since 12.0: OFF, ON, and two that forbid more. */
#define MARIADB_IS_READ_ONLY "(CAST(@@global.read_only AS CHAR) NOT IN ('0', 'OFF'))"

/* A probe waits for nobody's lock on our own tables. */
#define MARIADB_SELECT_NOWAIT "SET STATEMENT lock_wait_timeout = 0 FOR SELECT "

#define MARIADB_ACCOUNTS                                                             \
    "User, Host, COALESCE(JSON_VALUE(Priv, '$.account_locked'), 0), "                \
    "COALESCE(JSON_VALUE(Priv, '$.access'), 0) & 524288 != 0 OR "                    \
    "COALESCE(JSON_VALUE(Priv, '$.default_role'), '') != '' FROM mysql.global_priv " \
    "WHERE LEFT(User, CHAR_LENGTH(?1)) = ?1 AND COALESCE(JSON_VALUE(Priv, '$.is_role'), 0) = 0"

/* Statements about accounts do not heed lock_wait_timeout (tried on 10.11). */
#define MARIADB_ON_ACCOUNTS "SET STATEMENT sql_log_bin = 0, max_statement_time = 1 FOR "

const struct dialect_row mariadb_statements[] = {
    /* Our own sessions: no limits of a global default (sql_select_limit cuts SHOW's answers too), no
       reconnect after a night, nothing that waits for a metadata lock for ever. */
    {STATEMENT_SESSION_SETUP, ANY,
     "SET SESSION " SESSION_LOGGING
     "wait_timeout = 31536000, net_read_timeout = 60, net_write_timeout = 60, lock_wait_timeout "
     "= 10, "
     "innodb_lock_wait_timeout = 5, max_statement_time = 0, autocommit = 1, sql_mode = '', "
     "tx_read_only = 0, sql_big_selects = 1, sql_select_limit = 18446744073709551615, group_concat_max_len = "
     "1048576"},

    /* max_user_connections does not bind who has CONNECTION ADMIN. */
    {STATEMENT_LIMITS_ASK, ANY, "SELECT @@global.max_connections, 0"},
    {STATEMENT_CONNECTED, ANY, "SHOW GLOBAL STATUS LIKE 'Threads_connected'"},
    {STATEMENT_VARIABLE_ASK, ANY, "SELECT @@global.$1"},
    {STATEMENT_VARIABLE_SWAP, ANY, "SET GLOBAL $1 = CAST(IF(@@global.$1 = $2, $3, @@global.$1) AS UNSIGNED)"},
    {STATEMENT_LIMITS_SWAP, ANY,
     "SET GLOBAL max_connections = IF(@@global.max_connections = $1, $2, @@global.max_connections)"},

    {STATEMENT_VARIABLES, ANY,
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
    {STATEMENT_SEMI_SYNC_STATUS, ANY, "SHOW GLOBAL STATUS LIKE 'Rpl_semi_sync%'"},
    {STATEMENT_ROWS_CHANGED, ANY, "SHOW GLOBAL STATUS LIKE 'Handler_%te'"}, /* write, update, delete */
    {STATEMENT_OPEN_ROWS, ANY, OPEN_ROWS},
    /* of named connections, too */
    {STATEMENT_REPLICA_STATUS, ANY, "SHOW ALL SLAVES STATUS"},
    {STATEMENT_WRITTEN_BY, ANY, "SELECT node FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 1"},
    {STATEMENT_WRITTEN_EPOCH, ANY, "SELECT COALESCE(MAX(epoch), 0) FROM mha4rdb.epoch"},
    {STATEMENT_OLDER_DATA_NOTE, ANY, "INSERT IGNORE INTO mha4rdb.epoch (epoch, node) VALUES (0, 'had data')"},
    {STATEMENT_RECORDS, ANY, MARIADB_SELECT_NOWAIT RECORDS},
    {STATEMENT_USER_SCHEMAS, ANY,
     "SELECT COUNT(*) FROM information_schema.SCHEMATA WHERE SCHEMA_NAME NOT IN "
     "('information_schema', 'mysql', 'performance_schema', 'sys', 'mha4rdb', 'test', "
     "'#mysql50#lost+found') AND SCHEMA_NAME NOT LIKE '#mysql50#.%'"},
    {STATEMENT_START_ROLE, ANY, "SHOW GLOBAL STATUS LIKE 'Rpl_status'"},
    /* A lock held by somebody (FLUSH TABLES WITH READ LOCK, a backup) is no hang: it is refused at once with
       1205. */
    {STATEMENT_PROBE_WRITE, ANY,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR "
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1), (2, $2), (3, $3) ON DUPLICATE KEY UPDATE "
     "written_us = VALUES(written_us)"},
    {STATEMENT_WRITE_CLOSED, ANY,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR "
     "INSERT INTO mha4rdb.probe (id, written_us) VALUES (1, $1) ON DUPLICATE KEY UPDATE written_us = "
     "VALUES(written_us)"},
    {STATEMENT_GTID_RESET, ANY, MARIADB_SELECT_NOWAIT PROBE_GTID_RESET_COLUMNS},
    {STATEMENT_RESETS, ANY, "SHOW GLOBAL STATUS LIKE 'Com_reset'"},

    /* Unlike row 1 it is logged, and so the same on all servers. */
    {STATEMENT_WRITE_LOGGED, ANY,
     "REPLACE INTO mha4rdb.probe (id, written_us) VALUES (2000, UNIX_TIMESTAMP(NOW(6)) * 1000000)"},

    /* Takes the lock under which the log is written. */
    {STATEMENT_LOG_STATUS, ANY, "SHOW MASTER STATUS"},
    {STATEMENT_LOG_CONFIGURED, ANY, "SELECT @@global.log_bin"},
    {STATEMENT_LOG_EVENT, ANY, "SHOW BINLOG EVENTS IN ?1 FROM $2 LIMIT 1"},
    {STATEMENT_LOG_FLUSH, ANY, "FLUSH LOCAL BINARY LOGS"},
    {STATEMENT_SERVER_ID, ANY, "SELECT @@global.server_id"},
    {STATEMENT_SET_SERVER_ID, ANY, "SET GLOBAL server_id = $1"},
    /* A heartbeat each 20 ms: so the source soon sees that the connection was closed. */
    {STATEMENT_RESEND_ACK, ANY,
     "SET @rpl_semi_sync_slave = 1, @master_binlog_checksum = @@global.binlog_checksum, "
     "@mariadb_slave_capability = 4, @master_heartbeat_period = 20000000"},
    {STATEMENT_LOG_FOLDER, ANY, "SELECT @@global.log_bin_basename"},
    {STATEMENT_DATA_FOLDER, ANY, "SELECT @@global.datadir"},
    {STATEMENT_REDO_FOLDER, ANY, "SELECT @@global.innodb_log_group_home_dir"},
    {STATEMENT_PROGRAM_FOLDER, ANY, "SELECT CONCAT(@@global.basedir, '/bin')"},
    {STATEMENT_DIAGNOSE, ANY,
     "SELECT COALESCE(SUM(STATE = 'Waiting for someone to free space'), 0), COALESCE(SUM(STATE = 'Commit'), "
     "0) "
     "FROM information_schema.PROCESSLIST"},

    {STATEMENT_SESSIONS, ANY,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, ''), INFO LIKE 'REPLACE INTO mha4rdb.probe %' FROM "
     "information_schema.PROCESSLIST "
     "WHERE USER NOT IN ('system user', 'event_scheduler') AND COMMAND NOT IN ('Binlog Dump', 'Daemon', "
     "'Slave_SQL', 'Slave_worker')"}, /* in a trigger an applier has the definer's name */
    {STATEMENT_KILL, ANY, "KILL HARD CONNECTION $1"},
    {STATEMENT_PRIVILEGED_SESSIONS, ANY,
     "SELECT ID, USER, HOST FROM information_schema.PROCESSLIST p "
     "WHERE USER NOT IN ('system user', 'event_scheduler', ?1) AND COMMAND NOT IN ('Killed', 'Slave_SQL', "
     "'Slave_worker') AND (EXISTS "
     "(SELECT 1 FROM information_schema.USER_PRIVILEGES g "
     "WHERE g.PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN') "
     "AND LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', p.USER, '''@')) OR EXISTS "
     "(SELECT 1 FROM mysql.roles_mapping m JOIN information_schema.USER_PRIVILEGES g "
     "ON LEFT(g.GRANTEE, CHAR_LENGTH(m.Role) + 2) = CONCAT('''', m.Role, '''') "
     "WHERE m.User = p.USER AND g.PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN')))"},
    {STATEMENT_KILL_QUERY, ANY, "KILL SOFT QUERY $1"},
    {STATEMENT_STATE_OF, ANY, "SELECT STATE FROM information_schema.PROCESSLIST WHERE ID = $1"},
    {STATEMENT_KILL_USER, ANY, "KILL HARD CONNECTION USER ?1"},
    {STATEMENT_SLEEPS, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE ID = $1 AND STATE = 'User sleep'"},
    {STATEMENT_LONGEST, ANY,
     "SELECT ID, USER, HOST, ROUND(TIME_MS / 1000, 1), COALESCE(STATE, ''), COALESCE(LEFT(INFO, 100), '') "
     "FROM information_schema.PROCESSLIST WHERE USER NOT IN ('system user', 'event_scheduler', ?1) "
     "AND COMMAND NOT IN ('Binlog Dump', 'Sleep', 'Daemon') "
     "ORDER BY COALESCE(STATE, '') LIKE 'Waiting for %lock', TIME_MS DESC LIMIT 1"},

    {STATEMENT_LOCK_TIMEOUT, ANY,
     "SET SESSION lock_wait_timeout = $1, innodb_lock_wait_timeout = LEAST($1, 5)"},
    /* Threads of the applier's that wait for a client's lock: of a whole table or more, or of a row. For rows
       they also wait for one another. In a trigger they have the definer's name. */
    {STATEMENT_APPLIER_HELD, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST "
     "WHERE (USER = 'system user' OR COMMAND LIKE 'Slave%') AND (STATE LIKE "
     "'Waiting for %lock' OR STATE = 'Waiting for table flush' OR (ID IN (SELECT trx_mysql_thread_id FROM "
     "information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT') AND EXISTS (SELECT 1 FROM "
     "information_schema.INNODB_TRX t JOIN information_schema.PROCESSLIST c ON c.ID = t.trx_mysql_thread_id "
     "WHERE c.USER <> 'system user' AND c.COMMAND NOT LIKE 'Slave%' AND t.trx_rows_locked > 0)))"},
    /* No such table is there: it is refused, or waits for a lock first. So nothing is changed or logged. */
    {STATEMENT_TRY_DDL, ANY,
     "SET STATEMENT lock_wait_timeout = 0, sql_log_bin = 0 FOR ALTER TABLE mha4rdb.no_such_table COMMENT = "
     "''"},
    {STATEMENT_TRY_BACKUP, ANY, "SET STATEMENT lock_wait_timeout = 0 FOR BACKUP STAGE START"},
    {STATEMENT_END_TRY, ANY, "BACKUP STAGE END"},
    /* Those who may take a backup's lock come before those who may only lock tables. */
    {STATEMENT_LOCK_SUSPECTS, ANY,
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
    {STATEMENT_READ_ONLY_ON, ANY,
     "SET STATEMENT max_statement_time = $1, lock_wait_timeout = 86400 FOR SET GLOBAL read_only = 1"},
    {STATEMENT_READ_ONLY_OFF, ANY, "SET GLOBAL read_only = 0"},
    {STATEMENT_READ_ONLY_ASK, ANY, "SELECT " MARIADB_IS_READ_ONLY},
    {STATEMENT_CLOSED_ASK, ANY, "SELECT " MARIADB_IS_READ_ONLY},

    {STATEMENT_RULE_ASK, ANY,
     "SELECT @@global.rpl_semi_sync_master_enabled, @@global.rpl_semi_sync_master_timeout, "
     "@@global.rpl_semi_sync_master_wait_no_slave, "
     "@@global.rpl_semi_sync_master_wait_point, " MARIADB_IS_READ_ONLY},
    {STATEMENT_SEMI_SYNC_OFF, ANY, "SET GLOBAL rpl_semi_sync_master_enabled = 0"},
    {STATEMENT_SEMI_SYNC_ON, ANY, "SET GLOBAL rpl_semi_sync_master_enabled = 1"},
    {STATEMENT_WAITING_ASK, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE STATE LIKE 'Waiting for semi-sync ACK%'"},
    /* No state tells it for all kinds of statement. */
    {STATEMENT_MAY_BE_COMMITTING, ANY,
     "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE INFO NOT RLIKE '^ *(SELECT|SHOW)'"},
    /* Seen on 10.11 after cuts that carried one way: a killed dump thread waits in Ack_receiver::remove_slave
       for the acknowledgement receiver, which sleeps as there is no replica; every later dump thread of the
       same replica waits for the killed one to end. Switching semi-sync off wakes it. Seen each time, too,
       where the log that the replica needs next was torn by a crash: the dump thread that is to tell it so
       (error 1236) ends like that instead, unless the replica's side of semi-sync is off.
       Or it is the new dump thread that waits there, while it ends the old one of a replica whose connection
       broke unnoticed. It then holds the old one's lock, which shows as 'Busy', and the list of sessions, so
       that nobody can log in. A withdrawal may have killed it since, which does not end that wait. */
    {STATEMENT_SENDERS_STUCK, ANY,
     "SELECT MAX(COMMAND = 'Killed' AND TIME_MS > 2000 AND STATE <=> 'Waiting to finalize termination') OR "
     "MAX(COMMAND = 'Busy') AND MAX(COMMAND IN ('Binlog Dump', 'Killed') AND INFO IS NULL AND TIME_MS > 100 "
     "AND STATE <=> 'starting') FROM information_schema.PROCESSLIST"},
    /* Of a STATEMENT_SEMI_SYNC_OFF that hangs. Only those that were there before it: so none is named again
       when it has come back, whatever the statement waits for. */
    {STATEMENT_SENDERS_IN_THE_WAY, ANY,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump' AND TIME_MS > "
     "(SELECT MAX(TIME_MS) FROM information_schema.PROCESSLIST WHERE TIME_MS > 500 AND "
     "INFO LIKE 'SET GLOBAL rpl_semi_sync_master_enabled%')"},
    /* A new dump thread only marks the old one as killed, and waits for its end. One that writes to a dead
       connection does not look at that mark until net_write_timeout. */
    {STATEMENT_SENDERS_REPLACED, ANY,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Killed' AND STATE = 'Writing to net' "
     "AND TIME_MS > 500 AND LEFT(USER, CHAR_LENGTH(?1)) = ?1"},
    {STATEMENT_RULE_TIMEOUT, ANY, "SET GLOBAL rpl_semi_sync_master_timeout = $1"},
    {STATEMENT_RULE_WAIT_NO_REPLICA, ANY, "SET GLOBAL rpl_semi_sync_master_wait_no_slave = $1"},
    {STATEMENT_RULE_WAIT_POINT, ANY, "SET GLOBAL rpl_semi_sync_master_wait_point = 'AFTER_SYNC'"},

    /* 524288 is REPLICATION SLAVE; who has a role at login may have it by that. The table is locked while a
       GRANT waits for its acknowledgement. */
    {STATEMENT_REPLICATION_ACCOUNTS, ANY,
     "SET STATEMENT max_statement_time = 0.25, lock_wait_timeout = 1 FOR SELECT " MARIADB_ACCOUNTS},
    {STATEMENT_REPLICATION_ACCOUNTS_NOWAIT, ANY,
     "SET STATEMENT max_statement_time = 0.05, lock_wait_timeout = 0 FOR SELECT " MARIADB_ACCOUNTS},
    {STATEMENT_ACCOUNT_LOCK, ANY, MARIADB_ON_ACCOUNTS "ALTER USER ?1@?2 ACCOUNT LOCK"},
    {STATEMENT_ACCOUNT_UNLOCK, ANY, MARIADB_ON_ACCOUNTS "ALTER USER ?1@?2 ACCOUNT UNLOCK"},
    {STATEMENT_ACCOUNT_DROP, ANY, MARIADB_ON_ACCOUNTS "DROP USER IF EXISTS ?1@?2"},
    {STATEMENT_ACCOUNT_MAY_MAKE, ANY,
     "SELECT 1 FROM information_schema.USER_PRIVILEGES WHERE " OF_OUR_ACCOUNT
     "PRIVILEGE_TYPE = 'REPLICATION SLAVE'"},
    {STATEMENT_ACCOUNT_PASSWORD, ANY,
     "SELECT JSON_VALUE(Priv, '$.authentication_string'), JSON_VALUE(Priv, '$.plugin') FROM "
     "mysql.global_priv "
     "WHERE User = ?1 AND Host = ?2"},
    {STATEMENT_ACCOUNT_MAKE, ANY,
     MARIADB_ON_ACCOUNTS "CREATE USER IF NOT EXISTS ?1@?2 IDENTIFIED VIA ?4 USING ?3 ACCOUNT LOCK "
                         "PASSWORD EXPIRE NEVER"},
    {STATEMENT_ACCOUNT_GRANT, ANY, MARIADB_ON_ACCOUNTS "GRANT REPLICATION SLAVE ON *.* TO ?1@?2"},
    {STATEMENT_SESSIONS_OF, ANY,
     "SELECT ID, USER, COMMAND, COALESCE(STATE, '') FROM information_schema.PROCESSLIST "
     "WHERE USER IN (?1, 'unauthenticated user')"},

    {STATEMENT_DUMP_THREADS, ANY,
     "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Binlog Dump' "
     "AND LEFT(USER, CHAR_LENGTH(?1)) = ?1"},
    {STATEMENT_RECEIVER_ID, ANY, "SELECT ID FROM information_schema.PROCESSLIST WHERE COMMAND = 'Slave_IO'"},
    {STATEMENT_RECEIVER_AND_APPLIER, ANY,
     "SELECT COALESCE(MAX(IF(COMMAND = 'Slave_IO', ID, 0)), 0), COALESCE(MAX(IF(COMMAND = 'Slave_SQL', ID, "
     "0)), 0) FROM information_schema.PROCESSLIST WHERE COMMAND IN ('Slave_IO', 'Slave_SQL')"},
    {STATEMENT_RECEIVER_STOP, ANY, "STOP SLAVE IO_THREAD"},
    {STATEMENT_OTHER_RECEIVER_STOP, ANY, "STOP SLAVE ?1 IO_THREAD"},
    {STATEMENT_APPLIER_START, ANY, "START SLAVE SQL_THREAD"},
    {STATEMENT_APPLIER_STOP, ANY, "STOP SLAVE SQL_THREAD"},
    {STATEMENT_RELAY_LOG_EVENTS, ANY, "SHOW RELAYLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_APPLY_RELAY_LOG, ANY,
     "CHANGE MASTER TO MASTER_DELAY = 0, MASTER_USE_GTID = no, RELAY_LOG_FILE = ?1, RELAY_LOG_POS = $2"},
    {STATEMENT_FOLLOW_BY_GTID, ANY, "CHANGE MASTER TO MASTER_USE_GTID = slave_pos"},
    {STATEMENT_FOLLOW_LATE, ANY, "CHANGE MASTER TO MASTER_DELAY = $1"},
    {STATEMENT_REPLICA_STOP, ANY, "STOP SLAVE"},
    {STATEMENT_REPLICA_START, ANY, "START SLAVE"},
    {STATEMENT_REPLICA_FORGET, ANY, "RESET SLAVE ALL"},
    {STATEMENT_ACKNOWLEDGE_ON, ANY, "SET GLOBAL rpl_semi_sync_slave_enabled = 1"},
    {STATEMENT_ACKNOWLEDGE_OFF, ANY, "SET GLOBAL rpl_semi_sync_slave_enabled = 0"},
    {STATEMENT_STRICT_ON, ANY, "SET GLOBAL gtid_strict_mode = 1"},
    {STATEMENT_STRICT_OFF, ANY, "SET GLOBAL gtid_strict_mode = 0"},
    {STATEMENT_APPLIED, ANY, "SELECT @@global.gtid_slave_pos"},
    /* Unlike SHOW MASTER STATUS it waits for nobody who writes the log. */
    {STATEMENT_LOG_PLACE, ANY, "SHOW GLOBAL STATUS LIKE 'Binlog_snapshot%'"},
    /* Nor does this, unlike SHOW BINLOG EVENTS. It fails if the file is gone. */
    {STATEMENT_LOG_OPEN, ANY, "SELECT BINLOG_GTID_POS(?1, 4)"},
    {STATEMENT_LOG_EVENTS, ANY, "SHOW BINLOG EVENTS IN ?1 FROM $2 LIMIT $3"},
    {STATEMENT_UNCHANGED_EXISTS, ANY,
     MARIADB_SELECT_NOWAIT "COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND "
                           "TABLE_NAME LIKE 'unchanged'"},
    {STATEMENT_UNCHANGED_ASK, ANY, MARIADB_SELECT_NOWAIT "domain, server, last, kept FROM mha4rdb.unchanged"},
    {STATEMENT_UNCHANGED_CREATE, ANY,
     "SET STATEMENT lock_wait_timeout = 0, sql_log_bin = 0 FOR CREATE TABLE IF NOT EXISTS mha4rdb.unchanged "
     "(domain INT UNSIGNED NOT NULL, server INT UNSIGNED NOT NULL, last BIGINT UNSIGNED NOT NULL, kept "
     "BIGINT "
     "UNSIGNED NOT NULL, PRIMARY KEY (domain, server)) ENGINE = InnoDB COMMENT = 'written by each server for "
     "itself, never logged'"},
    {STATEMENT_UNCHANGED_NOTE, ANY,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR REPLACE INTO "
     "mha4rdb.unchanged (domain, server, last, kept) VALUES ($1, $2, $3, $4)"},
    {STATEMENT_UNCHANGED_DELETE, ANY,
     "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0, sql_log_bin = 0 FOR DELETE FROM "
     "mha4rdb.unchanged WHERE domain = $1 AND server = $2 AND last = $3 AND kept = $4"},
    {STATEMENT_DIAL_TIMEOUT, ANY, "SET GLOBAL rpl_semi_sync_slave_kill_conn_timeout = $1"},
    {STATEMENT_NET_TIMEOUT, ANY, "SET GLOBAL slave_net_timeout = $1"},
    {STATEMENT_WAIT_APPLIED, ANY, "SELECT MASTER_GTID_WAIT(?1, $2)"},
    {STATEMENT_POSITIONS, ANY,
     "SELECT @@global.gtid_binlog_pos, @@global.gtid_slave_pos, @@global.gtid_binlog_state"},
    /* What MASTER_DEMOTE_TO_SLAVE=1 (10.10) does, for every version alike: the own log counts as applied. */
    {STATEMENT_SET_APPLIED, ANY, "SET GLOBAL gtid_slave_pos = ?1"},
    {STATEMENT_FOLLOW, ANY,
     "CHANGE MASTER TO MASTER_HOST = ?1, MASTER_PORT = $2, MASTER_USER = ?3, MASTER_PASSWORD = ?4, "
     "MASTER_USE_GTID = slave_pos, MASTER_CONNECT_RETRY = 1, MASTER_HEARTBEAT_PERIOD = "
     "$5, $6"},

    {STATEMENT_PASSWORD_PAD, ANY, "SELECT NULL"},
    {STATEMENT_PASSWORD_PAD, 101000, "SELECT IF(@@global.general_log, HEX(@pad := RANDOM_BYTES(256)), NULL)"},
    {STATEMENT_PASSWORD_MASKED, ANY,
     "BEGIN NOT ATOMIC DECLARE masked VARBINARY(256) DEFAULT UNHEX(?1); DECLARE plain VARBINARY(256) DEFAULT "
     "''; "
     "FOR i IN 1 .. LENGTH(masked) DO SET plain = CONCAT(plain, CHAR(ASCII(SUBSTR(masked, i)) ^ "
     "ASCII(SUBSTR(@pad, i)))); END FOR; SET @pad = NULL; "
     "EXECUTE IMMEDIATE CONCAT('CHANGE MASTER TO MASTER_PASSWORD = ', QUOTE(plain)); END"},

    {STATEMENT_SCHEMA_EXISTS, ANY,
     "SELECT COUNT(*) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mha4rdb' AND TABLE_NAME IN "
     "('epoch', 'probe')"},
    {STATEMENT_CREATE_SCHEMA, ANY, "CREATE DATABASE IF NOT EXISTS mha4rdb"},
    {STATEMENT_CREATE_EPOCH, ANY,
     "CREATE TABLE IF NOT EXISTS mha4rdb.epoch (epoch BIGINT UNSIGNED NOT NULL PRIMARY KEY, node "
     "VARCHAR(255) NOT NULL, "
     "written_at TIMESTAMP(6) NOT NULL DEFAULT CURRENT_TIMESTAMP(6)) ENGINE = InnoDB DEFAULT CHARSET = "
     "utf8mb4 "
     "COMMENT = 'one row for each opening for writes'"},
    {STATEMENT_CREATE_PROBE, ANY,
     "CREATE TABLE IF NOT EXISTS mha4rdb.probe (id INT NOT NULL PRIMARY KEY, written_us BIGINT UNSIGNED NOT "
     "NULL) "
     "ENGINE = InnoDB COMMENT = 'written by each server for itself, never logged'"},
    {STATEMENT_EPOCH_WRITE, ANY, "INSERT INTO mha4rdb.epoch (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_NEW_CREATE, ANY, "CREATE TABLE mha4rdb.epoch_new LIKE mha4rdb.epoch"},
    {STATEMENT_EPOCH_NEW_WRITE, ANY, "INSERT INTO mha4rdb.epoch_new (epoch, node) VALUES ($1, ?2)"},
    {STATEMENT_EPOCH_SWAP, ANY,
     "RENAME TABLE mha4rdb.epoch TO mha4rdb.epoch_old, mha4rdb.epoch_new TO mha4rdb.epoch"},
    {STATEMENT_EPOCH_SPARES_DROP, ANY, "DROP TABLE IF EXISTS mha4rdb.epoch_new, mha4rdb.epoch_old"},
    {STATEMENT_LAST_GTID, ANY, "SELECT @@last_gtid"},

    {STATEMENT_CHECK_VARIABLES, ANY, "SHOW GLOBAL VARIABLES WHERE FIND_IN_SET(Variable_name, ?1)"},
    /* Those that read_only does not hold. */
    {STATEMENT_CHECK_EVENTS, ANY,
     "SELECT db, name, definer FROM mysql.event WHERE status = 'ENABLED' AND "
     "@@global.event_scheduler = 'ON' AND EXISTS (SELECT 1 FROM information_schema.USER_PRIVILEGES g WHERE "
     "g.PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY ADMIN') AND g.GRANTEE = " DEFINER_GRANTEE
     ") LIMIT 5"},
    {STATEMENT_NEEDS_PLUGINS, ANY,
     NEEDS_PLUGINS("PLUGIN_NAME = CONCAT('provider_', @@global.innodb_compression_algorithm)")},
    {STATEMENT_NEEDS_FUNCTIONS, ANY, NEEDS_FUNCTIONS},
    {STATEMENT_NEEDS_ACCOUNTS, ANY,
     "SELECT User, Host FROM mysql.global_priv WHERE Host <> '' AND " FROM_OTHER_HOSTS
     " AND COALESCE(JSON_VALUE(Priv, '$.account_locked'), '0') IN ('0', 'false') ORDER BY 1, 2 LIMIT 1000"},
    {STATEMENT_ENGINES_IN_USE, ANY, "SET STATEMENT max_statement_time = 3 FOR SELECT " ENGINES_IN_USE},
    {STATEMENT_EVENT_SCHEDULER, ANY,
     "SELECT @@global.event_scheduler = 'ON', " MAY_RESUME_EVENTS ", 0, 'EVENT, SET USER'"},
    {STATEMENT_EVENTS, ANY,
     "SELECT db, name, definer, status, COALESCE(UNIX_TIMESTAMP(modified), 0), "
     "COALESCE(execute_at <= UTC_TIMESTAMP(), 0), COALESCE(character_set_client, 'utf8mb4'), "
     "COALESCE(collation_connection, 'utf8mb4_general_ci') FROM mysql.event "
     "WHERE definer LIKE '%@%' ORDER BY 1, 2"},
    {STATEMENT_EVENT_CHARACTERS, ANY, EVENT_CHARACTERS},
    {STATEMENT_EVENT_RESUME, ANY, EVENT_RESUME},
    /* Nothing but names and engines is asked for: so it opens no table, and reads a small file of each. */
    {STATEMENT_CHECK_TABLES, ANY, "SET STATEMENT max_statement_time = 5 FOR SELECT " OTHER_TABLES},
    /* Those flags mark a sequence, which can have no key. */
    {STATEMENT_CHECK_KEYS, ANY,
     "SET STATEMENT max_statement_time = 3 FOR SELECT " KEYLESS_TABLES("INNODB_SYS_",
                                                                       " AND FLAG >> 12 & 3 = 0")},
    /* There may be more such tables, one for each of gtid_pos_auto_engines. */
    {STATEMENT_LOADED_PLUGINS, ANY, LOADED_PLUGINS},
    {STATEMENT_PLUGIN_OPTIONS, ANY, PLUGIN_OPTIONS},
    {STATEMENT_ALL_VARIABLES, ANY,
     "SELECT LOWER(VARIABLE_NAME), GLOBAL_VALUE, GLOBAL_VALUE_ORIGIN IN ('CONFIG', 'COMMAND-LINE') OR "
     "(GLOBAL_VALUE_ORIGIN = 'SQL' AND COMMAND_LINE_ARGUMENT IS NOT NULL) OR (VARIABLE_NAME IN "
     "('LC_MESSAGES', 'LC_TIME_NAMES') AND GLOBAL_VALUE <> 'en_US') FROM information_schema.SYSTEM_VARIABLES "
     "ORDER BY 1"},
    {STATEMENT_FOLLOW_FILES, ANY,
     "SELECT GROUP_CONCAT(LOWER(VARIABLE_NAME) ORDER BY 1 SEPARATOR ', ') FROM "
     "information_schema.SYSTEM_VARIABLES "
     "WHERE FIND_IN_SET(LOWER(VARIABLE_NAME), ?1) AND GLOBAL_VALUE_ORIGIN NOT IN ('SQL', 'COMMAND-LINE')"},
    {STATEMENT_CHECK_POSITIONS, ANY,
     "SELECT MIN(ENGINE) FROM information_schema.TABLES WHERE TABLE_SCHEMA = 'mysql' AND TABLE_NAME LIKE "
     "'gtid_slave_pos%' HAVING SUM(ENGINE = 'InnoDB') = 0"},
    {STATEMENT_CHECK_ORIGINS, ANY,
     "SELECT GLOBAL_VALUE_ORIGIN FROM information_schema.SYSTEM_VARIABLES WHERE VARIABLE_NAME = ?1"},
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
    {STATEMENT_CHECK_GRANTS, ANY, "SHOW GRANTS"},
    {STATEMENT_CHECK_EXPIRY, ANY,
     "SELECT User, Host FROM mysql.global_priv WHERE IF(COALESCE(JSON_VALUE(Priv, '$.password_lifetime'), "
     "-1) "
     "< 0, @@default_password_lifetime, JSON_VALUE(Priv, '$.password_lifetime')) > 0"},
    {STATEMENT_CHECK_ACCOUNTS, ANY,
     "SELECT GRANTEE, GROUP_CONCAT(PRIVILEGE_TYPE ORDER BY PRIVILEGE_TYPE SEPARATOR ', '), " ADMINISTRATOR
     " FROM "
     "information_schema.USER_PRIVILEGES WHERE PRIVILEGE_TYPE IN ('SUPER', 'READ_ONLY ADMIN', 'READ ONLY "
     "ADMIN', 'REPLICATION SLAVE', 'SHOW DATABASES') GROUP BY GRANTEE ORDER BY 3 DESC, GRANTEE DESC"},
    {0},
};
