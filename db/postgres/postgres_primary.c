/* A primary: promote, open, close, fence. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/eventfd.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "db/postgres/postgres.h"

/* For the immediate shutdown at the end of a switchover, whatever is left of its time. */
#define STOP_US 2000000
/* How long clients wait for a fast one. */
#define FAST_STOP_US 1000000

/* How long the target has to answer once the poolers are paused. Their clients wait meanwhile. */
#define ANSWER_US 1000000

/* How long the workers below have to end when they are asked to. */
#define WORKERS_US 1000000

/* Autovacuum, the workers of subscriptions and of extensions. mha4rdb.end_workers has the same list. */
#define OTHERS_WRITE                                                                                \
    "SELECT count(*) FROM pg_stat_get_activity(NULL) WHERE backend_type NOT IN ('client backend', " \
    "'walsender', "                                                                                 \
    "'checkpointer', 'background writer', 'walwriter', 'walsummarizer', 'archiver', 'io worker', "  \
    "'autovacuum launcher', 'logical replication launcher')"

#define TARGET_HAS_ALL                                                                                  \
    "SELECT count(*) FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming' AND " \
    "flush_lsn >= pg_current_wal_flush_lsn()"

#define TARGET_HAS "SELECT count(*) FROM pg_stat_replication WHERE application_name = $1 AND flush_lsn >= $2"

static void remember_opening(struct adapter *adapter, const struct pg_rule *rule)
{
    struct pg_memory *memory = pg_memory_enter(adapter, CONN_OPS);

    memory->opening = *rule;
    memory->has_opening = true;
    pg_memory_leave(adapter);
}

static enum error_code set_rule(struct adapter *adapter, const struct db_order *order,
                                const struct pg_probe *probe, struct error *err)
{
    struct pg_rule rule;

    if (order->acks > order->name_count)
        return error_set(err, ERR_INVALID, "commits cannot wait for %u of %u standbys", order->acks,
                         order->name_count);
    pg_rule_of_order(order, &rule);
    remember_opening(adapter, &rule);
    if (probe->standby)
        return ERR_OK;
    return pg_enforce(adapter, probe, pg_is_closed(probe) ? NULL : &rule, err);
}

enum error_code pg_set_commit_rule(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_probe probe;

    TRY(pg_begin(adapter, call, &probe, err));
    return set_rule(adapter, call->order, &probe, err);
}

/* ---- promote ---- */

/* All that lie between the server's highest and `wanted`. */
static enum error_code skip_timelines(struct adapter *adapter, uint32_t wanted, struct error *err)
{
    uint32_t highest = adapter->known[CONN_OPS].highest;
    char first[16], last[16];

    snprintf(first, sizeof first, "%" PRIu32, highest + 1);
    snprintf(last, sizeof last, "%" PRIu32, wanted - 1);
    return wanted == highest + 1 ? ERR_OK
                                 : pg_run(&adapter->conns[CONN_OPS], "SELECT mha4rdb.skip_timelines($1, $2)",
                                          PG_PARAMETERS(first, last), err);
}

/* The server would name a timeline that it has not reached as its parent (timeline.h), and only a start makes it
 * forget one: postgresql-before-start removes such histories if the newest is a skipped one. Where that has not
 * helped, a misstated history is better than no primary. */
static enum error_code stop_if_short_of_fork(struct adapter *adapter, struct adapter_call *call,
                                             const struct pg_probe *probe, struct error *err)
{
    bool tried =
        adapter->stopped_short_at == probe->received && adapter->stopped_short_of == probe->history.timeline;

    if (timeline_begin(&probe->history) <= probe->received || tried)
        return ERR_OK;
    TRY(skip_timelines(adapter, adapter->known[CONN_OPS].highest + 2, err));
    /* First, as the stop itself may get the order cancelled. */
    adapter->stopped_short_of = probe->history.timeline;
    if (pg_stop(&adapter->conns[CONN_OPS], &call->ending, err) != ERR_OK)
        return error_prefix(err, "stopping the server to make it forget timeline %" PRIu32,
                            probe->history.timeline);
    adapter->stopped_short_at = probe->received;
    return error_set(err, ERR_BUSY,
                     "the server was stopped: it must start again to forget timeline %" PRIu32
                     ", which it has not reached",
                     probe->history.timeline);
}

static uint32_t next_timeline(const struct adapter *adapter, const struct pg_probe *probe, uint64_t epoch)
{
    uint32_t wanted =
        timeline_for_epoch(epoch, pg_probe_base(probe, epoch), adapter->known[CONN_OPS].highest);

    return timeline_above_forgotten(wanted, adapter->stopped_short_of, epoch, probe->epoch);
}

