/* What SHOW REPLICA STATUS says. */
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/private.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"
#include "db/mysql/sql.h"

/* A column has one name or another, by the server. */
static void copy_column(MYSQL_RES *result, MYSQL_ROW row, const char *name, const char *other, char *out,
                        size_t size)
{
    MYSQL_FIELD *fields = mysql_fetch_fields(result);

    out[0] = '\0';
    for (unsigned i = 0; i < mysql_num_fields(result); i++)
        if ((strcmp(fields[i].name, name) == 0 || (other && strcmp(fields[i].name, other) == 0)) && row[i])
            snprintf(out, size, "%s", row[i]);
}

static unsigned long long number_column(MYSQL_RES *result, MYSQL_ROW row, const char *name, const char *other)
{
    char text[32];

    copy_column(result, row, name, other, text, sizeof text);
    return strtoull(text, NULL, 10);
}

/* What an error number of the receiver's means.
 * The numbers of errors that one of the servers alone has are not in the other's header. */
static Mha__DbTrouble sql_receiver_trouble(unsigned number, const char *text)
{
    const char *inner = strstr(text, "(Errno: ");

    static const unsigned refusals[] = {
        1045, 1698, /* access denied: wrong password, no such account, no password given */
        1524,       /* its plugin is not loaded; MySQL 8.4 may say that if there is no such account */
        1130, 1129, /* not from this host; blocked after many failures */
        1227, 1142,
        1597,       /* it lacks REPLICATION SLAVE, as seen when it logs in or when it asks for the log */
        1820, 1862, /* its password has expired */
        3118, 4151, /* it is locked: MySQL's number, MariaDB's */
        3159,       /* not without TLS */
        1226,       /* its limit of connections is used up */
    };

    /* MySQL: what the source answered to a command. Without REPLICATION SLAVE that is COM_REGISTER_REPLICA
     * (tried on 9.7). */
    if (number == 13120 && inner)
        number = (unsigned)strtoul(inner + strlen("(Errno: "), NULL, 10);
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++)
        if (number == refusals[i])
            return MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED;
    /* "Got fatal error ... from source when reading data from binary log": the first number is MariaDB's, the
     * other one MySQL's. Who was turned out by another replica with the same identity gets it, too. */
    if ((number == 1236 || number == 13114) && !strstr(text, "same server_"))
        return MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
    return MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS;
}

/* Servers with filters hold less than their position says; the columns of all filters begin alike. */
static void note_filter(MYSQL_RES *result, MYSQL_ROW row, struct replica_status *out)
{
    MYSQL_FIELD *fields = mysql_fetch_fields(result);

    out->filter[0] = '\0';
    for (unsigned i = 0; i < mysql_num_fields(result) && out->filter[0] == '\0'; i++)
        if (strncmp(fields[i].name, "Replicate_", strlen("Replicate_")) == 0 && row[i] && row[i][0])
            snprintf(out->filter, sizeof out->filter, "%.40s: %.80s", fields[i].name, row[i]);
}

/* Its name is "" for the one that the agent sets up. */
static bool is_other_channel(MYSQL_RES *result, MYSQL_ROW row, struct replica_status *out)
{
    char name[sizeof out->other], running[32];

    copy_column(result, row, "Connection_name", "Channel_Name", name, sizeof name);
    if (name[0] == '\0')
        return false;
    copy_column(result, row, "Slave_IO_Running", "Replica_IO_Running", running, sizeof running);
    if (!out->other_runs)
        memcpy(out->other, name, sizeof name);
    out->other_runs = out->other_runs || strcmp(running, "No") != 0;
    return true;
}

/* "Worker 1 failed executing transaction '...' at source log ..., end_log_pos 812; Could not execute ...":
 * the reason is what people need. */
static void note_reason(void *context, MYSQL_ROW row)
{
    struct replica_status *out = context;
    const char *reason = row[1] ? strstr(row[1], "; ") : NULL;

    if (!row[0] || !row[1] || !row[1][0])
        return;
    out->applier_errno = (unsigned)strtoul(row[0], NULL, 10);
    snprintf(out->applier_error, sizeof out->applier_error, "%s", reason ? reason + 2 : row[1]);
}

/* MySQL's coordinator says only that a worker failed, and where to look. Whoever may not look there is left
 * with that. */
static void find_reason(struct session *session, struct replica_status *out)
{
    struct error err;

    if (out->applier_errno && dialect_text(STATEMENT_APPLIER_REASON, session->dialect))
        session_ask_rows(session, STATEMENT_APPLIER_REASON, NO_ARGUMENTS, note_reason, out, &err);
}

/* The table is a place too. In "Could not execute Write_rows_v1 event on table shop.orders; Duplicate entry ..."
 * nothing of a row comes before the first semicolon. */
