/* A full copy, by BASE_BACKUP (manual, "Streaming Replication Protocol"). */
#include <stdlib.h>
#include <string.h>

#include "backup/base/task.h"
#include "backup/postgres/harvest.h"
#include "backup/postgres/history.h"
#include "backup/postgres/omitted.h"
#include "backup/postgres/parts.h"
#include "backup/postgres/secrets.h"
#include "backup/postgres/server.h"
#include "backup/repository/table_names.h"
#include "db/postgres/timeline.h"

/* TABLESPACE_MAP keeps links to the live tablespaces out of the archive. */
#define COMMAND "BASE_BACKUP (LABEL 'mha4rdb', CHECKPOINT 'fast', WAIT false, PROGRESS, TABLESPACE_MAP)"

struct copy {
    struct pg_server server;
    struct repository *repository;
    struct line_name line;
    struct manifest *manifest;
    struct stream_writer *writer;
    struct text detail;
    struct pg_omitted omitted;
    struct pg_secrets secrets;
    struct harvest harvest;
};

static enum error_code unexpected_answer(struct error *err)
{
    return error_set(err, ERR_IO, "the server's answer to BASE_BACKUP is not understood");
}

static void add_word(struct copy *copy, const char *key, const char *value)
{
    text_add(&copy->detail, " %s=", key);
    text_add_value(&copy->detail, value);
}

static enum error_code add_setting(struct copy *copy, const char *name, struct error *err)
{
    char value[1024];

    TRY(pg_server_value(&copy->server, "SELECT current_setting($1)", PG_PARAMETERS(name), value, sizeof value,
                        err));
    if (value[0])
        add_word(copy, name, value);
    return ERR_OK;
}

static enum error_code expect_result(struct copy *copy, ExecStatusType status, int columns, PGresult **result,
                                     struct error *err)
{
    if (pg_receive_next(pg_server_sender(&copy->server), result, err) != ERR_OK)
        return error_prefix(err, "BASE_BACKUP");
    if (PQresultStatus(*result) == status && PQnfields(*result) >= columns)
        return ERR_OK;
    PQclear(*result);
    return unexpected_answer(err);
}

static enum error_code receive_lsn(struct copy *copy, uint64_t *lsn, struct error *err)
{
    PGresult *row;
    bool valid;

    TRY(expect_result(copy, PGRES_TUPLES_OK, 1, &row, err));
    valid = PQntuples(row) == 1 && lsn_parse(PQgetvalue(row, 0, 0), lsn);
    PQclear(row);
    return valid ? ERR_OK : unexpected_answer(err);
}

static enum error_code receive_sizes(struct copy *copy, struct error *err)
{
    uint64_t bytes = 0;
    PGresult *rows;
    int count;

    TRY(expect_result(copy, PGRES_TUPLES_OK, 3, &rows, err));
    count = PQntuples(rows);
    for (int i = 0; i < count; i++)
        bytes += strtoull(PQgetvalue(rows, i, 2), NULL, 10) * 1024;
    PQclear(rows);
    if (count > COPY_STREAMS_MAX)
        return error_set(err, ERR_REFUSED, "the server has %d tablespaces, and a copy holds at most %d",
                         count - 1, COPY_STREAMS_MAX - 1);
    task_phase("copying", bytes);
    return ERR_OK;
}

static enum error_code finish_stream(struct copy *copy, struct error *err)
{
    enum error_code code = copy->writer ? stream_writer_finish(copy->writer, err) : ERR_OK;

    stream_writer_free(copy->writer);
    copy->writer = NULL;
    return code;
}

static void see_file(void *context, const char *name)
{
    struct copy *copy = context;

    pg_omitted_see(&copy->omitted, name);
    harvest_begin_file(&copy->harvest, name);
}

static void read_file(void *context, const char *data, size_t size)
{
    harvest_add(&((struct copy *)context)->harvest, data, size);
}

static enum error_code store_names(struct copy *copy, struct error *err)
{
    struct text names = {0};
    enum error_code code;

    harvest_finish(&copy->harvest, copy->server.format.major, &names);
    code = table_names_put(copy->repository, copy->line, copy->manifest->name, &names, err);
    text_free(&names);
    return code;
}

/* `file` is "base.tar" or "OID.tar". */
static enum error_code begin_stream(struct copy *copy, const char *file, const char *location,
                                    struct error *err)
{
    char name[sizeof copy->manifest->streams[0].name] = PG_STREAM_BASE;

    TRY(finish_stream(copy, err));
    copy->secrets = (struct pg_secrets){.see = see_file, .read = read_file, .see_context = copy};
    if (location[0]) {
        snprintf(name, sizeof name, PG_STREAM_TABLESPACE "%lu", strtoul(file, NULL, 10));
        add_word(copy, name, location);
    }
    return stream_writer_open(copy->repository, copy->line, copy->manifest, name, &copy->writer, err);
}

static enum error_code store_bytes(void *writer, const void *data, size_t size, struct error *err)
{
    return stream_writer_add(writer, data, size, err);
}

