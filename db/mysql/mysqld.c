/* The MySQL adapter: its table, and the look at the server. */
#include "db/mysql/mysqld.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"

/* A write that has not come back by then is asked after. */
#define PROBE_WRITE_US 50000

/* What one look gathers before it is judged. */
struct look {
    struct position owned, executed;
    char uuid[64];
    bool log_bin, gtid_mode;
    bool read_only, super_read_only, admitted, offline_mode;
    bool replica_enabled;
    bool received_is_durable;
    struct semi_sync_status status;
    struct mysqld_rule rule;
    struct replica_status replica;
};

enum column {
    COLUMN_VERSION,
    COLUMN_READ_ONLY,
    COLUMN_EXECUTED,
    COLUMN_UUID,
    COLUMN_SOURCE_ENABLED,
    COLUMN_SOURCE_TIMEOUT,
    COLUMN_WAIT_ALONE,
    COLUMN_WAIT_POINT,
    COLUMN_WAIT_COUNT,
    COLUMN_REPLICA_ENABLED,
    COLUMN_LOG_BIN,
    COLUMN_GTID_MODE,
    COLUMN_SYNC_RELAY_LOG,
    COLUMN_RELAY_LOG_RECOVERY,
    COLUMN_SUPER_READ_ONLY,
    COLUMN_OFFLINE_MODE,
    COLUMN_COUNT,
};

static void read_variables(MYSQL_ROW row, struct look *look, struct db_view *view)
{
    const char *text[COLUMN_COUNT];

    for (int i = 0; i < COLUMN_COUNT; i++)
        text[i] = row[i] ? row[i] : "";
    snprintf(view->version, sizeof view->version, "%s", text[COLUMN_VERSION]);
    snprintf(look->uuid, sizeof look->uuid, "%s", text[COLUMN_UUID]);
    look->read_only = sql_truth(text[COLUMN_READ_ONLY]);
    look->super_read_only = sql_truth(text[COLUMN_SUPER_READ_ONLY]);
    look->offline_mode = sql_truth(text[COLUMN_OFFLINE_MODE]);
    look->rule.enabled = sql_truth(text[COLUMN_SOURCE_ENABLED]);
    look->rule.timeout_ms = strtoull(text[COLUMN_SOURCE_TIMEOUT], NULL, 10);
    look->rule.wait_alone = sql_truth(text[COLUMN_WAIT_ALONE]);
    look->rule.after_sync = strcmp(text[COLUMN_WAIT_POINT], "AFTER_SYNC") == 0;
    look->rule.count = (unsigned)strtoul(text[COLUMN_WAIT_COUNT], NULL, 10);
    look->replica_enabled = sql_truth(text[COLUMN_REPLICA_ENABLED]);
    look->log_bin = sql_truth(text[COLUMN_LOG_BIN]);
    look->gtid_mode = strcmp(text[COLUMN_GTID_MODE], "ON") == 0;
    look->received_is_durable =
        strcmp(text[COLUMN_SYNC_RELAY_LOG], "1") == 0 && !sql_truth(text[COLUMN_RELAY_LOG_RECOVERY]);
}

/* `admissions`: as it was before the question was sent. */
static enum error_code look_at_variables(struct adapter *adapter, struct session *session,
                                         unsigned admissions, struct look *look, struct db_view *view,
                                         struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = session_ask(session, STATEMENT_VARIABLES, NO_ARGUMENTS, &result, err);

    /* without its semi-sync plugins it does not know the variables, and is of no use here */
    if (code == ERR_REFUSED && strstr(err->text, "rpl_semi_sync"))
        return error_set(
            err, code,
            "the plugin rpl_semi_sync_source or rpl_semi_sync_replica is not loaded: run mhactl check");
    if (code != ERR_OK)
        return code;
    row = result ? mysql_fetch_row(result) : NULL;
    if (row) {
        read_variables(row, look, view);
        code = mysqld_parse(row[COLUMN_EXECUTED] ? row[COLUMN_EXECUTED] : "", &look->executed, err);
    } else {
        code = error_set(err, ERR_IO, "the server did not return its variables");
    }
    if (result)
        mysql_free_result(result);
    look->admitted = admissions % 2 == 1 || atomic_load(&adapter->admissions) != admissions;
    return code;
}

