#include "db/mysql/mariadb.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"

/* ---- looking ---- */

/* What one probe gathers before it is judged. */
struct probe {
    struct position executed;
    struct position applied;
    struct position unlogged; /* the part of `applied` that the log lacks */
    struct mariadb_log_place place;
    bool log_bin;
    uint32_t server_id;
    bool master_enabled, wait_no_replica, after_sync, slave_enabled;
    uint64_t master_timeout;
    struct semi_sync_status status;
    struct replica_status replica;
};

/* `executed` is the log's state so far. In a domain that the log does not have, nothing can be skipped. */
static bool add_applied(struct probe *probe)
{
    probe->unlogged = (struct position){0};
    for (unsigned i = 0; i < probe->applied.count; i++) {
        struct position one = {.count = 1, .items = {probe->applied.items[i]}};
        bool logged = position_contains(&probe->executed, &one);

        one.items[0].sequence = 1;
        if (!logged && position_has_passed(&probe->executed, &one))
            probe->unlogged.items[probe->unlogged.count++] = probe->applied.items[i];
    }
    return position_merge(&probe->executed, &probe->applied);
}

static enum error_code probe_variables(struct session *session, struct probe *probe,
                                       struct probe_result *probed, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(session_ask_row(session, STATEMENT_VARIABLES, "its variables", &result, &row, err));
    snprintf(probed->version, sizeof probed->version, "%s", row[0] ? row[0] : "");
    probed->read_only = sql_truth(row[1]);
    probe->master_enabled = sql_truth(row[4]);
    probe->master_timeout = row[5] ? strtoull(row[5], NULL, 10) : 0;
    probe->wait_no_replica = sql_truth(row[6]);
    probe->after_sync = row[7] && strcmp(row[7], "AFTER_SYNC") == 0;
    probe->slave_enabled = sql_truth(row[8]);
    probe->log_bin = sql_truth(row[9]);
    probe->server_id = row[10] ? (uint32_t)strtoul(row[10], NULL, 10) : 0;
    if (!position_parse(row[2] ? row[2] : "", &probe->executed) ||
        !position_parse(row[3] ? row[3] : "", &probe->applied) || !add_applied(probe))
        code = error_set(err, ERR_REFUSED,
                         "the server's GTID state has more than %d pairs of domain and server; remove unused "
                         "domains with FLUSH BINARY LOGS DELETE_DOMAIN_ID",
                         POSITION_ITEMS_MAX);
    mysql_free_result(result);
    return code;
}

static void judge_rule(const struct probe *probe, struct probe_result *probed)
{
    bool set_to_wait = probe->wait_no_replica && probe->after_sync;

    probed->acks = probe->master_enabled && probe->master_timeout >= RULE_TIMEOUT_MS_MIN ? 1 : 0;
    probed->acks_enforced = probed->acks == 0 || (set_to_wait && probe->status.source_on);
    /* The reset switches semi-sync off while it lasts, and clears the server's count at its end. The guard's
     * follows only with the next commit. */
    probed->unacked_by_reset = (set_to_wait && !probed->acks_enforced) ||
                               probe->status.guard_unacked_commits > probe->status.unacked_commits;
}

/* After a crash that cut off what a replica had held, its own come back by replication. One that somebody
 * writes now has a number beyond all that was received; where more is received than applied, its number is
 * taken, and the applier fails over it (gtid_strict_mode). */
static void count_own_writes(const struct probe *probe, const struct position *received,
                             struct probe_result *probed)
{
    probed->log_is_on = probe->log_bin;
    probed->own_writes_received = true;
    for (unsigned i = 0; i < probe->executed.count; i++) {
        const struct position_item *item = &probe->executed.items[i];
        if (item->server != mariadb_own_number(probe->server_id))
            continue;
        probed->own_writes += item->sequence;
        if (!mariadb_has_number(received, item))
            snprintf(probed->own_last, sizeof probed->own_last, "%u-%u-%llu", item->domain, item->server,
                     (unsigned long long)item->sequence);
        probed->own_writes_received = probed->own_writes_received && mariadb_has_number(received, item);
    }
    for (unsigned i = 0; i < probe->executed.count; i++)
        if (probe->executed.items[i].sequence > probed->logged)
            probed->logged = probe->executed.items[i].sequence;
}

