/* The replica's side: freeze, drain, follow. The order of the statements was paid for; see the comments. */
#include <stdio.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "common/base/log.h"
#include "common/base/quote.h"
#include "db/mysql/connection.h"
#include "db/mysql/mariadb.h"
#include "db/password.h"
#include "db/position/errant.h"

#define FOLLOW_DRAIN_US 30000000
#define RECEIVER_STOP_TRIES 3
#define OTHERS_MAX 16
/* Between KILL of the receiver and STOP SLAVE, which the service waits for in a switchover: 1 to 20 ms were
 * tried, all good; none at all helps only sometimes. */
#define RECEIVER_KILL_US 3000
/* At least 4 E of the default profile: in the state "Reconnecting" the quick stop works less surely. */
#define NET_TIMEOUT_S "4"
#define HEARTBEAT_S "1"
/* How long an ending receiver dials its source. 10.11 is spared that by stop_receiver; 11.8 was not by
 * anything that was tried (5 s with its default of 5, 1 s with 1, which is the least: 0 means no limit). */
#define DIAL_TIMEOUT_S "1"
#define SOURCE_TIMEOUT_S 1u

/* gtid_binlog_pos, gtid_slave_pos and gtid_binlog_state, in this order, without what changed no data. */
static enum error_code ask_positions(struct session *session, struct position out[3], struct error *err)
{
    struct mariadb_unchanged unchanged;
    MYSQL_RES *result;
    MYSQL_ROW row;
    enum error_code code = ERR_OK;

    TRY(session_ask(session, STATEMENT_POSITIONS, NO_ARGUMENTS, &result, err));
    row = result ? mysql_fetch_row(result) : NULL;
    for (unsigned i = 0; code == ERR_OK && i < 3; i++)
        if (!row || !position_parse(row[i] ? row[i] : "", &out[i]))
            code =
                error_set(err, ERR_REFUSED, "the server's GTID state is not a position that can be compared");
    mysql_free_result(result);
    if (code == ERR_OK)
        code = mariadb_ask_unchanged(session, &unchanged, err);
    for (unsigned i = 0; code == ERR_OK && i < 3; i++)
        mariadb_leave_out(&unchanged, &out[i]);
    if (code == ERR_OK)
        mariadb_add_unlogged(&unchanged, &out[2]);
    return code;
}

enum error_code mariadb_executed(struct session *session, struct position *out, struct error *err)
{
    struct position positions[3];

    TRY(ask_positions(session, positions, err));
    *out = positions[2];
    if (!position_merge(out, &positions[1]))
        return error_set(err, ERR_REFUSED, "the server's GTID state has too many domains and servers");
    return ERR_OK;
}

/* Stops the receiver at once, though its source may be silently gone. A plain STOP SLAVE then takes 2 s: the
 * ending receiver first dials the dead source to end its dump thread there. KILL of the receiver, a moment,
 * then STOP does not. KILL alone proves nothing: Slave_IO_Running stays Yes. */
static enum error_code stop_receiver(struct session *session, struct adapter_call *call, struct error *err)
{
    struct replica_status status;
    enum error_code code = sql_replica_status(session, &status, err);

    for (int i = 0; code == ERR_OK && status.receiver_runs; i++) {
        char id[32];
        if (i == RECEIVER_STOP_TRIES)
            return error_set(err, ERR_TIMEOUT, "the receiver does not stop (STOP SLAVE IO_THREAD)");
        code = sql_stopped(call, err);
        if (code == ERR_OK)
            code = session_ask_text(session, STATEMENT_RECEIVER_ID, NO_ARGUMENTS, id, sizeof id, err);
        if (code == ERR_OK && session_run(session, STATEMENT_KILL, ARGUMENTS(id), err) == ERR_OK)
            sql_pause_us(RECEIVER_KILL_US);
        else if (code == ERR_INVALID)
            code = ERR_OK; /* no such row: it is just ending */
        if (!session_connected(session))
            return err->code;
        if (code == ERR_OK)
            code = session_run(session, STATEMENT_RECEIVER_STOP, NO_ARGUMENTS, err);
        if (code == ERR_OK)
            code = sql_replica_status(session, &status, err);
    }
    return code;
}