/* libpq puts a NUL after each message. */
static enum error_code take_message(struct copy *copy, const char *data, size_t size, struct error *err)
{
    if (data[0] == 'd' && copy->writer)
        return pg_secrets_filter(&copy->secrets, data + 1, size - 1, store_bytes, copy->writer, err);
    if (data[0] == 'n' && strlen(data) < size)
        return begin_stream(copy, data + 1, data + strlen(data) + 1, err);
    return data[0] == 'p' ? ERR_OK : unexpected_answer(err);
}

static enum error_code receive_streams(struct copy *copy, struct error *err)
{
    enum error_code code = ERR_OK;
    PGresult *result;

    TRY(expect_result(copy, PGRES_COPY_OUT, 0, &result, err));
    PQclear(result);
    for (size_t size = 1; code == ERR_OK && size > 0;) {
        char *data;

        if (pg_receive_data(pg_server_sender(&copy->server), &data, &size, err) != ERR_OK)
            return error_prefix(err, "BASE_BACKUP");
        if (size > 0)
            code = take_message(copy, data, size, err);
        PQfreemem(data);
    }
    return code;
}

/* A standby reports its minimum recovery point, which need not be the end of a record, nor lie after the
 * checkpoint. Its replay position is both. */
static enum error_code find_end(struct copy *copy, uint64_t *end, struct error *err)
{
    uint64_t replayed;
    char text[24];

    TRY(receive_lsn(copy, end, err));
    if (pg_receive(&copy->server.sender, NULL, err) != ERR_OK) /* wrong page checksums are reported last */
        return error_prefix(err, "BASE_BACKUP");
    TRY(pg_server_value(&copy->server, "SELECT pg_last_wal_replay_lsn()", NULL, text, sizeof text, err));
    if (lsn_parse(text, &replayed) && replayed > *end)
        *end = replayed;
    return pg_server_identify(&copy->server, err);
}

/* Version 15 would leave them out without a word. */
static enum error_code refuse_in_place_tablespaces(struct pg_server *server, struct error *err)
{
    static const char question[] =
        "SELECT spcname FROM pg_tablespace WHERE pg_tablespace_location(oid) LIKE 'pg_tblspc/%'";
    char name[64] = "";

    if (server->format.major < 16)
        TRY(pg_server_value(server, question, NULL, name, sizeof name, err));
    if (name[0])
        return error_set(
            err, ERR_REFUSED,
            "the tablespace %s has no location, so it cannot be copied; move its tables and drop it", name);
    return ERR_OK;
}

static enum error_code make_copy(struct copy *copy, struct error *err)
{
    struct pg_server *server = &copy->server;
    struct manifest *manifest = copy->manifest;
    uint64_t redo = 0, end = 0;
    const char *version;

    TRY(pg_server_identify(server, err));
    TRY(add_setting(copy, PG_COPY_PREPARED, err));
    TRY(add_setting(copy, PG_COPY_LIBRARIES, err));
    TRY(refuse_in_place_tablespaces(server, err));
    pg_session_close(&server->sql);
    version = PQparameterStatus(server->sender.connection, "server_version") ?: "";
    snprintf(manifest->server_version, sizeof manifest->server_version, "%.*s", (int)strcspn(version, " "),
             version);
    task_phase("waiting for a checkpoint", 0);
    PQsetNoticeReceiver(server->sender.connection, pg_omitted_hear, &copy->omitted);
    TRY(pg_send(&server->sender, COMMAND, NULL, err));
    TRY(receive_lsn(copy, &redo, err));
    TRY(receive_sizes(copy, err));
    TRY(receive_streams(copy, err));
    TRY(find_end(copy, &end, err));
    TRY(pg_omitted_finish(&copy->omitted, server, err));
    pg_server_disconnect(server);
    history_cut(&server->position, redo - redo % server->format.segment_bytes, &manifest->from);
    history_cut(&server->position, end, &manifest->to);
    manifest->mark = server->system_identifier;
    add_word(copy, PG_COPY_REDO, lsn_text(redo).text);
    fields_write(&copy->detail, "", wal_format_fields, &server->format);
    if (copy->detail.failed || copy->detail.size > sizeof manifest->detail)
        return error_set(err, ERR_NO_MEMORY, "the tablespaces' locations do not fit into the manifest");
    memcpy(manifest->detail, copy->detail.data + 1, copy->detail.size);
    TRY(finish_stream(copy, err));
    return store_names(copy, err);
}

enum error_code pg_backup_copy(const struct backup_settings *settings, struct repository *repository,
                               struct line_name line, struct manifest *manifest, struct error *err)
{
    struct copy copy = {
        .repository = repository, .line = line, .manifest = manifest, .omitted.manifest = manifest};
    enum error_code code = pg_server_init(&copy.server, settings)
                               ? make_copy(&copy, err)
                               : error_set(err, ERR_IO, "no descriptor for a session with the server");

    pg_server_end(&copy.server);
    stream_writer_free(copy.writer);
    text_free(&copy.detail);
    pg_omitted_free(&copy.omitted);
    harvest_free(&copy.harvest);
    return code;
}
