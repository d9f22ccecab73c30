/* The adapter's table; views and logins. */
#include "db/opengauss/gauss.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"

#define LOGIN_US 5000000
/* By default the server ends a session that is idle for ten minutes (guc.cpp, session_timeout). */
#define PLAIN_OPTIONS "-c session_timeout=0 -c statement_timeout=0 -c search_path=pg_catalog"
#define OWN_OPTIONS PLAIN_OPTIONS " -c synchronous_commit=local -c default_transaction_read_only=off"
/* Only the probe connection deletes, and so it never waits for a row. */
#define PROBE_WRITE "DELETE FROM mha4rdb.probe; " GAUSS_WRITE

static bool open_library(void)
{
    return PQisthreadsafe();
}

static struct adapter *create_adapter(const struct db_settings *settings)
{
    struct adapter *adapter = calloc(1, sizeof *adapter);
    bool made = true;

    if (!adapter)
        return NULL;
    for (unsigned i = 0; i < CONN_COUNT; i++) {
        bool plain = i == CONN_CHECK || i == CONN_SWEEP; /* they read the server's own settings */
        const char *name = i == CONN_OPS ? "mha4rdb operations" : plain ? "" : "mha4rdb probe";

        made = pg_session_init(&adapter->conns[i], settings, name) && made;
        adapter->conns[i].options = plain ? PLAIN_OPTIONS : OWN_OPTIONS;
    }
    if (!made) {
        pg_conns_end(adapter->conns);
        free(adapter);
        return NULL;
    }
    adapter->settings = settings;
    pthread_mutex_init(&adapter->lock, NULL);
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

/* ---- views ---- */

static void view_rule(const struct gauss_probe *probe, const struct gauss_memory *memory,
                      struct probe_result *probed)
{
    bool can_wait = !probe->most_available && strcmp(probe->role, "Normal") != 0;
    struct pg_rule rule = memory->opening;

    probed->read_only = probe->standby || (gauss_is_closed(probe) && memory->closed_here && can_wait);
    if (!probed->read_only)
        pg_rule_parse(probe->rule, &rule);
    probed->acks = rule.acks;
    probed->acks_enforced = rule.acks == 0 || (can_wait && strcmp(memory->proven, probe->rule) == 0);
    probed->acknowledgers_known = true;
    for (unsigned i = 0; i < rule.count && probed->acknowledger_count < ACKNOWLEDGERS_MAX; i++)
        if (strcmp(rule.names[i], RULE_NOBODY) != 0)
            memcpy(probed->acknowledgers[probed->acknowledger_count++], rule.names[i], DB_NODE_BYTES);
    probed->waiting_commits = probe->waiting_commits;
    for (unsigned i = 0; i < probe->sender_count; i++) {
        const struct gauss_sender *sender = &probe->senders[i];

        probed->acknowledging_clients += sender->counts;
        if (sender->counts && sender->flushed > probed->acknowledged)
            probed->acknowledged = sender->flushed;
    }
}

/* The server gives the first reason for WAL that differs from its source's, too (libpqwalreceiver.cpp,
 * libpqrcv_connect). */
static bool needs_build(const struct gauss_probe *probe)
{
    return strcmp(probe->detail, "WAL segment removed") == 0 ||
           strcmp(probe->detail, "System id not matched") == 0 ||
           strcmp(probe->detail, "Timeline not matched") == 0;
}

static void view_standby(const struct db_kind *kind, const struct gauss_probe *probe,
                         struct probe_result *probed)
{
    /* Until it is frozen it may have more than it shows: with a source it is frozen before it is compared. */
    probed->has_source = !probe->frozen;
    if (probed->has_source)
        ip_host_print_port(probe->port ? probe->host : "unknown", probe->port, probed->source,
                           sizeof probed->source);
    probed->receiver_stopped = probe->frozen;
    probed->receiving = probed->acknowledging = probe->streams;
    probed->applying = true;
    probed->drained = probe->frozen || (probe->streams && probe->end >= probe->received);
    probed->received_log = probe->received;
    probed->lag_ms = probed->drained ? 0 : probe->lag_ms;
    if (probe->frozen || probe->streams)
        return;
    if (needs_build(probe)) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
        snprintf(probed->trouble, sizeof probed->trouble, "it cannot follow (%s): %s", probe->detail,
                 kind->words.rebuild_by_hand);
    } else if (strstr(probe->detail, "not matched")) {
        probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS;
        snprintf(probed->trouble, sizeof probed->trouble, "it cannot follow (%s)", probe->detail);
    }
}

