/* The adapter's table; probes and logins. */
#include "db/postgres/postgres.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "common/base/quote.h"
#include "common/base/text.h"
#include "db/postgres/check.h"
#include "db/server_process.h"

#define LOGIN_US 5000000
#define STOPPED_PAUSE_US 10000
#define REHEARSE_US 5000000
#define SLOW_START_US 10000000

/* application_name: operators see it, and pg_begin tells the ops connection of an earlier worker by it. */
static const char *conn_name(enum adapter_connection conn)
{
    return conn == CONN_OPS ? "mha4rdb operations" : conn == CONN_FENCE ? "mha4rdb fence" : "mha4rdb probe";
}

static bool open_library(void)
{
    return PQisthreadsafe();
}

static struct adapter *create_adapter(const struct db_settings *settings)
{
    struct adapter *adapter = calloc(1, sizeof *adapter);
    bool made;

    if (!adapter)
        return NULL;
    made = pg_session_init(&adapter->source, settings, conn_name(CONN_HOUSEKEEPING));
    for (unsigned i = 0; i < CONN_COUNT; i++)
        made = pg_session_init(&adapter->conns[i], settings, conn_name(i)) && made;
    if (!made || !(adapter->poolers = poolers_start(settings))) {
        pg_conns_end(adapter->conns);
        pg_session_end(&adapter->source);
        free(adapter);
        return NULL;
    }
    pg_session_limit_lock_waits(&adapter->conns[CONN_PROBE], true);
    pg_session_limit_lock_waits(&adapter->conns[CONN_OPS], false);
    pg_session_limit_lock_waits(&adapter->conns[CONN_HOUSEKEEPING], true);
    adapter->settings = settings;
    pthread_mutex_init(&adapter->lock, NULL);
    pthread_mutex_init(&adapter->operating, NULL);
    pg_records_init(&adapter->records, settings->lock_path);
    for (unsigned i = 0; i < CONN_COUNT; i++)
        adapter->known[i].records = &adapter->records;
    return adapter;
}

static void interrupt_connection(struct adapter *adapter, enum adapter_connection conn)
{
    pg_conns_interrupt(adapter->conns, conn);
}

static void refuse_connection(struct adapter *adapter, enum adapter_connection conn, bool refused)
{
    atomic_store(&adapter->conns[conn].refused, refused);
}

static void renew_connections(struct adapter *adapter)
{
    pg_conns_renew(adapter->conns);
}

/* ---- probes ---- */

/* initdb makes the system identifier of its time: seconds, microseconds, and twelve bits of a process number.
 */
static uint64_t made_us(uint64_t system_identifier)
{
    return (system_identifier >> 32) * 1000000 + (system_identifier >> 12 & 0xfffff);
}

/* A refused login: a new session writes a file, and its error does not say why that failed.
 */
static bool blame_full_disk(const struct pg_session *session, const struct pg_known *known, struct error *err)
{
    return session->state[0] && strncmp(session->state, "28", 2) != 0 &&
           pg_mention_full_disk(known, err->text, sizeof err->text);
}

static void view_rule(const struct pg_probe *probe, const struct pg_memory *memory,
                      struct probe_result *probed)
{
    struct pg_rule rule = memory->opening;

    if (!probed->read_only)
        pg_rule_parse(probe->standby_names, &rule);
    probed->acks = rule.acks;
    probed->acks_enforced =
        rule.acks == 0 || (memory->backends_wait && strcmp(memory->proven, probe->standby_names) == 0);
    probed->acknowledgers_known = true;
    for (unsigned i = 0; i < rule.count && probed->acknowledger_count < ACKNOWLEDGERS_MAX; i++)
        if (strcmp(rule.names[i], RULE_NOBODY) != 0)
            memcpy(probed->acknowledgers[probed->acknowledger_count++], rule.names[i], DB_NODE_BYTES);
    probed->acknowledging_clients = probe->synchronous_standbys;
    probed->waiting_commits = probe->waiting_commits;
    probed->acknowledged = probe->acknowledged;
}

static void view_standby(const struct pg_known *known, const struct pg_probe *probe, struct pg_memory *memory,
                         struct probe_result *probed)
{
    struct error why_not;
    bool cannot_replay = pg_refuse_unreplayable(known, probe, &why_not) != ERR_OK;
    char host[DB_TEXT_BYTES];
    unsigned port;

