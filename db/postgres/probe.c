#include "db/postgres/probe.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/clock.h"
#include "common/base/text.h"
#include "db/postgres/objects.h"
#include "db/postgres/record.h"
#include "db/postgres/rule.h"

#define HISTORY_BYTES_MAX "16777216"
/* An idle standby's startup process is between two waits now and then. */
#define STARTING_PROBES 3
#define STARTING_PAUSE_US 2000
#define SCHEMA_RETRY_US 10000000
#define REJECTED_US 3000000     /* beyond wal_retrieve_retry_interval */
#define REJECTED_STEP_US 500000 /* of a longer gap between two probes, the server may have stood still too */
#define RECORD_BYTES_MAX 0x3fffffff /* MaxAllocSize: the server cannot read a WAL record beyond it */

#define CONSTANTS                                                                                        \
    "SELECT current_setting('server_version'), current_setting('data_directory'), s.system_identifier, " \
    "(extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint, i.wal_block_size, "             \
    "i.bytes_per_wal_segment, (SELECT min(name) FROM unnest('{recovery_target, recovery_target_lsn, "    \
    "recovery_target_name, recovery_target_time, recovery_target_xid}'::text[]) name "                   \
    "WHERE current_setting(name) <> '') FROM pg_control_system() s, pg_control_init() i"

/* The processes are listed first, and the positions read afterwards. It reads no table, so no lock holds it
 * up. */
#define PREPARE_PROBE(has_file)                                                                             \
    "DEALLOCATE ALL; PREPARE mha4rdb_look(text) AS SELECT CASE WHEN NOT pg_is_in_recovery() THEN "          \
    "pg_current_wal_flush_lsn() END, "                                                                      \
    "pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn(), a.startup, a.receivers > 0, a.waiting, "          \
    "(pg_stat_get_wal_receiver()).status = 'streaming', "                                                   \
    "CASE WHEN a.replays THEN pg_get_wal_replay_pause_state() <> 'not paused' END, "                        \
    "greatest(0, extract(epoch FROM clock_timestamp() - pg_last_xact_replay_timestamp()) * 1000)::bigint, " \
    "(extract(epoch FROM current_setting('recovery_min_apply_delay')::interval) * 1000)::bigint, "          \
    "(extract(epoch FROM current_setting('wal_retrieve_retry_interval')::interval) * 1000)::bigint, "       \
    "current_setting('primary_conninfo'), current_setting('primary_slot_name'), "                           \
    "current_setting('synchronous_standby_names'), current_setting('fsync')::boolean, w.count, "            \
    "w.flushed, " has_file " "                                                                              \
    "FROM (SELECT max(wait_event) FILTER (WHERE backend_type = 'startup') AS startup, "                     \
    "count(*) FILTER (WHERE backend_type = 'walreceiver') AS receivers, "                                   \
    "count(*) FILTER (WHERE wait_event = 'SyncRep') AS waiting, pg_is_in_recovery() AS replays "            \
    "FROM pg_stat_get_activity(NULL)) a "                                                                   \
    "CROSS JOIN (SELECT count(*), string_agg(flush_lsn::text, ' ' ORDER BY flush_lsn DESC) AS flushed "     \
    "FROM pg_stat_get_wal_senders() "                                                                       \
    "WHERE sync_priority > 0) w"
#define USUAL_PROBE PREPARE_PROBE("mha4rdb.read_wal($1, 0, 1) IS NOT NULL")
#define PROBE_WITHOUT_SCHEMA PREPARE_PROBE("$1 IN (SELECT name FROM pg_ls_waldir())")
enum {
    FLUSHED,
    REPLAYED,
    RECEIVED,
    STARTUP_WAITS,
    HAS_RECEIVER,
    WAITING,
    STREAMS,
    PAUSED,
    LAG_MS,
    DELAY_MS,
    RETRY_MS,
    CONNINFO,
    SLOT,
    STANDBY_NAMES,
    SYNCS,
    SYNCHRONOUS,
    ACKNOWLEDGED,
    NEW_HISTORY,
};

#define IS_EMPTY                                                                                 \
    "SELECT NOT EXISTS (SELECT FROM pg_database WHERE datname NOT IN ('postgres', 'template0', " \
    "'template1')) AND NOT " PG_HAS_OBJECTS

static uint64_t number_at(const PGresult *result, int column)
{
    return strtoull(PQgetvalue(result, 0, column), NULL, 10);
}

