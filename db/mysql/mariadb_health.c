/* What the log, housekeeping and diagnosis connections ask. */
#include <mysqld_error.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/mariadb.h"

/* File and place where the log ends, as the server believes. */
static enum error_code ask_log_end(struct adapter *adapter, struct session *session, char *file,
                                   size_t file_size, char *place, size_t place_size, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = session_ask(session, STATEMENT_LOG_STATUS, NO_ARGUMENTS, &result, err);

    file[0] = place[0] = '\0';
    if (code != ERR_OK || !result)
        return code;
    row = mysql_fetch_row(result);
    if (row && row[0] && row[1]) {
        sql_read_log_file(adapter, row);
        snprintf(file, file_size, "%s", row[0]);
        snprintf(place, place_size, "%s", row[1]);
    }
    mysql_free_result(result);
    return ERR_OK;
}

/* Its own number, or one of the errors of files below 1000; not that the file is purged by now. */
static bool log_cannot_be_read(const struct session *session, const struct error *err)
{
    return (session->last_errno == ER_ERROR_WHEN_EXECUTING_COMMAND &&
            !strstr(err->text, "Could not find target log")) ||
           session->last_errno < 1000;
}

/* Somebody has removed the file with rm. With a replica that acknowledges this server is given up, and that
 * one takes over. Otherwise it would never start again (tried on 10.11: "Can't init tc log"), so it begins the
 * next file: that one names all that was written before, and replicas can go on from a copy. */
static bool goes_on_in_next_file(struct session *session, const char *file)
{
    struct error err;

    if (!sql_file_is_gone(session->mysql) || mariadb_commits_wait(session))
        return false;
    if (sql_begin_log_file(session, &err) != ERR_OK) {
        log_warning("%s of the binary log was removed from the disk, and a new file cannot be started: %s",
                    file, err.text);
        return false;
    }
    log_warning("the active binary log file %s had been removed from the disk: started a new file. Use PURGE "
                "BINARY LOGS, not rm",
                file);
    return true;
}

/* Tried on 10.11: where the log's file system takes no writes (EROFS, EIO) every commit is refused, and the
 * server counts it as written all the same, position and place. Only reading at that place shows it: error
 * 1220, "greater than actual file size"; or it cannot be read either.
 *
 * Where a new file of the log cannot be made, for want of inodes or descriptors, say, the server goes on
 * without a log until it is restarted: commits wait for no acknowledgement then, and log_bin still says 1. */
enum error_code mariadb_ask_log(struct adapter *adapter, enum log_answer *answer, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_LOG];
    char file[400], place[32], end[sizeof adapter->log_end];
    uint64_t configured = 0;
    enum error_code code = ERR_OK;

    TRY(session_connect(session, err));
    TRY(ask_log_end(adapter, session, file, sizeof file, place, sizeof place, err));
    snprintf(end, sizeof end, "%s:%s", file, place);
    /* that it is there needs to be seen only once; a log of InnoDB's has no places (12.3) */
    if (file[0] && !strstr(file, ".ibb") &&
        (adapter->log_end_missing || strcmp(end, adapter->log_end) != 0)) {
        code = session_run(session, STATEMENT_LOG_EVENT, ARGUMENTS(file, place), err);
        if (code == ERR_REFUSED && log_cannot_be_read(session, err))
            adapter->log_end_missing = goes_on_in_next_file(session, file) ? 0 : adapter->log_end_missing + 1;
        else if (code == ERR_OK)
            adapter->log_end_missing = 0;
        memcpy(adapter->log_end, end, sizeof end);
        if (code == ERR_REFUSED) /* or purged meanwhile, say: the next answer tells more */
            code = ERR_OK;
    }
    if (code == ERR_OK && !file[0])
        code = session_ask_number(session, STATEMENT_LOG_CONFIGURED, NO_ARGUMENTS, &configured, err);
    *answer = configured ? LOG_IS_OFF : adapter->log_end_missing >= 2 ? LOG_REFUSES : LOG_HOLDS_ALL;
    return code;
}