static enum error_code judge_replica(const struct probe *probe, struct probe_result *probed,
                                     struct error *err)
{
    const struct replica_status *replica = &probe->replica;
    struct position received = probe->executed, io = {.kind = received.kind};

    probed->has_source = replica->configured;
    probed->receiver_stopped = !replica->receiver_runs && !replica->other_runs;
    probed->receiving = replica->receiving;
    probed->applying = replica->applying;
    probed->drained = true;
    /* Empty after a restart of the server, which throws away what was not applied; otherwise its relay log
     * has it, though both threads may be stopped (an applier that failed, say): it counts as held, and as not
     * drained. */
    if (replica->configured) {
        if (!position_parse(replica->received, &io) || !position_merge(&received, &io))
            return error_set(err, ERR_REFUSED, "Gtid_IO_Pos is not a valid position: %.200s",
                             replica->received);
        probed->drained = position_contains(&probe->executed, &io);
    }
    count_own_writes(probe, &io, probed);
    if (replica->configured)
        ip_host_print_port(replica->host, replica->port, probed->source, sizeof probed->source);
    snprintf(probed->relay_log, sizeof probed->relay_log, "%s", replica->relay_log);
    probed->lag_ms = replica->has_lag ? replica->lag_s * 1000 : 0;
    probed->received_log = sql_received_log(replica);
    sql_judge_replica(replica, &mariadb_words, probed);
    if (!position_format(&probe->executed, probed->executed, sizeof probed->executed) ||
        !position_format(&received, probed->received, sizeof probed->received))
        return error_set(err, ERR_REFUSED, "the server's GTID state is too long");
    return ERR_OK;
}

static enum error_code probe_threads(struct session *session, struct probe_result *probed, struct error *err)
{
    MYSQL_RES *result;
    MYSQL_ROW row;

    TRY(session_ask(session, STATEMENT_RECEIVER_AND_APPLIER, NO_ARGUMENTS, &result, err));
    if (!result)
        return ERR_OK;
    row = mysql_fetch_row(result);
    probed->receiver_thread = row && row[0] ? strtoull(row[0], NULL, 10) : 0;
    probed->applier_thread = row && row[1] ? strtoull(row[1], NULL, 10) : 0;
    mysql_free_result(result);
    return ERR_OK;
}

/* Rpl_status tells how the server was started: IDLE_SLAVE after --init-rpl-role=SLAVE. The tail is cut only
 * if semi-sync was on for the replica side too; that is a start option as well and can have been switched on
 * since, so a mistake here is possible only for a unit file that has one without the other, which the
 * preflight cannot see and the packaged one does not. */
static void read_start_role(void *context, MYSQL_ROW row)
{
    struct mariadb_start *start = context;

    start->to_follow = row[1] && strstr(row[1], "SLAVE") != NULL;
}

static enum error_code probe_start(struct session *session, struct mariadb_start *start,
                                   const struct probe *probe, struct probe_result *probed, struct error *err)
{
    unsigned long connection = mysql_thread_id(session->mysql);
    enum error_code code = ERR_OK;

    /* once a connection: it stays as it was at the server's start, and costs as much as all the rest */
    if (start->asked_by != connection)
        code = session_ask_rows(session, STATEMENT_START_ROLE, NO_ARGUMENTS, read_start_role, start, err);
    if (code == ERR_OK)
        start->asked_by = connection;
    probed->started_to_follow = start->to_follow && probe->slave_enabled;
    return code;
}

enum error_code mariadb_write_probe(struct adapter *adapter, struct session *session,
                                    struct probe_result *probed, struct error *err)
{
    char words[128];
    enum error_code code = sql_send_probe(adapter, session, err);

