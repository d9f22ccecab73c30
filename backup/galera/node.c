#include "backup/galera/node.h"

#include <inttypes.h>
#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>

#include "backup/mysql/dump.h"
#include "common/base/digest.h"
#include "common/base/quote.h"
#include "common/base/text.h"

#define READ_S 60
#define VALUE_BYTES 64

/* A SELECT is refused while the server is not ready. */
static enum error_code read_status(struct query *sql, const char *name, char out[VALUE_BYTES],
                                   struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(query_ask(sql, false, &result, err, "SHOW GLOBAL STATUS LIKE %s", QUOTED(MYSQL_STRING, name)));
    row = mysql_fetch_row(result);
    snprintf(out, VALUE_BYTES, "%s", row && row[1] ? row[1] : "");
    mysql_free_result(result);
    return ERR_OK;
}

static enum error_code read_settings(struct backup_node *node, struct error *err)
{
    enum { LOGS, LOGS_APPLIED, GTID_MODE, GALERA_DOMAIN, LOCAL_DOMAIN, SERVER, DURABLE, COUNT };
    uint32_t values[COUNT] = {0};
    char text[128], *next = text, lines[256] = "";

    TRY(query_text(&node->sql, text, sizeof text, err,
                   "SELECT CONCAT_WS(' ', @@log_bin + 0, @@log_slave_updates + 0, @@wsrep_gtid_mode + 0, "
                   "@@wsrep_gtid_domain_id, @@global.gtid_domain_id, @@global.server_id, "
                   "@@sync_binlog = 1 AND @@innodb_flush_log_at_trx_commit IN (1, 3))"));
    for (unsigned i = 0; i < COUNT; i++)
        values[i] = (uint32_t)strtoul(next, &next, 10);
    node->server = (struct sieve_server){
        .local_domain = values[LOCAL_DOMAIN], .local_server = values[SERVER], .lazy = !values[DURABLE]};
    if (!values[LOGS])
        text_append(lines, sizeof lines, ", log_bin = mysql-bin");
    if (!values[LOGS_APPLIED])
        text_append(lines, sizeof lines, ", log_slave_updates = 1");
    if (!values[GTID_MODE])
        text_append(lines, sizeof lines, ", wsrep_gtid_mode = ON");
    /* Not the other one, which a joining node takes from its donor. */
    if (values[GALERA_DOMAIN] == values[LOCAL_DOMAIN])
        text_append(lines, sizeof lines, ", gtid_domain_id = %" PRIu32, values[GALERA_DOMAIN] + 1);
    if (!lines[0])
        return ERR_OK;
    return error_set(
        err, ERR_REFUSED,
        "backups need a binary log that has Galera's transactions in a GTID domain of their own; add "
        "these lines to the server's options on every database host, then run mhactl restart: %s",
        lines + 2);
}

enum error_code backup_node_open(struct backup_node *node, const struct db_settings *database,
                                 struct error *err)
{
    char uuid[VALUE_BYTES] = "", seqno[VALUE_BYTES] = "";

    node->database = database;
    TRY(query_connect_own(&node->sql, database, READ_S, err));
    TRY(query_run(
        &node->sql, err,
        "SET wsrep_sync_wait = 0, autocommit = 1, wsrep_retry_autocommit = 10, wsrep_OSU_method = TOI"));
    TRY(read_settings(node, err));
    TRY(read_status(&node->sql, "wsrep_local_state_uuid", uuid, err));
    TRY(read_status(&node->sql, "wsrep_last_committed", seqno, err));
    if (!uuid[strspn(uuid, "0-")])
        return error_set(err, ERR_BUSY, "this server is not part of a Galera cluster now; see mhactl status");
    node->server.history = (uint32_t)strtoul(uuid, NULL, 16) ?: 1;
    node->mark = digest_text(DIGEST_BEGIN, uuid) >> 1;
    node->seqno = strtoull(seqno, NULL, 10);
    return ERR_OK;
}

enum error_code backup_node_anchor(struct backup_node *node, struct error *err)
{
    static const char anchor[] = "INSERT INTO mha4rdb.anchor VALUES (1, 1) ON DUPLICATE KEY UPDATE n = n + 1";
    struct query *sql = &node->sql;
    enum error_code code = query_run(sql, err, anchor);

    if (code != ERR_OK && (sql->last_errno == ER_NO_SUCH_TABLE || sql->last_errno == ER_BAD_DB_ERROR)) {
        code = query_run(sql, err, "CREATE DATABASE IF NOT EXISTS mha4rdb");
        if (code == ERR_OK)
            code = query_run(sql, err,
                             "CREATE TABLE IF NOT EXISTS mha4rdb.anchor "
                             "(id INT PRIMARY KEY, n BIGINT NOT NULL) ENGINE = InnoDB");
        if (code == ERR_OK)
            code = query_run(sql, err, anchor);
    }
    return code == ERR_OK ? code : error_prefix(err, "cannot write to mha4rdb.anchor");
}

enum error_code backup_node_check_number(struct backup_node *node, uint64_t number, struct error *err)
{
    char now[VALUE_BYTES] = "";

    TRY(query_run(&node->sql, err, "SET wsrep_sync_wait = 8"));
    TRY(read_status(&node->sql, "wsrep_last_committed", now, err));
    if (number / SIEVE_STEP > node->seqno && number / SIEVE_STEP <= strtoull(now, NULL, 10))
        return ERR_OK;
    return error_set(err, ERR_REFUSED,
                     "Galera is at seqno %s, but this server's binary log ends at %" PRIu64
                     "; remove any binlog_do_db and binlog_ignore_db from its options",
                     now, number / SIEVE_STEP);
}

enum error_code backup_node_log_end(struct backup_node *node, struct log_place *out, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    *out = (struct log_place){0};
    TRY(query_ask(&node->sql, false, &result, err, "SHOW MASTER STATUS"));
    if ((row = mysql_fetch_row(result))) {
        snprintf(out->file, sizeof out->file, "%s", row[0]);
        out->offset = strtoull(row[1], NULL, 10);
    }
    mysql_free_result(result);
    return out->file[0] ? ERR_OK
                        : error_set(err, ERR_IO, "this server has closed its binary log; see its error log");
}

struct sieve_cursor backup_node_cursor(const char *file)
{
    struct sieve_cursor cursor = {.place.offset = BINLOG_MAGIC_BYTES};

    snprintf(cursor.place.file, sizeof cursor.place.file, "%s", file);
    return cursor;
}

static enum error_code feed_sieve(void *sieve, bool begins, const uint8_t *bytes, size_t size,
                                  struct error *err)
{
    return (begins ? sieve_event : sieve_more)(sieve, bytes, size, err);
}

enum error_code backup_node_read(const struct backup_node *node, struct sieve *sieve, struct error *err)
{
    if (sieve->done)
        return ERR_OK;
    if (sieve->at.offset > UINT32_MAX)
        return error_set(err, ERR_REFUSED, "%s cannot be read from beyond 4 GiB", sieve->at.file);
    return dump_read(node->database, &(struct dump_reader){&sieve->at, &sieve->done, feed_sieve, sieve}, err);
}

enum error_code backup_node_search(const struct backup_node *node, const struct log_place *stop,
                                   struct sieve_cursor *cursor, struct error *err)
{
    struct sieve sieve = {.server = &node->server, .cursor = *cursor};

    sieve_begin_search(&sieve, stop);
    TRY(backup_node_read(node, &sieve, err));
    *cursor = sieve.cursor;
    return ERR_OK;
}
