/* What a server is and holds. Names of functions and columns: builtin_funcs.ini and system_views.sql. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "db/opengauss/gauss.h"

#define SERVER                                                                               \
    "SELECT local_role, db_state, detail_information, pg_is_in_recovery(), version(), "      \
    "pg_postmaster_start_time(), (pg_control_system()).system_identifier, "                  \
    "current_setting('synchronous_standby_names'), current_setting('most_available_sync'), " \
    "current_setting('fsync') FROM pg_stat_get_stream_replications()"
enum {
    ROLE,
    STATE,
    DETAIL,
    IN_RECOVERY,
    VERSION,
    STARTED,
    SYSTEM,
    RULE,
    MOST_AVAILABLE,
    FSYNC,
    SERVER_COLUMNS
};

#define CONNECTS \
    "SELECT disconn_mode, disconn_host, disconn_port, redo_finished FROM read_disable_conn_file()"
#define RECEIVER                                                                                            \
    "SELECT channel, receiver_flush_location, extract(epoch FROM now() - pg_last_xact_replay_timestamp()) " \
    "FROM pg_stat_get_wal_receiver()"
#define END                                                                           \
    "SELECT CASE WHEN pg_is_in_recovery() THEN (pg_last_xlog_replay_location()).lsn " \
    "ELSE pg_current_xlog_location() END"
#define RECORDS "SELECT epoch, begins FROM mha4rdb.epoch ORDER BY epoch DESC LIMIT 33"
_Static_assert(TIMELINE_HISTORY_MAX + 1 == 33, "RECORDS has one row for each epoch of a history");
#define SENDERS                                                                       \
    "SELECT a.application_name, w.state, w.sync_priority, w.receiver_flush_location " \
    "FROM pg_stat_get_wal_senders() w LEFT JOIN pg_stat_get_activity(NULL) a ON a.pid = w.pid"
#define WAITING "SELECT count(*) FROM pg_thread_wait_status WHERE wait_status = 'wait wal sync'"

/* The server's own methods have the numbers that PostgreSQL gave to SASL later. It falls back on MD5 only for
 * a password that is stored that way too (auth.cpp, sendAuthRequest). */
enum error_code gauss_connect(struct pg_session *session, const char *password, struct error *err)
{
    enum error_code code = pg_connect(session, password, err);

    if (code != ERR_IO || (!strstr(err->text, "SASL") && !strstr(err->text, "authentication")))
        return code;
    return error_set(err, ERR_REFUSED,
                     "the server requires an authentication method that libpq lacks; set "
                     "password_encryption_type = 1, then give the role %s a new password",
                     session->settings->user);
}

bool gauss_is_closed(const struct gauss_probe *probe)
{
    return probe->standby || pg_rule_is_closed(probe->rule);
}

static enum error_code one_row(struct pg_session *session, const char *statement, int columns, PGresult **row,
                               struct error *err)
{
    TRY(pg_query(session, statement, NULL, row, err));
    if (PQntuples(*row) == 1 && PQnfields(*row) == columns)
        return ERR_OK;
    PQclear(*row);
    return error_set(err, ERR_REFUSED, "unexpected result from the server: %.200s", statement);
}

static void copy_column(const PGresult *row, int column, char out[GAUSS_WORD_BYTES])
{
    snprintf(out, GAUSS_WORD_BYTES, "%s", PQgetvalue(row, 0, column));
}

static bool column_is(const PGresult *row, int column, const char *text)
{
    return strcmp(PQgetvalue(row, 0, column), text) == 0;
}

static enum error_code probe_server(struct pg_session *session, struct gauss_probe *out, struct error *err)
{
    const char *product = session->settings->kind->words.product, *version;
    PGresult *row;

