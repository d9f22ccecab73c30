/* The MySQL adapter: its table, and the probe of the server. */
#include "db/mysql/mysqld.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"

/* A write that has not come back by then is asked after. */
#define PROBE_WRITE_US 50000

/* What one probe gathers before it is judged. */
struct probe {
    struct position owned, executed;
    char uuid[64];
    bool log_bin, gtid_mode;
    bool read_only, super_read_only, admitted;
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
    COLUMN_WAIT_NO_REPLICA,
    COLUMN_WAIT_POINT,
    COLUMN_WAIT_COUNT,
    COLUMN_REPLICA_ENABLED,
    COLUMN_LOG_BIN,
    COLUMN_GTID_MODE,
    COLUMN_SYNC_RELAY_LOG,
    COLUMN_RELAY_LOG_RECOVERY,
    COLUMN_SUPER_READ_ONLY,
    COLUMN_OFFLINE_MODE,
    COLUMN_COMPRESSION,
    COLUMN_COUNT,
};

static void read_variables(MYSQL_ROW row, struct probe *probe, struct probe_result *probed)
{
    const char *text[COLUMN_COUNT];

    for (int i = 0; i < COLUMN_COUNT; i++)
        text[i] = row[i] ? row[i] : "";
    snprintf(probed->version, sizeof probed->version, "%s", text[COLUMN_VERSION]);
    snprintf(probe->uuid, sizeof probe->uuid, "%s", text[COLUMN_UUID]);
    probe->read_only = sql_truth(text[COLUMN_READ_ONLY]);
    probe->super_read_only = sql_truth(text[COLUMN_SUPER_READ_ONLY]);
    probed->offline = sql_truth(text[COLUMN_OFFLINE_MODE]);
    probed->log_is_compressed = sql_truth(text[COLUMN_COMPRESSION]);
    probe->rule.enabled = sql_truth(text[COLUMN_SOURCE_ENABLED]);
    probe->rule.timeout_ms = strtoull(text[COLUMN_SOURCE_TIMEOUT], NULL, 10);
    probe->rule.wait_no_replica = sql_truth(text[COLUMN_WAIT_NO_REPLICA]);
    probe->rule.after_sync = strcmp(text[COLUMN_WAIT_POINT], "AFTER_SYNC") == 0;
    probe->rule.count = (unsigned)strtoul(text[COLUMN_WAIT_COUNT], NULL, 10);
    probe->replica_enabled = sql_truth(text[COLUMN_REPLICA_ENABLED]);
    probe->log_bin = sql_truth(text[COLUMN_LOG_BIN]);
    probe->gtid_mode = strcmp(text[COLUMN_GTID_MODE], "ON") == 0;
    probe->received_is_durable =
        strcmp(text[COLUMN_SYNC_RELAY_LOG], "1") == 0 && !sql_truth(text[COLUMN_RELAY_LOG_RECOVERY]);
}

/* `admissions`: as it was before the question was sent. */
static enum error_code probe_variables(struct adapter *adapter, struct session *session, unsigned admissions,
                                       struct probe *probe, struct probe_result *probed, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = session_ask_row(session, STATEMENT_VARIABLES, "its variables", &result, &row, err);

    /* without its semi-sync plugins it does not know the variables, and is of no use here */
    if (code == ERR_REFUSED && strstr(err->text, "rpl_semi_sync"))
        return error_set(
            err, code,
            "the plugin rpl_semi_sync_source or rpl_semi_sync_replica is not loaded: run mhactl check");
    if (code != ERR_OK)
        return code;
    read_variables(row, probe, probed);
    code = mysqld_parse(row[COLUMN_EXECUTED] ? row[COLUMN_EXECUTED] : "", &probe->executed, err);
    mysql_free_result(result);
    probe->admitted = admissions % 2 == 1 || atomic_load(&adapter->admissions) != admissions;
    return code;
}

static void judge_rule(const struct probe *probe, struct probe_result *probed)
{
    probed->acks = mysqld_rule_acks(&probe->rule);
    probed->acks_enforced = probed->acks == 0 || (probe->status.source_on && probe->rule.wait_no_replica &&
                                                  probe->rule.after_sync);
    if (probe->status.waiting == 0)
        return;
    /* The server counts one of each group that commits together. */
    for (unsigned i = 0; i < probe->owned.count; i++)
        probed->waiting_commits +=
            (unsigned)(probe->owned.intervals[i].last - probe->owned.intervals[i].first + 1);
    if (probed->waiting_commits < probe->status.waiting)
        probed->waiting_commits = probe->status.waiting;
}

static void judge_trouble(const struct adapter *adapter, const struct probe *probe,
                          struct probe_result *probed)
{
    const struct replica_status *replica = &probe->replica;