static void word_applier_error(struct replica_status *out, const char *file, uint64_t position)
{
    const char *said = SPRINTF("%.255s", out->applier_error), *event = text_after(said, "Could not execute ");
    const char *table = event ? text_after(strchrnul(event, ' '), " event on table ") : NULL;
    const char *end = table ? strstr(table, "; ") : NULL;
    char *text = out->applier_error;

    snprintf(text, sizeof out->applier_error, "error %u after %.80s:%llu", out->applier_errno, file,
             (unsigned long long)position);
    if (end)
        text_append(text, sizeof out->applier_error, ", in %.*s", (int)(end - table), table);
    text_append(text, sizeof out->applier_error, ": %s", PRIVATE(end ? end + 2 : said));
    text_make_printable(text, '?');
}

static uint64_t place_in_log(const char *file, uint64_t position)
{
    const char *number = strrchr(file, '.');

    return (number ? strtoull(number + 1, NULL, 10) << PROBE_LOG_FILE_SHIFT : 0) + position;
}

enum error_code sql_replica_status(struct session *session, struct replica_status *out, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    char text[64];
    uint64_t applied = 0;
    enum error_code code = session_ask(session, STATEMENT_REPLICA_STATUS, NO_ARGUMENTS, &result, err);

    memset(out, 0, sizeof *out);
    if (code != ERR_OK || !result)
        return code;
    while ((row = mysql_fetch_row(result))) {
        if (is_other_channel(result, row, out))
            continue;
        note_filter(result, row, out);
        out->delay_s = number_column(result, row, "SQL_Delay", NULL);
        out->skips = number_column(result, row, "Skip_Counter", NULL) > 0;
        copy_column(result, row, "Master_Host", "Source_Host", out->host, sizeof out->host);
        out->configured = out->host[0] != '\0';
        out->port = (unsigned)number_column(result, row, "Master_Port", "Source_Port");
        copy_column(result, row, "Master_User", "Source_User", out->user, sizeof out->user);
        copy_column(result, row, "Master_SSL_Allowed", "Source_SSL_Allowed", text, sizeof text);
        out->tls.on = strcmp(text, "Yes") == 0;
        copy_column(result, row, "Master_SSL_Verify_Server_Cert", "Source_SSL_Verify_Server_Cert", text,
                    sizeof text);
        out->tls.verifies = strcmp(text, "Yes") == 0;
        copy_column(result, row, "Master_SSL_CA_File", "Source_SSL_CA_File", out->tls.ca_file,
                    sizeof out->tls.ca_file);
        copy_column(result, row, "Auto_Position", "Using_Gtid", text, sizeof text);
        out->by_gtid = strcmp(text, "0") != 0 && strcmp(text, "No") != 0;
        copy_column(result, row, "Slave_IO_Running", "Replica_IO_Running", text, sizeof text);
        out->receiver_runs = strcmp(text, "No") != 0;
        out->receiving = strcmp(text, "Yes") == 0;
        copy_column(result, row, "Slave_SQL_Running", "Replica_SQL_Running", text, sizeof text);
        out->applying = strcmp(text, "Yes") == 0;
        copy_column(result, row, "Seconds_Behind_Master", "Seconds_Behind_Source", text, sizeof text);
        out->has_lag = text[0] != '\0';
        out->lag_s = strtoull(text, NULL, 10);
        copy_column(result, row, "Gtid_IO_Pos", "Retrieved_Gtid_Set", out->received, sizeof out->received);
        copy_column(result, row, "Relay_Log_File", NULL, out->relay_log, sizeof out->relay_log);
        out->relay_log_position = number_column(result, row, "Relay_Log_Pos", NULL);
        out->relay_log_bytes = number_column(result, row, "Relay_Log_Space", NULL);
        copy_column(result, row, "Master_Log_File", "Source_Log_File", out->log_file, sizeof out->log_file);
        out->log_position = number_column(result, row, "Read_Master_Log_Pos", "Read_Source_Log_Pos");
        out->receiver_errno = (unsigned)number_column(result, row, "Last_IO_Errno", NULL);
        out->applier_errno = (unsigned)number_column(result, row, "Last_SQL_Errno", NULL);
        copy_column(result, row, "Relay_Source_Log_File", NULL, out->applied_log_file,
                    sizeof out->applied_log_file);
        out->applied_log_position = number_column(result, row, "Exec_Source_Log_Pos", NULL);
        copy_column(result, row, "Relay_Master_Log_File", "Relay_Source_Log_File", out->applier_file,
                    sizeof out->applier_file);
        applied = number_column(result, row, "Exec_Master_Log_Pos", "Exec_Source_Log_Pos");
        out->applied_log = place_in_log(out->applier_file, applied);
        copy_column(result, row, "Slave_IO_State", "Replica_IO_State", out->receiver_state,
                    sizeof out->receiver_state);
        copy_column(result, row, "Slave_SQL_Running_State", "Replica_SQL_Running_State", out->applier_state,
                    sizeof out->applier_state);
        copy_column(result, row, "Last_IO_Error", NULL, out->receiver_error, sizeof out->receiver_error);
        copy_column(result, row, "Last_SQL_Error", NULL, out->applier_error, sizeof out->applier_error);
    }
    mysql_free_result(result);
    find_reason(session, out);
    if (out->applier_errno)
        word_applier_error(out, out->applier_file, applied);
    return ERR_OK;
}