static enum error_code end_recovery(struct adapter *adapter, struct adapter_call *call,
                                    struct pg_probe *probe, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    uint64_t epoch = call->order->epoch;
    bool was_closed = pg_rule_is_closed(probe->standby_names);
    enum error_code code;
    struct pg_memory *memory;

    if (!was_closed)
        TRY(pg_set(session, "synchronous_standby_names", RULE_CLOSED, err));
    if (probe->conninfo[0] || probe->has_receiver) /* at a first start nobody has frozen it */
        TRY(pg_stop_receiving(adapter, call, probe, err));
    TRY(stop_if_short_of_fork(adapter, call, probe, err));
    TRY(skip_timelines(adapter, next_timeline(adapter, probe, epoch), err));
    pg_memory_enter(adapter, CONN_OPS)->closed_here = true;
    pg_memory_leave(adapter);
    /* Its own wait looks ten times a second. */
    code = pg_run(session, "SELECT pg_promote(false) WHERE pg_is_in_recovery()", NULL, err);
    /* By whole probes: shortly before its end, recovery empties every session's caches, and the next probe is
     * slow. */
    for (bool replays = true; code == ERR_OK && replays; replays = probe->standby)
        if ((code = pg_pause(session, PG_POLL_US, err)) == ERR_OK)
            code = pg_probe(session, &adapter->known[CONN_OPS], probe, err);
    if (code != ERR_OK)
        return code;
    /* It has had that rule since its start, or since it was told to follow. */
    memory = pg_memory_enter(adapter, CONN_OPS);
    memory->backends_wait = was_closed;
    snprintf(memory->proven, sizeof memory->proven, "%s", was_closed ? RULE_CLOSED : "");
    pg_memory_leave(adapter);
    return ERR_OK;
}

static enum error_code write_record(struct adapter *adapter, struct adapter_call *call,
                                    const struct pg_probe *probe, struct error *err)
{
    uint64_t lsn;
    char text[24];

    TRY(pg_record_write(&adapter->conns[CONN_OPS], &adapter->known[CONN_OPS], probe, call->order->epoch,
                        call->order->node, &lsn, err));
    lsn_format(lsn, text, sizeof text);
    snprintf(call->position, sizeof call->position, "%" PRIu32 "@%s", probe->history.timeline, text);
    return ERR_OK;
}

enum error_code pg_promote(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_probe probe;
    enum error_code code;

    if (call->foreign_records)
        pg_records_disown(&adapter->records, adapter->settings);
    code = pg_begin(adapter, call, &probe, err);
    if (code == ERR_OK && probe.epoch > call->order->epoch && !probe.epoch_unconfirmed)
        return error_set(err, ERR_REFUSED,
                         "the database holds the record of epoch %" PRIu64 ", which is newer than %" PRIu64,
                         probe.epoch, call->order->epoch);
    if (code == ERR_OK && probe.standby &&
        (code = pg_refuse_recovery_target(&adapter->known[CONN_OPS], err)) == ERR_OK)
        code = end_recovery(adapter, call, &probe, err);
    if (code == ERR_OK)
        code = write_record(adapter, call, &probe, err);
    return code == ERR_OK ? set_rule(adapter, call->order, &probe, err) : code;
}

/* ---- open ---- */

enum error_code pg_open(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_probe probe;
    struct pg_memory memory;

    TRY(pg_begin(adapter, call, &probe, err));
    if (probe.standby || probe.epoch != call->order->epoch)
        return error_set(err, ERR_REFUSED,
                         "the newest epoch record is %" PRIu64 ", not %" PRIu64 ": promote first",
                         probe.standby ? 0 : probe.epoch, call->order->epoch);
    if (clock_now_us() >= atomic_load(&call->writable_until_us))
        return error_set(err, ERR_REFUSED, "the lease has expired in the meantime");
    if (!pg_is_closed(&probe))
        return ERR_OK;
    memory = *pg_memory_enter(adapter, CONN_OPS);
    pg_memory_leave(adapter);
    if (!memory.has_opening)
        return error_set(err, ERR_REFUSED, "no commit rule has been set for this start of the server");
    return pg_enforce(adapter, &probe, &memory.opening, err);
}

/* ---- close ---- */

/* Some may be left: those that are slow to end, and all of them with the accounts of 0.2.0, which lack the
 * function. */
static enum error_code end_workers(struct pg_session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + WORKERS_US;
    enum error_code code;
    int64_t count;

    while ((code = pg_number(session, OTHERS_WRITE, NULL, &count, err)) == ERR_OK && count > 0 &&
           clock_now_us() < until_us &&
           (code = pg_run(session, "SELECT mha4rdb.end_workers()", NULL, err)) == ERR_OK &&
           (code = pg_pause(session, PG_POLL_US, err)) == ERR_OK)
        ;
    return code == ERR_REFUSED ? ERR_OK : code;
}

/* A smart shutdown lets no client in any more, but keeps us and the walsenders. A fast one would make clients
 * wait for a checkpoint, and for every standby that stands still: it is used only where a worker is left that
 * may write WAL, which the target would lack after an immediate one. */
