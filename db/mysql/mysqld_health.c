/* What the log connection and the diagnosis connection ask. */
#include <stdio.h>
#include <string.h>

#include "db/mysql/mysqld.h"

#define UNDER_WAY_US 2000
#define STUCK_US 100000

/* No statement waits for the sync of the log, which is all that hangs with its device (tried on 9.7). So this
 * does: for as long as GTIDs are assigned, none commits, and no acknowledgement is awaited. */
static enum error_code await_sync(struct session *session, struct error *err)
{
    uint64_t before, now, syncing = 1;
    enum error_code code = session_ask_number(session, STATEMENT_COMMITS_MARK, NO_ARGUMENTS, &before, err);

    for (uint64_t pause_us = UNDER_WAY_US; code == ERR_OK && before && syncing;) {
        sql_pause_us(pause_us);
        code = session_ask_number(session, STATEMENT_COMMITS_MARK, NO_ARGUMENTS, &now, err);
        if (now != before)
            break;
        if (pause_us < STUCK_US)
            pause_us *= 4;
        else /* the process list is not for every probe */
            code = session_ask_number(session, STATEMENT_COMMITS_SYNCING, NO_ARGUMENTS, &syncing, err);
    }
    return code;
}

/* SHOW BINARY LOG STATUS takes the lock under which commits write the log, but does not wait for those that
 * wait for an acknowledgement (tried). Refused commits need not be looked for: a server that cannot write its
 * log aborts itself (binlog_error_action), but for a full disk, where it waits. */
enum error_code mysqld_ask_log(struct adapter *adapter, enum log_answer *answer, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_LOG];
    enum error_code code = session_connect(session, err);

    *answer = LOG_HOLDS_ALL;
    if (code == ERR_OK)
        code = session_ask_rows(session, STATEMENT_LOG_STATUS, NO_ARGUMENTS, sql_read_log_file, adapter, err);
    if (code == ERR_OK)
        code = await_sync(session, err);
    if (code == ERR_OK)
        atomic_store(&adapter->was_full, false);
    return code;
}

/* super_read_only lets nobody write a row. This syncs InnoDB's log, and hangs where its disk does, though
 * nobody has written anything (tried on 9.7). */
enum error_code mysqld_write_closed(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_DISK];

    TRY(session_connect(session, err));
    return session_run(session, STATEMENT_SYNC_ENGINES, NO_ARGUMENTS, err);
}

/* ---- diagnosis ---- */

/* States of sessions that tell why writes do not end. */
static const char *const reasons[] = {"Waiting for global read lock", "Waiting for commit lock",
                                      "Waiting for backup lock"};
#define REASONS (sizeof reasons / sizeof reasons[0])

/* Tried: with a full disk under its log a server waits for space as "waiting for handler commit", like
 * anybody who commits; it says why in its error log alone, and looks again after a minute, however soon there
 * is room. So the file systems are looked at, and what was seen is kept for as long as the log is not written
 * on. */
enum error_code mysqld_diagnose(struct adapter *adapter, struct diagnosis *out, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_DIAGNOSE];
    size_t best = REASONS;
    const char *full;
    bool has_room;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = sql_diagnose_connect(adapter, session, err);

    full = sql_full_folder(adapter, &has_room);
    sql_diagnose_disks(adapter, out);
    if (full) {
        atomic_store(&adapter->was_full, true);
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
        snprintf(out->text, sizeof out->text, "its disk is full (%s)", full);
        return ERR_OK;
    }
    if (code == ERR_OK && atomic_load(&adapter->was_full)) {
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
        out->has_room = has_room;
        snprintf(out->text, sizeof out->text, "its disk was full%s", has_room ? " and has room again" : "");
        return ERR_OK;
    }
    if (code == ERR_OK)
        code = session_ask(session, STATEMENT_STATES, NO_ARGUMENTS, &result, err);
    if (code != ERR_OK || !result)
        return code;
    while ((row = mysql_fetch_row(result)))
        for (size_t i = 0; i < best; i++)
            if (row[0] && strcasecmp(row[0], reasons[i]) == 0)
                best = i;
    mysql_free_result(result);
    if (best < REASONS) {
        out->kind = MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD;
        snprintf(out->text, sizeof out->text, "writes are held up by a lock on the whole server (%s)",
                 reasons[best]);
    }
    return ERR_OK;
}
