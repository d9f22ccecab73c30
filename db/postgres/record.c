#include "db/postgres/record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/clock.h"
#include "common/base/data_dir.h"
#include "common/base/log.h"
#include "common/base/note.h"

#define WITHOUT_WAITING "SET LOCAL lock_timeout = '20ms'; "
#define STATE_NO_TABLE "42P01"
#define STATE_NO_PRIVILEGE "42501"
/* The accounts of 0.2.0 cannot remove rows, so with them another cluster's row stands in for ours. */
#define MAY_FORGET "has_function_privilege(to_regprocedure('mha4rdb.forget_epochs()'), 'EXECUTE') IS TRUE"
#define READ_AGAIN_US 1000000
#define NOTE(u32, u64, d64) "v1 %" u64 " %" d64 " %" u64 " %" u32 " %" u64 " %" u32

/* ---- what is remembered ---- */

void pg_records_init(struct pg_records *records, const char *lock_path)
{
    struct pg_record_state noted = {0};
    struct pg_record *record = &noted.record;

    *records = (struct pg_records){.lock = PTHREAD_MUTEX_INITIALIZER, .saving = PTHREAD_MUTEX_INITIALIZER};
    if (!lock_path || snprintf(records->path, sizeof records->path, "%s" WORKER_EPOCH_SUFFIX, lock_path) >=
                          (int)sizeof records->path) {
        records->path[0] = '\0';
        return;
    }
    note_read(records->path, records->saved, sizeof records->saved);
    if (sscanf(records->saved, NOTE(SCNu32, SCNu64, SCNd64), &record->epoch, &record->base,
               &record->system_identifier, &record->timeline, &record->lsn, &noted.primary_on) == 6)
        records->state = noted;
}

struct pg_record_state pg_records_get(struct pg_records *records)
{
    struct pg_record_state state;

    pthread_mutex_lock(&records->lock);
    state = records->state;
    pthread_mutex_unlock(&records->lock);
    return state;
}

void pg_records_save(struct pg_records *records)
{
    struct pg_record_state state;
    const struct pg_record *record = &state.record;
    char text[sizeof records->saved];

    if (!records->path[0] || pthread_mutex_trylock(&records->saving) != 0)
        return;
    state = pg_records_get(records);
    snprintf(text, sizeof text, NOTE(PRIu32, PRIu64, PRId64) "\n", record->unconfirmed ? 0 : record->epoch,
             record->base, record->system_identifier, record->timeline, record->lsn, state.primary_on);
    if (strcmp(text, records->saved) != 0 && !note_write(records->path, text)) {
        log_warning("%s cannot be written: %s", records->path, strerror(errno));
        remove(records->path); /* an old record would hide a later one of the same timeline */
    }
    memcpy(records->saved, text, sizeof text);
    pthread_mutex_unlock(&records->saving);
}

void pg_records_follow(struct pg_records *records, uint64_t epoch)
{
    pthread_mutex_lock(&records->lock);
    records->state.ordered = epoch;
    pthread_mutex_unlock(&records->lock);
}

void pg_records_disown(struct pg_records *records, const struct db_settings *settings)
{
    pthread_mutex_lock(&records->lock);
    if (db_author_is_foreign(settings, records->state.record.author)) {
        records->state.record = (struct pg_record){0};
        records->state.disowned = true;
        records->state.changes++;
    }
    pthread_mutex_unlock(&records->lock);
}

/* ---- reading ---- */

/* Not after a rewind to before it, nor of files that came from elsewhere. */
static bool still_holds(const struct pg_record_state *state, const struct pg_known *known,
                        const struct pg_probe *probe)
{
    const struct pg_record *record = &state->record;

    return record->epoch && record->system_identifier == known->system_identifier &&
           record->lsn <= probe->replayed && timeline_at(&probe->history, record->lsn) == record->timeline &&
           !(record->unconfirmed && state->ordered);
}

static int64_t min_int64(int64_t one, int64_t other)
{
    return one < other ? one : other;
}

/* `record` stays as it is where no row may take its place. Another cluster's row can have the number of one
 * of our epochs, so its base counts only as far as this server's timelines bear it out. */