/* Those of named connections, which an operator set up: one from another member would go on receiving, and
 * acknowledging, from a source that is none any more. */
static enum error_code stop_others(struct session *session, struct adapter_call *call,
                                   struct replica_status *status, struct error *err)
{
    for (int i = 0; status->other_runs; i++) {
        if (i == OTHERS_MAX)
            return error_set(err, ERR_TIMEOUT, "the receiver of %s does not stop (STOP SLAVE %s IO_THREAD)",
                             PASTED(MYSQL_STRING, status->other), PASTED(MYSQL_STRING, status->other));
        TRY(sql_stopped(call, err));
        TRY(session_run(session, STATEMENT_OTHER_RECEIVER_STOP, ARGUMENTS(status->other), err));
        TRY(sql_replica_status(session, status, err));
    }
    return ERR_OK;
}

/* The applier runs before the receiver is touched. With both threads stopped a START of either throws away
 * what was received but not applied (Gtid_IO_Pos goes back, tried), unless it goes on in the relay log. */
static enum error_code start_applier(struct adapter *adapter, struct session *session,
                                     const struct replica_status *status, struct error *err)
{
    struct mariadb_unchanged unchanged;
    struct position positions[3];
    bool drained;
    enum error_code code;

    if (status->applying)
        return ERR_OK;
    TRY(mariadb_ask_unchanged(session, &unchanged, err));
    TRY(ask_positions(session, positions, err));
    if (mariadb_may_pass(status, &unchanged, &positions[2], &positions[1]))
        return mariadb_pass(adapter, session, status->receiver_runs, err);
    if (!status->receiver_runs) {
        TRY(sql_is_drained(adapter, session, status, &drained, err));
        if (!drained) {
            code = sql_apply_relay_log(adapter, session, err);
            if (code == ERR_REFUSED)
                log_warning("received transactions are not applied: %s", err->text);
            return code == ERR_REFUSED ? ERR_OK : code;
        }
        /* after a restart its place in the relay log may be an old one */
        if (!status->by_gtid)
            TRY(session_run(session, STATEMENT_FOLLOW_BY_GTID, NO_ARGUMENTS, err));
    }
    return session_run(session, STATEMENT_APPLIER_START, NO_ARGUMENTS, err);
}

/* gtid_slave_pos becomes, per domain, the newer of itself and gtid_binlog_pos. `even_if_it_is`: it is set anyway. */
static enum error_code set_applied(struct session *session, const struct position positions[2],
                                   bool even_if_it_is, struct error *err)
{
    struct position newest = positions[0];
    char text[PROBE_POSITION_BYTES];
    bool fits = errant_take_newer(&newest, &positions[1]);

    if (fits && !even_if_it_is && position_is_level(&positions[1], &newest))
        return ERR_OK;
    if (!fits || !position_format(&newest, text, sizeof text))
        return error_set(err, ERR_REFUSED, "the server's GTID state is too long");
    return session_run(session, STATEMENT_SET_APPLIED, ARGUMENTS(text), err);
}

/* An old primary's own log counts as applied. */
static enum error_code count_own_log(struct session *session, struct error *err)
{
    struct position positions[3];

    TRY(ask_positions(session, positions, err));
    return set_applied(session, positions, false, err);
}

/* RESET MASTER begins the numbers again and keeps gtid_slave_pos, which every copy then takes for its position.
 * Setting that moves the server's counters beyond it. A domain that only gtid_slave_pos has is out of use. */
enum error_code mariadb_number_on(struct session *session, struct error *err)
{
    struct position positions[3];
    bool lags;