/* Nothing here waits for the log's writer: one that has no room would keep these sessions for good. */
static enum error_code renew_removed_log(struct session *session, bool *still_gone, struct error *err)
{
    struct mariadb_log_place place;
    uint64_t closed;
    enum error_code code;

    TRY(session_connect(session, err));
    TRY(session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err));
    if (!closed)
        return ERR_OK;
    TRY(mariadb_log_place(session, &place, err));
    code = session_run(session, STATEMENT_LOG_OPEN, ARGUMENTS(place.file), err);
    if (code != ERR_REFUSED || !sql_file_is_gone(session->mysql))
        return code;
    *still_gone = !goes_on_in_next_file(session, place.file);
    return ERR_OK;
}

/* mariadb_ask_log is for an open server. A closed one would write on to its removed file, and look healthy. */
enum error_code mariadb_housekeeping(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_HOUSEKEEPING];
    bool still_gone = false;
    enum error_code code = renew_removed_log(session, &still_gone, err);

    atomic_store(&adapter->log_is_gone, still_gone);
    session_close(session); /* frees a slot */
    return code;
}

enum error_code mariadb_write_closed(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_DISK];
    enum error_code code = session_connect(session, err);
    char now[32];

    snprintf(now, sizeof now, "%llu", (unsigned long long)clock_now_us());
    if (code == ERR_OK && !sql_probe_may_be_written(adapter, session))
        return error_set(err, ERR_BUSY, "mha4rdb.probe has just been emptied");
    return code == ERR_OK ? session_run(session, STATEMENT_WRITE_CLOSED, ARGUMENTS(now), err) : code;
}

/* Tried on 10.11: who finds no room looks again after a minute, however soon there is some. */
enum error_code mariadb_diagnose(struct adapter *adapter, struct diagnosis *out, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_DIAGNOSE];
    unsigned long full = 0, commits = 0;
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(sql_diagnose_connect(adapter, session, err));
    TRY(session_ask(session, STATEMENT_DIAGNOSE, NO_ARGUMENTS, &result, err));
    if (!result)
        return ERR_OK;
    row = mysql_fetch_row(result);
    if (row && row[0] && row[1]) {
        full = strtoul(row[0], NULL, 10);
        commits = strtoul(row[1], NULL, 10);
    }
    mysql_free_result(result);
    sql_diagnose_disks(adapter, out);
    if (full) {
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
        sql_full_folder(adapter, &out->has_room);
        snprintf(out->text, sizeof out->text, "its disk %s, %lu of its threads are waiting for free space",
                 out->has_room ? "was full and has room again" : "is full", full);
    } else {
        snprintf(out->text, sizeof out->text, "its process list is readable, %lu sessions are committing",
                 commits);
    }
    return ERR_OK;
}

/* KILL HARD by number: an account's name alone would reach the sessions of its less privileged hosts. */
enum error_code mariadb_expel(struct adapter *adapter, char *who, size_t size, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_FENCE];
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = session_connect(session, err);

    who[0] = '\0';
    if (code == ERR_OK)
        code = session_ask(session, STATEMENT_PRIVILEGED_SESSIONS, ARGUMENTS(adapter->settings->user),
                           &result, err);
    if (code != ERR_OK || !result)
        return code;
    while (code == ERR_OK && (row = mysql_fetch_row(result))) {
        snprintf(who, size, "%.80s@%.80s (connection %.20s)", row[1] ? row[1] : "", row[2] ? row[2] : "",
                 row[0] ? row[0] : "");
        code = session_run(session, STATEMENT_KILL, ARGUMENTS(row[0] ? row[0] : "0"), err);
        if (code == ERR_REFUSED && sql_no_such_session(session))
            code = ERR_OK;
    }
    mysql_free_result(result);
    return code;
}
