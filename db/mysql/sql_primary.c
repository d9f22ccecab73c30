/* The primary's side: promote, open, close, and what its commits wait for. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/mysql/sql.h"

#define SWEEP_US 3000000
/* In place of the newest record: beyond any epoch, so that the table is replaced. */
#define FOREIGN_RECORDS UINT64_MAX
/* A server reads that much of its log in about the time in which it begins another file. */
#define LOG_SHORT_BYTES 1000000u

/* ---- promote ---- */

static enum error_code end_replication(struct adapter *adapter, struct session *session, struct error *err)
{
    struct replica_status status;
    bool drained;

    TRY(sql_replica_status(session, &status, err));
    if (!status.configured)
        return ERR_OK;
    if (status.receiver_runs)
        return error_set(err, ERR_REFUSED, "its receiver still runs: freeze first");
    TRY(sql_is_drained(adapter, session, &status, &drained, err));
    if (!drained)
        return error_set(err, ERR_REFUSED, "it has not applied all that it received (%.200s): drain first",
                         status.received);
    if (adapter->sql->end_replica)
        TRY(adapter->sql->end_replica(session, err));
    else
        TRY(session_run(session, STATEMENT_REPLICA_STOP, NO_ARGUMENTS, err));
    return session_run(session, STATEMENT_REPLICA_FORGET, NO_ARGUMENTS, err);
}

static enum error_code create_schema(struct session *session, struct error *err)
{
    static const enum statement steps[] = {STATEMENT_CREATE_SCHEMA, STATEMENT_CREATE_EPOCH,
                                           STATEMENT_CREATE_PROBE};
    uint64_t tables;

    TRY(session_ask_number(session, STATEMENT_SCHEMA_EXISTS, NO_ARGUMENTS, &tables, err));
    /* asked first: even a CREATE ... IF NOT EXISTS that does nothing is logged and uses a GTID */
    if (tables == 2)
        return ERR_OK;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++)
        TRY(session_run(session, steps[i], NO_ARGUMENTS, err));
    return ERR_OK;
}

/* A logged statement. With `only_open` not on a closed server: each may wait long for its acknowledgement,
 * and MariaDB's read_only does not bind our account (see sql_end_record_conn). */
static enum error_code run_step(struct session *session, bool only_open, enum statement statement,
                                const char *const *arguments, struct error *err)
{
    uint64_t closed = 0;

    if (only_open)
        TRY(session_ask_number(session, STATEMENT_CLOSED_ASK, NO_ARGUMENTS, &closed, err));
    if (closed)
        return error_set(err, ERR_BUSY, "the server has been made read-only");
    return session_run(session, statement, arguments, err);
}

/* The table of epochs gets this record and loses all others in one step: wherever this is cut off, no server
 * has an empty one, with which it would be foreign. Not by changing rows: after a dump that was not logged
 * the replicas have other ones, and their appliers would stop. */
static enum error_code replace_records(struct session *session, bool only_open, const char *epoch,
                                       const char *node, bool older_data, struct error *err)
{
    TRY(run_step(session, only_open, STATEMENT_EPOCH_SPARES_DROP, NO_ARGUMENTS, err));
    TRY(run_step(session, only_open, STATEMENT_EPOCH_NEW_CREATE, NO_ARGUMENTS, err));
    if (older_data)
        TRY(run_step(session, only_open, STATEMENT_EPOCH_NEW_WRITE, ARGUMENTS("0", "had data"), err));
    TRY(run_step(session, only_open, STATEMENT_EPOCH_NEW_WRITE, ARGUMENTS(epoch, node), err));
    TRY(run_step(session, only_open, STATEMENT_EPOCH_SWAP, NO_ARGUMENTS, err));
    return run_step(session, only_open, STATEMENT_EPOCH_SPARES_DROP, NO_ARGUMENTS, err);
}

/* `written`: the newest record in the table, or FOREIGN_RECORDS. Whether the server had data before it was
 * ours is remembered there, as epoch 0: they may be older than its log, and nobody could get them from that.
 */