    if (!probe->log_bin || !probe->gtid_mode) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble, "%s; see `mhactl check`",
                 probe->log_bin ? "gtid_mode is not ON" : "log_bin is off");
    } else {
        sql_judge_replica(replica, &mysqld_words, probed);
        if (!replica->configured && probed->offline) {
            probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(probed->trouble, sizeof probed->trouble,
                     "offline_mode is on: clients are refused; SET GLOBAL offline_mode = 0");
        }
        if (!probed->trouble[0] && atomic_load(&adapter->log_is_gone)) {
            probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(probed->trouble, sizeof probed->trouble,
                     "its active binary log file was removed from the disk: replicas that connect get "
                     "nothing, and it would not start again; run mhactl switchover, which repairs it. Do not "
                     "run FLUSH BINARY LOGS: commits would stop waiting for replicas");
        }
        if (!probed->trouble[0] && probe->status.redo_off) {
            probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
            snprintf(probed->trouble, sizeof probed->trouble,
                     "InnoDB's redo log is switched off: after a crash it would never start again; ALTER "
                     "INSTANCE ENABLE INNODB REDO_LOG");
        }
    }
}

static enum error_code judge_replica(struct adapter *adapter, struct probe *probe,
                                     struct probe_result *probed, struct error *err)
{
    const struct replica_status *replica = &probe->replica;
    struct position received, retrieved;

    probed->has_source = replica->configured;
    probed->receiver_stopped = !replica->receiver_runs && !replica->other_runs;
    probed->receiving = replica->receiving;
    probed->applying = replica->applying;
    probed->received_is_durable = probe->received_is_durable;
    probed->drained = true;
    probed->lag_ms = replica->has_lag ? replica->lag_s * 1000 : 0;
    probed->received_log = sql_received_log(replica);
    probed->log_is_on = probe->log_bin && probe->gtid_mode;
    for (unsigned i = 0; i < probe->executed.count; i++)
        probed->logged += probe->executed.intervals[i].last - probe->executed.intervals[i].first + 1;
    /* A replica owns what it is just applying. */
    if (!replica->configured && !position_merge(&probe->executed, &probe->owned))
        return error_set(err, ERR_REFUSED, "its GTID set has more than %d intervals", POSITION_ITEMS_MAX);
    received = probe->executed;
    probed->own_writes = mysqld_last_of(&probe->executed, probe->uuid);
    snprintf(probed->own_last, sizeof probed->own_last, "%s:%llu", probe->uuid,
             (unsigned long long)probed->own_writes);
    if (replica->configured) {
        TRY(mysqld_parse(replica->received, &retrieved, err));
        /* what it wrote before it was rebuilt comes back */
        if (mysqld_last_of(&retrieved, probe->uuid) >= probed->own_writes)
            probed->own_writes = 0;
        if (!position_merge(&received, &retrieved))
            return error_set(err, ERR_REFUSED, "its GTID set has more than %d intervals", POSITION_ITEMS_MAX);
        probed->drained =
            position_contains(&probe->executed, &retrieved) || sql_applied_to_the_end(adapter, replica);
        ip_host_print_port(replica->host, replica->port, probed->source, sizeof probed->source);
    }
    if (!position_format(&probe->executed, probed->executed, sizeof probed->executed) ||
        !position_format(&received, probed->received, sizeof probed->received))
        return error_set(err, ERR_REFUSED, "its GTID set is too long");
    return ERR_OK;
}

/* Once it has been ours, super_read_only belongs to a closed server: without it accounts with
 * CONNECTION_ADMIN write. */
static void judge_read_only(const struct probe *probe, struct probe_result *probed)
{
    probed->read_only = probe->read_only && (probe->super_read_only || probe->admitted || probed->foreign);
    probed->half_closed = probe->read_only && !probed->read_only;
}

/* Whether the write that the session `id` has begun is held up by somebody's lock; adapter->probe_waits.
 * The lock on the accounts does not count: it keeps out every login and every order of ours, which is a hang.
 * 9.7 holds up the whole probe there, but 8.0 and 8.4 answer it. */
static enum error_code held_by_lock(struct adapter *adapter, struct session *session, unsigned long id,
                                    bool *out, struct error *err)
{
    char text[32], state[sizeof adapter->probe_waits];
    enum error_code code;

    snprintf(text, sizeof text, "%lu", id);
    code = session_ask_text(session, STATEMENT_STATE_OF, ARGUMENTS(text), state, sizeof state, err);
    *out = code == ERR_OK && session_state_is_lock_wait(state) && !strstr(state, "acl cache lock");
    if (*out)
        strcpy(adapter->probe_waits, state);
    return code == ERR_INVALID ? ERR_OK : code;
}

static void judge_held_write(struct adapter *adapter, struct probe_result *probed)
{
    const char *state = adapter->probe_waits;

    sql_judge_held_write(adapter, strstr(state, "global read lock") || strstr(state, "commit lock"),
                         state[0] ? state : "lock wait timeout", probed);
}