static uint64_t lsn_at(const PGresult *result, int column)
{
    uint64_t lsn = 0;

    lsn_parse(PQgetvalue(result, 0, column), &lsn);
    return lsn;
}

static bool is_true(const PGresult *result, int column)
{
    return PQgetvalue(result, 0, column)[0] == 't';
}

/* ---- what is asked once ---- */

/* *found false: that timeline was skipped, or has no history here. */
static enum error_code read_history(struct pg_session *session, const char *file,
                                    struct timeline_history *out, bool *found, struct error *err)
{
    PGresult *result;

    TRY(pg_query(session, "SELECT encode(mha4rdb.read_wal($1, 0, " HISTORY_BYTES_MAX "), 'escape')",
                 PG_PARAMETERS(file), &result, err));
    *found = timeline_parse_history((uint32_t)strtoul(file, NULL, 16), PQgetvalue(result, 0, 0), out);
    PQclear(result);
    return ERR_OK;
}

static enum error_code learn_timelines(struct pg_session *session, struct pg_known *known, struct error *err)
{
    PGresult *files;
    bool found = false;
    enum error_code code = ERR_OK;

    TRY(pg_query(session,
                 "SELECT name FROM pg_ls_waldir() WHERE name ~ '^[0-9A-F]{8}\\.history$' "
                 "ORDER BY name COLLATE \"C\" DESC",
                 NULL, &files, err));
    for (int i = 0; i < PQntuples(files) && code == ERR_OK && !found; i++)
        code = read_history(session, PQgetvalue(files, i, 0), &known->history, &found, err);
    if (code == ERR_OK) {
        if (!found)
            known->history = (struct timeline_history){.timeline = 1};
        known->highest = PQntuples(files) ? (uint32_t)strtoul(PQgetvalue(files, 0, 0), NULL, 16) : 1;
        known->replayed_on = 0;
    }
    PQclear(files);
    return code;
}

/* After ERR_REFUSED: the schema mha4rdb, something in it, or a privilege is missing. */
static bool lacks_schema(const struct pg_session *session)
{
    return strncmp(session->state, "42", 2) == 0 || strcmp(session->state, "3F000") == 0;
}

/* A restore of the database drops the schema, and grants its use again only at its very end. The timelines
 * that were read before will do meanwhile, with a slower probe. Returns `code` where that is not the case. */
static enum error_code do_without_schema(struct pg_session *session, struct pg_known *known,
                                         enum error_code code, struct error *err)
{
    if (code != ERR_REFUSED || !lacks_schema(session) || !known->has_timelines)
        return code;
    known->schema_retry_us = clock_now_us() + SCHEMA_RETRY_US;
    return pg_run(session, PROBE_WITHOUT_SCHEMA, NULL, err);
}

static enum error_code learn_constants(struct pg_session *session, struct pg_known *known, struct error *err)
{
    PGresult *result;
    enum error_code code = ERR_OK;

    TRY(pg_query(session, CONSTANTS, NULL, &result, err));
    if (known->started_us != number_at(result, 3))
        known->caught_up = known->has_timelines = false;
    snprintf(known->version, sizeof known->version, "PostgreSQL %.*s",
             (int)strcspn(PQgetvalue(result, 0, 0), " "), PQgetvalue(result, 0, 0));
    snprintf(known->data_directory, sizeof known->data_directory, "%s", PQgetvalue(result, 0, 1));
    known->system_identifier = number_at(result, 2);
    known->started_us = number_at(result, 3);
    known->page_bytes = number_at(result, 4);
    known->segment_bytes = number_at(result, 5);
    snprintf(known->recovery_target, sizeof known->recovery_target, "%s", PQgetvalue(result, 0, 6));
    PQclear(result);
    known->schema_retry_us = 0;
    if ((code = learn_timelines(session, known, err)) == ERR_OK &&
        (code = pg_run(session, USUAL_PROBE, NULL, err)) == ERR_OK)
        known->has_timelines = true;
    if ((code = do_without_schema(session, known, code, err)) == ERR_OK)
        known->connection = session->connections;
    return code;
}

/* ---- where it is ---- */