static enum error_code write_epoch(struct session *session, uint64_t written, uint64_t epoch,
                                   const char *node, struct error *err)
{
    char number[32];
    uint64_t schemas = 0;

    snprintf(number, sizeof number, "%llu", (unsigned long long)epoch);
    if (written == 0 || written > epoch)
        TRY(session_ask_number(session, STATEMENT_USER_SCHEMAS, NO_ARGUMENTS, &schemas, err));
    if (written > epoch) {
        log_warning("mha4rdb.epoch holds records that this cluster has not written: replacing the table");
        return replace_records(session, false, number, node, schemas > 0, err);
    }
    if (schemas > 0)
        TRY(session_run(session, STATEMENT_OLDER_DATA_NOTE, NO_ARGUMENTS, err));
    return session_run(session, STATEMENT_EPOCH_WRITE, ARGUMENTS(number, node), err);
}

static void read_log_size(void *context, MYSQL_ROW row)
{
    uint64_t *size = context;

    *size = row[1] ? strtoull(row[1], NULL, 10) : 0;
}

/* For a replica that connects by GTID the server reads the file in which its place lies from the beginning:
 * 7 ms for each MB of small transactions (tried on 10.11; 3 ms on 9.7), and the service waits until one has
 * the record. So the record stands at the beginning of a file. Where none can be begun it takes longer. */
static void shorten_log(struct session *session)
{
    uint64_t size = 0;
    struct error err;

    if (session_ask_rows(session, STATEMENT_LOG_STATUS, NO_ARGUMENTS, read_log_size, &size, &err) == ERR_OK &&
        size > LOG_SHORT_BYTES && sql_begin_log_file(session, &err) != ERR_OK)
        log_warning("replicas have to read %llu MB of binary log before they get the epoch record: %s",
                    (unsigned long long)(size / 1000000), err.text);
}

/* `written`: the newest record in the table. */
static enum error_code write_record(struct adapter *adapter, struct session *session, uint64_t written,
                                    uint64_t epoch, const char *node, char *position, size_t position_size,
                                    struct error *err)
{
    struct error ignored;
    char author[DB_AUTHOR_BYTES];
    enum error_code code = sql_begin_own_write(adapter, session, err), ended;

    db_record_author(adapter->settings, node, author, sizeof author);
    if (code == ERR_OK)
        code = create_schema(session, err);
    if (code == ERR_OK)
        code = write_epoch(session, written, epoch, author, err);
    if (code == ERR_OK)
        code = adapter->sql->written(session, position, position_size, err);
    ended = sql_end_own_write(adapter, session, code == ERR_OK ? err : &ignored);
    return code == ERR_OK ? ended : code;
}

/* 0: there is none. */
static enum error_code ask_written(struct session *session, uint64_t *written, struct error *err)
{
    enum error_code code = session_ask_number(session, STATEMENT_WRITTEN_EPOCH, NO_ARGUMENTS, written, err);

    return code == ERR_REFUSED && sql_table_missing(session) ? ERR_OK : code;
}

/* An epoch has one primary. So another node's record of it is from an earlier cluster of the same name, which
 * this server has survived: *written becomes FOREIGN_RECORDS. */
static enum error_code check_author(const struct adapter *adapter, struct session *session, const char *node,
                                    uint64_t *written, struct error *err)
{
    char own[DB_AUTHOR_BYTES], author[4 * DB_TEXT_BYTES];
    enum error_code code =
        session_ask_text(session, STATEMENT_WRITTEN_BY, NO_ARGUMENTS, author, sizeof author, err);

    db_record_author(adapter->settings, node, own, sizeof own);
    if (code == ERR_OK && strcmp(author, own) != 0 && strcmp(author, node) != 0)
        *written = FOREIGN_RECORDS;
    return code;
}

/* A session in rollback cannot write. */
static enum error_code end_clients(struct adapter *adapter, struct session *session, uint64_t deadline_us,
                                   struct error *err)
{
    bool all_dying = false;
    enum error_code code = sql_end_sessions(adapter, session, VICTIMS_CLIENTS, deadline_us, &all_dying, err);

    return code == ERR_TIMEOUT && all_dying ? ERR_OK : code;
}