static enum error_code read_later(struct pg_session *session, const struct pg_known *known,
                                  const struct pg_probe *probe, const struct pg_record_state *state,
                                  struct pg_record *record, struct error *err)
{
    uint64_t ordered = state->ordered;
    uint32_t timeline = timeline_at(&probe->history, probe->replayed);
    int64_t newest = probe->history.timeline, epoch, base;
    bool any = !record->epoch && !ordered;
    char statement[640 + 2 * DB_NODE_BYTES], *cluster = pg_quote(session, session->settings->cluster);
    PGresult *row;

    if (!cluster)
        return error_set(err, ERR_IO, "the connection is lost");
    snprintf(statement, sizeof statement,
             WITHOUT_WAITING "SELECT epoch, timeline_base, epoch::numeric + timeline_base = %" PRIu32
                             ", node FROM mha4rdb.epoch WHERE epoch > %" PRIu64 " AND (epoch <= %" PRIu64
                             " OR epoch::numeric + timeline_base = %" PRIu32 " AND timeline_base >= %" PRId64
                             ") AND (%s OR split_part(node, '@', 2) IN ('', %s)) ORDER BY epoch DESC LIMIT 1",
             timeline, record->epoch, any ? (uint64_t)INT64_MAX : ordered, timeline,
             record->epoch ? record->base : INT64_MAX, state->disowned ? "NOT " MAY_FORGET : "true", cluster);
    PQfreemem(cluster);
    TRY(pg_query(session, statement, NULL, &row, err));
    if (PQntuples(row) == 1) {
        const char *author = any ? PQgetvalue(row, 0, 3) : "";

        epoch = strtoll(PQgetvalue(row, 0, 0), NULL, 10);
        base = min_int64(strtoll(PQgetvalue(row, 0, 1), NULL, 10), newest - (record->epoch ? epoch : 1));
        *record = (struct pg_record){.epoch = (uint64_t)epoch,
                                     .base = record->epoch && record->base > base ? record->base : base,
                                     .unconfirmed = any && (PQgetvalue(row, 0, 2)[0] != 't' ||
                                                            db_author_is_foreign(session->settings, author)),
                                     .system_identifier = known->system_identifier,
                                     .lsn = probe->replayed,
                                     .timeline = timeline};
        snprintf(record->author, sizeof record->author, "%s", author);
    }
    PQclear(row);
    return ERR_OK;
}

enum error_code pg_record_find(struct pg_session *session, const struct pg_known *known,
                               const struct pg_record_state *before, struct pg_probe *probe, bool *unread,
                               struct error *err)
{
    struct pg_record record = still_holds(before, known, probe) ? before->record : (struct pg_record){0};
    uint32_t timeline = timeline_at(&probe->history, probe->replayed);
    bool is_newest = record.epoch && !record.unconfirmed && record.epoch >= before->ordered &&
                     record.base >= (int64_t)timeline - (int64_t)record.epoch;
    bool paused = clock_now_us() < before->read_after_us;
    struct pg_records *records = known->records;
    enum error_code code = ERR_OK;
    struct error why;

    if (!is_newest && !paused)
        code = read_later(session, known, probe, before, &record, &why);
    if (code != ERR_OK && (code != ERR_REFUSED || (!record.epoch && !pg_met_lock(session, code))))
        return error_set(err, code, "%s", why.text);
    probe->epoch = record.epoch;
    probe->timeline_base = record.base;
    probe->epoch_unconfirmed = record.unconfirmed;
    memcpy(probe->epoch_author, record.author, sizeof probe->epoch_author);
    *unread = !record.epoch && (paused || code != ERR_OK);
    if (!records)
        return ERR_OK;
    pthread_mutex_lock(&records->lock);
    if (code != ERR_OK)
        records->state.read_after_us = clock_now_us() + READ_AGAIN_US;
    if (!probe->standby)
        records->state.primary_on = timeline;
    if (records->state.changes == before->changes &&
        (record.epoch != before->record.epoch || record.lsn != before->record.lsn)) {
        records->state.record = record;
        records->state.disowned = records->state.disowned && !record.epoch;
        records->state.changes++;
    }
    pthread_mutex_unlock(&records->lock);
    return ERR_OK;
}