    probed->has_source = pg_source_of(probe->conninfo, host, &port);
    if (probed->has_source)
        ip_host_print_port(host, port, probed->source, sizeof probed->source);
    probed->receiver_stopped = !probed->has_source && !probe->has_receiver;
    probed->receiving = probed->acknowledging = probe->streams;
    probed->applying = !probe->paused && !cannot_replay;
    probed->received_log = probe->received;
    probed->applied_log = probe->replayed;
    probed->lag_ms = probe->lag_ms;
    probed->applier_delay_s = (probe->delay_ms + 999) / 1000;
    if (!probed->has_source || (probe->streams && !memory->trouble_while_streaming) ||
        probe->received != memory->trouble_received)
        memory->receiver_trouble = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    memory->trouble_received = probe->received;
    if (cannot_replay) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        memcpy(probed->trouble, why_not.text, sizeof probed->trouble);
    } else if (memory->receiver_trouble != MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        probed->trouble_kind = memory->receiver_trouble;
        memcpy(probed->trouble, memory->receiver_text, sizeof probed->trouble);
    } else if (probe->paused) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "its replay is paused; run: SELECT pg_wal_replay_resume()");
    } else if (probed->has_source && !probe->has_receiver &&
               strcmp(probe->startup_waits, "RecoveryApplyDelay") == 0) {
        /* A receiver is started only once all is replayed. The delay is deliberate, and stays. */
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(probed->trouble, sizeof probed->trouble,
                 "it receives nothing until it has replayed the WAL that it already holds; to end the delay: "
                 "ALTER SYSTEM SET recovery_min_apply_delay = 0; SELECT pg_reload_conf();");
    }
}

static void make_view(struct adapter *adapter, const struct pg_probe *probe, struct probe_result *probed)
{
    const struct pg_known *known = &adapter->known[CONN_PROBE];
    struct pg_memory *memory = pg_memory_enter(adapter, CONN_PROBE);

    memset(probed, 0, sizeof *probed);
    memcpy(probed->version, known->version, sizeof probed->version);
    probed->read_only = probe->standby || (pg_is_closed(probe) && memory->closed_here);
    probed->empty = probe->empty;
    probed->foreign = probe->epoch == 0;
    probed->written_epoch = probe->epoch;
    memcpy(probed->record_author, probe->epoch_author, sizeof probed->record_author);
    probed->older_data = true; /* no standby begins without a copy */
    probed->numbers_since_us = made_us(known->system_identifier);
    probed->received_is_durable = probe->syncs;
    probed->drained = probe->drained;
    probed->receiver_stopped = true;
    if (!probe->empty) {
        timeline_position(&probe->history, probe->replayed, probed->executed, sizeof probed->executed);
        timeline_position(&probe->history, probe->received, probed->received, sizeof probed->received);
    }
    view_rule(probe, memory, probed);
    if (probe->standby)
        view_standby(known, probe, memory, probed);
    if (!probed->trouble_kind && adapter->housekeeping_trouble) {
        probed->trouble_kind = adapter->housekeeping_trouble;
        memcpy(probed->trouble, adapter->housekeeping_text, sizeof probed->trouble);
    }
    pg_memory_leave(adapter);
    /* Only said: it may be the one node that can serve, and where room is made by SQL. */
    if (probe->standby && !probe->streams &&
        pg_mention_full_disk(known, probed->trouble, sizeof probed->trouble) &&
        (!probed->trouble_kind || probed->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING))
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
}

/* Where WAL finds no room the server ends. Where only its tables find none, it goes on refusing clients'
 * writes. */
static enum error_code write_probe(struct adapter *adapter, struct probe_result *probed, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = pg_run(session, PG_EMPTY_WRITE, NULL, err);

    if (code == ERR_REFUSED && !pg_met_lock(session, code)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        probed->write_refused = true;
        memcpy(probed->trouble, err->text, sizeof probed->trouble);
        return ERR_OK;
    }
    if (code == ERR_OK &&
        pg_mention_full_disk(&adapter->known[CONN_PROBE], probed->trouble, sizeof probed->trouble))
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
    return code;
}

/* At a recovery target, or at limits that are smaller than the primary's were: postgresql-before-start sets
 * both right. It counts as down meanwhile, and nothing but the probe talks to such a server. */
static enum error_code stop_paused(struct adapter *adapter, struct error *err)
{
    if (pg_refuse_recovery_target(&adapter->known[CONN_PROBE], err) == ERR_OK)
        error_set(err, ERR_TIMEOUT, "it has paused while replaying its own WAL; its log says why");
    log_warning("stopping the standby to restart it: %s", err->text);
    pg_run(&adapter->conns[CONN_PROBE], PG_STOP_STANDBY, NULL, &(struct error){0});
    return ERR_TIMEOUT;
}

