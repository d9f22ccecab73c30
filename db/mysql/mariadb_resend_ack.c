/* Acknowledges to the source once more what this replica holds.
 *
 * Tried on MariaDB 10.11: a replica that connects is sent nothing that it holds already, and a commit that
 * waits for its acknowledgement goes on waiting: what was received before a connection broke, or by a node
 * that stood by, is never asked for again. With two such commits waiting the second one holds the log, so
 * that no later transaction can follow and take them along. But a source takes the place in its log that a
 * replica asks to start from, without GTIDs, as that replica's statement that it holds everything before it.
 * So, on a connection of our own by this node's account, that place is asked for which the receiver has read
 * up to; nothing is read. */
#include <stdio.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"
#include "db/mysql/mariadb.h"

#ifdef MARIADB_BASE_VERSION
#include <mariadb_rpl.h>
#endif

#define DIAL_S 2u
#define ANSWER_S 10u /* it reads its log from the beginning to the place that is asked for */
/* No replica has such a number: a source ends the other connection of the same one. */
#define RESEND_SERVER_ID_BIT 0x80000000u

/* Asks for the log from `position` on, and waits for the first event that comes. */
#ifdef MARIADB_BASE_VERSION
static bool ask_for_log(MYSQL *mysql, const char *file, uint64_t position, uint32_t server_id)
{
    MARIADB_RPL *rpl = mariadb_rpl_init(mysql);
    MARIADB_RPL_EVENT *event = NULL;

    if (!rpl)
        return false;
    mariadb_rpl_optionsv(rpl, MARIADB_RPL_FILENAME, file, strlen(file));
    mariadb_rpl_optionsv(rpl, MARIADB_RPL_START, (unsigned long)position);
    mariadb_rpl_optionsv(rpl, MARIADB_RPL_SERVER_ID, server_id);
    if (mariadb_rpl_open(rpl) == 0)
        event = mariadb_rpl_fetch(rpl, NULL);
    if (event)
        mariadb_free_rpl_event(event);
    mariadb_rpl_close(rpl);
    return event != NULL;
}
#else
static bool ask_for_log(MYSQL *mysql, const char *file, uint64_t position, uint32_t server_id)
{
    MYSQL_RPL rpl = {
        .file_name_length = strlen(file),
        .file_name = file,
        .start_position = position,
        .server_id = server_id,
    };
    bool ack_resent =
        mysql_binlog_open(mysql, &rpl) == 0 && mysql_binlog_fetch(mysql, &rpl) == 0 && rpl.size != 0;

    mysql_binlog_close(mysql, &rpl);
    return ack_resent;
}
#endif

static bool has_domain(const struct position *position, uint32_t domain)
{
    for (unsigned i = 0; i < position->count; i++)
        if (position->items[i].domain == domain)
            return true;
    return false;
}

/* What came from elsewhere, with the backup that a server was made from, say, is in no log of the source. */
static void leave_out_what_is_in_no_log(struct position *received, const struct position *log)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < received->count; i++)
        if (has_domain(log, received->items[i].domain))
            received->items[kept++] = received->items[i];
    received->count = kept;
}

/* Whether `held` includes all that stands before `status`'s place in the source's log. The receiver's place
 * alone is no proof: after a restart of the server it is, for a moment, that of a relay log which the restart
 * has discarded. Nor is it all that is held, in the moment after a connection when the source has named its
 * file and no place in it yet: ERR_BUSY. */
static enum error_code place_is_held(MYSQL *mysql, const struct replica_status *status,
                                     const struct position *held, struct error *err)
{
    char query[QUOTE_BYTES + 128];
    struct position before, received, log;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    snprintf(query, sizeof query, "SELECT BINLOG_GTID_POS(%s, %llu), @@gtid_binlog_pos",
             QUOTED(MYSQL_STRING, status->log_file), (unsigned long long)status->log_position);
    if (mysql_query(mysql, query) != 0 || !(result = mysql_store_result(mysql)))
        return error_set(err, ERR_IO, "%s", mysql_error(mysql));
    row = mysql_fetch_row(result);
    if (!row || !row[0] || !row[1] || !position_parse(row[0], &before) || !position_parse(row[1], &log))
        code = error_set(err, ERR_REFUSED, "the source does not know %s:%llu", status->log_file,
                         (unsigned long long)status->log_position);
    else if (!position_contains(held, &before))
        code = error_set(err, ERR_REFUSED, "this server does not have %.200s", row[0]);
    else if (!position_parse(status->received, &received))
        code = error_set(err, ERR_INVALID, "cannot parse the received position: %.200s", status->received);
    if (code == ERR_OK) {
        leave_out_what_is_in_no_log(&received, &log);
        if (!position_contains(&before, &received))
            code = error_set(err, ERR_BUSY, "received only %.200s so far", row[0]);
    }
    mysql_free_result(result);
    return code;
}

static enum error_code resend_ack(const struct db_settings *settings, const struct replica_status *status,
                                  const struct position *held, const char *prepare, uint32_t server_id,
                                  struct error *err)
{
    MYSQL *mysql = connection_new(DIAL_S, ANSWER_S);
    enum error_code code;

    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    code = connection_as_replica(mysql, settings, status->host, status->port, status->user, err);
    if (code == ERR_OK)
        code = place_is_held(mysql, status, held, err);
    if (code == ERR_OK && (mysql_query(mysql, prepare) != 0 ||
                           !ask_for_log(mysql, status->log_file, status->log_position, server_id)))
        code = error_set(err, ERR_IO, "%s", mysql_error(mysql));
    if (code != ERR_OK)
        error_prefix(err, "cannot resend the acknowledgement to %s",
                     IP_HOST_PORT(status->host, status->port));
    mysql_close(mysql);
    return code;
}

enum error_code mariadb_resend_ack(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_LOG];
    struct replica_status status;
    struct position held, received;
    char own[DB_TEXT_BYTES];
    uint64_t server_id;

    TRY(session_connect(session, err));
    TRY(session_ask_number(session, STATEMENT_SERVER_ID, NO_ARGUMENTS, &server_id, err));
    TRY(sql_replica_status(session, &status, err));
    TRY(mariadb_executed(session, &held, err));
    if (!position_parse(status.received, &received) || !position_merge(&held, &received))
        return error_set(err, ERR_REFUSED, "the server's GTID state has too many domains and servers");
    db_replication_user(adapter->settings, adapter->settings->node, own, sizeof own);
    if (!status.receiving || strcmp(status.user, own) != 0 || status.log_file[0] == '\0')
        return error_set(err, ERR_REFUSED, "it is not replicating with its own account");
    return resend_ack(adapter->settings, &status, &held, dialect_text(STATEMENT_RESEND_ACK, session->dialect),
                      (uint32_t)server_id | RESEND_SERVER_ID_BIT, err);
}
