/* A standby: freeze, drain, follow, and why it does not receive. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/log.h"
#include "db/password.h"
#include "db/peer_tls.h"
#include "db/postgres/postgres.h"
#include "db/postgres/receiver.h"

/* Replay that stands still for so long is held up by a reader, for max_standby_streaming_delay. */
#define HELD_UP_US 50000
#define SOURCE_US 1000000
/* A login and a slot take a dozen round trips, so a distant source gets more time after each timeout. */
#define SOURCE_DOUBLINGS 3
#define PASSWORD_US 4000000
/* A walsender that is ended while its standby's host is gone blocks in sending its last message, beyond
 * wal_sender_timeout. The checkpointer, which ends it when its slot is lost, waits for it meanwhile. */
#define WALSENDER_OPTIONS "-c tcp_user_timeout=10s"
/* Both ends give up a connection that has broken silently after so long. The server's own WAL timeouts are
 * for subscribers and backups too, so they stay as they are; a somewhat longer one is taken as meant for us.
 */
#define SILENCE_MIN_MS 4000
#define SILENCE_MAX_MS 30000
#define ASK_SENDER_TIMEOUT \
    "SELECT (extract(epoch FROM current_setting('wal_sender_timeout')::interval) * 1000)::bigint"
#define STUCK_ROUNDS 2
#define STATE_FILE_REMOVED "58P01"
#define PASSWORD_FILE "mha4rdb.pgpass" /* mha4rdb.store_password writes it */

enum error_code pg_refuse_recovery_target(const struct pg_known *known, struct error *err)
{
    const char *name = known->recovery_target;

    return !name[0] ? ERR_OK
                    : error_set(err, ERR_REFUSED,
                                "%s is set, so it cannot apply all that it receives, or be promoted; run: "
                                "ALTER SYSTEM SET %s = ''; then stop "
                                "this server, and its agent starts it again (if the setting is on its "
                                "command line, remove it there)",
                                name, name);
}

enum error_code pg_refuse_unreplayable(const struct pg_known *known, const struct pg_probe *probe,
                                       struct error *err)
{
    char end[20];

    TRY(pg_refuse_recovery_target(known, err));
    if (!probe->damaged)
        return ERR_OK;
    lsn_format(probe->replayed, end, sizeof end);
    return error_set(
        err, ERR_REFUSED,
        "its WAL is damaged after %s; if no other node returns, restart its server to give up what follows",
        end);
}

/* Never with a recovery target. */
static enum error_code resume_replay(struct adapter *adapter, const struct pg_probe *probe, struct error *err)
{
    return probe->paused && !adapter->known[CONN_OPS].recovery_target[0]
               ? pg_run(&adapter->conns[CONN_OPS], "SELECT pg_wal_replay_resume()", NULL, err)
               : ERR_OK;
}

/* ---- freeze ---- */

struct operation {
    struct adapter *adapter;
    struct adapter_call *call;
};

static enum error_code next_probe(void *context, struct pg_probe *probe, struct error *err)
{
    const struct operation *operation = context;

    return pg_probe_again(operation->adapter, operation->call, probe, err);
}

enum error_code pg_stop_receiving(struct adapter *adapter, struct adapter_call *call, struct pg_probe *probe,
                                  struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    struct operation operation = {adapter, call};

    TRY(resume_replay(adapter, probe, err));
    return pg_end_receiver(session, probe, next_probe, &operation, err);
}

enum error_code pg_freeze(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_probe probe;

    TRY(pg_begin(adapter, call, &probe, err));
    return probe.standby ? pg_stop_receiving(adapter, call, &probe, err) : ERR_OK;
}

/* ---- drain ---- */