static void judge_rule(const struct look *look, struct db_view *view)
{
    view->acks = mysqld_rule_acks(&look->rule);
    view->acks_enforced =
        view->acks == 0 || (look->status.source_on && look->rule.wait_alone && look->rule.after_sync);
    if (look->status.waiting == 0)
        return;
    /* The server counts one of each group that commits together. */
    for (unsigned i = 0; i < look->owned.count; i++)
        view->waiting_commits +=
            (unsigned)(look->owned.intervals[i].last - look->owned.intervals[i].first + 1);
    if (view->waiting_commits < look->status.waiting)
        view->waiting_commits = look->status.waiting;
}

static void judge_trouble(const struct adapter *adapter, const struct look *look, struct db_view *view)
{
    const struct replica_status *replica = &look->replica;

    if (!look->log_bin || !look->gtid_mode) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(view->trouble, sizeof view->trouble, "%s; see `mhactl check`",
                 look->log_bin ? "gtid_mode is not ON" : "log_bin is off");
    } else {
        sql_judge_replica(replica, &mysqld_words, view);
        if (!replica->configured && look->offline_mode) {
            view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(view->trouble, sizeof view->trouble,
                     "offline_mode is on: clients are refused; SET GLOBAL offline_mode = 0");
        }
        if (!view->trouble[0] && atomic_load(&adapter->log_is_gone)) {
            view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(view->trouble, sizeof view->trouble,
                     "its active binary log file was removed from the disk: replicas that connect get "
                     "nothing, and it would not start again; run mhactl switchover, which repairs it. Do not "
                     "run FLUSH BINARY LOGS: commits would stop waiting for replicas");
        }
        if (!view->trouble[0] && look->status.redo_off) {
            view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(view->trouble, sizeof view->trouble,
                     "InnoDB's redo log is switched off: after a crash it would never start again; ALTER "
                     "INSTANCE ENABLE INNODB REDO_LOG");
        }
    }
}

static enum error_code judge_replica(struct adapter *adapter, struct look *look, struct db_view *view,
                                     struct error *err)
{
    const struct replica_status *replica = &look->replica;
    struct position received, retrieved;
    enum error_code code;

    view->has_source = replica->configured;
    view->receiver_stopped = !replica->receiver_runs && !replica->other_runs;
    view->receiving = replica->receiving;
    view->applying = replica->applying;
    view->received_is_durable = look->received_is_durable;
    view->drained = true;
    view->lag_ms = replica->has_lag ? replica->lag_s * 1000 : 0;
    view->received_log = sql_received_log(replica);
    view->log_is_on = look->log_bin && look->gtid_mode;
    for (unsigned i = 0; i < look->executed.count; i++)
        view->logged += look->executed.intervals[i].last - look->executed.intervals[i].first + 1;
    /* A replica owns what it is just applying. */
    if (!replica->configured && !position_merge(&look->executed, &look->owned))
        return error_set(err, ERR_REFUSED, "its GTID set has more than %d intervals", POSITION_ITEMS_MAX);
    received = look->executed;
    view->own_writes = mysqld_last_of(&look->executed, look->uuid);
    snprintf(view->own_last, sizeof view->own_last, "%s:%llu", look->uuid,
             (unsigned long long)view->own_writes);
    if (replica->configured) {
        code = mysqld_parse(replica->received, &retrieved, err);
        if (code != ERR_OK)
            return code;
        /* what it wrote before it was made anew comes back */
        if (mysqld_last_of(&retrieved, look->uuid) >= view->own_writes)
            view->own_writes = 0;
        if (!position_merge(&received, &retrieved))
            return error_set(err, ERR_REFUSED, "its GTID set has more than %d intervals", POSITION_ITEMS_MAX);
        view->drained =
            position_contains(&look->executed, &retrieved) || sql_applied_to_the_end(adapter, replica);
        snprintf(view->source, sizeof view->source, "%s:%u", replica->host, replica->port);
    }
    if (!position_format(&look->executed, view->executed, sizeof view->executed) ||
        !position_format(&received, view->received, sizeof view->received))
        return error_set(err, ERR_REFUSED, "its GTID set is too long");
    return ERR_OK;
}