/* ---- writing ---- */

/* Such a row may have the number of one of our epochs, and a new copy of this server goes by the highest. */
static bool has_rows_to_forget(struct pg_session *session)
{
    char statement[320 + 2 * DB_NODE_BYTES], *cluster;
    struct error ignored;
    int64_t count;

    if (!session->settings->cluster[0] || !(cluster = pg_quote(session, session->settings->cluster)))
        return false;
    snprintf(statement, sizeof statement,
             WITHOUT_WAITING "SELECT count(*) FROM mha4rdb.epoch "
                             "WHERE split_part(node, '@', 2) NOT IN ('', %s) AND " MAY_FORGET,
             cluster);
    PQfreemem(cluster);
    return pg_number(session, statement, NULL, &count, &ignored) == ERR_OK && count > 0;
}

bool pg_record_is_missing(struct pg_session *session, const struct pg_probe *probe)
{
    char statement[160];
    struct error ignored;
    int64_t count;

    if (!probe->epoch || probe->epoch_unconfirmed)
        return false;
    snprintf(statement, sizeof statement,
             WITHOUT_WAITING "SELECT count(*) FROM mha4rdb.epoch WHERE epoch = %" PRIu64, probe->epoch);
    return pg_number(session, statement, NULL, &count, &ignored) == ERR_OK &&
           (count == 0 || has_rows_to_forget(session));
}

enum error_code pg_record_insert(struct pg_session *session, uint64_t epoch, int64_t base, const char *node,
                                 struct error *err)
{
    char statement[512 + 2 * DB_AUTHOR_BYTES], author[DB_AUTHOR_BYTES], *literal;
    const char *forget = has_rows_to_forget(session) ? "SELECT mha4rdb.forget_epochs(); " : "";

    db_record_author(session->settings, node, author, sizeof author);
    if (!(literal = pg_quote(session, author)))
        return error_set(err, ERR_IO, "the connection is lost");
    snprintf(statement, sizeof statement,
             WITHOUT_WAITING "%sINSERT INTO mha4rdb.epoch (epoch, node, timeline_base) VALUES (%" PRIu64
                             ", %s, %" PRId64 ") ON CONFLICT DO NOTHING",
             forget, epoch, literal, base);
    PQfreemem(literal);
    return pg_run(session, statement, NULL, err);
}

enum error_code pg_record_write(struct pg_session *session, const struct pg_known *known,
                                const struct pg_probe *probe, uint64_t epoch, const char *node, uint64_t *lsn,
                                struct error *err)
{
    struct pg_records *records = known->records;
    struct pg_record record = {.epoch = epoch,
                               .base =
                                   timeline_base(epoch, pg_probe_base(probe, epoch), probe->history.timeline),
                               .system_identifier = known->system_identifier,
                               .timeline = probe->history.timeline};
    struct error why;
    enum error_code code;
    char text[24];

    code = pg_record_insert(session, epoch, record.base, node, &why);
    if (code == ERR_REFUSED && (pg_met_lock(session, code) || strcmp(session->state, STATE_NO_TABLE) == 0 ||
                                (probe->epoch && strcmp(session->state, STATE_NO_PRIVILEGE) == 0))) {
        log_warning("the row of epoch %" PRIu64 " will be added to mha4rdb.epoch later: %s", epoch, why.text);
        code = pg_run(session, PG_EMPTY_WRITE, NULL, &why);
    }
    if (code != ERR_OK)
        return error_set(err, code, "%s", why.text);
    TRY(pg_value(session, "SELECT pg_current_wal_flush_lsn()", NULL, text, sizeof text, err));
    lsn_parse(text, &record.lsn);
    *lsn = record.lsn;
    pthread_mutex_lock(&records->lock);
    records->state.record = record;
    records->state.disowned = false;
    records->state.ordered = epoch;
    records->state.primary_on = record.timeline;
    records->state.changes++;
    pthread_mutex_unlock(&records->lock);
    pg_records_save(records);
    return ERR_OK;
}