enum error_code pg_drain(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    uint64_t replayed = 0, moved_us = 0;
    struct pg_probe probe;
    enum error_code code = pg_begin(adapter, call, &probe, err);

    if (code == ERR_OK && !probe.drained && probe.delay_ms > 0) {
        log_notice("setting recovery_min_apply_delay to 0: the received WAL is needed now");
        code = pg_set(session, "recovery_min_apply_delay", "0", err);
    }
    while (code == ERR_OK && !probe.drained && (code = resume_replay(adapter, &probe, err)) == ERR_OK) {
        if ((code = pg_refuse_unreplayable(&adapter->known[CONN_OPS], &probe, err)) != ERR_OK)
            break;
        if (probe.replayed != replayed) {
            replayed = probe.replayed;
            moved_us = clock_now_us();
        } else if (clock_now_us() >= moved_us + HELD_UP_US) {
            code = pg_run(session, "SELECT mha4rdb.end_sessions()", NULL, err);
            if (pg_met_lock(session, code)) /* on a catalogue; replay may get on all the same */
                code = ERR_OK;
            moved_us = clock_now_us();
        }
        if (code == ERR_OK)
            code = pg_probe_again(adapter, call, &probe, err);
    }
    return code;
}

/* ---- follow ---- */

static void add_option(char *conninfo, size_t size, const char *key, const char *value)
{
    size_t used = strlen(conninfo);

    used += (size_t)snprintf(conninfo + used, size - used, "%s%s='", used ? " " : "", key);
    for (; *value && used + 4 < size; value++) {
        if (*value == '\'' || *value == '\\')
            conninfo[used++] = '\\';
        conninfo[used++] = *value;
    }
    snprintf(conninfo + used, size - used, "'");
}

/* dbname is for the synchronisation of logical slots, from version 17 on. */
static void make_conninfo(const struct db_settings *settings, const struct db_order *order,
                          int64_t sender_timeout_ms, char conninfo[PG_SETTING_BYTES])
{
    const struct peer_tls_libpq tls =
        peer_tls_for_libpq(settings->replication_tls, settings->replication_ca_file);
    bool tuned = sender_timeout_ms > SILENCE_MIN_MS && sender_timeout_ms <= SILENCE_MAX_MS;
    int silence_ms = tuned ? (int)sender_timeout_ms : SILENCE_MIN_MS;
    char user[DB_TEXT_BYTES + DB_NODE_BYTES], options[96];

    db_replication_user(settings, settings->node, user, sizeof user);
    /* The first is spelt as by earlier releases, or an upgrade would interrupt the receiver. */
    snprintf(conninfo, PG_SETTING_BYTES,
             "port=%u dbname=" PG_DATABASE " passfile=" PASSWORD_FILE " %s=%s gssencmode=disable"
             " keepalives_idle=1 keepalives_interval=1 tcp_user_timeout=%d",
             order->port, tls.keys[0], tls.values[0], silence_ms);
    for (int i = 1; tls.keys[i]; i++)
        add_option(conninfo, PG_SETTING_BYTES, tls.keys[i], tls.values[i]);
    snprintf(options, sizeof options, WALSENDER_OPTIONS " -c wal_sender_timeout=%d", silence_ms);
    add_option(conninfo, PG_SETTING_BYTES, "host", order->host);
    add_option(conninfo, PG_SETTING_BYTES, "user", user);
    add_option(conninfo, PG_SETTING_BYTES, "application_name", settings->node);
    add_option(conninfo, PG_SETTING_BYTES, "options", options);
}

bool pg_source_of(const char *conninfo, char host[DB_TEXT_BYTES], unsigned *port)
{
    PQconninfoOption *options = conninfo[0] ? PQconninfoParse(conninfo, NULL) : NULL;

    snprintf(host, DB_TEXT_BYTES, "localhost");
    *port = 5432;
    for (const PQconninfoOption *option = options; option && option->keyword; option++)
        if (option->val && (strcmp(option->keyword, "host") == 0 || strcmp(option->keyword, "hostaddr") == 0))
            snprintf(host, DB_TEXT_BYTES, "%s", option->val);
        else if (option->val && strcmp(option->keyword, "port") == 0)
            *port = (unsigned)strtoul(option->val, NULL, 10);
    PQconninfoFree(options);
    return conninfo[0] != '\0';
}