static enum error_code hand_over_to_target(struct pg_session *session, struct adapter_call *call,
                                           struct error *err)
{
    const char *target = call->order->target;
    int64_t count;
    enum error_code code;

    TRY(pg_number(
        session,
        "SELECT count(*) FROM pg_stat_replication WHERE application_name = $1 AND state = 'streaming'",
        PG_PARAMETERS(target), &count, err));
    if (count == 0)
        return error_set(err, ERR_REFUSED, "%s does not receive from this server", target);
    code = pg_run(session, "SELECT mha4rdb.stop_server('smart')", NULL, err);
    if (code == ERR_REFUSED)
        return code;
    call->needs_fence = true; /* there is no way back from a shutdown */
    if (code == ERR_OK)       /* whoever was let in before has a process by now */
        code = pg_ping(session, err);
    eventfd_write(call->shutdown_fd, 1);
    while (code == ERR_OK &&
           (code = pg_number(session, "SELECT mha4rdb.end_sessions()", NULL, &count, err)) == ERR_OK &&
           count > 0)
        code = pg_pause(session, PG_POLL_US, err);
    if (code == ERR_OK)
        code = end_workers(session, err);
    if (code == ERR_OK) /* flushes what those sessions have left, too */
        code = pg_run(session, PG_EMPTY_WRITE, NULL, err);
    while (code == ERR_OK &&
           (code = pg_number(session, TARGET_HAS_ALL, PG_PARAMETERS(target), &count, err)) == ERR_OK &&
           count == 0)
        code = pg_pause(session, PG_POLL_US / 2, err);
    session->deadline_us = clock_now_us() + STOP_US;
    if (code != ERR_OK || (code = pg_number(session, OTHERS_WRITE, NULL, &count, err)) != ERR_OK)
        return code;
    if (count == 0)
        return pg_stop(session, &call->ending, err);
    TRY(pg_run(session, PG_EMPTY_WRITE, NULL, err)); /* only what is flushed is sent */
    return pg_stop_fast(session, FAST_STOP_US, call, err);
}

/* A walsender is shown as streaming for seconds after its standby's host has fallen silent. */
static enum error_code hear_from_target(struct pg_session *session, const char *target, struct error *err)
{
    uint64_t deadline_us = session->deadline_us;
    enum error_code code;
    int64_t count = 0;
    char lsn[24];

    session->deadline_us = MIN(deadline_us, clock_now_us() + ANSWER_US);
    code = pg_value(session, PG_EMPTY_WRITE, NULL, lsn, sizeof lsn, err);
    while (code == ERR_OK &&
           (code = pg_number(session, TARGET_HAS, PG_PARAMETERS(target, lsn), &count, err)) == ERR_OK &&
           count == 0)
        code = pg_pause(session, PG_POLL_US, err);
    session->deadline_us = deadline_us;
    if (code == ERR_TIMEOUT)
        return error_set(err, code, "%s has not confirmed a write that was made after the poolers' pause",
                         target);
    return code;
}

/* The pause can take seconds, after which the reasons for the order may be gone. The agent withdraws it if the
 * switchover has ended, but notices a silent target only after a while. No probe writes during a close, so the
 * write here also shows that this server still works. */
static enum error_code close_for_switchover(struct adapter *adapter, struct adapter_call *call,
                                            struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    enum error_code code;

    atomic_store(&call->preparing, true);
    poolers_pause(adapter->poolers, session);
    code = pg_check_stop(call, err);
    if (code == ERR_OK && adapter->settings->poolers[0])
        code = hear_from_target(session, call->order->target, err);
    atomic_store(&call->preparing, false);
    if (code == ERR_OK)
        code = hand_over_to_target(session, call, err);
    if (code != ERR_OK && !call->needs_fence)
        poolers_give_up(adapter->poolers);
    return code;
}

enum error_code pg_close(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_probe probe;

    TRY(pg_begin(adapter, call, &probe, err));
    if (probe.standby)
        return ERR_OK;
    if (call->order->target[0])
        return close_for_switchover(adapter, call, err);
    if (!pg_is_closed(&probe)) {
        struct pg_rule rule;
        pg_rule_parse(probe.standby_names, &rule);
        remember_opening(adapter, &rule);
    }
    return pg_enforce(adapter, &probe, NULL, err);
}

/* ---- fence ---- */

/* Only a standby is left running: of any other server an opening may be on its way, whatever it shows. */
enum error_code pg_fence(struct adapter *adapter, uint64_t deadline_us, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_FENCE];
    enum error_code code = ERR_IO;
    int64_t standby = 0;

    pg_session_resume(session);
    session->deadline_us = deadline_us;
    for (unsigned tries = session->connection ? 2 : 1; tries > 0 && code == ERR_IO; tries--)
        if ((code = pg_connect(session, NULL, err)) == ERR_OK)
            code = pg_number(session, "SELECT pg_is_in_recovery()", NULL, &standby, err);
    return code == ERR_OK && !standby ? pg_stop(session, NULL, err) : code;
}
