/* The replica's side: freeze and follow.
 *
 * Tried on 9.7:
 * - STOP REPLICA IO_THREAD takes 5 ms though the source is silently gone, as long as the receiver has not
 *   noticed it itself. Once it dials again (replica_net_timeout later), the stop waits for the end of that
 *   attempt, at most replica_net_timeout; KILL of the receiver does not shorten that. Hence NET_TIMEOUT_S.
 * - CHANGE REPLICATION SOURCE with both threads stopped throws away what was received. With the applier
 *   running it keeps it: so the applier runs, and goes on with the rest of the relay log while the receiver
 *   already has its new source.
 * - STOP REPLICA waits a minute for the rest of a transaction of which a part was received, as it is when the
 *   source dies while it sends one. Killed, the applier's threads end at once, and roll that part back; but
 *   not once they have been asked to stop (sql_slave_killed of sql/rpl_replica.cc): so all of them are
 *   killed, whatever they wait for, and STOP REPLICA comes when they have ended.
 * - A password in CHANGE REPLICATION SOURCE is stored in a table, and so in each copy. One in START REPLICA
 *   lasts, through lost connections, until the receiver stops. No log shows either.
 * - Whether a receiver acknowledges is settled when it starts.
 * - With sync_relay_log = 1 each *event* is synced, five for a transaction of one row: a disk with 500 of
 *   that a second receives 100 transactions, and never catches up with a primary that does not wait for it.
 *   So only a replica that acknowledges syncs that often. A receiver that stops syncs and closes its file:
 *   with its restart under sync_relay_log = 1 all that was received before is on disk, too.
 * - With sync_received = false no replica syncs that often. A power cut then leaves a relay log that ends
 *   anywhere, even before the applier's place in it: see is_to_fetch_again. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "db/mysql/mysqld.h"
#include "db/password.h"

#define FOLLOW_READ_ONLY_US 5000000
#define FOLLOW_DRAIN_US 30000000
#define RECEIVER_STOP_TRIES 3
#define KILL_APPLIER_US 5000000
/* Four times the election timeout of the default profile. */
#define NET_TIMEOUT_S "4"
#define HEARTBEAT_S "1"

/* SQL_THREAD keeps what was received, in whatever order the threads are started and stopped. */
static enum error_code start_applier(struct session *session, struct replica_status *status,
                                     struct error *err)
{
    if (status->applying)
        return ERR_OK;
    TRY(session_run(session, STATEMENT_APPLIER_START, NO_ARGUMENTS, err));
    return sql_replica_status(session, status, err);
}

/* RESET REPLICA ALL removes the relay log before it forgets the applier's place in it. If a fence or a crash
 * interrupts a promotion there, no applier starts until the statement is repeated (seen on 8.4). A relay log
 * that was lost with acknowledged writes in it looks the same, so the agent has to vouch for that. */
static bool relay_log_is_gone(const struct session *session, enum error_code code)
{
    return code == ERR_REFUSED && session->last_errno == SESSION_ERRNO_NO_RELAY_LOG_MYSQL;
}

static enum error_code forget_relay_log(struct session *session, struct error *err)
{
    log_notice("the relay log is gone, and nothing in it is needed: resetting replication");
    return session_run(session, STATEMENT_REPLICA_FORGET, NO_ARGUMENTS, err);
}

static enum error_code stop_receiver(struct session *session, struct adapter_call *call, struct error *err)
{
    struct replica_status status;

    TRY(sql_replica_status(session, &status, err));
    for (int i = 0; status.receiver_runs || status.other_runs; i++) {
        if (i == RECEIVER_STOP_TRIES)
            return error_set(err, ERR_TIMEOUT, "the receiver does not stop (STOP REPLICA IO_THREAD)");
        TRY(sql_stopped(call, err));
        TRY(session_run(session, STATEMENT_RECEIVER_STOP, NO_ARGUMENTS, err));
        TRY(sql_replica_status(session, &status, err));
    }
    return ERR_OK;
}