/* The server may log every statement with its parameters, but not the options of a login: so the password
 * travels as one of those, in a session of its own. `spare` is not connected, before and after.
 * ERR_BUSY: no connection is free, or logins wait for a lock, which may only end once the standby receives. */
static enum error_code store_password(struct pg_session *spare, struct error *err)
{
    char password[DB_TEXT_BYTES], options[PG_SETTING_BYTES + 2 * DB_TEXT_BYTES];
    const char *usual = spare->options;
    size_t used = (size_t)snprintf(options, PG_SETTING_BYTES, "%.990s -c mha4rdb.password=", usual);
    enum error_code code;

    password_get_replication(spare->settings, password);
    for (const char *at = password; *at; at++) {
        options[used++] = '\\';
        options[used++] = *at;
    }
    options[used] = '\0';
    spare->options = options;
    spare->deadline_us = clock_now_us() + PASSWORD_US;
    code = pg_connect(spare, NULL, err);
    spare->options = usual;
    explicit_bzero(password, sizeof password);
    explicit_bzero(options, sizeof options);
    if (code == ERR_OK)
        code = pg_run(spare, "SELECT mha4rdb.store_password(current_setting('mha4rdb.password'))", NULL, err);
    pg_session_close(spare);
    return code == ERR_TIMEOUT ? ERR_BUSY : code;
}

/* Slots are not replicated, so each standby sees to its own. One that has lost its WAL is of no use any more.
 * `source` stays connected. */
static enum error_code make_slot(struct pg_session *source, const char *host, unsigned port,
                                 struct error *err)
{
    char slot[DB_NODE_BYTES], command[160];
    bool exists = false, reserves = false;
    PGresult *result;
    enum error_code code = pg_connect_other(source, host, port, true, err);

    pg_slot_name(source->settings->node, slot);
    snprintf(command, sizeof command, "READ_REPLICATION_SLOT %s", slot);
    if (code == ERR_OK && (code = pg_query(source, command, NULL, &result, err)) == ERR_OK) {
        exists = PQntuples(result) == 1 && !PQgetisnull(result, 0, 0);
        reserves = exists && !PQgetisnull(result, 0, 1);
        PQclear(result);
    }
    snprintf(command, sizeof command, "DROP_REPLICATION_SLOT %s", slot);
    if (code == ERR_OK && exists && !reserves)
        code = pg_run(source, command, NULL, err);
    snprintf(command, sizeof command, "CREATE_REPLICATION_SLOT %s PHYSICAL (RESERVE_WAL)", slot);
    return code == ERR_OK && !reserves ? pg_run(source, command, NULL, err) : code;
}

static void note_trouble(struct adapter *adapter, enum adapter_connection conn, Mha__DbTrouble kind,
                         bool while_streaming, const char *text)
{
    struct pg_memory *memory = pg_memory_enter(adapter, conn);

    memory->receiver_trouble = kind;
    memory->trouble_while_streaming = while_streaming;
    snprintf(memory->receiver_text, sizeof memory->receiver_text, "%s", text);
    pg_memory_leave(adapter);
}

/* A standby says why its receiver fails only in its log: so the same is tried from here. */
static void note_failure(struct adapter *adapter, enum adapter_connection conn,
                         const struct pg_session *source, const char *host, enum error_code code,
                         const struct error *err)
{
    Mha__DbTrouble kind = MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS;
    char text[PROBE_TEXT_BYTES];

    if (code == ERR_REFUSED && strncmp(source->state, "28", 2) == 0)
        kind = MHA__DB_TROUBLE__DB_TROUBLE_REPLICATION_REFUSED;
    else if (code == ERR_INVALID || (code == ERR_REFUSED && strcmp(source->state, STATE_FILE_REMOVED) == 0))
        kind = MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG;
    snprintf(text, sizeof text, "it cannot receive from %.100s: %.300s", host, err->text);
    /* A receiver streams for a moment before its source says that the WAL is gone. */
    note_trouble(adapter, conn, code == ERR_OK ? MHA__DB_TROUBLE__DB_TROUBLE_NONE : kind,
                 kind == MHA__DB_TROUBLE__DB_TROUBLE_NOT_IN_LOG, code == ERR_OK ? "" : text);
}