    TRY(ask_positions(session, positions, err));
    lags = positions[0].count == 0 && positions[1].count > 0;
    for (unsigned i = 0; i < positions[0].count; i++) {
        struct position next = {.count = 1, .items = {positions[0].items[i]}};

        next.items[0].sequence++;
        lags = lags || position_has_passed(&positions[1], &next);
    }
    if (lags && set_applied(session, positions, true, err) != ERR_OK)
        return error_prefix(err, "its next GTIDs may be lower than its gtid_slave_pos");
    return ERR_OK;
}

/* Whoever was the primary until now follows the next one soon, which waits for it to have the epoch record.
 * To set its position takes 10 to 30 ms, because the server recreates a table (tried on 10.11): it is
 * done while the others elect. */
static void expect_to_follow(struct session *session)
{
    struct error err;
    bool closed = false;
    enum error_code code = sql_is_read_only(session, &closed, &err);

    if (code == ERR_OK && closed)
        code = count_own_log(session, &err);
    if (code != ERR_OK)
        log_info("its position as a replica is not set yet: %s", err.text);
}

enum error_code mariadb_freeze(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct session *session;
    struct replica_status status;

    TRY(sql_ops(adapter, &session, err));
    TRY(sql_replica_status(session, &status, err));
    TRY(stop_others(session, call, &status, err));
    if (!status.configured)
        expect_to_follow(session);
    if (!status.configured)
        return ERR_OK;
    TRY(start_applier(adapter, session, &status, err));
    return stop_receiver(session, call, err);
}

/* The account by which this node replicates. */
static void own_account(const struct db_settings *settings, bool standing_by, char *out, size_t size)
{
    db_replication_user(settings, standing_by ? DB_STANDBY_NAME : settings->node, out, size);
}

/* `before`: how it replicated. Whom we set up has been no primary since: what its own log has beyond its
 * position is nothing that a source could go on from. */
static enum error_code change_source(struct adapter *adapter, struct session *session, const char *host,
                                     unsigned port, bool standing_by, const struct replica_status *before,
                                     struct error *err)
{
    const struct db_settings *settings = adapter->settings;
    char port_text[16], delay_text[32], user[DB_TEXT_BYTES], password[DB_TEXT_BYTES],
        masked[2 * DB_TEXT_BYTES] = "";
    enum error_code code = session_run(session, STATEMENT_REPLICA_STOP, NO_ARGUMENTS, err);

    own_account(settings, standing_by, user, sizeof user);
    /* Only now: a receiver that runs asked for acknowledgements, or did not, when it started. */
    if (code == ERR_OK)
        code = session_run(session, standing_by ? STATEMENT_ACKNOWLEDGE_OFF : STATEMENT_ACKNOWLEDGE_ON,
                           NO_ARGUMENTS, err);
    if (code == ERR_OK)
        code = mariadb_take_number(session, standing_by, err);
    if (code == ERR_OK && !(before->configured && sql_is_replication_user(settings, before->user)))
        code = count_own_log(session, err);
    snprintf(port_text, sizeof port_text, "%u", port);
    password_get_replication(settings, password);
    if (code == ERR_OK)
        code = mariadb_mask_password(session, password, masked, sizeof masked, err);
    if (code == ERR_OK) {
        char tls[RECEIVER_TLS_BYTES];
        const char *const *arguments =
            ARGUMENTS(host, port_text, user, masked[0] ? "" : password, HEARTBEAT_S,
                      peer_tls_for_receiver(settings, &before->tls, tls));
        code = session_run(session, STATEMENT_FOLLOW, arguments, err);
        /* A server does not sync its notes on its source and its relay log (master.info, relay-log.info): a
         * power cut leaves them empty, and from then on every CHANGE MASTER fails with 1201 until they are
         * forgotten (tried on 10.11). Nothing that counts stands in them: the position is in a table. */
        if (code != ERR_OK && session_connected(session) &&
            session_run(session, STATEMENT_REPLICA_FORGET, NO_ARGUMENTS, err) == ERR_OK)
            code = session_run(session, STATEMENT_FOLLOW, arguments, err);
    }
    if (code == ERR_OK && masked[0])
        code = session_run(session, STATEMENT_PASSWORD_MASKED, ARGUMENTS(masked), err);
    snprintf(delay_text, sizeof delay_text, "%llu", (unsigned long long)before->delay_s);
    if (code == ERR_OK && before->delay_s)
        code = session_run(session, STATEMENT_FOLLOW_LATE, ARGUMENTS(delay_text), err);
    return code == ERR_OK ? session_run(session, STATEMENT_REPLICA_START, NO_ARGUMENTS, err) : code;
}

