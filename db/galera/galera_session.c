/* What the sessions say to a Galera server, where that differs from MariaDB's dialect. */
#include "db/galera/galera.h"

#define READ_ONLY "(CAST(@@global.read_only AS CHAR) NOT IN ('0', 'OFF'))"
#define REJECTS "(@@global.wsrep_reject_queries <> 'NONE')"

/* Never an INSERT: a row that only this node has would collide with one that comes through Galera, from a dump for
 * instance, and the node would be expelled as inconsistent. */
#define LOCAL_WRITE                                                                               \
    "SET STATEMENT lock_wait_timeout = 0, innodb_lock_wait_timeout = 0 FOR UPDATE mha4rdb.probe " \
    "SET written_us = $1 WHERE id = 1"

static const char *const texts[] = {
    [STATEMENT_GALERA_SETUP] =
        "SET SESSION wsrep_sync_wait = 0, wsrep_OSU_method = 'TOI', tx_isolation = 'REPEATABLE-READ'",
    [STATEMENT_GALERA_REPLICATE] = "SET SESSION wsrep_on = $1, sql_log_bin = $1",

    [STATEMENT_VARIABLES] =
        "SELECT @@global.version, " READ_ONLY ", " REJECTS ", @@global.gtid_binlog_state, "
        "@@global.wsrep_node_name, @@global.wsrep_on, @@global.innodb_flush_log_at_trx_commit NOT IN (1, 3) "
        "OR "
        "(@@global.log_bin AND @@global.sync_binlog <> 1), "
        "@@global.wsrep_provider_options LIKE '%; evs.auto_evict = 0;%', @@global.wsrep_sst_method",
    [STATEMENT_GALERA_STATUS] = "SHOW GLOBAL STATUS LIKE 'wsrep%'",
    /* The server writes both tables in one transaction. Only garbd has no address for clients. */
    [STATEMENT_GALERA_VIEW] =
        "SET STATEMENT lock_wait_timeout = 0 FOR SELECT cluster_uuid, view_id, view_seqno, node_uuid, "
        "node_name, node_incoming_address = '' FROM mysql.wsrep_cluster JOIN mysql.wsrep_cluster_members "
        "USING (cluster_uuid) ORDER BY node_uuid",
    /* A state that is not known here counts as a wait for the server. An event's command is 'Connect', and that of a
     * rollback which DDL waits for may be 'Killed'. Last: the first words of long DDL, without any literal. */
    [STATEMENT_GALERA_THREADS] =
        "SELECT TID, ID, USER <> 'system user' AND COALESCE(STATE, '') NOT RLIKE "
        "'^User |^Waiting for table| net$|^Reading file', "
        "IF(TIME_MS > 2000, LEFT(REGEXP_SUBSTR(REGEXP_REPLACE(LEFT(INFO, 500), "
        "'(?s)([[:space:]]|/[*].*?[*]/)+', ' '), "
        "'(?i)^ ?(ALTER|CREATE(?![a-z ]* TABLE )|DROP|OPTIMIZE|RENAME|REPAIR|TRUNCATE)( "
        "[[:alnum:]_.`]+){1,4}'), 80), NULL) "
        "FROM information_schema.PROCESSLIST WHERE USER = 'system user' OR (TIME_MS > 100 AND "
        "(COMMAND IN ('Query', 'Execute', 'Bulk_execute') OR COMMAND IN ('Connect', 'Killed') AND INFO IS "
        "NOT NULL) "
        "AND LEFT(COALESCE(INFO, ''), 500) NOT RLIKE "
        "'(?is)^(?>[[:space:](]|/[*].*?[*]/)*(SELECT|WITH|SHOW|CHECK)') "
        "ORDER BY USER <> 'system user', TIME_MS DESC",
    [STATEMENT_GALERA_ROW_WAITS] =
        "SELECT trx_mysql_thread_id FROM information_schema.INNODB_TRX WHERE trx_state = 'LOCK WAIT'",
    [STATEMENT_GALERA_OPTION] = "SET GLOBAL wsrep_provider_options = ?1",
    /* For the checks, which look only once. */
    [STATEMENT_WAITING_ASK] =
        "SELECT COUNT(*) FROM information_schema.PROCESSLIST WHERE USER <> 'system user' AND TIME_MS > 100 "
        "AND (STATE = 'Commit' OR STATE LIKE 'Waiting for certification%' OR INFO LIKE 'COMMIT%')",
    [STATEMENT_PROBE_WRITE] = LOCAL_WRITE,
    [STATEMENT_WRITE_CLOSED] = LOCAL_WRITE,
    [STATEMENT_WRITE_LOGGED] =
        "INSERT INTO mha4rdb.probe (id, written_us) VALUES (2000, UNIX_TIMESTAMP(NOW(6)) * 1000000) "
        "ON DUPLICATE KEY UPDATE written_us = VALUE(written_us)",
    [STATEMENT_GALERA_PROBE_ROWS] = "SELECT COUNT(*) FROM mha4rdb.probe WHERE id = 1",
    [STATEMENT_GALERA_PROBE_SEED] = "INSERT IGNORE INTO mha4rdb.probe (id, written_us) VALUES (1, 0)",
    /* Galera would send it to all nodes before it fails. */
    [STATEMENT_TRY_DDL] = "SET STATEMENT wsrep_on = 0, lock_wait_timeout = 0 FOR ALTER TABLE "
                          "mha4rdb.no_such_table COMMENT = ''",

    [STATEMENT_SESSIONS] = "SELECT ID, USER, COMMAND, COALESCE(STATE, ''), INFO LIKE 'INSERT %INTO "
                           "mha4rdb.%' FROM information_schema.PROCESSLIST WHERE USER NOT IN ('system user', "
                           "'event_scheduler') AND COMMAND NOT IN ('Binlog Dump', 'Daemon')",
    /* DDL, which the other nodes apply even if it is killed here. $2: also a copy's sessions. The server hides
     * wsrep_sst_auth, so those are all local ones that may take a backup's lock or are still logging in.
     * Only a remote one's HOST has a port. */
    [STATEMENT_GALERA_SPARED] =
        "SELECT LEFT(CONCAT(',', GROUP_CONCAT(ID), ','), 4000) FROM information_schema.PROCESSLIST p WHERE "
        "p.USER NOT IN ('system user', ?1) AND LEFT(p.INFO, 4000) RLIKE '(?is)^(?>[[:space:]]|/[*].*?[*]/|"
        "SET[[:space:]]+STATEMENT[[:space:]].*?[[:space:]]FOR[[:space:]])*"
        "(ALTER|CREATE(?![a-z[:space:]]*TABLE.*SELECT)|DROP|GRANT|OPTIMIZE|RENAME|REPAIR|REVOKE|TRUNCATE)[[:"
        "space:]]' "
        "OR $2 AND p.USER = 'unauthenticated user' AND p.HOST NOT LIKE '%:%' "
        "OR $2 AND p.HOST = 'localhost' AND p.USER <> ?1 AND EXISTS (SELECT 1 FROM "
        "information_schema.USER_PRIVILEGES "
        "g WHERE g.PRIVILEGE_TYPE = 'RELOAD' AND LEFT(g.GRANTEE, CHAR_LENGTH(p.USER) + 3) = CONCAT('''', "
        "p.USER, '''@'))",
    [STATEMENT_GALERA_REJECT] = "SET GLOBAL wsrep_reject_queries = 'ALL'",
    [STATEMENT_GALERA_REJECTS] = "SELECT " REJECTS,
    /* One statement, so that a worker that dies cannot leave it half done. */
    [STATEMENT_GALERA_REJECT_END] = "SET STATEMENT lock_wait_timeout = 0 FOR BEGIN NOT ATOMIC SET GLOBAL "
                                    "read_only = 1; SET GLOBAL wsrep_reject_queries = 'NONE'; END",

    [STATEMENT_GALERA_DATA_BYTES] = "SET STATEMENT max_statement_time = 3 FOR SELECT SUM(FILE_SIZE) FROM "
                                    "information_schema.INNODB_SYS_TABLESPACES WHERE NAME LIKE '%/%'",
    /* 320: RELOAD and PROCESS. A role may have them instead. */
    [STATEMENT_GALERA_COPY_ACCOUNT] =
        "SET STATEMENT lock_wait_timeout = 0 FOR SELECT JSON_VALUE(Priv, '$.account_locked') IN ('1', "
        "'true'), "
        "CAST(JSON_VALUE(Priv, '$.access') AS UNSIGNED) & 320 = 320 OR JSON_VALUE(Priv, '$.default_role') <> "
        "'', "
        "Priv NOT LIKE '%unix_socket%' AND COALESCE(JSON_VALUE(Priv, '$.ssl_type'), '0') = '0' FROM "
        "mysql.global_priv WHERE User = ?1 AND 'localhost' LIKE Host ORDER BY Host <> 'localhost' LIMIT 1",
    /* CSV never admits to fewer than two rows. */
    [STATEMENT_GALERA_KEPT_TABLES] =
        "SET STATEMENT max_statement_time = 3 FOR SELECT TABLE_SCHEMA, TABLE_NAME FROM "
        "information_schema.TABLES WHERE " DIALECT_IS_KEPT
        " AND ENGINE <> 'InnoDB' AND TABLE_ROWS > IF(ENGINE = 'CSV', 2, 0) LIMIT 3",
};

