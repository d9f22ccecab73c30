/* The adapter's table; looks and logins. */
#include "db/postgres/postgres.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/postgres/check.h"
#include "db/server_process.h"

#define LOGIN_US 5000000
#define STOPPED_PAUSE_US 10000

/* application_name: operators see it, and pg_begin tells the ops connection of an earlier worker by it. */
static const char *conn_name(enum adapter_connection conn)
{
    return conn == CONN_OPS ? "mha4rdb operations" : conn == CONN_FENCE ? "mha4rdb fence" : "mha4rdb probe";
}

static bool open_library(void)
{
    return PQisthreadsafe();
}

static void destroy(struct adapter *adapter)
{
    if (adapter) {
        pg_conns_end(adapter->conns);
        pg_session_end(&adapter->source);
    }
    free(adapter);
}

static struct adapter *create(const struct db_settings *settings)
{
    struct adapter *adapter = calloc(1, sizeof *adapter);
    bool made = adapter && pg_session_init(&adapter->source, settings, conn_name(CONN_TEND));

    for (unsigned i = 0; adapter && i < CONN_COUNT; i++)
        made = pg_session_init(&adapter->conns[i], settings, conn_name(i)) && made;
    if (!made) {
        destroy(adapter);
        return NULL;
    }
    pg_session_limit_lock_waits(&adapter->conns[CONN_PROBE], true);
    pg_session_limit_lock_waits(&adapter->conns[CONN_OPS], false);
    adapter->settings = settings;
    pthread_mutex_init(&adapter->lock, NULL);
    pthread_mutex_init(&adapter->operating, NULL);
    pg_records_init(&adapter->records, settings->lock_path);
    for (unsigned i = 0; i < CONN_COUNT; i++)
        adapter->known[i].records = &adapter->records;
    return adapter;
}

static void interrupt(struct adapter *adapter, enum adapter_connection conn)
{
    pg_conns_interrupt(adapter->conns, conn);
}

static void refuse(struct adapter *adapter, enum adapter_connection conn, bool refused)
{
    atomic_store(&adapter->conns[conn].refused, refused);
}

static void renew(struct adapter *adapter)
{
    pg_conns_renew(adapter->conns);
}

/* ---- looks ---- */

/* initdb makes the system identifier of its time: seconds, microseconds, and twelve bits of a process number.
 */
static uint64_t made_us(uint64_t system_identifier)
{
    return (system_identifier >> 32) * 1000000 + (system_identifier >> 12 & 0xfffff);
}

/* Of a login that was refused. A new session writes a file, and its error does not say why that has failed.
 */
static bool blame_full_disk(const struct pg_session *session, const struct pg_known *known, struct error *err)
{
    return session->state[0] && strncmp(session->state, "28", 2) != 0 &&
           pg_mention_full_disk(known, err->text, sizeof err->text);
}

static void view_rule(const struct pg_look *look, const struct pg_memory *memory, struct db_view *view)
{
    struct pg_rule rule = memory->opening;

    if (!view->read_only)
        pg_rule_parse(look->standby_names, &rule);
    view->acks = rule.acks;
    view->acks_enforced =
        rule.acks == 0 || (memory->backends_wait && strcmp(memory->proven, look->standby_names) == 0);
    view->acknowledgers_known = true;
    for (unsigned i = 0; i < rule.count && view->acknowledger_count < ACKNOWLEDGERS_MAX; i++)
        if (strcmp(rule.names[i], RULE_NOBODY) != 0)
            memcpy(view->acknowledgers[view->acknowledger_count++], rule.names[i], DB_NODE_BYTES);
    view->acknowledging_clients = look->synchronous_standbys;
    view->waiting_commits = look->waiting_commits;
    view->acknowledged = look->acknowledged;
}

static void view_standby(const struct pg_known *known, const struct pg_look *look, struct pg_memory *memory,
                         struct db_view *view)
{
    struct error target;
    bool has_target = pg_refuse_recovery_target(known, &target) != ERR_OK;
    char host[DB_TEXT_BYTES];
    unsigned port;

