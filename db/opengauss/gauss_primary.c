/* A primary: promote, open, close, fence. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/clock.h"
#include "common/base/quote.h"
#include "db/opengauss/gauss.h"

#define IS_STANDBY \
    "SELECT pg_is_in_recovery() AND db_state <> 'Promoting' FROM pg_stat_get_stream_replications()"

static void remember_opening(struct adapter *adapter, const struct gauss_probe *probe,
                             const struct pg_rule *rule)
{
    struct gauss_memory *memory = gauss_memory_enter(adapter, probe);

    memory->opening = *rule;
    memory->has_opening = true;
    gauss_memory_leave(adapter);
}

/* A slot that is in use admits a second walsender with no more than a warning (slot.cpp,
 * ReplicationSlotAcquire), so a standby that has reconnected might count twice. */
static enum error_code check_rule(const struct adapter *adapter, const struct db_order *order,
                                  struct error *err)
{
    if (order->acks > 1)
        return error_set(err, ERR_INVALID, "on %s commits cannot safely wait for more than one standby",
                         adapter->settings->kind->words.product);
    if (order->acks > order->name_count)
        return error_set(err, ERR_INVALID, "commits cannot wait for a standby without a name");
    return ERR_OK;
}

static enum error_code set_rule(struct adapter *adapter, const struct db_order *order,
                                const struct gauss_probe *probe, struct error *err)
{
    struct pg_rule rule;

    pg_rule_of_order(order, &rule);
    remember_opening(adapter, probe, &rule);
    return probe->standby ? ERR_OK
                          : gauss_enforce(adapter, probe, gauss_is_closed(probe) ? NULL : &rule, err);
}

enum error_code gauss_set_commit_rule(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct gauss_probe probe;

    TRY(check_rule(adapter, call->order, err));
    TRY(gauss_begin(adapter, call, &probe, err));
    return set_rule(adapter, call->order, &probe, err);
}

/* ---- promote ---- */

static enum error_code await_primary(struct adapter *adapter, struct adapter_call *call,
                                     struct gauss_probe *probe, struct error *err)
{
    char started[GAUSS_WORD_BYTES];
    enum error_code code;

    memcpy(started, probe->started, sizeof started);
    do /* sessions may be ended on the way */
        code = gauss_probe_again(adapter, call, probe, err);
    while (code == ERR_IO ? !atomic_load(&adapter->conns[CONN_OPS].refused)
                          : code == ERR_OK && strcmp(started, probe->started) == 0 &&
                                (probe->standby || strcmp(probe->role, "Primary") != 0));
    if (code == ERR_OK && strcmp(started, probe->started) != 0)
        return error_set(err, ERR_IO, "the server has restarted in the meantime");
    return code == ERR_TIMEOUT ? error_set(err, code, "the server has not become the primary in time") : code;
}

static enum error_code end_recovery(struct adapter *adapter, struct adapter_call *call,
                                    struct gauss_probe *probe, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    struct gauss_memory *memory;

    TRY(gauss_stop_receiving(adapter, call, probe, err)); /* at a first start nobody has */
    if (probe->most_available)
        TRY(gauss_set(session, "most_available_sync", "off", err));
    /* whatever it shows: its file may have a rule that was never loaded */
    TRY(gauss_set(session, "synchronous_standby_names", RULE_CLOSED, err));
    memory = gauss_memory_enter(adapter, probe);
    if (!memory->promoting)
        memory->fork = probe->end;
    /* A statement that is older than the rule is part of a read-only transaction. */
    memory->promoting = memory->closed_here = memory->sessions_wait = true;
    gauss_memory_leave(adapter);
    TRY(gauss_run(adapter, adapter->settings->promote, err));
    return await_primary(adapter, call, probe, err);
}

/* Where the fork is not known, since the server was a primary already or an earlier worker has promoted it,
 * the epoch begins at the end of the WAL. No commit was acknowledged between a fork and its record, and a
 * standby with other WAL there refuses to follow (libpqwalreceiver.cpp, libpqrcv_connect). */
static enum error_code write_record(struct adapter *adapter, struct adapter_call *call,
                                    const struct gauss_probe *probe, struct error *err)
{
    const struct db_order *order = call->order;
    uint64_t fork = gauss_recall(adapter, probe).fork, begins = timeline_begin(&probe->history);
    char statement[DB_NODE_BYTES + 160], lsn[24];
    enum error_code code = ERR_OK;

    if (probe->history.timeline != order->epoch) {
        begins = fork > begins ? fork : probe->end;
        lsn_format(begins, lsn, sizeof lsn);
        snprintf(statement, sizeof statement,
                 "INSERT INTO mha4rdb.epoch (epoch, node, begins) VALUES (%" PRIu64 ", %s, %s)", order->epoch,
                 QUOTED(PG_STRING, order->node), QUOTED(PG_STRING, lsn));
        code = pg_run(&adapter->conns[CONN_OPS], statement, NULL, err);
    }
    /* A position names an epoch only once its record has been replayed. */
    lsn_format(begins + 1, lsn, sizeof lsn);
    snprintf(call->position, sizeof call->position, "%" PRIu64 "@%s", order->epoch, lsn);
    return code;
}