/* A replica never waits for acknowledgements of what it applies: its applier would hang without a replica of
 * its own. */
static enum error_code set_up_replica(struct session *session, struct error *err)
{
    TRY(mariadb_rule(session, 0, err));
    TRY(session_run(session, STATEMENT_STRICT_ON, NO_ARGUMENTS, err));
    TRY(session_run(session, STATEMENT_NET_TIMEOUT, ARGUMENTS(NET_TIMEOUT_S), err));
    return session_run(session, STATEMENT_DIAL_TIMEOUT, ARGUMENTS(DIAL_TIMEOUT_S), err);
}

/* MariaDB's receiver goes on in plain text where its source has no TLS, whatever MASTER_SSL says, unless it
 * verifies the certificate (tried on 10.11): the source is asked before. With the stand-by account, as
 * the node's own may be locked there. */
static enum error_code demand_tls(const struct adapter *adapter, struct session *session,
                                  const struct replica_status *status, const char *host, unsigned port,
                                  struct error *err)
{
    char user[DB_TEXT_BYTES];
    struct error other;
    enum error_code code;
    MYSQL *mysql;

    if (!adapter->settings->replication_tls || peer_tls_verifies(adapter->settings))
        return ERR_OK;
    mysql = connection_new(SOURCE_TIMEOUT_S, SOURCE_TIMEOUT_S);
    if (!mysql)
        return error_set(err, ERR_NO_MEMORY, "no memory for a connection");
    own_account(adapter->settings, true, user, sizeof user);
    code = connection_as_replica(mysql, adapter->settings, host, port, user, err);
    mysql_close(mysql);
    if (code == ERR_REFUSED && status->receiver_runs)
        session_run(session, STATEMENT_RECEIVER_STOP, NO_ARGUMENTS, &other);
    if (code == ERR_IO)
        error_prefix(err, "cannot ask %s whether it offers TLS", IP_HOST_PORT(host, port));
    return code;
}

/* It receives as it is to; whether it applies is another matter. */
static enum error_code receives_well(struct adapter *adapter, struct session *session,
                                     const struct replica_status *status, const char *host, unsigned port,
                                     bool standing_by, bool *out, struct error *err)
{
    char user[DB_TEXT_BYTES];
    struct semi_sync_status semi_sync;
    uint64_t enabled;
    enum error_code code;

    *out = false;
    own_account(adapter->settings, standing_by, user, sizeof user);
    if (!status->receiving || !ip_host_equal(status->host, host) || status->port != port ||
        strcmp(status->user, user) != 0 || !receiver_tls_fits(adapter->settings, &status->tls))
        return ERR_OK;
    /* The receiver asks for acknowledgements only when it starts. */
    code = sql_semi_sync_status(adapter->sql->status, session, &semi_sync, err);
    if (code == ERR_OK)
        code = session_ask_number(session, STATEMENT_VARIABLE_ASK, ARGUMENTS("rpl_semi_sync_slave_enabled"),
                                  &enabled, err);
    *out = code == ERR_OK && semi_sync.replica_on == !standing_by && enabled == !standing_by;
    return code;
}