/* Once it has been ours, super_read_only belongs to a closed server: without it accounts with
 * CONNECTION_ADMIN write. */
static void judge_read_only(const struct look *look, struct db_view *view)
{
    view->read_only = look->read_only && (look->super_read_only || look->admitted || view->foreign);
    view->half_closed = look->read_only && !view->read_only;
}

/* Whether the write that the session `id` has begun is held up by somebody's lock; adapter->probe_waits. */
static enum error_code held_by_lock(struct adapter *adapter, struct session *session, unsigned long id,
                                    bool *out, struct error *err)
{
    char text[32], state[sizeof adapter->probe_waits];
    enum error_code code;

    snprintf(text, sizeof text, "%lu", id);
    code = session_ask_text(session, STATEMENT_STATE_OF, ARGUMENTS(text), state, sizeof state, err);
    *out = code == ERR_OK && strncmp(state, "Waiting for ", 12) == 0 && strstr(state, " lock") != NULL;
    if (*out)
        strcpy(adapter->probe_waits, state);
    return code == ERR_INVALID ? ERR_OK : code;
}

static void judge_held_write(struct adapter *adapter, struct db_view *view)
{
    const char *state = adapter->probe_waits;

    sql_judge_held_write(adapter, strstr(state, "global read lock") || strstr(state, "commit lock"),
                         state[0] ? state : "lock wait timeout", view);
}

/* The probe's row is written on a session of its own, so that one that a lock holds up holds up no look: the
 * least that lock_wait_timeout takes is a second. Any other delay is the look's too. */
static enum error_code write_probe(struct adapter *adapter, struct session *session, struct db_view *view,
                                   struct error *err)
{
    struct session *writer = &adapter->sessions[CONN_PROBE_WRITE];
    bool held = false;
    enum error_code code = ERR_OK;

    if (!session_connected(writer)) {
        code = session_connect(writer, err);
        if (code == ERR_REFUSED || code == ERR_BUSY)
            return ERR_OK; /* the look itself went well, and the login connection says what this is */
        if (code == ERR_OK)
            code = session_run(writer, STATEMENT_PROBE_SETUP, NO_ARGUMENTS, err);
        adapter->probe_writing = false;
    }
    if (code == ERR_OK && !adapter->probe_writing) {
        code = sql_send_probe(adapter, writer, err);
        adapter->probe_writing = code == ERR_OK;
    }
    /* what the round has of the writer's state is older than this write */
    if (code == ERR_OK)
        round_end(session->round, session->mysql);
    while (code == ERR_OK && !session_answered(writer, clock_now_us() + PROBE_WRITE_US)) {
        code = held_by_lock(adapter, session, mysql_thread_id(writer->mysql), &held, err);
        /* On a full disk there is no room for the list of sessions. That says nothing about the write. */
        if (code == ERR_REFUSED) {
            code = ERR_OK;
            break;
        }
        if (code == ERR_OK && held) {
            judge_held_write(adapter, view);
            return ERR_OK;
        }
    }
    if (code != ERR_OK)
        return code;
    adapter->probe_writing = false;
    code = sql_finish_probe(adapter, writer, view, err);
    if (code != ERR_TIMEOUT)
        return code;
    judge_held_write(adapter, view);
    return ERR_OK;
}

static enum error_code probe(struct adapter *adapter, bool write, struct db_view *view, struct error *err)
{
    struct session *session = &adapter->sessions[CONN_PROBE];
    struct look look;
    unsigned admissions;
    enum error_code code;