/* A standby whose WAL was removed waits for it for ever, and lets nobody in who could ask. */
static void mention_lost_wal(struct adapter *adapter, bool shut_out, struct error *err)
{
    if (!shut_out || !adapter->shut_out_us)
        adapter->shut_out_us = shut_out ? clock_now_us() : 0;
    else if (clock_now_us() >= adapter->shut_out_us + SLOW_START_US)
        text_append(err->text, sizeof err->text,
                    "; if files were removed from its pg_wal, run: mhactl rebuild --node %s --discard",
                    PASTED(SHELL, adapter->settings->node));
}

static enum error_code observe_server(struct adapter *adapter, bool write, struct probe_result *probed,
                                      struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = ERR_OK;
    struct pg_probe probe;

    /* Its sessions go on while the postmaster stands still, but no client gets in: it owes this answer. */
    while (code == ERR_OK && server_process_is_stopped(pg_session_postmaster(session)))
        code = pg_pause(session, STOPPED_PAUSE_US, err);
    if (code == ERR_OK)
        code = pg_probe(session, &adapter->known[CONN_PROBE], &probe, err);
    probed->not_ready = code == ERR_OK ? probe.starting : code == ERR_IO && session->not_ready;
    mention_lost_wal(adapter, code != ERR_OK && probed->not_ready, err);
    if (code == ERR_REFUSED)
        blame_full_disk(session, &adapter->known[CONN_PROBE], err);
    if (code != ERR_OK)
        return probed->not_ready ? ERR_TIMEOUT : code;
    if (probe.starting && probe.paused)
        return stop_paused(adapter, err);
    if (probe.starting)
        return error_set(err, ERR_TIMEOUT, "it is replaying its own WAL%s%s",
                         probe.startup_waits[0] ? ", and waits for " : "", probe.startup_waits);
    make_view(adapter, &probe, probed);
    poolers_observe(adapter->poolers, !pg_is_closed(&probe) ? POOLERS_SERVER_OPEN
                                      : probe.streams       ? POOLERS_SERVER_FOLLOWS
                                                            : POOLERS_SERVER_CLOSED);
    if (probe.streams && clock_now_us() >= adapter->rehearsed_us + REHEARSE_US) {
        adapter->rehearsed_us = clock_now_us();
        pg_rehearse(session);
    }
    return write && !probed->read_only ? write_probe(adapter, probed, err) : ERR_OK;
}

static enum error_code run_probe(struct adapter *adapter, bool write, struct probe_result *probed,
                                 struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = observe_server(adapter, write, probed, err);

    if (code == ERR_OK)
        pg_report_lock(adapter, probed);
    else
        probed->trouble_kind = pg_met_lock(session, code) ? MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD
                                                          : MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    if (!pg_met_lock(session, code))
        return code;
    code = pg_explain_lock(session, code, err);
    pg_mention_way_out(adapter, err->text, sizeof err->text);
    return code;
}

static enum error_code run_statement(struct adapter *adapter, enum adapter_connection conn,
                                     const char *statement, struct error *err)
{
    struct pg_session *session = &adapter->conns[conn];

    TRY(pg_connect(session, NULL, err));
    return pg_run(session, statement, NULL, err);
}

static enum error_code write_closed(struct adapter *adapter, struct error *err)
{
    return run_statement(adapter, CONN_DISK, "SELECT mha4rdb.write_file()", err);
}

static enum error_code write_logged(struct adapter *adapter, struct error *err)
{
    return run_statement(adapter, CONN_COMMITS, PG_WAITING_WRITE, err);
}

static enum error_code do_housekeeping(struct adapter *adapter, struct error *err)
{
    struct pg_probe probe;
    enum error_code code =
        pg_probe(&adapter->conns[CONN_HOUSEKEEPING], &adapter->known[CONN_HOUSEKEEPING], &probe, err);

    pg_housekeeping(adapter, code, &probe);
    if (code != ERR_OK) {
        adapter->stuck_in_a_row = 0;
        return code;
    }
    pg_learn_disks(adapter);
    if (probe.streams && pg_drop_superseded_slots(adapter, err) != ERR_OK)
        log_debug("failover slots: %s", err->text);
    return pg_maintain_receiver(adapter, &probe, err);
}

static enum error_code prepare_fence(struct adapter *adapter, struct error *err)
{
    enum error_code code;

    adapter->conns[CONN_FENCE].deadline_us = clock_now_us() + LOGIN_US;
    code = run_statement(adapter, CONN_FENCE, "SELECT", err);
    return code == ERR_IO ? run_statement(adapter, CONN_FENCE, "SELECT", err) : code;
}