enum error_code gauss_promote(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    const struct db_order *order = call->order;
    struct gauss_probe probe;
    enum error_code code = check_rule(adapter, order, err);

    if (code != ERR_OK || (code = gauss_begin(adapter, call, &probe, err)) != ERR_OK)
        return code;
    if (order->epoch > UINT32_MAX)
        return error_set(err, ERR_INVALID, "epoch %" PRIu64 " does not fit into a position", order->epoch);
    /* Two promotions under one epoch could not be told apart. */
    if (probe.history.timeline > order->epoch || (probe.standby && probe.history.timeline == order->epoch))
        return error_set(err, ERR_REFUSED,
                         "the database holds the record of epoch %" PRIu32
                         ", and cannot begin epoch %" PRIu64,
                         probe.history.timeline, order->epoch);
    TRY(gauss_require_settings(adapter, err));
    if (probe.standby)
        TRY(end_recovery(adapter, call, &probe, err));
    TRY(write_record(adapter, call, &probe, err));
    return set_rule(adapter, order, &probe, err);
}

/* ---- open ---- */

enum error_code gauss_open(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct gauss_probe probe;
    struct gauss_memory memory;

    TRY(gauss_begin(adapter, call, &probe, err));
    if (probe.standby || probe.history.timeline != call->order->epoch)
        return error_set(err, ERR_REFUSED,
                         "the newest epoch record is %" PRIu32 ", not %" PRIu64 ": promote first",
                         probe.standby ? 0 : probe.history.timeline, call->order->epoch);
    if (clock_now_us() >= atomic_load(&call->writable_until_us))
        return error_set(err, ERR_REFUSED, "the lease has expired in the meantime");
    if (!gauss_is_closed(&probe))
        return ERR_OK;
    memory = gauss_recall(adapter, &probe);
    if (!memory.has_opening || !pg_rule_is_closed(memory.proven) || probe.most_available)
        return error_set(err, ERR_REFUSED, "no commit rule is in force for this start of the server");
    return gauss_enforce(adapter, &probe, &memory.opening, err);
}

/* ---- close ---- */

/* In a fast shutdown the walsenders end last, once their standbys have flushed everything (walsender.cpp,
 * WalSndLoop). If the target has not, the promotion rule notices. */
static enum error_code hand_over_to_target(struct adapter *adapter, struct adapter_call *call,
                                           const struct gauss_probe *probe, struct error *err)
{
    for (unsigned i = 0; i < probe->sender_count; i++)
        if (probe->senders[i].streams && strcasecmp(probe->senders[i].name, call->order->target) == 0) {
            call->needs_fence = true; /* there is no way back from a shutdown */
            return gauss_end_server(adapter, adapter->settings->stop, err);
        }
    return error_set(err, ERR_REFUSED, "%s does not receive from this server", call->order->target);
}

enum error_code gauss_close(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct gauss_probe probe;

    TRY(gauss_begin(adapter, call, &probe, err));
    if (probe.standby)
        return ERR_OK;
    if (call->order->target[0])
        return hand_over_to_target(adapter, call, &probe, err);
    if (!gauss_is_closed(&probe)) {
        struct pg_rule rule;

        pg_rule_parse(probe.rule, &rule);
        remember_opening(adapter, &probe, &rule);
    }
    return gauss_enforce(adapter, &probe, NULL, err);
}

/* ---- fence ---- */

/* Only a standby is left running. The server is one process, so nothing outlives the worker's SIGKILL. */
enum error_code gauss_fence(struct adapter *adapter, uint64_t deadline_us, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_FENCE];
    enum error_code code = ERR_IO;
    int64_t standby = 0;

    pg_session_resume(session);
    session->deadline_us = deadline_us;
    for (unsigned tries = session->connection ? 2 : 1; tries > 0 && code == ERR_IO; tries--)
        if ((code = gauss_connect(session, NULL, err)) == ERR_OK)
            code = pg_number(session, IS_STANDBY, NULL, &standby, err);
    pthread_mutex_lock(&adapter->lock);
    standby = standby && !adapter->memory.promoting;
    pthread_mutex_unlock(&adapter->lock);
    if (code == ERR_OK && !standby)
        return error_set(err, ERR_REFUSED, "a primary of %s cannot be made read-only",
                         adapter->settings->kind->words.product);
    return code;
}