    TRY(one_row(session, SERVER, SERVER_COLUMNS, &row, err));
    copy_column(row, ROLE, out->role);
    copy_column(row, STATE, out->state);
    copy_column(row, DETAIL, out->detail);
    copy_column(row, STARTED, out->started);
    /* "(openGauss 6.0.0 build 1a2b3c4d) compiled at ...", with or without "PostgreSQL 9.2.4" before it */
    version = strstr(PQgetvalue(row, 0, VERSION), product);
    version = version ? version : PQgetvalue(row, 0, VERSION);
    snprintf(out->version, sizeof out->version, "%.*s", (int)strcspn(version, ")"), version);
    snprintf(out->rule, sizeof out->rule, "%s", PQgetvalue(row, 0, RULE));
    out->system_identifier = strtoull(PQgetvalue(row, 0, SYSTEM), NULL, 10);
    out->standby = column_is(row, IN_RECOVERY, "t");
    out->most_available = !column_is(row, MOST_AVAILABLE, "off");
    out->syncs = column_is(row, FSYNC, "on");
    PQclear(row);
    return ERR_OK;
}

/* ---- a standby ---- */

/* `channel` is "local:port<--remote:port". A receiver may be connected to another than the one named, for a
 * moment: it leaves before it takes anything (walreceiver.cpp, RefuseConnect). */
static void take_channel(const char *channel, struct gauss_probe *out)
{
    const char *remote = strstr(channel, "<--"), *colon = strrchr(channel, ':');
    char host[GAUSS_WORD_BYTES];
    unsigned port;

    if (!remote || !colon || colon < remote)
        return;
    snprintf(host, sizeof host, "%.*s", (int)(colon - remote - 3), remote + 3);
    port = (unsigned)strtoul(colon + 1, NULL, 10);
    if (out->connects == CONNECTS_TO_ANY) {
        memcpy(out->host, host, sizeof host);
        out->port = port;
    }
    out->streams = out->connects != CONNECTS_TO_NONE && ip_host_equal(host, out->host) && port == out->port;
}

/* redo_finished is cleared when a receiver has connected (walreceiver.cpp, WalReceiverMain), and set once
 * replay has run out of WAL while there is none (xlog.cpp, XLogPageRead). */
static enum error_code probe_receiver(struct pg_session *session, struct gauss_probe *out, struct error *err)
{
    PGresult *row;

    TRY(one_row(session, CONNECTS, 4, &row, err));
    out->connects = column_is(row, 0, "prohibit_connection")  ? CONNECTS_TO_NONE
                    : column_is(row, 0, "specify_connection") ? CONNECTS_TO_ONE
                                                              : CONNECTS_TO_ANY;
    copy_column(row, 1, out->host);
    out->port = (unsigned)strtoul(PQgetvalue(row, 0, 2), NULL, 10);
    out->frozen = out->connects == CONNECTS_TO_NONE && column_is(row, 3, "true");
    PQclear(row);
    TRY(pg_query(session, RECEIVER, NULL, &row, err));
    if (PQntuples(row) > 0) {
        double lag_s = strtod(PQgetvalue(row, 0, 2), NULL);

        out->has_receiver = true;
        out->frozen = false;
        take_channel(PQgetvalue(row, 0, 0), out);
        lsn_parse(PQgetvalue(row, 0, 1), &out->received);
        out->lag_ms = lag_s > 0 && lag_s < 1e9 ? (uint64_t)(lag_s * 1000) : 0;
    }
    PQclear(row);
    return ERR_OK;
}

/* ---- a primary ---- */

/* A walsender shows as "WalSender to Standby[db2]" (walsender.cpp, SetReportAppName). */
static void take_sender_name(const char *shown, struct gauss_sender *out)
{
    static const char prefix[] = "WalSender to Standby[";

    if (strncmp(shown, prefix, strlen(prefix)) != 0) {
        snprintf(out->name, sizeof out->name, "%s", shown);
        return;
    }
    shown += strlen(prefix);
    snprintf(out->name, sizeof out->name, "%.*s", (int)strcspn(shown, "]"), shown);
}

enum error_code gauss_probe_senders(struct pg_session *session, struct gauss_probe *probe, struct error *err)
{
    PGresult *rows;
    enum error_code code = ERR_OK;