enum error_code mysqld_freeze(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    struct replica_status status;
    enum error_code code;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_replica_status(session, &status, err));
    if (!status.configured && !status.other_runs)
        return ERR_OK;
    if (!status.configured) /* STOP REPLICA IO_THREAD is for all channels */
        return stop_receiver(session, call, err);
    /* Restarted with rpl_semi_sync_source_enabled in its option file it would wait at the first transaction
     * that it applies, for ever (tried on 9.7): nobody replicates from it. */
    code = mysqld_release_replica(session, err);
    if (code == ERR_OK)
        code = start_applier(session, &status, err);
    if (relay_log_is_gone(session, code) && call->order->was_chosen)
        code = forget_relay_log(session, err);
    return code == ERR_OK ? stop_receiver(session, call, err) : code;
}

/* ---- follow ---- */

/* Where and how to replicate. */
struct target {
    const char *host;
    unsigned port;
    bool standing_by, counted_on, unsynced;
    bool tls_fits;
    char tls[RECEIVER_TLS_BYTES], user[DB_TEXT_BYTES];
};

/* It receives as it is to; whether it applies is another matter. */
static enum error_code receives_well(struct session *session, const struct replica_status *status,
                                     const struct target *target, bool *out, struct error *err)
{
    struct semi_sync_status semi_sync;
    uint64_t synced, enabled;
    enum error_code code = sql_semi_sync_status(&mysqld_status_names, session, &semi_sync, err);

    if (code == ERR_OK)
        code = session_ask_number(session, STATEMENT_VARIABLE_ASK, ARGUMENTS("rpl_semi_sync_replica_enabled"),
                                  &enabled, err);
    if (code == ERR_OK)
        code = session_ask_number(session, STATEMENT_SYNC_RECEIVED_ASK, NO_ARGUMENTS, &synced, err);
    *out = code == ERR_OK && status->receiving && ip_host_equal(status->host, target->host) &&
           status->port == target->port && strcmp(status->user, target->user) == 0 && target->tls_fits &&
           semi_sync.replica_on == !target->standing_by && enabled == !target->standing_by &&
           ((synced == 1) != target->unsynced || target->standing_by);
    return code;
}

/* How the receiver is to receive; before it starts. */
static enum error_code set_receiving(struct session *session, const struct target *target, struct error *err)
{
    const char *every = target->standing_by || target->unsynced ? MYSQLD_SYNC_SELDOM : "1";

    TRY(session_run(session, target->standing_by ? STATEMENT_ACKNOWLEDGE_OFF : STATEMENT_ACKNOWLEDGE_ON,
                    NO_ARGUMENTS, err));
    return session_run(session, STATEMENT_SYNC_RECEIVED, ARGUMENTS(every), err);
}

static enum error_code change_source(struct session *session, enum statement statement,
                                     const struct target *target, struct error *err)
{
    TRY(set_receiving(session, target, err));
    return session_run(
        session, statement,
        ARGUMENTS(target->host, SPRINTF("%u", target->port), target->user, HEARTBEAT_S, target->tls), err);
}

static enum error_code start_receiver(struct adapter *adapter, struct session *session,
                                      enum statement statement, const struct target *target,
                                      struct error *err)
{
    unsigned bytes_max = adapter->settings->kind->replication_password_bytes_max;
    char password[DB_TEXT_BYTES];
    enum error_code code;

    password_get_replication(adapter->settings, password);
    if (strlen(password) > bytes_max) /* the server would cut it without a word */
        code = error_set(err, ERR_REFUSED,
                         "the replication password is too long: a replica accepts at most %u characters",
                         bytes_max);
    else
        code = session_run(session, statement, ARGUMENTS(target->user, password), err);
    explicit_bzero(password, sizeof password);
    return code;
}

/* The applier runs, the receiver alone gets another source. Should it end meanwhile, a change of the source
 * drops what it has not applied: there is none where the source stays. */