/* A session that began while MariaDB stood by writes under the number of that time (mariadb_number.c), and
 * each such number stays in the GTID state of all servers, which has room for so many. Readers are spared as
 * long as there is plenty. */
static enum error_code end_sessions_of_old_server_ids(struct adapter *adapter, struct session *session,
                                                      struct error *err)
{
    struct position executed;

    TRY(adapter->sql->executed(session, &executed, err));
    if (executed.count < POSITION_ITEMS_MAX / 2)
        return ERR_OK;
    log_notice("killing all client sessions: they may still use an old server_id, and the GTID state already "
               "has %u pairs of domain and server",
               executed.count);
    return end_clients(adapter, session, clock_now_us() + SWEEP_US, err);
}

static enum error_code promote_server(struct adapter *adapter, struct session *session,
                                      struct adapter_call *call, bool read_only, struct error *err)
{
    uint64_t epoch = call->order->epoch;
    unsigned acks = call->order->acks;
    uint64_t written = 0;
    enum error_code code = ERR_OK;

    /* First of all, before the other nodes connect: with a replica it takes MySQL up to a second. */
    if (read_only && acks == 0)
        code = adapter->sql->rule(session, 0, err);
    if (code == ERR_OK && !adapter->settings->kind->galera)
        code = end_replication(adapter, session, err);
    if (code == ERR_OK)
        code = ask_written(session, &written, err);
    /* While the lease of this epoch lives no later one has begun: such a record is another cluster's. */
    if (code == ERR_OK && written > epoch && !call->leased)
        code = error_set(
            err, ERR_REFUSED,
            "the database holds a record of epoch %llu, newer than %llu, for which there is no live lease",
            (unsigned long long)written, (unsigned long long)epoch);
    if (call->foreign_records)
        written = FOREIGN_RECORDS;
    if (code == ERR_OK && written == epoch && read_only && call->leased)
        code = check_author(adapter, session, call->order->node, &written, err);
    if (code == ERR_OK)
        code = sql_stopped(call, err);
    if (code == ERR_OK && adapter->sql->leave_replication) {
        code = adapter->sql->leave_replication(session, err);
        if (code == ERR_OK && read_only)
            code = end_sessions_of_old_server_ids(adapter, session, err);
    }
    if (code != ERR_OK)
        return code;
    if (adapter->sql->number_on && adapter->sql->number_on(session, err) != ERR_OK)
        log_warning("%s", err->text); /* no reason to stay without a primary */
    if (written == epoch) {
        TRY(adapter->sql->rule(session, acks, err));
        return adapter->sql->log_end(session, call->position, sizeof call->position, err);
    }
    /* Written while nothing waits for an acknowledgement: nobody may be there yet to give one. No client sees
     * it before k members hold it: the server is read-only until then. One that is open (a pause, taken over
     * under a new epoch) keeps its rule: its clients' commits may be waiting. */
    if (read_only && acks) {
        if (adapter->sql->suspend_rule)
            TRY(adapter->sql->suspend_rule(session, err));
        else
            TRY(adapter->sql->rule(session, 0, err));
        shorten_log(session);
    }
    TRY(write_record(adapter, session, written, epoch, call->order->node, call->position,
                     sizeof call->position, err));
    return adapter->sql->rule(session, acks, err);
}

/* Backups are made on replicas, and take hours. FLUSH TABLES WITH READ LOCK and LOCK TABLES hold up the epoch
 * record, and MySQL does not end replication under LOCK INSTANCE FOR BACKUP (tried on 9.7). The service waits
 * for the promotion: such a session is ended, and as nobody can tell which it is, with it all clients'. They
 * were a replica's, and changed nothing. */
static bool clients_hold_it_up(const struct session *session, enum error_code code)
{
    return code == ERR_TIMEOUT ||
           (code == ERR_REFUSED && session->last_errno == SESSION_ERRNO_BACKUP_LOCK_MYSQL);
}