/* Whatever fails at the source is tried again by pg_maintain_receiver, as the server itself tries again. */
static void prepare_source(struct adapter *adapter, const struct db_order *order)
{
    struct pg_session *source = &adapter->conns[CONN_SWEEP];
    struct error err = {0};
    enum error_code code;

    source->deadline_us = clock_now_us() + SOURCE_US;
    code = make_slot(source, order->host, order->port, &err);
    note_failure(adapter, CONN_OPS, source, order->host, code, &err);
    pg_session_close(source);
}

enum error_code pg_follow(struct adapter *adapter, struct adapter_call *call, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_OPS];
    char conninfo[PG_SETTING_BYTES], slot[DB_NODE_BYTES];
    int64_t sender_timeout_ms = 0;
    struct pg_probe probe;
    enum error_code code = ERR_OK;

    TRY(pg_begin(adapter, call, &probe, err));
    if (!probe.standby) {
        TRY(pg_stop(session, &call->ending, err));
        return error_set(err, ERR_BUSY,
                         "the server was stopped: it can only become a standby through a restart");
    }
    TRY(pg_number(session, ASK_SENDER_TIMEOUT, NULL, &sender_timeout_ms, err));
    make_conninfo(adapter->settings, call->order, sender_timeout_ms, conninfo);
    pg_slot_name(adapter->settings->node, slot);
    if (call->foreign_records)
        pg_records_disown(&adapter->records, adapter->settings);
    pg_records_follow(&adapter->records, call->order->epoch);
    TRY(resume_replay(adapter, &probe, err));
    if (probe.streams && strcmp(probe.conninfo, conninfo) == 0 && strcmp(probe.slot, slot) == 0)
        return ERR_OK;
    if (adapter->password_started_us != adapter->known[CONN_OPS].started_us &&
        (code = store_password(&adapter->conns[CONN_SWEEP], err)) == ERR_OK)
        adapter->password_started_us = adapter->known[CONN_OPS].started_us;
    if (code == ERR_BUSY) /* its file is usually there, or pg_maintain_receiver writes it */
        code = ERR_OK;
    if (code == ERR_OK && !pg_rule_is_closed(probe.standby_names))
        code = pg_alter(session, "synchronous_standby_names", RULE_CLOSED, err);
    if (code == ERR_OK && strcmp(probe.slot, slot) != 0)
        code = pg_alter(session, "primary_slot_name", slot, err);
    if (code != ERR_OK)
        return code;
    prepare_source(adapter, call->order);
    TRY(pg_set(session, "primary_conninfo", conninfo, err));
    return pg_drop_slots(session, true, err);
}

/* ---- now and then ---- */

/* ERR_INVALID: this standby knows of a later timeline than its source is on, and follows none before that. */
static enum error_code compare_timelines(struct pg_session *source, const struct pg_probe *probe,
                                         struct error *err)
{
    PGresult *result;
    unsigned long theirs;

    TRY(pg_query(source, "IDENTIFY_SYSTEM", NULL, &result, err));
    theirs = PQntuples(result) == 1 ? strtoul(PQgetvalue(result, 0, 1), NULL, 10) : UINT32_MAX;
    PQclear(result);
    return theirs >= probe->history.timeline
               ? ERR_OK
               : error_set(err, ERR_INVALID,
                           "that server is on timeline %lu, and this one waits for %" PRIu32, theirs,
                           probe->history.timeline);
}

