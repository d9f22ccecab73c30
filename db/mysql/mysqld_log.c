/* The files of the binary log, as replicas get them.
 *
 * An operator removes them with rm, including the one in use. Tried on 9.7:
 * - The server writes on to the file that has no name any more. Connected replicas go on; new ones are
 *   refused (1236), and a copy of the data changes nothing. All that the server reports of its log looks
 *   well. So the file in use is read as a replica would read it.
 * - FLUSH BINARY LOGS begins a file that can be read. But it is numbered after those that are there: from 1
 *   again, if none is. Semi-sync takes a commit at a lower place than the last that was acknowledged for
 *   acknowledged: clients are told "committed" of what no replica has, until semi-sync is switched on again.
 *   And the index has names twice, so that a dump thread that comes to the last of them begins again with the
 *   first, for ever.
 * - So files are begun until their number is a new one, while no commit waits for a replica. Replicas that
 *   are connected then have read the few there are, and reconnect.
 *
 * While commits do wait for a replica, which then receives them, the file in use is left alone: that replica
 * has everything. File numbers that have gone back are corrected at once, for then nothing is waited for any
 * more.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"
#include "db/mysql/mysqld.h"

#define TIMEOUT_S 2u
#define FILE_BYTES 400
/* So many files are begun at once, some 10 ms each. */
#define FILES_MAX 1000
/* For a dump thread to read files that are almost empty. */
#define READ_THEM_US 300000u

struct files {
    char in_use[FILE_BYTES]; /* the last of the index; "": there is no log */
    unsigned long number;    /* its own */
    unsigned long highest;   /* of those before it */
};

static void note_file(void *context, MYSQL_ROW row)
{
    struct files *files = context;
    const char *dot = row[0] ? strrchr(row[0], '.') : NULL;

    if (!dot)
        return;
    if (files->number > files->highest)
        files->highest = files->number;
    files->number = strtoul(dot + 1, NULL, 10);
    snprintf(files->in_use, sizeof files->in_use, "%s", row[0]);
}

static enum error_code ask_files(struct session *session, struct files *files, struct error *err)
{
    *files = (struct files){.number = 0};
    return session_ask_rows(session, STATEMENT_LOG_FILES, NO_ARGUMENTS, note_file, files, err);
}

static bool numbering_went_back(const struct files *files)
{
    return files->in_use[0] && files->number <= files->highest;
}

/* By the account of those who stand by, which is never locked. What cannot be asked counts as there. */
static bool is_gone(const struct db_settings *settings, const char *file)
{
    MYSQL *mysql = file[0] ? connection_new(TIMEOUT_S, TIMEOUT_S) : NULL;
    char user[DB_TEXT_BYTES];
    struct error ignored;
    bool gone = false;

    if (!mysql)
        return false;
    db_replication_user(settings, DB_STANDBY_NAME, user, sizeof user);
    if (connection_as_replica(mysql, settings, settings->host, settings->port, user, &ignored) == ERR_OK) {
        if (mysql_query(mysql, SPRINTF("SHOW BINLOG EVENTS IN %s LIMIT 1", QUOTED(MYSQL_STRING, file))) == 0)
            mysql_free_result(mysql_store_result(mysql)); /* the error comes after the columns' names */
        gone = sql_file_is_gone(mysql);
    }
    mysql_close(mysql);
    return gone;
}

/* Until the number is a new one. */
static enum error_code begin_files(struct session *session, struct files *files, struct error *err)
{
    unsigned long highest = files->number > files->highest ? files->number : files->highest;

    for (int i = 0; i < FILES_MAX && (i == 0 || files->number <= highest); i++) {
        TRY(sql_begin_log_file(session, err));
        TRY(ask_files(session, files, err));
    }
    return ERR_OK;
}

/* With the rule kept as it is by everybody else. */
static enum error_code repair_numbering(struct adapter *adapter, struct session *session, struct files *files,
                                        struct error *err)
{
    char before[FILE_BYTES];
    struct error ignored;
    uint64_t enabled, closed;
    enum error_code code = ERR_OK;

    TRY(session_ask_number(session, STATEMENT_RULE_ASK, NO_ARGUMENTS, &enabled, err));
    TRY(session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err));
    if (enabled && !closed && !numbering_went_back(files))
        return error_set(err, ERR_BUSY,
                         "commits are waiting for a replica, which still receives what is written to %s",
                         files->in_use);
    memcpy(before, files->in_use, sizeof before);
    if (enabled)
        code = session_run(session, STATEMENT_SEMI_SYNC_OFF, NO_ARGUMENTS, err);
    if (code == ERR_OK)
        code = begin_files(session, files, err);
    if (enabled && !closed && session_run(session, STATEMENT_SEMI_SYNC_ON, NO_ARGUMENTS, &ignored) != ERR_OK)
        log_error("%s", ignored.text); /* seen by the next probe */
    if (code == ERR_OK) {
        sql_pause_us(READ_THEM_US);
        code = sql_end_dump_threads(adapter, session, err);
    }
    if (code == ERR_OK)
        log_warning("binary log files in use had been removed from the disk (%s), and no replica can get "
                    "past them: the log continues in %s. Use PURGE BINARY LOGS, not rm",
                    before, files->in_use);
    return code;
}

enum error_code mysqld_housekeeping(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_HOUSEKEEPING];
    struct files files;
    enum error_code code = session_connect(session, err);
    bool wrong = false;

    if (code == ERR_OK)
        code = ask_files(session, &files, err);
    if (code == ERR_OK)
        wrong = numbering_went_back(&files) || is_gone(adapter->settings, files.in_use);
    if (wrong && mysqld_keep_rule(true, err) == ERR_OK) {
        code = repair_numbering(adapter, session, &files, err);
        mysqld_keep_rule(false, NULL);
        wrong = code != ERR_OK || numbering_went_back(&files);
    }
    atomic_store(&adapter->log_is_gone, wrong);
    session_close(session); /* a slot less that is taken */
    return code;
}