/* The file that the applier has got to is not purged there, and begins with nothing that is missing here. */
static bool source_has_the_backlog(const struct adapter *adapter, struct session *session,
                                   const struct replica_status *status)
{
    MYSQL *mysql = connection_new(SOURCE_TIMEOUT_S, SOURCE_TIMEOUT_S);
    MYSQL_RES *result = NULL;
    MYSQL_ROW row = NULL;
    struct position executed, before;
    char query[QUOTE_BYTES + 64];
    struct error err;

    snprintf(query, sizeof query, "SELECT BINLOG_GTID_POS(%s, 4)",
             QUOTED(MYSQL_STRING, status->applier_file));
    if (mysql &&
        connection_as_replica(mysql, adapter->settings, status->host, status->port, status->user, &err) ==
            ERR_OK &&
        mysql_query(mysql, query) == 0 && (result = mysql_store_result(mysql)))
        row = mysql_fetch_row(result);
    bool has = row && row[0] && position_parse(row[0], &before) &&
               mariadb_executed(session, &executed, &err) == ERR_OK && position_contains(&executed, &before);
    if (result)
        mysql_free_result(result);
    if (mysql)
        mysql_close(mysql);
    return has;
}

/* CHANGE MASTER empties the relay log, even if only the account changes. To fetch a backlog again takes far less time
 * than to apply it. */
static bool may_fetch_again(const struct adapter *adapter, struct session *session,
                            const struct db_order *order, const struct replica_status *status)
{
    char standby[DB_TEXT_BYTES];

    own_account(adapter->settings, true, standby, sizeof standby);
    return order->fetch_again && status->receiving && status->lag_s > 0 &&
           strcmp(status->user, standby) == 0 && ip_host_equal(status->host, order->host) &&
           status->port == order->port && source_has_the_backlog(adapter, session, status);
}

enum error_code mariadb_follow(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    const char *host = call->order->host;
    unsigned port = call->order->port;
    bool standing_by = call->order->standing_by, counted_on = call->order->counted_on;
    struct session *session;
    struct replica_status status;
    bool well = false, damaged = false;

    TRY(sql_ops(adapter, &session, err));
    /* bounded well below the agent's timeout: a server that is to follow has nothing to commit */
    TRY(mariadb_read_only(adapter, session, clock_now_us() + 5000000, err));
    TRY(sql_replica_status(session, &status, err));
    TRY(demand_tls(adapter, session, &status, host, port, err));
    TRY(receives_well(adapter, session, &status, host, port, standing_by, &well, err));
    if (status.other_runs)
        return sql_refuse_other(&status, &mariadb_words, err);
    if (!counted_on)
        TRY(sql_damage_is_new(adapter, session, &status, well, &damaged, err));
    if (damaged)
        log_notice("its relay log is damaged, and nothing in it is needed: fetching it again");
    else if (well)
        return start_applier(adapter, session, &status, err);
    /* A former primary: its shutdown would wait for a dump thread that writes to a replica which was cut off. This
     * comes before the change of the rule, which frees a thread that gets stuck as it ends (STATEMENT_SENDERS_STUCK). */
    if (!status.configured)
        TRY(sql_end_dump_threads(adapter, session, err));
    TRY(set_up_replica(session, err));
    /* With both threads stopped there is nothing left to save, unless this node is counted on for it: what
     * was not applied comes again from the new source. */
    if (damaged || may_fetch_again(adapter, session, call->order, &status)) {
        TRY(stop_receiver(session, call, err));
    } else if (status.configured && (status.receiver_runs || status.applying || counted_on)) {
        TRY(start_applier(adapter, session, &status, err));
        TRY(stop_receiver(session, call, err));
        /* what is applied late would take as long: it comes again, too */
        if (counted_on)
            TRY(sql_end_delay(adapter, session, err));
        if (counted_on || !status.delay_s)
            TRY(sql_drain_until(adapter, session, call, clock_now_us() + FOLLOW_DRAIN_US, err));
    }
    TRY(sql_stopped(call, err));
    return change_source(adapter, session, host, port, standing_by, &status, err);
}
