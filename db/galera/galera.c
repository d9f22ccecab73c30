/* The adapter's table, and the epoch record. */
#include "db/galera/galera.h"

#include <stdio.h>
#include <string.h>

#define RECORD_POSITION_BYTES 64 /* what the cluster's log keeps of it */

/* The GTID that `statement` tells; without a binary log, Galera's own position. */
static enum error_code ask_position(struct session *session, enum statement statement, char *out, size_t size,
                                    struct error *err)
{
    struct galera_status status;
    struct position position;
    enum error_code code;

    TRY(session_ask_text(session, statement, NO_ARGUMENTS, out, size, err));
    if (position_parse(out, &position) && position.count && position_format(&position, out, size) &&
        strlen(out) < RECORD_POSITION_BYTES)
        return ERR_OK;
    code = galera_ask_status(session, &status, err);
    snprintf(out, size, "%s:%llu", status.node.uuid, (unsigned long long)status.node.seqno);
    return code;
}

/* The row that each node then updates for itself. Asked first, as the INSERT would wait for such an update. */
static enum error_code seed_probe(struct session *session, struct error *err)
{
    uint64_t rows;

    TRY(session_ask_number(session, STATEMENT_GALERA_PROBE_ROWS, NO_ARGUMENTS, &rows, err));
    return !rows ? session_run(session, STATEMENT_GALERA_PROBE_SEED, NO_ARGUMENTS, err) : ERR_OK;
}

static enum error_code ask_written_position(struct session *session, char *out, size_t size,
                                            struct error *err)
{
    TRY(ask_position(session, STATEMENT_LAST_GTID, out, size, err));
    return seed_probe(session, err);
}

static enum error_code log_end(struct session *session, char *out, size_t size, struct error *err)
{
    return ask_position(session, STATEMENT_POSITIONS, out, size, err);
}

static enum error_code restore_record(struct adapter *adapter, uint64_t epoch, const char *node,
                                      struct error *err)
{
    struct session *session = &adapter->sessions[CONN_RECORD];
    enum error_code code = sql_restore_record(adapter, epoch, node, err);

    if (code == ERR_OK)
        code = session_connect(session, err);
    if (code == ERR_OK)
        code = seed_probe(session, err);
    session_close(session);
    return code;
}

static enum error_code set_commit_rule(struct session *session, unsigned acks, struct error *err)
{
    (void)session;
    return acks ? error_set(err, ERR_INVALID, "Galera has no commit rule") : ERR_OK;
}

static enum error_code refuse_order(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    (void)adapter;
    (void)call;
    return error_set(err, ERR_INVALID, "Galera replicates by itself, and takes no such order");
}

static const struct sql_kind kind = {
    .status = &mariadb_status_names,
    .words = &mariadb_words,
    .check = &galera_preflight,
    .written = ask_written_position,
    .log_end = log_end,
    .rule = set_commit_rule,
    .read_only = galera_read_only,
    .writable = mariadb_writable,
    .try_locks = mariadb_try_locks,
    .admit = galera_replicate,
    .spared = galera_spared,
};

static struct adapter *create_adapter(const struct db_settings *settings)
{
    struct adapter *adapter = sql_create(&kind, settings);

    if (!adapter)
        return NULL;
    adapter->list.variant = &galera_sessions;
    /* When replicated DDL aborts one of several statements, the rest may never be answered (tried on 10.11). */
    adapter->sessions[CONN_PROBE].round = NULL;
    return adapter;
}

/* A write on a closed server replicates like any other, and positions are Galera's: so there are neither intruders
 * nor resets of GTIDs to look for. */
const struct adapter_kind adapter_galera = {
    .name = "galera",
    .open_library = session_open_library,
    .create = create_adapter,
    .interrupt = sql_interrupt,
    .refuse = sql_refuse,
    .probe = galera_run_probe,
    .ask_log = mariadb_ask_log,
    .login = sql_login,
    .find_room = sql_find_room,
    .renew = sql_renew,
    .write_logged = sql_write_logged,
    .write_closed = galera_write_closed,
    .restore_record = restore_record,
    .resume_events = sql_resume_events,
    .disown_records = SQL_DISOWN_RECORDS,
    .diagnose = mariadb_diagnose,
    .prepare_fence = sql_prepare_fence,
    .fence = galera_fence,
    .check = sql_check,
    .operations = {[DB_OP_CLOSE] = galera_close,
                   [DB_OP_PROMOTE] = sql_promote,
                   [DB_OP_OPEN] = galera_open,
                   [DB_OP_GALERA] = galera_evict,
                   [DB_OP_FREEZE] = refuse_order,
                   [DB_OP_DRAIN] = refuse_order,
                   [DB_OP_FOLLOW] = refuse_order,
                   [DB_OP_SET_COMMIT_RULE] = refuse_order,
                   [DB_OP_SET_ACKNOWLEDGING] = refuse_order},
};