/* The probe's row is written on a session of its own, so that one that a lock holds up holds up no probe: the
 * least that lock_wait_timeout takes is a second. Any other delay is the probe's too. */
static enum error_code write_probe(struct adapter *adapter, struct session *session,
                                   struct probe_result *probed, struct error *err)
{
    struct session *writer = &adapter->sessions[CONN_PROBE_WRITE];
    bool held = false;
    enum error_code code = ERR_OK;

    if (!session_connected(writer)) {
        code = session_connect(writer, err);
        if (code == ERR_REFUSED || code == ERR_BUSY)
            return ERR_OK; /* the probe itself went well, and the login connection says what this is */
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
            judge_held_write(adapter, probed);
            return ERR_OK;
        }
    }
    if (code != ERR_OK)
        return code;
    adapter->probe_writing = false;
    code = sql_finish_probe(adapter, writer, probed, err);
    if (code != ERR_TIMEOUT)
        return code;
    judge_held_write(adapter, probed);
    return ERR_OK;
}

static enum error_code run_probe(struct adapter *adapter, bool write, struct probe_result *probed,
                                 struct error *err)
{
    struct session *session = &adapter->sessions[CONN_PROBE];
    struct probe probe;
    unsigned admissions;
    enum error_code code;

    memset(probed, 0, sizeof *probed);
    memset(&probe, 0, sizeof probe);
    code = sql_connect_probe(adapter, err);
    admissions = atomic_load(&adapter->admissions);
    if (code == ERR_OK)
        session_begin_round(session);
    if (code == ERR_OK)
        code = mysqld_owned(session, &probe.owned, err);
    if (code == ERR_OK)
        code = probe_variables(adapter, session, admissions, &probe, probed, err);
    if (code == ERR_OK)
        code = sql_semi_sync_status(adapter->sql->status, session, &probe.status, err);
    if (code == ERR_OK)
        code = sql_replica_status(session, &probe.replica, err);
    if (code == ERR_OK)
        code = sql_probe_rows(adapter, write, &probe.status, &probe.replica, probed, err);
    if (code == ERR_OK && probe.executed.count == 0 && probe.owned.count == 0)
        code = sql_probe_for_schemas(session, probed, err);
    if (code == ERR_OK)
        code = sql_probe_epoch(adapter, session, probed, err);
    if (code == ERR_OK)
        code = sql_probe_gtid_reset(adapter, session, probed, err);
    if (code == ERR_OK)
        code = sql_acknowledgers(adapter, session, probed, err);
    if (code != ERR_OK)
        return code;
    probed->acknowledging_clients = probe.status.clients;
    probed->acknowledged = probe.status.acknowledged;
    probed->resets = probe.status.resets;
    judge_read_only(&probe, probed);
    judge_rule(&probe, probed);
    mysqld_heartbeat_write(adapter, probed, &probe.executed);
    sql_judge_account(adapter->settings, &probe.replica, probe.status.replica_on,
                      !probe.status.replica_on && !probe.replica_enabled, probed);
    TRY(judge_replica(adapter, &probe, probed, err));
    judge_trouble(adapter, &probe, probed);
    if (!write || probed->read_only || probed->foreign || adapter->probe_reloads)
        return ERR_OK;
    TRY(write_probe(adapter, session, probed, err));
    return sql_probe_open_rows(adapter, probed, err);
}

static enum error_code set_unlogged(struct session *session, bool off, struct error *err)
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
    .unlogged = set_unlogged,
    .try_locks = mysqld_try_locks,
    .admit = mysqld_admit,
};

static struct adapter *create_adapter(const struct db_settings *settings)
{
    return sql_create(&kind, settings);
}

const struct adapter_kind adapter_mysql = {
    .name = "mysql",
    SQL_ADAPTER_MEMBERS,
    .create = create_adapter,
    .probe = run_probe,
    .ask_log = mysqld_ask_log,
    .write_closed = mysqld_write_closed,
    .housekeeping = mysqld_housekeeping,
    .diagnose = mysqld_diagnose,
    .prepare_fence = mysqld_prepare_fence,
    .fence = mysqld_fence,
    .brake = sql_brake,
    .intruder = "SHOW BINLOG EVENTS, or mysqlbinlog --include-gtids, shows the statement",
    .operations = {[DB_OP_CLOSE] = sql_close,
                   [DB_OP_FREEZE] = mysqld_freeze,
                   [DB_OP_DRAIN] = sql_drain,
                   [DB_OP_FOLLOW] = mysqld_follow,
                   [DB_OP_PROMOTE] = sql_promote,
                   [DB_OP_OPEN] = sql_open,
                   [DB_OP_SET_COMMIT_RULE] = sql_set_commit_rule,
                   [DB_OP_SET_ACKNOWLEDGING] = sql_set_acknowledging},
};