static const char *text_of(enum statement statement)
{
    return (size_t)statement < sizeof texts / sizeof texts[0] ? texts[statement] : NULL;
}

/* These write no rows, and must go on without the privilege: to fence, and to name it. */
static bool may_stay_in_replication(enum adapter_connection conn)
{
    return conn == CONN_FENCE || conn == CONN_RESERVE || conn == CONN_CHECK || conn == CONN_LOGIN;
}

static enum error_code set_up_session(struct session *session, struct error *err)
{
    enum error_code code = session_run(session, STATEMENT_GALERA_SETUP, NO_ARGUMENTS, err);

    if (code == ERR_OK)
        code = session_run(
            session, STATEMENT_GALERA_REPLICATE,
            ARGUMENTS(session->conn == CONN_RECORD || session->conn == CONN_COMMITS ? "1" : "0"), err);
    return session_lacks_privilege(session) && may_stay_in_replication(session->conn) ? ERR_OK : code;
}

const struct session_variant galera_sessions = {.text = text_of, .setup = set_up_session};

enum error_code galera_replicate(struct adapter *adapter, struct session *session, bool replicates,
                                 struct error *err)
{
    enum error_code code =
        session_run(session, STATEMENT_GALERA_REPLICATE, ARGUMENTS(replicates ? "1" : "0"), err);

    (void)adapter;
    if (code != ERR_OK)
        session_close(session);
    return code;
}