    memset(view, 0, sizeof *view);
    memset(&look, 0, sizeof look);
    code = sql_connect_probe(adapter, err);
    admissions = atomic_load(&adapter->admissions);
    if (code == ERR_OK)
        session_begin_round(session);
    if (code == ERR_OK)
        code = mysqld_owned(session, &look.owned, err);
    if (code == ERR_OK)
        code = look_at_variables(adapter, session, admissions, &look, view, err);
    if (code == ERR_OK)
        code = sql_semi_sync_status(adapter->sql->status, session, &look.status, err);
    if (code == ERR_OK)
        code = sql_replica_status(session, &look.replica, err);
    if (code == ERR_OK && look.executed.count == 0 && look.owned.count == 0)
        code = sql_look_for_schemas(session, view, err);
    if (code == ERR_OK)
        code = sql_look_at_epoch(adapter, session, view, err);
    if (code == ERR_OK)
        code = sql_look_at_numbers(adapter, session, view, err);
    if (code == ERR_OK)
        code = sql_acknowledgers(adapter, session, view, err);
    if (code != ERR_OK)
        return code;
    view->acknowledging_clients = look.status.clients;
    view->acknowledged = look.status.acknowledged;
    view->resets = look.status.resets;
    judge_read_only(&look, view);
    judge_rule(&look, view);
    mysqld_nudge(adapter, view, &look.executed);
    sql_judge_account(adapter->settings, &look.replica, look.status.replica_on,
                      !look.status.replica_on && !look.replica_enabled, view);
    code = judge_replica(adapter, &look, view, err);
    if (code != ERR_OK)
        return code;
    judge_trouble(adapter, &look, view);
    return write && !view->read_only && !view->foreign && !adapter->probe_reloads
               ? write_probe(adapter, session, view, err)
               : ERR_OK;
}

static enum error_code unlogged(struct session *session, bool off, struct error *err)
{
    return session_run(session, off ? STATEMENT_LOG_OFF : STATEMENT_LOG_ON, NO_ARGUMENTS, err);
}

static const struct sql_kind kind = {
    .status = &mysqld_status_names,
    .words = &mysqld_words,
    .check = &mysqld_check,
    .executed = mysqld_executed,
    .written = mysqld_written,
    .log_end = mysqld_log_end,
    .rule = mysqld_set_rule,
    .end_replica = mysqld_end_replica,
    .suspend_rule = mysqld_suspend_rule,
    .read_only = mysqld_read_only,
    .writable = mysqld_writable,
    .unlogged = unlogged,
    .try_locks = mysqld_try_locks,
    .admit = mysqld_admit,
};

static struct adapter *create(const struct db_settings *settings)
{
    return sql_create(&kind, settings);
}

const struct adapter_kind adapter_mysql = {
    .name = "mysql",
    .open_library = session_open_library,
    .create = create,
    .destroy = sql_destroy,
    .interrupt = sql_interrupt,
    .refuse = sql_refuse,
    .note_numbers = sql_note_numbers,
    .log_file = sql_log_file,
    .probe = probe,
    .ask_log = mysqld_ask_log,
    .login = sql_login,
    .login_as_replica = sql_login_as_replica,
    .renew = sql_renew,
    .write_closed = mysqld_write_closed,
    .write_logged = sql_write_logged,
    .make_account = sql_make_account,
    .write_notes = sql_write_notes,
    .restore_record = sql_restore_record,
    .disown_records = SQL_DISOWN_RECORDS,
    .tend = mysqld_tend,
    .doubt = mysqld_doubt,
    .prepare_fence = mysqld_prepare_fence,
    .fence = mysqld_fence,
    .intruder = "SHOW BINLOG EVENTS, or mysqlbinlog --include-gtids, shows the statement",
    .operations = {[DB_OP_CLOSE] = sql_close,
                   [DB_OP_FREEZE] = mysqld_freeze,
                   [DB_OP_DRAIN] = sql_drain,
                   [DB_OP_FOLLOW] = mysqld_follow,
                   [DB_OP_PROMOTE] = sql_promote,
                   [DB_OP_OPEN] = sql_open,
                   [DB_OP_SET_COMMIT_RULE] = sql_set_commit_rule,
                   [DB_OP_SET_ACKNOWLEDGING] = sql_set_acknowledging},
    .check = sql_check,
};