    view->has_source = pg_source_of(look->conninfo, host, &port);
    if (view->has_source)
        snprintf(view->source, sizeof view->source, "%s:%u", host, port);
    view->receiver_stopped = !view->has_source && !look->has_receiver;
    view->receiving = view->acknowledging = look->streams;
    view->applying = !look->paused && !has_target;
    view->received_log = look->received;
    view->lag_ms = look->lag_ms;
    view->applier_delay_s = (look->delay_ms + 999) / 1000;
    if (!view->has_source || (look->streams && !memory->trouble_while_streaming) ||
        look->received != memory->trouble_received)
        memory->receiver_trouble = MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    memory->trouble_received = look->received;
    if (has_target) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        memcpy(view->trouble, target.text, sizeof view->trouble);
    } else if (memory->receiver_trouble != MHA__DB_TROUBLE__DB_TROUBLE_NONE) {
        view->trouble_kind = memory->receiver_trouble;
        memcpy(view->trouble, memory->receiver_text, sizeof view->trouble);
    } else if (look->paused) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_APPLIER_STOPPED;
        snprintf(view->trouble, sizeof view->trouble,
                 "its replay is paused; run: SELECT pg_wal_replay_resume()");
    } else if (view->has_source && !look->has_receiver &&
               strcmp(look->startup_waits, "RecoveryApplyDelay") == 0) {
        /* A receiver is started only once all is replayed. The delay is deliberate, and stays. */
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        snprintf(view->trouble, sizeof view->trouble,
                 "it receives nothing until it has replayed the WAL that it already holds; to end the delay: "
                 "ALTER SYSTEM SET recovery_min_apply_delay = 0; SELECT pg_reload_conf();");
    }
}

static void make_view(struct adapter *adapter, const struct pg_look *look, struct db_view *view)
{
    const struct pg_known *known = &adapter->known[CONN_PROBE];
    struct pg_memory *memory = pg_memory_enter(adapter, CONN_PROBE);

    memset(view, 0, sizeof *view);
    memcpy(view->version, known->version, sizeof view->version);
    view->read_only = look->standby || (pg_is_closed(look) && memory->closed_here);
    view->empty = look->empty;
    view->foreign = look->epoch == 0;
    view->written_epoch = look->epoch;
    memcpy(view->record_author, look->epoch_author, sizeof view->record_author);
    view->older_data = true; /* no standby begins without a copy */
    view->numbers_since_us = made_us(known->system_identifier);
    view->received_is_durable = look->syncs;
    view->drained = look->drained;
    view->receiver_stopped = true;
    if (!look->empty) {
        timeline_position(&look->history, look->replayed, view->executed, sizeof view->executed);
        timeline_position(&look->history, look->received, view->received, sizeof view->received);
    }
    view_rule(look, memory, view);
    if (look->standby)
        view_standby(known, look, memory, view);
    if (!view->trouble_kind && adapter->housekeeping_trouble) {
        view->trouble_kind = adapter->housekeeping_trouble;
        memcpy(view->trouble, adapter->housekeeping_text, sizeof view->trouble);
    }
    pg_memory_leave(adapter);
    /* Only said: it may be the one node that can serve, and where room is made by SQL. */
    if (look->standby && !look->streams && pg_mention_full_disk(known, view->trouble, sizeof view->trouble) &&
        (!view->trouble_kind || view->trouble_kind == MHA__DB_TROUBLE__DB_TROUBLE_HOUSEKEEPING))
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
}

/* Where WAL finds no room the server ends. Where only its tables find none, it goes on refusing clients'
 * writes. */
static enum error_code write_probe(struct adapter *adapter, struct db_view *view, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = pg_run(session, PG_EMPTY_WRITE, NULL, err);

    if (code == ERR_REFUSED && !pg_met_lock(session, code)) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
        view->write_refused = true;
        memcpy(view->trouble, err->text, sizeof view->trouble);
        return ERR_OK;
    }
    if (code == ERR_OK &&
        pg_mention_full_disk(&adapter->known[CONN_PROBE], view->trouble, sizeof view->trouble))
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_DISK_FULL;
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

static enum error_code observe(struct adapter *adapter, bool write, struct db_view *view, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = ERR_OK;
    struct pg_look look;

    /* Its sessions go on while the postmaster stands still, but no client gets in: it owes this answer. */
    while (code == ERR_OK && server_process_is_stopped(pg_session_postmaster(session)))
        code = pg_pause(session, STOPPED_PAUSE_US, err);
    if (code == ERR_OK)
        code = pg_look(session, &adapter->known[CONN_PROBE], &look, err);
    view->not_ready = code == ERR_OK ? look.starting : code == ERR_IO && session->not_ready;
    if (code == ERR_REFUSED)
        blame_full_disk(session, &adapter->known[CONN_PROBE], err);
    if (code != ERR_OK)
        return view->not_ready ? ERR_TIMEOUT : code;
    if (look.starting && look.paused)
        return stop_paused(adapter, err);
    if (look.starting)
        return error_set(err, ERR_TIMEOUT, "it is replaying its own WAL%s%s",
                         look.startup_waits[0] ? ", and waits for " : "", look.startup_waits);
    make_view(adapter, &look, view);
    return write && !view->read_only ? write_probe(adapter, view, err) : ERR_OK;
}