enum error_code sql_promote(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    struct error ignored;
    bool read_only = false;
    enum error_code code;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_end_sessions(adapter, session, VICTIMS_FOREIGN, clock_now_us() + SWEEP_US, NULL, err));
    TRY(sql_is_read_only(session, &read_only, err));
    if (read_only)
        TRY(sql_wait_briefly(session, true, err));
    code = promote_server(adapter, session, call, read_only, err);
    if (read_only && clients_hold_it_up(session, code) && sql_stopped(call, &ignored) == ERR_OK) {
        log_warning("killing all client sessions in case one of them is blocking the promotion: %s",
                    err->text);
        code = sql_end_sessions(adapter, session, VICTIMS_CLIENTS, clock_now_us() + SWEEP_US, NULL, err);
        if (code == ERR_OK)
            code = promote_server(adapter, session, call, read_only, err);
    }
    if (read_only)
        sql_wait_briefly(session, false, &ignored);
    return code;
}

/* ---- open ---- */

enum error_code sql_open(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    uint64_t epoch = call->order->epoch;
    struct session *session;
    uint64_t written;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_end_sessions(adapter, session, VICTIMS_FOREIGN, clock_now_us() + SWEEP_US, NULL, err));
    TRY(session_ask_number(session, STATEMENT_WRITTEN_EPOCH, NO_ARGUMENTS, &written, err));
    if (written != epoch)
        return error_set(err, ERR_REFUSED, "the newest epoch record is %llu, not %llu: promote first",
                         (unsigned long long)written, (unsigned long long)epoch);
    TRY(sql_stopped(call, err));
    if (clock_now_us() >= atomic_load(&call->writable_until_us))
        return error_set(err, ERR_REFUSED, "the lease has expired in the meantime");
    return adapter->sql->writable(session, err);
}

/* The word that a statement begins with quotes nothing. */
static int keyword_length(const char *statement)
{
    return (int)strspn(statement, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz");
}

/* ---- close ---- */

/* An outcome has little room, and none for private text: `mhactl switchover --check` has that. */
static void name_blocker(struct adapter *adapter, struct session *session, MYSQL_ROW row, struct error *err)
{
    const char *keyword =
        keyword_length(row[5]) ? SPRINTF("%.*s", keyword_length(row[5]), row[5]) : "statement";
    char advice[REMEDY_BYTES];

    sql_advise_on_session(adapter, session, row[0],
                          SPRINTF("the %.9s of %.20s@%.20s (connection %s, %s s): %.60s", keyword, row[1],
                                  row[2], row[0], row[3], row[4]),
                          advice);
    error_set(err, ERR_TIMEOUT, "nothing was changed; %.400s", advice);
}

/* Finds what keeps read_only from being switched on: asked on the session that gave up. Meanwhile writes go on, and
 * commits wait for a moment as they always do: only one that is as old as any statement has held it up. */
static void describe_blocker(struct adapter *adapter, struct session *session, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    struct error ignored;
    uint64_t waiting = 0;

    if (session_ask_number(session, STATEMENT_WAITING_ASK, NO_ARGUMENTS, &waiting, &ignored) != ERR_OK ||
        session_ask(session, STATEMENT_LONGEST, ARGUMENTS(adapter->settings->user), &result, &ignored) !=
            ERR_OK ||
        !result)
        return;
    row = mysql_fetch_row(result);
    if (row && !(row[0] && row[1] && row[2] && row[3] && row[4] && row[5]))
        row = NULL;
    /* a KILL of one of them would let it go, and those that commit with it */
    if (waiting && (!row || session_state_is_commit_wait(row[4]) || strcmp(row[4], "Commit") == 0 ||
                    strtod(row[3], NULL) < 1))
        error_set(err, ERR_TIMEOUT,
                  "commits are waiting for a replica's acknowledgement; nothing was changed");
    else if (!row || session_state_is_lock_wait(row[4]))
        error_set(
            err, ERR_TIMEOUT,
            "no running statement explains it; an idle session may hold LOCK TABLES; nothing was changed");
    else
        name_blocker(adapter, session, row, err);
    mysql_free_result(result);
}

/* Back to writable, after read_only was given up or taken back. Not when a fence is asked for or the lease is
 * over: then closed is right. */
static enum error_code undo_close(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    bool read_only;

    if (atomic_load(&call->stop) == STOP_FENCE || clock_now_us() >= atomic_load(&call->writable_until_us))
        return ERR_BUSY;
    /* On a new session the foreign sessions, among them the statement that was given up, are seen gone
     * first. */
    TRY(sql_ops(adapter, &session, err));
    TRY(sql_is_read_only(session, &read_only, err));
    if (!read_only)
        return ERR_OK;
    if (atomic_load(&call->stop) == STOP_FENCE || clock_now_us() >= atomic_load(&call->writable_until_us))
        return ERR_BUSY;
    return adapter->sql->writable(session, err);
}

/* A backup whose lock came after the switchover's preflight, or while writes were being stopped. */
static enum error_code spare_backups(struct adapter *adapter, struct session *session, bool closed,
                                     struct adapter_call *call, struct error *err)
{
    struct findings found = {0};
    enum error_code code =
        call->order->spare_backups ? sql_find_backups(adapter, session, closed, &found, err) : ERR_OK;

    if (code == ERR_OK && found.count)
        code = error_set(err, ERR_REFUSED, "%s; nothing was changed", found.items[0]->problem);
    if (code == ERR_OK)
        code = findings_require_complete(&found, err);
    findings_free(&found);
    return code;
}

enum error_code sql_close(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    struct error undo_error = {0};
    bool was_read_only = false;
    enum error_code undone;
    enum error_code code;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_is_read_only(session, &was_read_only, err));
    if (!was_read_only)
        TRY(spare_backups(adapter, session, false, call, err));
    code = adapter->sql->read_only(adapter, session, call->deadline_us, err);
    if (code == ERR_TIMEOUT && spare_backups(adapter, session, false, call, err) == ERR_OK)
        describe_blocker(adapter, session, err);
    if (code == ERR_OK)
        code = was_read_only ? ERR_OK : spare_backups(adapter, session, true, call, err);
    if (code == ERR_OK)
        code = end_clients(adapter, session, call->deadline_us, err);
    if (code == ERR_OK)
        return ERR_OK;
    if (sql_stopped(call, err) != ERR_OK)
        code = err->code;
    if (was_read_only)
        return code;
    undone = undo_close(adapter, call, &undo_error);
    if (undone == ERR_BUSY)
        error_prefix(err, "writes stay stopped: this node is no longer allowed to write");
    else if (undone != ERR_OK)
        error_prefix(err, "writes are stopped and could not be allowed again (%.200s)", undo_error.text);
    return code;
}