static enum error_code try_stream(struct pg_session *source, const struct pg_probe *probe,
                                  uint64_t segment_bytes, struct error *err)
{
    char command[96], lsn[20];
    enum error_code code;

    lsn_format(probe->received - probe->received % segment_bytes, lsn, sizeof lsn); /* as a receiver does */
    snprintf(command, sizeof command, "START_REPLICATION PHYSICAL %s TIMELINE %" PRIu32, lsn,
             timeline_at(&probe->history, probe->received + 1));
    code = pg_send(source, command, NULL, err);
    code = code == ERR_OK ? pg_receive_stream(source, err) : code;
    return code == ERR_TIMEOUT ? ERR_OK : code; /* it has nothing to send */
}

/* A standby that has fetched the history of a primary's timeline takes no later one that does not descend
 * from it, though it has never come to that timeline itself; after a start it does. */
static bool is_stuck_on_a_history(struct adapter *adapter, const struct pg_probe *probe, bool source_is_well)
{
    bool stuck = source_is_well && probe->drained &&
                 probe->history.timeline > timeline_at(&probe->history, probe->replayed);

    adapter->stuck_in_a_row = stuck ? adapter->stuck_in_a_row + 1 : 0;
    return adapter->stuck_in_a_row >= STUCK_ROUNDS;
}

/* Its source streams to the agent, but not to the server: the slot is invalid there, for one. */
static void note_stall(struct adapter *adapter, const struct pg_probe *probe, const char *host,
                       bool source_is_well)
{
    uint64_t before = adapter->stalled_at;
    char text[PROBE_TEXT_BYTES];

    adapter->stalled_at = source_is_well && probe->drained ? probe->received : 0;
    if (!before || adapter->stalled_at != before)
        return;
    snprintf(text, sizeof text,
             "it receives nothing from %.100s, though the agent can stream from there; the server's log has "
             "the receiver's error",
             host);
    note_trouble(adapter, CONN_HOUSEKEEPING, MHA__DB_TROUBLE__DB_TROUBLE_RECEIVER_FAILS, true, text);
}

enum error_code pg_maintain_receiver(struct adapter *adapter, const struct pg_probe *probe, struct error *err)
{
    struct pg_session *session = &adapter->conns[CONN_HOUSEKEEPING], *source = &adapter->source;
    char host[DB_TEXT_BYTES], slot[DB_NODE_BYTES];
    unsigned port;
    enum error_code code;

    pg_slot_name(adapter->settings->node, slot);
    /* One that is not ours yet follows by its operator's account and slot. */
    if (!probe->standby || probe->starting || probe->streams || !pg_source_of(probe->conninfo, host, &port) ||
        strcmp(probe->slot, slot) != 0) {
        adapter->stuck_in_a_row = 0;
        return ERR_OK;
    }
    if ((code = store_password(source, err)) != ERR_OK &&
        code != ERR_BUSY) /* its file may have another one now */
        return code;
    source->deadline_us = clock_now_us() + ((uint64_t)SOURCE_US << adapter->source_timeouts);
    code = make_slot(source, host, port, err);
    if (code == ERR_OK)
        code = compare_timelines(source, probe, err);
    if (code != ERR_TIMEOUT)
        adapter->source_timeouts = 0;
    else if (adapter->source_timeouts < SOURCE_DOUBLINGS)
        adapter->source_timeouts++;
    if (code == ERR_OK)
        code = try_stream(source, probe, adapter->known[CONN_HOUSEKEEPING].segment_bytes, err);
    note_failure(adapter, CONN_HOUSEKEEPING, source, host, code, err);
    note_stall(adapter, probe, host, code == ERR_OK);
    pg_session_close(source);
    if (!is_stuck_on_a_history(adapter, probe, code == ERR_OK))
        return code;
    log_warning("the standby does not switch to timeline %" PRIu32
                ": stopping it to restart it on that timeline",
                probe->history.timeline);
    adapter->stuck_in_a_row = 0;
    return pg_run(session, PG_STOP_STANDBY, NULL, err);
}