static void make_view(struct adapter *adapter, const struct gauss_probe *probe, struct probe_result *probed)
{
    struct gauss_memory memory = gauss_recall(adapter, probe);

    memset(probed, 0, sizeof *probed);
    memcpy(probed->version, probe->version, sizeof probed->version);
    probed->written_epoch = probe->history.timeline;
    probed->foreign = probed->written_epoch == 0;
    probed->older_data = true;
    /* No time, but the same only on copies of one server: it is partly random (xlog.cpp, BootStrapXLOG). */
    probed->numbers_since_us = probe->system_identifier % UINT64_C(999999999999989) + 1;
    probed->received_is_durable = probe->syncs;
    probed->drained = probed->receiver_stopped = true;
    /* Which epoch WAL belongs to is known only once it is replayed. So nothing more counts as received, and a
     * freeze lasts until there is no more. */
    timeline_position(&probe->history, probe->end, probed->executed, sizeof probed->executed);
    memcpy(probed->received, probed->executed, sizeof probed->received);
    view_rule(probe, &memory, probed);
    if (probe->standby)
        view_standby(adapter->settings->kind, probe, probed);
}

static enum error_code run_probe(struct adapter *adapter, bool write, struct probe_result *probed,
                                 struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    struct gauss_probe probe;
    enum error_code code = gauss_probe(session, &probe, err);

    probed->not_ready = code == ERR_IO && session->not_ready; /* also while it is pending */
    if (code != ERR_OK)
        return probed->not_ready ? ERR_TIMEOUT : code;
    make_view(adapter, &probe, probed);
    if (!write || probed->read_only || (code = pg_run(session, PROBE_WRITE, NULL, err)) != ERR_REFUSED)
        return code;
    probed->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    probed->write_refused = true;
    memcpy(probed->trouble, err->text, sizeof probed->trouble);
    return ERR_OK;
}

static enum error_code run_statement(struct adapter *adapter, enum adapter_connection conn,
                                     const char *statement, struct error *err)
{
    struct pg_session *session = &adapter->conns[conn];

    TRY(gauss_connect(session, NULL, err));
    return pg_run(session, statement, NULL, err);
}

static enum error_code write_closed(struct adapter *adapter, struct error *err)
{
    (void)adapter;
    return error_set(err, ERR_INVALID, "no statement makes a standby write to its disk");
}

static enum error_code write_logged(struct adapter *adapter, struct error *err)
{
    return run_statement(adapter, CONN_COMMITS, GAUSS_WAIT "; " GAUSS_WRITE, err);
}

static enum error_code prepare_fence(struct adapter *adapter, struct error *err)
{
    enum error_code code;

    adapter->conns[CONN_FENCE].deadline_us = clock_now_us() + LOGIN_US;
    code = run_statement(adapter, CONN_FENCE, "SELECT 1", err);
    return code == ERR_IO ? run_statement(adapter, CONN_FENCE, "SELECT 1", err) : code;
}

/* ---- logins ---- */

static enum error_code try_login(struct adapter *adapter, const char *password, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_LOGIN];
    struct gauss_probe probe;
    enum error_code code;

    session->deadline_us = clock_now_us() + LOGIN_US;
    if ((code = gauss_connect(session, password, err)) == ERR_OK)
        code = gauss_probe(session, &probe, err);
    pg_session_close(session);
    return code;
}

/* Standbys have no account: they are admitted by their address. */
static enum error_code login_as_replica(struct adapter *adapter, const char *host, unsigned port,
                                        bool standing_by, struct error *err)
{
    (void)adapter, (void)host, (void)port, (void)standing_by, (void)err;
    return ERR_OK;
}

const struct adapter_kind adapter_gauss = {
    .name = "opengauss",
    .open_library = open_library,
    .create = create_adapter,
    .interrupt = interrupt_connection,
    .refuse = refuse_connection,
    .probe = run_probe,
    .login = try_login,
    .login_as_replica = login_as_replica,
    .renew = renew_connections,
    .write_closed = write_closed,
    .write_logged = write_logged,
    .prepare_fence = prepare_fence,
    .fence = gauss_fence,
    .intruder = "",
    .operations = {[DB_OP_CLOSE] = gauss_close,
                   [DB_OP_FREEZE] = gauss_freeze,
                   [DB_OP_DRAIN] = gauss_drain,
                   [DB_OP_FOLLOW] = gauss_follow,
                   [DB_OP_PROMOTE] = gauss_promote,
                   [DB_OP_OPEN] = gauss_open,
                   [DB_OP_SET_COMMIT_RULE] = gauss_set_commit_rule},
    .check = gauss_check,
};