enum error_code sql_list_sources(struct session *session, sql_source_visit *visit, void *context,
                                 struct error *err)
{
    char name[DB_TEXT_BYTES], host[DB_TEXT_BYTES], receiver[32], applier[32];
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(session_ask(session, STATEMENT_REPLICA_STATUS, NO_ARGUMENTS, &result, err));
    while (result && (row = mysql_fetch_row(result))) {
        copy_column(result, row, "Connection_name", "Channel_Name", name, sizeof name);
        copy_column(result, row, "Master_Host", "Source_Host", host, sizeof host);
        copy_column(result, row, "Slave_IO_Running", "Replica_IO_Running", receiver, sizeof receiver);
        copy_column(result, row, "Slave_SQL_Running", "Replica_SQL_Running", applier, sizeof applier);
        if (host[0])
            visit(context, name,
                  SPRINTF("%s:%llu", host, number_column(result, row, "Master_Port", "Source_Port")),
                  strcmp(receiver, "Yes") == 0 && strcmp(applier, "Yes") == 0);
    }
    mysql_free_result(result);
    return ERR_OK;
}

uint64_t sql_received_log(const struct replica_status *replica)
{
    return place_in_log(replica->log_file, replica->log_position);
}

/* MySQL's receiver says it, and goes on to count as running (tried on 9.7); MariaDB's SHOW SLAVE STATUS hangs
 * then, so that the diagnosis finds it. */
static bool waits_for_space(const char *state)
{
    return strcmp(state, "Waiting for disk space") == 0;
}

/* After most errors that its source sends instead of the log, such as a missing file's, the receiver connects again
 * and again and records none (tried on MariaDB 10.11). It pauses only if the attempt before has failed too. */
static bool waits_to_reconnect(const char *state)
{
    return text_after(state, "Waiting to reconnect after a failed ") != NULL;
}

enum error_code sql_refuse_other(const struct replica_status *replica, const struct sql_words *words,
                                 struct error *err)
{
    const char *name = PASTED(MYSQL_STRING, replica->other);

    return error_set(err, ERR_REFUSED,
                     "it replicates through another connection, %.100s, which is not the agent's; once it "
                     "has applied all that it received, run: STOP %s%s; RESET %s%s%s",
                     name, words->stop_other, name, words->reset_other[0], name, words->reset_other[1]);
}

/* "Relay log read failure": MariaDB's number, and MySQL's since 8.0. */
static bool is_read_failure(unsigned number)
{
    return number == 1594 || number == 13121;
}

bool sql_relay_log_unreadable(const struct replica_status *replica)
{
    return !replica->applying && is_read_failure(replica->applier_errno);
}

enum error_code sql_damage_is_new(struct adapter *adapter, struct session *session,
                                  const struct replica_status *replica, bool receives_well, bool *out,
                                  struct error *err)
{
    struct position executed;

    *out = false;
    if (!sql_relay_log_unreadable(replica))
        return ERR_OK;
    TRY(adapter->sql->executed(session, &executed, err));
    *out = !receives_well || adapter->fetched_again_at.count == 0 ||
           position_compare(&adapter->fetched_again_at, &executed) != POSITION_EQUAL;
    adapter->fetched_again_at = executed;
    return ERR_OK;
}

/* What it stopped over may be over by now: half of an event, of a full disk, that is whole once there is room; or
 * rows that stayed locked for longer than it tries, by a large transaction that was rolled back; or a lack of
 * room or memory. */
static bool is_transient_error(unsigned number)
{
    return is_read_failure(number) || number == ER_LOCK_WAIT_TIMEOUT || number == ER_LOCK_DEADLOCK ||
           number == ER_RECORD_FILE_FULL || number == SESSION_ERRNO_DISK_FULL || number == ER_OUTOFMEMORY ||
           number == ER_OUT_OF_RESOURCES || number == ER_LOCK_TABLE_FULL;
}