/* The four bytes at `lsn` on `timeline`, in this host's order as the server's; -1: no such file is there. */
static enum error_code read_word(struct pg_session *session, const struct pg_known *known, uint32_t timeline,
                                 uint64_t lsn, int64_t *word, struct error *err)
{
    char file[TIMELINE_FILE_BYTES], offset[24], hex[16];
    uint8_t bytes[4];
    uint32_t value;
    enum error_code code;

    timeline_wal_file(timeline, lsn, known->segment_bytes, file);
    snprintf(offset, sizeof offset, "%" PRIu64, lsn % known->segment_bytes & ~UINT64_C(3));
    code = pg_value(session, "SELECT encode(mha4rdb.read_wal($1, $2, 4), 'hex')", PG_PARAMETERS(file, offset),
                    hex, sizeof hex, err);
    *word = -1;
    if (sscanf(hex, "%2hhx%2hhx%2hhx%2hhx", &bytes[0], &bytes[1], &bytes[2], &bytes[3]) == 4) {
        memcpy(&value, bytes, sizeof value);
        *word = value;
    }
    return code;
}

/* No function names the timeline that is replayed. The newest history does, unless this server has gone past
 * a fork on the old timeline and fetched that history all the same: then it has no WAL file of the new one.
 */
static enum error_code find_way(struct pg_session *session, struct pg_known *known, struct pg_probe *out,
                                struct error *err)
{
    out->history = known->history;
    for (;;) {
        uint32_t timeline = timeline_at(&out->history, out->replayed);
        int64_t word;

        if (timeline == known->replayed_on || out->history.count == 0 ||
            timeline == out->history.left[0].timeline)
            return ERR_OK;
        TRY(read_word(session, known, timeline, out->replayed - 1, &word, err));
        if (word >= 0) {
            known->replayed_on = timeline;
            return ERR_OK;
        }
        while (out->history.timeline >= timeline && timeline_leave_last(&out->history))
            ;
    }
}

/* What was received may end within a record, which is then nothing. Only the record's length tells that: a
 * startup process that waits may just as well not have woken up yet. A length that no record has is damage, and
 * commits may follow it. */
static enum error_code find_end(struct pg_session *session, const struct pg_known *known,
                                struct pg_probe *out, struct error *err)
{
    uint32_t timeline = timeline_at(&out->history, out->received);
    uint64_t begin = wal_record_begin(out->replayed, known->page_bytes, known->segment_bytes);
    enum error_code code = ERR_OK;
    int64_t word = 0;

    /* Until the receiver has begun on a new timeline, its position is that of such a piece on the old one. */
    if (out->received > out->replayed && timeline != timeline_at(&out->history, out->replayed))
        code = read_word(session, known, timeline, out->received - 1, &word, err);
    out->drained = out->received <= out->replayed || word < 0;
    if (code == ERR_OK && !out->drained && !out->has_receiver) {
        if (begin + 4 <= out->received)
            code = read_word(session, known, timeline_at(&out->history, begin + 1), begin, &word, err);
        out->drained = begin + 4 > out->received || (word > 0 && word <= RECORD_BYTES_MAX &&
                                                     wal_record_end(begin, (uint32_t)word, known->page_bytes,
                                                                    known->segment_bytes) > out->received);
    }
    if (out->drained) {
        out->received = out->replayed;
        out->lag_ms = 0;
    }
    return code;
}

/* No function tells of a record that replay rejects. It reads its own WAL again after each of its pauses, so it
 * has done that if it pauses at one position for longer than one of them lasts. */
static void find_damage(struct pg_known *known, struct pg_probe *out)
{
    uint64_t now_us = clock_now_us();

    if (out->drained || out->has_receiver || out->conninfo[0] || out->replayed != known->rejected_at)
        known->rejected_us = known->rejected_seen_us = 0;
    known->rejected_at = out->replayed;
    if (strcmp(out->startup_waits, "RecoveryRetrieveRetryInterval") == 0) {
        if (known->rejected_seen_us)
            known->rejected_us += MIN(now_us - known->rejected_seen_us, REJECTED_STEP_US);
        known->rejected_seen_us = now_us;
    }
    out->damaged = known->rejected_us >= out->retry_ms * 1000 + REJECTED_US;
}

/* ---- one probe ---- */

/* `flushed`: the standbys' positions, the highest first. */
static uint64_t acknowledged_by_enough(const char *flushed, const char *standby_names)
{
    struct pg_rule rule;
    char text[24] = "";
    uint64_t lsn = 0;

    pg_rule_parse(standby_names, &rule);
    for (unsigned i = 1; i < rule.acks; i++) {
        flushed += strcspn(flushed, " ");
        flushed += *flushed == ' ';
    }
    sscanf(flushed, "%23s", text);
    lsn_parse(text, &lsn);
    return lsn;
}

