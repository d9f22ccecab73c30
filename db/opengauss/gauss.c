/* The adapter's table; views and logins. */
#include "db/opengauss/gauss.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"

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

static void destroy(struct adapter *adapter)
{
    if (adapter)
        pg_conns_end(adapter->conns);
    free(adapter);
}

static struct adapter *create(const struct db_settings *settings)
{
    struct adapter *adapter = calloc(1, sizeof *adapter);
    bool made = adapter != NULL;

    for (unsigned i = 0; adapter && i < CONN_COUNT; i++) {
        bool plain = i == CONN_CHECK || i == CONN_SWEEP; /* they read the server's own settings */
        const char *name = i == CONN_OPS ? "mha4rdb operations" : plain ? "" : "mha4rdb probe";

        made = pg_session_init(&adapter->conns[i], settings, name) && made;
        adapter->conns[i].options = plain ? PLAIN_OPTIONS : OWN_OPTIONS;
    }
    if (!made) {
        destroy(adapter);
        return NULL;
    }
    adapter->settings = settings;
    pthread_mutex_init(&adapter->lock, NULL);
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

/* ---- views ---- */

static void view_rule(const struct gauss_look *look, const struct gauss_memory *memory, struct db_view *view)
{
    bool can_wait = !look->most_available && strcmp(look->role, "Normal") != 0;
    struct pg_rule rule = memory->opening;

    view->read_only = look->standby || (gauss_is_closed(look) && memory->closed_here && can_wait);
    if (!view->read_only)
        pg_rule_parse(look->rule, &rule);
    view->acks = rule.acks;
    view->acks_enforced = rule.acks == 0 || (can_wait && strcmp(memory->proven, look->rule) == 0);
    view->acknowledgers_known = true;
    for (unsigned i = 0; i < rule.count && view->acknowledger_count < ACKNOWLEDGERS_MAX; i++)
        if (strcmp(rule.names[i], RULE_NOBODY) != 0)
            memcpy(view->acknowledgers[view->acknowledger_count++], rule.names[i], DB_NODE_BYTES);
    view->waiting_commits = look->waiting_commits;
    for (unsigned i = 0; i < look->sender_count; i++) {
        const struct gauss_sender *sender = &look->senders[i];

        view->acknowledging_clients += sender->counts;
        if (sender->counts && sender->flushed > view->acknowledged)
            view->acknowledged = sender->flushed;
    }
}

/* The server gives the first reason for WAL that differs from its source's, too (libpqwalreceiver.cpp,
 * libpqrcv_connect). */
static bool needs_build(const struct gauss_look *look)
{
    return strcmp(look->detail, "WAL segment removed") == 0 ||
           strcmp(look->detail, "System id not matched") == 0 ||
           strcmp(look->detail, "Timeline not matched") == 0;
}

static void view_standby(const struct db_kind *kind, const struct gauss_look *look, struct db_view *view)
{
    /* Until it is frozen it may have more than it shows: with a source it is frozen before it is compared. */
    view->has_source = !look->frozen;
    if (view->has_source)
        snprintf(view->source, sizeof view->source, "%s:%u", look->port ? look->host : "unknown", look->port);
    view->receiver_stopped = look->frozen;
    view->receiving = view->acknowledging = look->streams;
    view->applying = true;
    view->drained = look->frozen || (look->streams && look->end >= look->received);
    view->received_log = look->received;
    view->lag_ms = view->drained ? 0 : look->lag_ms;
    if (look->frozen || look->streams)
        return;
    if (needs_build(look)) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
        snprintf(view->trouble, sizeof view->trouble, "it cannot follow (%s): %s", look->detail,
                 kind->words.rebuild_by_hand);
    } else if (strstr(look->detail, "not matched")) {
        view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS;
        snprintf(view->trouble, sizeof view->trouble, "it cannot follow (%s)", look->detail);
    }
}

static void make_view(struct adapter *adapter, const struct gauss_look *look, struct db_view *view)
{
    struct gauss_memory memory = gauss_recall(adapter, look);

    memset(view, 0, sizeof *view);
    memcpy(view->version, look->version, sizeof view->version);
    view->written_epoch = look->history.timeline;
    view->foreign = view->written_epoch == 0;
    view->older_data = true;
    /* No time, but the same only on copies of one server: it is partly random (xlog.cpp, BootStrapXLOG). */
    view->numbers_since_us = look->system_identifier % UINT64_C(999999999999989) + 1;
    view->received_is_durable = look->syncs;
    view->drained = view->receiver_stopped = true;
    /* Which epoch WAL belongs to is known only once it is replayed. So nothing more counts as received, and a
     * freeze lasts until there is no more. */
    timeline_position(&look->history, look->end, view->executed, sizeof view->executed);
    memcpy(view->received, view->executed, sizeof view->received);
    view_rule(look, &memory, view);
    if (look->standby)
        view_standby(adapter->settings->kind, look, view);
}

static enum error_code probe(struct adapter *adapter, bool write, struct db_view *view, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_PROBE];
    struct gauss_look look;
    enum error_code code = gauss_look(session, &look, err);

    view->not_ready = code == ERR_IO && session->not_ready; /* also while it is pending */
    if (code != ERR_OK)
        return view->not_ready ? ERR_TIMEOUT : code;
    make_view(adapter, &look, view);
    if (!write || view->read_only || (code = pg_run(session, PROBE_WRITE, NULL, err)) != ERR_REFUSED)
        return code;
    view->trouble_kind = MHA__DB_TROUBLE__DB_TROUBLE_OTHER;
    view->write_refused = true;
    memcpy(view->trouble, err->text, sizeof view->trouble);
    return ERR_OK;
}

static enum error_code run_on(struct adapter *adapter, enum adapter_connection conn, const char *statement,
                              struct error *err)
{
    struct pg_session *session = &adapter->conns[conn];
    enum error_code code = gauss_connect(session, NULL, err);

    return code == ERR_OK ? pg_run(session, statement, NULL, err) : code;
}

static enum error_code write_closed(struct adapter *adapter, struct error *err)
{
    (void)adapter;
    return error_set(err, ERR_INVALID, "no statement makes a standby write to its disk");
}

static enum error_code write_logged(struct adapter *adapter, struct error *err)
{
    return run_on(adapter, CONN_COMMITS, GAUSS_WAIT "; " GAUSS_WRITE, err);
}

static enum error_code prepare_fence(struct adapter *adapter, struct error *err)
{
    enum error_code code;

    adapter->conns[CONN_FENCE].deadline_us = clock_now_us() + LOGIN_US;
    code = run_on(adapter, CONN_FENCE, "SELECT 1", err);
    return code == ERR_IO ? run_on(adapter, CONN_FENCE, "SELECT 1", err) : code;
}

/* ---- logins ---- */

static enum error_code login(struct adapter *adapter, const char *password, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_LOGIN];
    struct gauss_look look;
    enum error_code code;

    session->deadline_us = clock_now_us() + LOGIN_US;
    if ((code = gauss_connect(session, password, err)) == ERR_OK)
        code = gauss_look(session, &look, err);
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

static enum error_code set_acknowledging(struct adapter *adapter, struct adapter_call *call,
                                         struct error *err)
{
    (void)adapter, (void)call;
    return error_set(err, ERR_INVALID, "the standbys that may acknowledge are set by the commit rule");
}

const struct adapter_kind adapter_gauss = {
    .name = "opengauss",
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
                   [DB_OP_SET_COMMIT_RULE] = gauss_set_commit_rule,
                   [DB_OP_SET_ACKNOWLEDGING] = set_acknowledging},
    .check = gauss_check,
};