    if (code == ERR_OK)
        code = sql_finish_probe(adapter, session, probed, err);
    if (code != ERR_TIMEOUT)
        return code;
    snprintf(words, sizeof words, "error %u", session->last_errno);
    code = session_run(session, STATEMENT_TRY_DDL, NO_ARGUMENTS, err);
    if (code == ERR_IO)
        return code;
    sql_judge_held_write(adapter, code == ERR_TIMEOUT, words, probed);
    return ERR_OK;
}

static enum error_code run_probe(struct adapter *adapter, bool write, struct probe_result *probed,
                                 struct error *err)
{
    struct session *session = &adapter->sessions[CONN_PROBE];
    struct probe probe;
    enum error_code code;

    memset(probed, 0, sizeof *probed);
    memset(&probe, 0, sizeof probe);
    if (!session_connected(session) || session_is_outdated(session))
        adapter->start.asked_by = 0; /* another start of the server may give the same number again */
    if (!session_connected(session))
        mariadb_forget_unchanged(adapter);
    code = sql_connect_probe(adapter, err);
    if (code == ERR_OK)
        session_begin_round(session);
    if (code == ERR_OK)
        code = mariadb_log_place(session, &probe.place, err);
    if (code == ERR_OK)
        code = probe_variables(session, &probe, probed, err);
    if (code == ERR_OK)
        code = sql_semi_sync_status(adapter->sql->status, session, &probe.status, err);
    if (code == ERR_OK)
        code = sql_replica_status(session, &probe.replica, err);
    if (code == ERR_OK)
        code = sql_probe_rows(adapter, write, &probe.status, &probe.replica, probed, err);
    if (code == ERR_OK) {
        const struct mariadb_own_probe own = {probed->read_only, probe.server_id, probe.place, &probe.applied,
                                              &probe.replica};
        code = mariadb_sort_own(session, &adapter->own, &own, &probe.executed, err);
        if (code == ERR_TIMEOUT)
            return sql_table_unseen("unchanged", probed, err);
    }
    if (code == ERR_OK && probe.replica.configured)
        code = probe_threads(session, probed, err);
    /* not asked oftener: it lists directories */
    if (code == ERR_OK && probe.executed.count == 0)
        code = sql_probe_for_schemas(session, probed, err);
    if (code == ERR_OK)
        code = probe_start(session, &adapter->start, &probe, probed, err);
    if (code == ERR_OK)
        code = sql_probe_epoch(adapter, session, probed, err);
    if (code == ERR_OK)
        code = sql_probe_gtid_reset(adapter, session, probed, err);
    if (code != ERR_OK)
        return code;
    /* a part of `executed`, so it fits if that does */
    position_format(&adapter->own.passed, probed->own_passed, sizeof probed->own_passed);
    position_format(&probe.unlogged, probed->unlogged, sizeof probed->unlogged);
    probed->waiting_commits = probe.status.waiting;
    probed->acknowledging_clients = probe.status.clients;
    probed->acknowledgements_sent = probe.status.sent;
    probed->unacked_commits =
        probe.status.guarded ? probe.status.guard_unacked_commits : probe.status.unacked_commits;
    probed->acknowledged = probe.status.acknowledged;
    judge_rule(&probe, probed);
    sql_judge_account(adapter->settings, &probe.replica, probe.status.replica_on && probe.slave_enabled,
                      !probe.status.replica_on && !probe.slave_enabled, probed);
    code = judge_replica(&probe, probed, err);
    if (mariadb_may_pass(&probe.replica, &adapter->own.unchanged, &probe.executed, &probe.applied))
        probed->applier_may_go_on = true;
    if (code == ERR_OK && !probed->read_only && probed->acks == 0)
        code = mariadb_senders_stuck(session, &probed->replicas_locked_out, err);
    if (code == ERR_OK && !probed->read_only && probed->acks == 0)
        code = mariadb_end_replaced_senders(adapter, session, err);
    if (code == ERR_OK && !probe.master_enabled)
        code = mariadb_wake_ack_receiver(session, err);
    /* the last of the round: its SET STATEMENT holds for all that stands behind it in the same text */
    if (code == ERR_OK)
        code = sql_acknowledgers(adapter, session, probed, err);
    if (code == ERR_OK && !probed->foreign && (write || probed->read_only))
        code = mariadb_restore_unchanged(session, &adapter->own, err);
    if (code == ERR_OK && !probed->foreign && (write || probed->read_only))
        code = mariadb_note_unlogged(session, &adapter->own, &probe.unlogged, &probe.executed, err);
    if (code != ERR_OK)
        return code;
    if (!probed->trouble[0] && probed->read_only && atomic_load(&adapter->log_is_gone)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "its active binary log file was removed from the disk, so it would not start again; the "
                 "agent begins a new one once it is a replica and its disk has room");
    }
    if (!probe.log_bin) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble, "log_bin is off; see `mhactl check`");
    }
    if (!write || probed->read_only || probed->foreign || adapter->probe_reloads)
        return ERR_OK;
    TRY(mariadb_write_probe(adapter, session, probed, err));
    return sql_probe_open_rows(adapter, probed, err);
}