static enum error_code change_receiver(struct adapter *adapter, struct session *session,
                                       const struct replica_status *status, const struct target *target,
                                       struct error *err)
{
    bool stays = target->counted_on && target->tls_fits && ip_host_equal(status->host, target->host) &&
                 status->port == target->port && strcmp(status->user, target->user) == 0;

    if (stays)
        TRY(set_receiving(session, target, err));
    else
        TRY(change_source(session, STATEMENT_FOLLOW, target, err));
    return start_receiver(adapter, session, STATEMENT_RECEIVER_START, target, err);
}

static enum error_code stop_replica(struct session *session, struct error *err)
{
    uint64_t until_us = clock_now_us() + KILL_APPLIER_US, pause_us = 500;
    struct replica_status status;
    enum error_code code = sql_replica_status(session, &status, err);

    while (code == ERR_OK && status.applying && clock_now_us() < until_us) {
        code = sql_kill_listed(session, STATEMENT_REPLICA_THREADS, NO_ARGUMENTS, NULL, err);
        sql_pause_longer(&pause_us);
        if (code == ERR_OK)
            code = sql_replica_status(session, &status, err);
    }
    return code == ERR_OK ? session_run(session, STATEMENT_REPLICA_STOP, NO_ARGUMENTS, err) : code;
}

/* offline_mode kept readers away from a replica, for an administrator's work say: a primary's clients are not
 * meant. */
enum error_code mysqld_end_replica(struct session *session, struct error *err)
{
    TRY(stop_replica(session, err));
    return session_run(session, STATEMENT_ONLINE, NO_ARGUMENTS, err);
}

/* Both threads stopped: for a server that did not replicate, or not by GTID. */
static enum error_code begin_to_follow(struct adapter *adapter, struct session *session,
                                       const struct target *target, struct error *err)
{
    TRY(stop_replica(session, err));
    TRY(change_source(session, STATEMENT_FOLLOW_FIRST, target, err));
    return start_receiver(adapter, session, STATEMENT_REPLICA_START, target, err);
}

static void note_writer(void *context, MYSQL_ROW row)
{
    if (row[3])
        *(uint64_t *)context = strtoull(row[3], NULL, 10);
}

/* The server got another server_id since it wrote the relay log that its applier is at. If that ends within a
 * transaction, as it does when the server was stopped under load, the applier takes the end of the file for
 * an event of the source's, waits for the rest of the transaction before it, and never goes on; and nothing
 * says so (tried on 9.7). */
static enum error_code has_old_number(struct session *session, const struct replica_status *status, bool *out,
                                      struct error *err)
{
    uint64_t writer = 0, own = 0;
    enum error_code code;

    *out = false;
    if (!status->relay_log[0])
        return ERR_OK;
    code = session_ask_rows(session, STATEMENT_RELAY_LOG_EVENTS, ARGUMENTS(status->relay_log, "4", "1"),
                            note_writer, &writer, err);
    if (code == ERR_REFUSED) /* accounts of the first release lack the privilege; or the file is gone */
        return ERR_OK;
    if (code == ERR_OK)
        code = session_ask_number(session, STATEMENT_SERVER_ID, NO_ARGUMENTS, &own, err);
    *out = code == ERR_OK && writer && writer != own;
    return code;
}

/* A relay log that may be torn is not continued once nothing in it is needed, as after a restart: it can lack
 * transactions that the server lists as retrieved, and those it would never ask for again. Nor is one that
 * cannot be read. */
static bool is_to_fetch_again(const struct db_order *order, const struct replica_status *status, bool damaged)
{
    return !order->counted_on && status->configured &&
           ((order->may_be_torn && !status->receiver_runs) || damaged);
}

static enum error_code refetch_relay_log(struct adapter *adapter, struct session *session,
                                         const struct target *target, struct error *err)
{
    enum error_code code = begin_to_follow(adapter, session, target, err);

    if (relay_log_is_gone(session, code)) {
        TRY(forget_relay_log(session, err));
        return begin_to_follow(adapter, session, target, err);
    }
    return code;
}