static void take_row(const PGresult *row, struct pg_known *known, struct pg_probe *out)
{
    *out = (struct pg_probe){
        .standby = PQgetisnull(row, 0, FLUSHED),
        .has_receiver = is_true(row, HAS_RECEIVER),
        .streams = is_true(row, STREAMS),
        .paused = is_true(row, PAUSED),
        .syncs = is_true(row, SYNCS),
        .lag_ms = number_at(row, LAG_MS),
        .delay_ms = number_at(row, DELAY_MS),
        .retry_ms = number_at(row, RETRY_MS),
        .synchronous_standbys = (unsigned)number_at(row, SYNCHRONOUS),
        .waiting_commits = (unsigned)number_at(row, WAITING),
    };
    out->replayed = lsn_at(row, out->standby ? REPLAYED : FLUSHED);
    out->received = lsn_at(row, out->standby ? RECEIVED : FLUSHED);
    snprintf(out->startup_waits, sizeof out->startup_waits, "%s", PQgetvalue(row, 0, STARTUP_WAITS));
    snprintf(out->conninfo, sizeof out->conninfo, "%s", PQgetvalue(row, 0, CONNINFO));
    snprintf(out->slot, sizeof out->slot, "%s", PQgetvalue(row, 0, SLOT));
    snprintf(out->standby_names, sizeof out->standby_names, "%s", PQgetvalue(row, 0, STANDBY_NAMES));
    out->acknowledged = acknowledged_by_enough(PQgetvalue(row, 0, ACKNOWLEDGED), out->standby_names);
    /* A receiver is asked for only once the server's own WAL is used up. */
    known->caught_up = known->caught_up || out->received > 0 ||
                       strcmp(out->startup_waits, "RecoveryRetrieveRetryInterval") == 0 ||
                       strcmp(out->startup_waits, "RecoveryWalStream") == 0;
    out->starting = !known->caught_up;
}

static enum error_code read_probe_row(struct pg_session *session, struct pg_known *known,
                                      struct pg_probe *out, struct error *err)
{
    char statement[64];
    PGresult *row;
    bool new_history;
    enum error_code code;

    snprintf(statement, sizeof statement, "EXECUTE mha4rdb_look('%08" PRIX32 ".history')",
             known->highest + 1);
    code = pg_query(session, statement, NULL, &row, err);
    if (code == ERR_REFUSED && strcmp(session->state, "55000") == 0) /* its recovery has ended meanwhile */
        code = pg_query(session, statement, NULL, &row, err);
    if (code == ERR_REFUSED && (code = do_without_schema(session, known, code, err)) == ERR_OK)
        code = pg_query(session, statement, NULL, &row, err);
    if (code != ERR_OK)
        return code;
    take_row(row, known, out);
    new_history = is_true(row, NEW_HISTORY);
    PQclear(row);
    return new_history ? learn_timelines(session, known, err) : ERR_OK;
}

static enum error_code probe_server(struct pg_session *session, struct pg_known *known, struct pg_probe *out,
                                    struct error *err)
{
    bool learnt = known->connection == session->connections &&
                  (!known->schema_retry_us || clock_now_us() < known->schema_retry_us);
    enum error_code code = learnt ? ERR_OK : learn_constants(session, known, err);
    struct pg_record_state before =
        known->records ? pg_records_get(known->records) : (struct pg_record_state){0};
    bool unread;
    int64_t empty = 0;

    for (unsigned i = 0; code == ERR_OK && i < STARTING_PROBES; i++) {
        code = read_probe_row(session, known, out, err);
        if (code != ERR_OK || !out->starting)
            break;
        code = pg_pause(session, STARTING_PAUSE_US, err);
    }
    if (code != ERR_OK || out->starting)
        return code;
    if ((code = find_way(session, known, out, err)) == ERR_OK &&
        (code = find_end(session, known, out, err)) == ERR_OK &&
        (code = pg_record_find(session, known, &before, out, &unread, err)) == ERR_OK && out->epoch == 0 &&
        !unread)
        code = pg_number(session, IS_EMPTY, NULL, &empty, err);
    out->empty = empty;
    if (code == ERR_OK)
        find_damage(known, out);
    return code;
}

enum error_code pg_probe(struct pg_session *session, struct pg_known *known, struct pg_probe *out,
                         struct error *err)
{
    enum error_code code = pg_connect(session, NULL, err);

    if (code == ERR_OK && (code = probe_server(session, known, out, err)) == ERR_REFUSED &&
        lacks_schema(session))
        text_append(err->text, sizeof err->text,
                    "; run accounts-postgresql.sql in the database " PG_DATABASE
                    " of the primary, as a superuser");
    return code;
}