/* Canonical text of a GTID or a position of the server's. */
static enum error_code ask_canonical(struct session *session, enum statement statement, char *out,
                                     size_t size, struct error *err)
{
    char text[PROBE_POSITION_BYTES];
    struct position position;

    TRY(session_ask_text(session, statement, NO_ARGUMENTS, text, sizeof text, err));
    if (!position_parse(text, &position) || position.count == 0 || !position_format(&position, out, size))
        return error_set(
            err, ERR_REFUSED,
            "the epoch record was written, but the server reports no GTID for it (is log_bin on?): %.100s",
            text);
    return ERR_OK;
}

static enum error_code ask_written_position(struct session *session, char *out, size_t size,
                                            struct error *err)
{
    return ask_canonical(session, STATEMENT_LAST_GTID, out, size, err);
}

static enum error_code log_end(struct session *session, char *out, size_t size, struct error *err)
{
    /* gtid_binlog_pos, its first column: the last GTID alone */
    return ask_canonical(session, STATEMENT_POSITIONS, out, size, err);
}

static const struct sql_kind kind = {
    .status = &mariadb_status_names,
    .words = &mariadb_words,
    .check = &mariadb_check,
    .executed = mariadb_executed,
    .written = ask_written_position,
    .log_end = log_end,
    .rule = mariadb_rule,
    .read_only = mariadb_read_only,
    .writable = mariadb_writable,
    .leave_replication = mariadb_leave_replication,
    .number_on = mariadb_number_on,
    .try_locks = mariadb_try_locks,
    .spares_replicas = true,
};

static struct adapter *create_adapter(const struct db_settings *settings)
{
    return sql_create(&kind, settings);
}

const struct adapter_kind adapter_mariadb = {
    .name = "mariadb",
    SQL_ADAPTER_MEMBERS,
    .create = create_adapter,
    .probe = run_probe,
    .prepare_fence = sql_prepare_fence,
    .ask_log = mariadb_ask_log,
    .resend_ack = mariadb_resend_ack,
    .write_closed = mariadb_write_closed,
    .diagnose = mariadb_diagnose,
    .housekeeping = mariadb_housekeeping,
    .fence = mariadb_fence,
    .brake = sql_brake,
    .intruder = "SHOW BINLOG EVENTS shows the statement, and `mhactl check` names the accounts that may "
                "write under read_only",
    .expel = mariadb_expel,
    .number_on = sql_number_on,
    .operations = {[DB_OP_CLOSE] = sql_close,
                   [DB_OP_FREEZE] = mariadb_freeze,
                   [DB_OP_DRAIN] = sql_drain,
                   [DB_OP_FOLLOW] = mariadb_follow,
                   [DB_OP_PROMOTE] = sql_promote,
                   [DB_OP_OPEN] = sql_open,
                   [DB_OP_SET_COMMIT_RULE] = sql_set_commit_rule,
                   [DB_OP_SET_ACKNOWLEDGING] = sql_set_acknowledging},
};