static enum error_code point_to_source(struct adapter *adapter, struct session *session,
                                       struct adapter_call *call, struct replica_status *status,
                                       const struct target *target, struct error *err)
{
    enum error_code code;

    if (!status->configured)
        return begin_to_follow(adapter, session, target, err);
    code = start_applier(session, status, err);
    if (relay_log_is_gone(session, code) && !target->counted_on) {
        TRY(forget_relay_log(session, err));
        return begin_to_follow(adapter, session, target, err);
    }
    if (code == ERR_OK)
        code = stop_receiver(session, call, err);
    if (code == ERR_OK)
        code = sql_replica_status(session, status, err);
    if (code != ERR_OK)
        return code;
    if (status->applying && status->by_gtid)
        return change_receiver(adapter, session, status, target, err);
    /* An applier that cannot go on makes this fail: what it has not applied would be thrown away. */
    TRY(sql_drain_until(adapter, session, call, clock_now_us() + FOLLOW_DRAIN_US, err));
    return begin_to_follow(adapter, session, target, err);
}

enum error_code mysqld_follow(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    const struct db_order *order = call->order;
    struct target target = {.host = order->host,
                            .port = order->port,
                            .standing_by = order->standing_by,
                            .counted_on = order->counted_on,
                            .unsynced = order->unsynced};
    struct session *session;
    struct replica_status status;
    bool well = false, renumbered = false, damaged = false;
    enum error_code code = sql_ops(adapter, &session, err);

    db_replication_user(adapter->settings, order->standing_by ? DB_STANDBY_NAME : adapter->settings->node,
                        target.user, sizeof target.user);
    /* bounded well below the agent's timeout: a server that is to follow has nothing to commit */
    if (code == ERR_OK)
        code = mysqld_read_only(adapter, session, clock_now_us() + FOLLOW_READ_ONLY_US, err);
    if (code == ERR_OK)
        code = sql_replica_status(session, &status, err);
    if (code == ERR_OK) {
        target.tls_fits = receiver_tls_fits(adapter->settings, &status.tls);
        peer_tls_for_receiver(adapter->settings, &status.tls, target.tls);
        code = receives_well(session, &status, &target, &well, err);
    }
    /* CHANGE REPLICATION SOURCE asks for a channel's name then, and START REPLICA starts all of them. */
    if (code == ERR_OK && status.other[0])
        code = sql_refuse_other(&status, &mysqld_words, err);
    if (code == ERR_OK && status.configured && !target.counted_on)
        code = has_old_number(session, &status, &renumbered, err);
    if (code == ERR_OK && !target.counted_on)
        code = sql_damage_is_new(adapter, session, &status, well, &damaged, err);
    if (code != ERR_OK)
        return code;
    if (well && !renumbered && !is_to_fetch_again(order, &status, damaged))
        return start_applier(session, &status, err);
    /* A replica never waits for acknowledgements of what it applies: its applier would hang without a replica
     * of its own. */
    if (status.configured)
        TRY(mysqld_release_replica(session, err));
    TRY(mysqld_suspend_rule(session, err));
    /* The dump threads of replicas that left silently make it slow to switch semi-sync off (mysqld_rule.c), and a
     * promotion here would wait for that. */
    TRY(sql_end_dump_threads(adapter, session, err));
    TRY(session_run(session, STATEMENT_NET_TIMEOUT, ARGUMENTS(NET_TIMEOUT_S), err));
    TRY(sql_stopped(call, err));
    if (renumbered) { /* what was received and not applied comes again */
        log_notice("its relay log was written under another server_id: fetching it again");
        return begin_to_follow(adapter, session, &target, err);
    }
    if (is_to_fetch_again(order, &status, damaged)) {
        log_notice("its relay log is unsynced or damaged, and nothing in it is needed: fetching it again");
        return refetch_relay_log(adapter, session, &target, err);
    }
    return point_to_source(adapter, session, call, &status, &target, err);
}