/* ---- the commit rule ---- */

enum error_code sql_set_commit_rule(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    struct error ignored;
    enum error_code code = sql_ops(adapter, &session, err);

    /* An earlier session of ours may be queued behind the very commits that a lower rule releases. The rule
     * that is asked for is always safe to set; only that it is in force for good needs that session gone. */
    if (code == ERR_TIMEOUT && session_connected(session) && sql_stopped(call, &ignored) == ERR_OK &&
        adapter->sql->rule(session, call->order->acks, &ignored) == ERR_OK)
        code = sql_ops(adapter, &session, err);
    if (code == ERR_OK)
        code = sql_stopped(call, err);
    return code == ERR_OK ? adapter->sql->rule(session, call->order->acks, err) : code;
}

/* ---- the epoch record, after a dump ---- */

enum error_code sql_restore_record(struct adapter *adapter, uint64_t epoch, const char *node,
                                   struct error *err)
{
    static const enum statement steps[] = {STATEMENT_CREATE_SCHEMA, STATEMENT_CREATE_EPOCH,
                                           STATEMENT_CREATE_PROBE};
    struct session *session = &adapter->sessions[CONN_RECORD];
    char number[32], author[DB_AUTHOR_BYTES];
    enum error_code code = session_connect(session, err);

    db_record_author(adapter->settings, node, author, sizeof author);
    snprintf(number, sizeof number, "%llu", (unsigned long long)epoch);
    if (code == ERR_OK)
        code = sql_wait_briefly(session, true, err);
    for (size_t i = 0; code == ERR_OK && i < sizeof steps / sizeof steps[0]; i++)
        code = run_step(session, true, steps[i], NO_ARGUMENTS, err);
    if (code == ERR_OK)
        code = replace_records(session, true, number, author, true, err);
    session_close(session);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "the epoch record is not restored");
}
