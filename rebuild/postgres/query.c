/* Sessions with the own server and with others, and how far each is. */
#include <poll.h>
#include <stdlib.h>

#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "rebuild/postgres/rebuild.h"

#define STATEMENT_US 30000000u

struct query *pg_query_open(void)
{
    return calloc(1, sizeof(struct query));
}

void pg_query_free(struct query *query)
{
    if (!query)
        return;
    if (query->made)
        pg_session_end(&query->session);
    tail_free(&query->tail);
    free(query);
}

bool pg_query_is_connected(const struct query *query)
{
    return query->session.connection != NULL;
}

void pg_query_close(struct query *query)
{
    if (query->made)
        pg_session_close(&query->session);
}

struct pg_session *pg_query_session(struct query *query)
{
    query->session.deadline_us = clock_now_us() + STATEMENT_US;
    return &query->session;
}

static enum error_code prepare_session(struct query *query, const struct db_settings *settings,
                                       struct error *err)
{
    if (!query->made && !pg_session_init(&query->session, settings, "mha4rdb-rebuild"))
        return error_set(err, ERR_IO, "no descriptor for a session with the database");
    query->made = true;
    return ERR_OK;
}

enum error_code pg_query_connect_own(struct query *own, const struct db_settings *settings, unsigned read_s,
                                     struct error *err)
{
    enum error_code code = prepare_session(own, settings, err);

    (void)read_s;
    own->own = true;
    if (code == ERR_OK)
        code = pg_query_probe(own, err);
    if (code == ERR_OK && own->probe.starting && !own->probe.paused)
        return error_set(err, ERR_IO, "it is still replaying its WAL");
    if (code == ERR_OK || !own->session.not_ready)
        own->not_ready_us = 0;
    else if (!own->not_ready_us)
        own->not_ready_us = clock_now_us();
    else if (own->timeout_us && clock_now_us() >= own->not_ready_us + own->timeout_us)
        code = err->code = ERR_TIMEOUT;
    return code;
}

enum error_code pg_query_connect_other(struct query *other, const struct db_settings *settings,
                                       const char *host, unsigned port, const char *who, struct error *err)
{
    if (prepare_session(other, settings, err) != ERR_OK ||
        pg_connect_other(pg_query_session(other), host, port, false, err) != ERR_OK)
        return error_prefix(err, "%s at %s", who, IP_HOST_PORT(host, port));
    return ERR_OK;
}

enum error_code pg_query_with_timeout(struct rebuild_run *run, struct query *query, const char *statement,
                                      PGresult **result, struct error *err)
{
    enum error_code code = pg_send(pg_query_session(query), statement, NULL, err);

    rebuild_run_lives(run);
    while (code == ERR_OK && !pg_has_answered(&query->session))
        code = rebuild_run_wait(run, PQsocket(query->session.connection), POLLIN, err);
    if (code == ERR_OK)
        return pg_receive(pg_query_session(query), result, err);
    pg_query_close(query);
    return code;
}

/* A history file is there before the first record of its timeline, so it is read after the position. */
static enum error_code probe_other_server(struct query *other, struct error *err)
{
    static const char question[] =
        "WITH place AS MATERIALIZED (SELECT pg_is_in_recovery() AS standby, CASE WHEN pg_is_in_recovery() "
        "THEN "
        "pg_last_wal_replay_lsn() ELSE pg_current_wal_flush_lsn() END AS lsn) "
        "SELECT standby, lsn, system_identifier, bytes_per_wal_segment, name, text "
        "FROM place, pg_control_system(), pg_control_init() LEFT JOIN (SELECT name, text FROM "
        "(SELECT name, encode(pg_read_binary_file('pg_wal/' || name, 0, 10000000, true), 'escape') AS text "
        "FROM place, pg_ls_dir('pg_wal', false, false) name WHERE name ~ '^[0-9A-F]{8}\\.history$') files "
        "WHERE text ~ '(?n)^[0-9]' ORDER BY name COLLATE \"C\" DESC LIMIT 1) newest ON true";
    struct pg_probe *probe = &other->probe;
    PGresult *result;
    bool read;

    if (pg_query(pg_query_session(other), question, NULL, &result, err) != ERR_OK)
        return error_prefix(err, "the donor's position");
    probe->standby = PQgetvalue(result, 0, 0)[0] == 't';
    other->known.system_identifier = (uint64_t)strtoll(PQgetvalue(result, 0, 2), NULL, 10);
    other->known.segment_bytes = strtoull(PQgetvalue(result, 0, 3), NULL, 10);
    probe->history = (struct timeline_history){.timeline = 1};
    read = lsn_parse(PQgetvalue(result, 0, 1), &probe->received) && other->known.segment_bytes > 0 &&
           (PQgetisnull(result, 0, 4) ||
            timeline_parse_history((uint32_t)strtoul(PQgetvalue(result, 0, 4), NULL, 16),
                                   PQgetvalue(result, 0, 5), &probe->history));
    PQclear(result);
    return read ? ERR_OK : error_set(err, ERR_CORRUPT, "the donor's position or history cannot be read");
}

enum error_code pg_query_probe(struct query *query, struct error *err)
{
    return query->own ? pg_probe(pg_query_session(query), &query->known, &query->probe, err)
                      : probe_other_server(query, err);
}

enum error_code pg_query_position(struct query *query, struct position *out, struct error *err)
{
    char text[PG_POSITION_BYTES] = "";

    TRY(pg_query_probe(query, err));
    if (query->probe.starting)
        return error_set(err, ERR_IO, "the server was restarted in the meantime");
    if (!query->probe.empty)
        timeline_position(&query->probe.history, query->probe.received, text, sizeof text);
    return position_parse(text, out) ? ERR_OK
                                     : error_set(err, ERR_CORRUPT, "\"%s\" is not a valid position", text);
}

/* The first file of a timeline begins with a copy of its parent's last, which may have been renamed. */
void pg_query_wal_file(const struct query *query, uint64_t lsn, char name[TIMELINE_FILE_BYTES])
{
    uint64_t size = query->known.segment_bytes, end = lsn - lsn % size + size;

    timeline_wal_file(
        timeline_at(&query->probe.history, end < query->probe.received ? end : query->probe.received), lsn,
        size, name);
}