/* ---- logins ---- */

static enum error_code try_login(struct adapter *adapter, const char *password, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_LOGIN];
    enum error_code code;
    struct pg_probe probe;

    session->deadline_us = clock_now_us() + LOGIN_US;
    code = pg_connect(session, password, err);
    if (code == ERR_REFUSED && pg_lacks_privilege(session)) {
        text_append(err->text, sizeof err->text,
                    "; on the primary, run: GRANT CONNECT ON DATABASE " PG_DATABASE " TO %s, %s",
                    PASTED(PG_NAME, adapter->settings->user),
                    PASTED(PG_NAME, adapter->settings->replication_user));
    } else if (code == ERR_REFUSED && !blame_full_disk(session, &adapter->known[CONN_LOGIN], err)) {
        if (pg_server_has_failed(session))
            code = err->code = ERR_BUSY; /* the check names it */
        else
            text_append(err->text, sizeof err->text,
                        "; the role %s needs the password of password_file, and a line in pg_hba.conf: "
                        "local " PG_DATABASE " %s scram-sha-256",
                        adapter->settings->user, adapter->settings->user);
    } else if (code == ERR_OK) {
        code = pg_probe(session, &adapter->known[CONN_LOGIN], &probe, err);
    }
    pg_note_login(adapter, code == ERR_TIMEOUT);
    pg_session_close(session);
    return code;
}

static enum error_code login_as_replica(struct adapter *adapter, const char *host, unsigned port,
                                        bool standing_by, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_LOGIN];
    enum error_code code;

    (void)standing_by;
    session->deadline_us = clock_now_us() + LOGIN_US;
    code = pg_connect_other(session, host, port, true, err);
    pg_session_close(session);
    return code == ERR_REFUSED ? error_prefix(err, "standbys cannot log in to %s", IP_HOST_PORT(host, port))
                               : code;
}

static enum error_code run_checks(struct adapter *adapter, struct adapter_call *call,
                                  const struct check_request *request, struct findings *out,
                                  struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_CHECK];

    pg_session_resume(session);
    session->deadline_us = call->deadline_us;
    TRY(pg_check(session, &adapter->databases, request, out, err));
    if (!request->configuration)
        poolers_check(adapter->poolers, request, session, out);
    return ERR_OK;
}

static enum error_code run_operation(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    static adapter_operation *const operations[DB_OPS] = {[DB_OP_CLOSE] = pg_close,
                                                          [DB_OP_FREEZE] = pg_freeze,
                                                          [DB_OP_DRAIN] = pg_drain,
                                                          [DB_OP_FOLLOW] = pg_follow,
                                                          [DB_OP_PROMOTE] = pg_promote,
                                                          [DB_OP_OPEN] = pg_open,
                                                          [DB_OP_SET_COMMIT_RULE] = pg_set_commit_rule};
    enum error_code code;

    pthread_mutex_lock(&adapter->operating);
    code = operations[call->order->op](adapter, call, err);
    code = pg_explain_lock(&adapter->conns[CONN_OPS], code, err);
    pthread_mutex_unlock(&adapter->operating);
    return code;
}

const struct adapter_kind adapter_postgresql = {
    .name = "postgresql",
    .open_library = open_library,
    .create = create_adapter,
    .interrupt = interrupt_connection,
    .refuse = refuse_connection,
    .probe = run_probe,
    .login = try_login,
    .login_as_replica = login_as_replica,
    .visit = pg_visit,
    .renew = renew_connections,
    .write_closed = write_closed,
    .housekeeping = do_housekeeping,
    .housekeeping_learns_disks = true,
    .write_logged = write_logged,
    .disown_records = "SELECT pg_promote(); ALTER SYSTEM RESET synchronous_standby_names; "
                      "SELECT pg_reload_conf(); TRUNCATE mha4rdb.epoch;",
    .diagnose = pg_diagnose,
    .prepare_fence = prepare_fence,
    .fence = pg_fence,
    .intruder = "",
    .operations = {[DB_OP_CLOSE] = run_operation,
                   [DB_OP_FREEZE] = run_operation,
                   [DB_OP_DRAIN] = run_operation,
                   [DB_OP_FOLLOW] = run_operation,
                   [DB_OP_PROMOTE] = run_operation,
                   [DB_OP_OPEN] = run_operation,
                   [DB_OP_SET_COMMIT_RULE] = run_operation},
    .forget_node = pg_drop_slot_of,
    .check = run_checks,
};