static enum error_code probe(struct adapter *adapter, bool write, struct db_view *view, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    enum error_code code = observe(adapter, write, view, err);

    if (code == ERR_OK)
        pg_report_lock(adapter, view);
    else
        view->trouble_kind = pg_met_lock(session, code) ? MHA__DB_TROUBLE__DB_TROUBLE_WRITES_HELD
                                                        : MHA__DB_TROUBLE__DB_TROUBLE_NONE;
    return pg_explain_lock(session, code, err);
}

static enum error_code run_on(struct adapter *adapter, enum adapter_connection conn, const char *statement,
                              struct error *err)
{
    struct pg_session *session = &adapter->conns[conn];
    enum error_code code = pg_connect(session, NULL, err);

    return code == ERR_OK ? pg_run(session, statement, NULL, err) : code;
}

static enum error_code write_closed(struct adapter *adapter, struct error *err)
{
    return run_on(adapter, CONN_DISK, "SELECT mha4rdb.write_file()", err);
}

static enum error_code write_logged(struct adapter *adapter, struct error *err)
{
    return run_on(adapter, CONN_COMMITS, PG_WAITING_WRITE, err);
}

static enum error_code tend(struct adapter *adapter, struct error *err)
{
    struct pg_look look;
    enum error_code code = pg_look(&adapter->conns[CONN_TEND], &adapter->known[CONN_TEND], &look, err);

    pg_housekeeping(adapter, code, &look);
    if (code != ERR_OK) {
        adapter->stuck_in_a_row = 0;
        return code;
    }
    pg_learn_disks(adapter);
    return pg_tend_receiver(adapter, &look, err);
}

static enum error_code prepare_fence(struct adapter *adapter, struct error *err)
{
    enum error_code code;

    adapter->conns[CONN_FENCE].deadline_us = clock_now_us() + LOGIN_US;
    code = run_on(adapter, CONN_FENCE, "SELECT", err);
    return code == ERR_IO ? run_on(adapter, CONN_FENCE, "SELECT", err) : code;
}

/* ---- logins ---- */

static enum error_code login(struct adapter *adapter, const char *password, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_LOGIN];
    enum error_code code;
    struct pg_look look;
    size_t used;

    session->deadline_us = clock_now_us() + LOGIN_US;
    code = pg_connect(session, password, err);
    if (code == ERR_REFUSED && !blame_full_disk(session, &adapter->known[CONN_LOGIN], err)) {
        used = strlen(err->text);
        snprintf(
            err->text + used, sizeof err->text - used,
            "; the role %s needs the password of password_file, and a line in pg_hba.conf: local " PG_DATABASE
            " %s scram-sha-256",
            adapter->settings->user, adapter->settings->user);
    } else if (code == ERR_OK) {
        code = pg_look(session, &adapter->known[CONN_LOGIN], &look, err);
    }
    atomic_store(&adapter->login_hangs, code == ERR_TIMEOUT);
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
    return code == ERR_REFUSED ? error_prefix(err, "standbys cannot log in to %s:%u", host, port) : code;
}

static enum error_code check(struct adapter *adapter, struct adapter_call *call,
                             const struct check_request *request, struct db_findings *out, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_CHECK];

    memset(out, 0, sizeof *out);
    pg_session_resume(session);
    session->deadline_us = call->deadline_us;
    return pg_check(session, request, out, err);
}

static enum error_code set_acknowledging(struct adapter *adapter, struct adapter_call *call,
                                         struct error *err)
{
    (void)adapter, (void)call;
    return error_set(err, ERR_INVALID, "the standbys that may acknowledge are set by the commit rule");
}

static enum error_code operate(struct adapter *adapter, struct adapter_call *call, struct error *err)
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
    .create = create,
    .destroy = destroy,
    .interrupt = interrupt,
    .refuse = refuse,
    .probe = probe,
    .login = login,
    .login_as_replica = login_as_replica,
    .renew = renew,
    .write_closed = write_closed,
    .tend = tend,
    .tend_learns_disks = true,
    .write_logged = write_logged,
    .disown_records = "SELECT pg_promote(); ALTER SYSTEM RESET synchronous_standby_names; "
                      "SELECT pg_reload_conf(); TRUNCATE mha4rdb.epoch;",
    .doubt = pg_doubt,
    .prepare_fence = prepare_fence,
    .fence = pg_fence,
    .intruder = "",
    .operations = {[DB_OP_CLOSE] = operate,
                   [DB_OP_FREEZE] = operate,
                   [DB_OP_DRAIN] = operate,
                   [DB_OP_FOLLOW] = operate,
                   [DB_OP_PROMOTE] = operate,
                   [DB_OP_OPEN] = operate,
                   [DB_OP_SET_COMMIT_RULE] = operate,
                   [DB_OP_SET_ACKNOWLEDGING] = set_acknowledging},
    .check = check,
};
