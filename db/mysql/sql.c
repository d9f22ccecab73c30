/* What the adapters of SQL servers share: the adapter itself, and what all of its files use. Nothing here
 * needs any of those. */
#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "db/mysql/sql.h"

void sql_pause_us(uint64_t us)
{
    struct timespec pause = {.tv_sec = (time_t)(us / 1000000), .tv_nsec = (long)(us % 1000000) * 1000};

    nanosleep(&pause, NULL);
}

void sql_pause_longer(uint64_t *us)
{
    sql_pause_us(*us);
    if (*us < 16000)
        *us *= 2;
}

enum error_code sql_stopped(struct adapter_call *call, struct error *err)
{
    switch (atomic_load(&call->stop)) {
    case STOP_NEWER:
        return error_set(err, ERR_BUSY, "superseded by a newer request");
    case STOP_FENCE:
        return error_set(err, ERR_BUSY, "cancelled by a fence");
    case STOP_DEADLINE:
        return error_set(err, ERR_TIMEOUT, "the server did not complete it in time");
    default:
        return ERR_OK;
    }
}

struct adapter *sql_create(const struct sql_kind *kind, const struct db_settings *settings)
{
    struct adapter *adapter = calloc(1, sizeof *adapter);

    if (!adapter)
        return NULL;
    adapter->sql = kind;
    adapter->settings = settings;
    sessions_init(&adapter->list);
    for (int i = 0; i < CONN_COUNT; i++)
        session_init(&adapter->sessions[i], settings, &adapter->list, (enum adapter_connection)i);
    adapter->sessions[CONN_PROBE].round = &adapter->probe;
    adapter->list.reserve = &adapter->sessions[CONN_RESERVE];
    return adapter;
}

void sql_interrupt(struct adapter *adapter, enum adapter_connection conn)
{
    sessions_interrupt(&adapter->list, conn);
}

void sql_refuse(struct adapter *adapter, enum adapter_connection conn, bool refused)
{
    sessions_refuse(&adapter->list, conn, refused);
}

void sql_renew(struct adapter *adapter)
{
    sessions_renew(&adapter->list);
}

bool sql_truth(const char *text)
{
    return text && (strcmp(text, "1") == 0 || strcmp(text, "ON") == 0);
}

bool sql_is_replication_user(const struct db_settings *settings, const char *user)
{
    char node[DB_NODE_BYTES];

    return db_accounts_per_node(settings) ? db_replication_node(settings, user, node, sizeof node)
                                          : strcmp(user, settings->replication_user) == 0;
}

bool sql_no_such_session(const struct session *session)
{
    return session->last_errno == ER_NO_SUCH_THREAD;
}

bool sql_table_missing(const struct session *session)
{
    return session->last_errno == ER_NO_SUCH_TABLE || session->last_errno == ER_BAD_DB_ERROR;
}

enum error_code sql_ops_unswept(struct adapter *adapter, struct session **out, struct error *err)
{
    struct session *session = *out = &adapter->sessions[CONN_OPS];

    if (session_connected(session) && session_answered(session, 0))
        session_close(session); /* nothing was asked: it has been ended */
    if (!session_connected(session) || session_is_outdated(session))
        adapter->swept_session = NULL;
    return session_connect(session, err);
}

enum error_code sql_wait_briefly(struct session *session, bool brief, struct error *err)
{
    enum error_code code =
        session_run(session, STATEMENT_LOCK_TIMEOUT, ARGUMENTS(brief ? "1" : SQL_LOCK_TIMEOUT_S), err);

    if (code != ERR_OK && !brief)
        session_close(session);
    return code;
}

enum error_code sql_write_logged(struct adapter *adapter, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_COMMITS];
    uint64_t closed = 0;
    enum error_code code = session_connect(session, err);

    if (code == ERR_OK)
        code = sql_wait_briefly(session, true, err); /* a close would wait for it */
    /* MariaDB's read_only does not bind our account: see sql_end_record_conn. */
    if (code == ERR_OK)
        code = session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err);
    if (code == ERR_OK)
        code = closed ? error_set(err, ERR_BUSY, "the server has been made read-only")
                      : session_run(session, STATEMENT_WRITE_LOGGED, NO_ARGUMENTS, err);
    session_close(session); /* so that a fence need not look for it */
    return code;
}

enum error_code sql_begin_own_write(struct adapter *adapter, struct session *session, struct error *err)
{
    return adapter->sql->admit ? adapter->sql->admit(adapter, session, true, err) : ERR_OK;
}

enum error_code sql_end_own_write(struct adapter *adapter, struct session *session, struct error *err)
{
    return adapter->sql->admit ? adapter->sql->admit(adapter, session, false, err) : ERR_OK;
}
