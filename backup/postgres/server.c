#include "backup/postgres/server.h"

#include <inttypes.h>
#include <stdlib.h>

#include "backup/base/task.h"
#include "backup/postgres/history.h"
#include "common/base/clock.h"
#include "common/base/ip_address.h"
#include "db/postgres/rule.h"
#include "db/postgres/timeline.h"

/* A shutdown waits for a walsender that streams. This bounds the wait if we are frozen in mid-round. */
#define SENDER_OPTIONS "-c wal_sender_timeout=4s"

const struct field wal_format_fields[] = {FIELD(struct wal_format, major, UNSIGNED),
                                          FIELD(struct wal_format, page_bytes, UNSIGNED),
                                          FIELD(struct wal_format, segment_bytes, UNSIGNED), FIELD_END};

static enum error_code wait_as_task(int fd, short events, uint64_t until_us, struct error *err)
{
    enum error_code code = task_wait(fd, events, until_us, err);

    return code == ERR_TIMEOUT ? error_set(err, code, "timed out waiting for the server") : code;
}

bool pg_server_init(struct pg_server *server, const struct backup_settings *settings)
{
    bool made = pg_session_init(&server->sql, &settings->database, PG_BACKUP_NAME);

    made &= pg_session_init(&server->sender, &settings->database, PG_BACKUP_NAME);
    pg_session_limit_lock_waits(&server->sql, false);
    server->settings = settings;
    server->sql.wait = server->sender.wait = wait_as_task;
    server->sender.other_options = SENDER_OPTIONS;
    return made;
}

void pg_server_end(struct pg_server *server)
{
    pg_session_end(&server->sql);
    pg_session_end(&server->sender);
}

void pg_server_disconnect(struct pg_server *server)
{
    pg_session_close(&server->sql);
    pg_session_close(&server->sender);
}

static uint64_t next_deadline_us(const struct pg_server *server)
{
    return clock_now_us() + server->settings->timeout_s * UINT64_C(1000000);
}

struct pg_session *pg_server_sender(struct pg_server *server)
{
    server->sender.deadline_us = next_deadline_us(server);
    return &server->sender;
}

enum error_code pg_server_value(struct pg_server *server, const char *statement,
                                const char *const *parameters, char *out, size_t size, struct error *err)
{
    server->sql.deadline_us = next_deadline_us(server);
    if (pg_connect(&server->sql, NULL, err) != ERR_OK)
        return error_prefix(err, "cannot log in to the server as %s", server->settings->database.user);
    return pg_value(&server->sql, statement, parameters, out, size, err);
}

static enum error_code show_bytes(struct pg_session *sender, const char *command, unsigned *bytes,
                                  struct error *err)
{
    char text[32], *unit;
    enum error_code code = pg_value(sender, command, NULL, text, sizeof text, err);

    *bytes = (unsigned)strtoul(text, &unit, 10);
    *bytes <<= *unit == 'G' ? 30 : *unit == 'M' ? 20 : 0;
    return code;
}

static enum error_code connect_sender(struct pg_server *server, struct error *err)
{
    const struct db_settings *database = &server->settings->database;
    struct pg_session *sender = pg_server_sender(server);

    if (sender->connection)
        return ERR_OK;
    if (pg_connect_other(sender, database->host, database->port, true, err) != ERR_OK)
        return error_prefix(err, "cannot open a replication connection to %s",
                            IP_HOST_PORT(database->host, database->port));
    server->format.major = (unsigned)PQserverVersion(sender->connection) / 10000;
    TRY(show_bytes(sender, "SHOW wal_block_size", &server->format.page_bytes, err));
    TRY(show_bytes(sender, "SHOW wal_segment_size", &server->format.segment_bytes, err));
    return wal_format_is_valid(&server->format)
               ? ERR_OK
               : error_set(err, ERR_IO, "the server reports an invalid wal_block_size or wal_segment_size");
}

/* "" if there is no such column. */
static const char *column_value(const PGresult *row, int number)
{
    return PQntuples(row) > 0 && number < PQnfields(row) ? PQgetvalue(row, 0, number) : "";
}

enum error_code pg_server_identify(struct pg_server *server, struct error *err)
{
    struct position_timeline end;
    PGresult *row, *file = NULL;
    char command[40];
    bool valid;

    TRY(connect_sender(server, err));
    TRY(pg_query(&server->sender, "IDENTIFY_SYSTEM", NULL, &row, err));
    server->system_identifier = strtoull(column_value(row, 0), NULL, 10);
    end.timeline = (uint32_t)strtoul(column_value(row, 1), NULL, 10);
    valid = lsn_parse(column_value(row, 2), &end.lsn);
    PQclear(row);
    snprintf(command, sizeof command, "TIMELINE_HISTORY %" PRIu32, end.timeline);
    if (end.timeline > 1 && pg_query(&server->sender, command, NULL, &file, err) != ERR_OK)
        return error_prefix(err, "%s", command);
    valid = valid && history_parse(column_value(file, 1), end, &server->position);
    PQclear(file);
    return valid ? ERR_OK
                 : error_set(err, ERR_IO, "the server's history of timeline %" PRIu32 " is invalid",
                             end.timeline);
}