    TRY(pg_query(session, SENDERS, NULL, &rows, err));
    probe->sender_count = 0;
    for (int i = 0; i < PQntuples(rows); i++) {
        struct gauss_sender sender = {.streams = strcmp(PQgetvalue(rows, i, 1), "Streaming") == 0,
                                      .counts = strcmp(PQgetvalue(rows, i, 2), "0") != 0};

        take_sender_name(PQgetvalue(rows, i, 0), &sender);
        lsn_parse(PQgetvalue(rows, i, 3), &sender.flushed);
        if (probe->sender_count == GAUSS_SENDERS_MAX)
            code = error_set(err, ERR_REFUSED, "the server has more than %d walsenders", GAUSS_SENDERS_MAX);
        else
            probe->senders[probe->sender_count++] = sender;
    }
    PQclear(rows);
    return code;
}

static enum error_code probe_commits(struct pg_session *session, struct gauss_probe *out, struct error *err)
{
    int64_t waiting;
    enum error_code code = pg_number(session, WAITING, NULL, &waiting, err);

    out->waiting_commits = (unsigned)waiting;
    return code == ERR_OK ? gauss_probe_senders(session, out, err) : code;
}

/* ---- where it is ---- */

static enum error_code read_end(struct pg_session *session, uint64_t *end, struct error *err)
{
    char text[GAUSS_WORD_BYTES];

    TRY(pg_value(session, END, NULL, text, sizeof text, err));
    if (!lsn_parse(text, end))
        return error_set(err, ERR_REFUSED, "the server does not report where its WAL ends");
    return ERR_OK;
}

/* Each record says where its epoch begins, which is where the one before was left. false: they do not. */
static bool take_records(const PGresult *rows, struct timeline_history *out)
{
    int count = PQntuples(rows);

    *out = (struct timeline_history){0};
    for (int i = count - 1; i >= 0; i--) {
        uint64_t epoch = strtoull(PQgetvalue(rows, i, 0), NULL, 10), begins;

        if (epoch <= out->timeline || epoch > UINT32_MAX || !lsn_parse(PQgetvalue(rows, i, 1), &begins) ||
            begins <= timeline_begin(out))
            return false;
        if (i < TIMELINE_HISTORY_MAX) {
            out->left[out->count].timeline = out->timeline;
            out->left[out->count++].lsn = begins;
        }
        out->timeline = (uint32_t)epoch;
    }
    return true;
}

/* The end first: read after the records, it might lie in an epoch that they do not have yet. */
static enum error_code probe_position(struct pg_session *session, struct gauss_probe *out, struct error *err)
{
    PGresult *rows;
    enum error_code code = read_end(session, &out->end, err);
    bool fit;

    if (code != ERR_OK || (code = pg_query(session, RECORDS, NULL, &rows, err)) != ERR_OK)
        return code;
    fit = take_records(rows, &out->history);
    PQclear(rows);
    if (fit && out->end <= timeline_begin(&out->history)) { /* the newest has come in between */
        uint64_t later;

        TRY(read_end(session, &later, err));
        out->end = timeline_begin(&out->history) + 1;
        fit = later >= out->end;
    }
    return fit ? ERR_OK
               : error_set(err, ERR_REFUSED,
                           "the rows of mha4rdb.epoch do not fit this server's WAL: they were changed by "
                           "hand, or restored from a dump");
}

enum error_code gauss_probe(struct pg_session *session, struct gauss_probe *out, struct error *err)
{
    enum error_code code = gauss_connect(session, NULL, err);

    memset(out, 0, sizeof *out);
    if (code != ERR_OK)
        return code;
    if ((code = probe_server(session, out, err)) == ERR_OK)
        code = out->standby ? probe_receiver(session, out, err) : probe_commits(session, out, err);
    if (code == ERR_OK) /* last, so that a standby seen frozen has its final one */
        code = probe_position(session, out, err);
    if (code == ERR_REFUSED && strcmp(session->state, GAUSS_STATE_FIRST_CHANNEL) == 0)
        text_append(err->text, sizeof err->text,
                    "; replconninfo1 must begin with localhost= and localport=, in that order");
    else if (code == ERR_REFUSED &&
             (strncmp(session->state, "42", 2) == 0 || strcmp(session->state, "3F000") == 0))
        text_append(err->text, sizeof err->text,
                    "; run accounts-opengauss.sql in the database " PG_DATABASE " of the primary");
    return code;
}