/* The primary's change does not fit what this server has, or its own table is damaged. */
static bool shows_other_data(unsigned number)
{
    static const unsigned numbers[] = {
        1032, 1062, 1022, 1586, 1451, 1452,                    /* a row is missing, or there already */
        1007, 1008, 1049, 1050, 1051, 1146, 1932,              /* a database or table */
        1054, 1060, 1061, 1091, 1535, 1677, 13146,             /* a column or index, or a column's type */
        1304, 1305, 1359, 1360, 1537, 1539,                    /* a routine, trigger or event */
        1133, 1141, 1147, 1396,                                /* an account or grant */
        126,  127,  145,  1034, 1035, 1194, 1195,  1712, 1812, /* a damaged table or index */
    };

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (number == numbers[i])
            return true;
    return false;
}

/* Without the server's own text, which can quote rows. */
static void judge_doubt(const struct replica_status *replica, struct probe_result *probed)
{
    if (probed->filtered)
        snprintf(probed->doubt, sizeof probed->doubt, "it has replicated with a filter (%.*s)",
                 (int)strcspn(replica->filter, ":"), replica->filter);
    else if (!replica->applying && shows_other_data(replica->applier_errno))
        snprintf(probed->doubt, sizeof probed->doubt,
                 "a change from the primary did not fit its data (error %u)", replica->applier_errno);
    else if (replica->skips)
        snprintf(probed->doubt, sizeof probed->doubt, "its applier was set to skip transactions");
}

void sql_judge_replica(const struct replica_status *replica, const struct sql_words *words,
                       struct probe_result *probed)
{
    struct error text;

    probed->filtered = replica->filter[0] != '\0';
    if (replica->other_runs) {
        sql_refuse_other(replica, words, &text);
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble, "%s", text.text);
    }
    if (!replica->configured)
        return;
    judge_doubt(replica, probed);
    probed->applied_log = replica->applied_log;
    probed->relay_log_bytes = replica->relay_log_bytes;
    probed->relay_log_applied = replica->relay_log_position;
    probed->applier_delay_s = replica->delay_s;
    probed->applier_failed = !replica->applying && replica->applier_errno;
    probed->applier_may_go_on = !replica->applying && is_transient_error(replica->applier_errno);
    if (replica->applier_errno) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        snprintf(probed->trouble, sizeof probed->trouble, "the applier stopped with %.*s",
                 (int)sizeof probed->trouble - 32, replica->applier_error);
    } else if (replica->receiver_errno && !replica->receiving) {
        /* Whichever account is configured: the error outlasts a change to the standby account. */
        probed->withdrawn = connection_is_locked_out(replica->receiver_errno);
        probed->trouble_kind = sql_receiver_trouble(replica->receiver_errno, replica->receiver_error);
        snprintf(probed->trouble, sizeof probed->trouble, "the receiver fails: %s (%u)",
                 replica->receiver_error, replica->receiver_errno);
    } else if (waits_for_space(replica->receiver_state) || waits_for_space(replica->applier_state)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
        snprintf(probed->trouble, sizeof probed->trouble, "its disk is full: the %s waits for space",
                 waits_for_space(replica->receiver_state) ? "receiver" : "applier");
    } else if (replica->receiver_runs && !replica->applying) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        snprintf(probed->trouble, sizeof probed->trouble, "the applier was stopped; %s",
                 words->start_applier);
    } else if (waits_to_reconnect(replica->receiver_state)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "the receiver fails: it cannot read its source's binary log; the error log says why. "
                 "If a file was removed there, rebuild this node");
    } else if (probed->filtered) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "it filters out part of what it replicates (%s), so it does not count as having any "
                 "transaction; see `mhactl check`",
                 replica->filter);
    } else if (replica->delay_s) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "its applier is deliberately delayed by %llu s: it would have to apply that backlog before "
                 "taking over",
                 (unsigned long long)replica->delay_s);
    }
}

void sql_judge_account(const struct db_settings *settings, const struct replica_status *replica,
                       bool acknowledges, bool gives_none, struct probe_result *probed)
{
    char own[DB_TEXT_BYTES], standby[DB_TEXT_BYTES];

    db_replication_user(settings, settings->node, own, sizeof own);
    db_replication_user(settings, DB_STANDBY_NAME, standby, sizeof standby);
    /* What lies behind damage in its relay log is no second copy. So it leaves the sync set, and may then fetch
     * that again. */
    probed->acknowledging = replica->receiving && acknowledges && strcmp(replica->user, own) == 0 &&
                            !sql_relay_log_unreadable(replica);
    probed->standby_account = replica->configured && strcmp(replica->user, standby) == 0;
    probed->standing_by = replica->receiving && gives_none && probed->standby_account;
}
