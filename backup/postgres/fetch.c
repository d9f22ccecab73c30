/* The local server's WAL: fetching it (manual, "Streaming Replication Protocol"), and the slot that keeps it. */
#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/postgres/entries.h"
#include "backup/postgres/history.h"
#include "backup/postgres/parts.h"
#include "backup/postgres/server.h"
#include "common/base/clock.h"
#include "db/postgres/rule.h"
#include "db/postgres/timeline.h"

#define DATA_HEADER_BYTES 25
#define SIGN_OF_LIFE_US 500000
#define STATE_NO_FILE "58P01"

struct log_source {
    struct pg_server server;
    uint64_t open_at; /* where the last piece ended, with these transactions open */
    char open[ENTRIES_OPEN_TEXT_BYTES];
};

struct round {
    struct pg_server *server;
    struct piece_head *head;
    int out;
    uint64_t from;
    struct wal_entries entries;
    struct wal_walk walk;
};

static void close_source(struct log_source *source)
{
    if (source)
        pg_server_end(&source->server);
    free(source);
}

static struct log_source *open_source(const struct backup_settings *settings)
{
    struct log_source *source = calloc(1, sizeof *source);

    if (source && pg_server_init(&source->server, settings))
        return source;
    close_source(source);
    return NULL;
}

/* ---- the slot ---- */

/* Nobody streams from it. The dbworker drops it on a standby, once it is lost, and if its bound is lifted. */
#define SLOTS "FROM pg_get_replication_slots() WHERE slot_name "
#define DROP_SLOTS(names) "SELECT pg_drop_replication_slot(slot_name) " SLOTS "IN ('" names "')"
#define ADVANCE_SLOT(name)                                                \
    "SELECT pg_replication_slot_advance(slot_name, $1) " SLOTS "= '" name \
    "' AND restart_lsn < $1 AND wal_status <> 'lost'"
/* The last free one is left for a standby. */
#define CREATE_SLOT(name)                                                                                  \
    "SELECT pg_create_physical_replication_slot('" name "', true) WHERE NOT pg_is_in_recovery()"           \
    " AND current_setting('max_slot_wal_keep_size') <> '-1' AND NOT EXISTS (SELECT " SLOTS "= '" name "')" \
    " AND (SELECT count(*) + 1 FROM pg_get_replication_slots()) < "                                        \
    "current_setting('max_replication_slots')::int"

/* For the first repository and the second, which is off whenever the first is. */
static const struct {
    const char *create, *advance, *drop;
} slots[] = {
    {CREATE_SLOT(PG_BACKUP_SLOT), ADVANCE_SLOT(PG_BACKUP_SLOT),
     DROP_SLOTS(PG_BACKUP_SLOT "', '" PG_SECOND_BACKUP_SLOT)},
    {CREATE_SLOT(PG_SECOND_BACKUP_SLOT), ADVANCE_SLOT(PG_SECOND_BACKUP_SLOT),
     DROP_SLOTS(PG_SECOND_BACKUP_SLOT)},
};

static enum error_code release_log(struct log_source *source, const struct position *stored,
                                   struct error *err)
{
    char ignored[1];
    bool second = source->server.settings->second;
    enum error_code code =
        pg_server_value(&source->server, stored ? slots[second].create : slots[second].drop, NULL, ignored,
                        sizeof ignored, err);

    if (code == ERR_OK && stored) {
        struct lsn_text end = lsn_text(history_end(stored).lsn);

        code = pg_run(&source->server.sql, slots[second].advance, PG_PARAMETERS(end.text), err);
    }
    pg_server_disconnect(&source->server);
    return code == ERR_OK ? ERR_OK : error_prefix(err, "the archive's replication slot");
}

/* ---- where a line begins ---- */

static enum error_code identify_server(struct pg_server *server, const struct position *settled,
                                       struct error *err)
{
    struct position_timeline end = history_end(settled);

    TRY(pg_server_identify(server, err));
    if (end.lsn == 0 || !position_contains(&server->position, settled))
        return error_set(err, ERR_REFUSED, "the server does not have the settled position %" PRIu32 "@%s",
                         end.timeline, lsn_text(end.lsn).text);
    return ERR_OK;
}

/* A copy of a standby begins at the last checkpoint that it has replayed. */
static enum error_code begin_line(struct log_source *source, const struct position *settled,
                                  struct position *from, uint64_t *mark, struct error *err)
{
    struct pg_server *server = &source->server;
    char redo[24];
    uint64_t lsn;
    enum error_code code = pg_server_value(
        server,
        SPRINTF("%s; SELECT redo_lsn FROM pg_control_checkpoint()", slots[server->settings->second].create),
        NULL, redo, sizeof redo, err);

    if (code == ERR_OK)
        code = identify_server(server, settled, err);
    pg_server_disconnect(server);
    if (code != ERR_OK)
        return code;
    if (!lsn_parse(redo, &lsn))
        return error_set(err, ERR_IO, "the server reports no checkpoint");
    lsn = MIN(lsn, history_end(settled).lsn);
    history_cut(&server->position, lsn - lsn % server->format.segment_bytes, from);
    *mark = server->system_identifier;
    return ERR_OK;
}

/* ---- a piece ---- */

static bool count_entry(void *context, const struct wal_entry *entry)
{
    struct piece_head *head = context;

    head->transactions++;
    head->latest_us = MAX(head->latest_us, entry->time_us);
    return true;
}

static bool take_record(void *context, const struct wal_record *record)
{
    struct round *round = context;

    return wal_entries_add(&round->entries, record) && record->end - round->from < PIECE_BYTES;
}

static enum error_code take_message(struct round *round, struct span message, uint64_t until,
                                    struct error *err)
{
    struct span header = span_take(&message, DATA_HEADER_BYTES);
    struct span wal = span_take(&message, until - round->walk.at);

    if (wal_number_at(header, 0, 1) != 'w')
        return ERR_OK;
    if (be64toh(wal_number_at(header, 1, 8)) != round->walk.at)
        return error_set(err, ERR_IO, "the server sent another part of it");
    if (task_write(round->out, wal.data, wal.size, err) != ERR_OK)
        return error_prefix(err, "cannot write the piece");
    task_advance(0);
    return wal_walk_add(&round->walk, wal.data, wal.size, err);
}

/* Empty standby feedback: unlike a status update it has no position, so it cannot acknowledge a commit. */
static void show_life(struct pg_session *sender, uint64_t *shown_us)
{
    static const char feedback[25] = "h";

    if (clock_now_us() < *shown_us + SIGN_OF_LIFE_US)
        return;
    *shown_us = clock_now_us();
    if (PQputCopyData(sender->connection, feedback, sizeof feedback) == 1)
        PQflush(sender->connection);
}

/* Hanging up instead would put a line in the server's log in every round. */
static void end_stream(struct pg_session *sender)
{
    bool well = PQputCopyEnd(sender->connection, NULL) == 1 && PQflush(sender->connection) == 0;
    struct error ignored;

    for (size_t size = 1; well && size > 0;) {
        char *data;

        well = pg_receive_data(sender, &data, &size, &ignored) == ERR_OK;
        PQfreemem(data);
    }
    if (!well || pg_receive(sender, NULL, &ignored) != ERR_OK)
        pg_session_close(sender);
}

static enum error_code explain_early_end(struct pg_session *sender, struct error *err)
{
    PGresult *result;

    TRY(pg_receive_next(sender, &result, err));
    PQclear(result);
    return error_set(err, ERR_IO, "the server stopped sending");
}

static enum error_code stream_wal(struct round *round, struct position_timeline until, struct error *err)
{
    struct pg_session *sender = pg_server_sender(round->server);
    uint64_t shown_us = clock_now_us();
    enum error_code code;
    char command[96];

    snprintf(command, sizeof command, "START_REPLICATION PHYSICAL %s TIMELINE %" PRIu32,
             lsn_text(round->walk.at).text, until.timeline);
    code = pg_run(sender, command, NULL, err);
    while (code == ERR_OK && round->walk.at < until.lsn && !round->walk.stopped) {
        char *data;
        size_t size;

        show_life(sender, &shown_us);
        if ((code = pg_receive_data(sender, &data, &size, err)) != ERR_OK)
            break;
        if (size > DATA_HEADER_BYTES) /* a keepalive is no progress */
            pg_server_sender(round->server);
        code = size ? take_message(round, (struct span){(uint8_t *)data, size, false}, until.lsn, err)
                    : explain_early_end(sender, err);
        PQfreemem(data);
    }
    if (code == ERR_OK) {
        end_stream(sender);
        return ERR_OK;
    }
    if (code == ERR_REFUSED && strcmp(sender->state, STATE_NO_FILE) == 0)
        err->code = ERR_CORRUPT;
    return error_prefix(err, "cannot fetch the WAL from %s", lsn_text(round->walk.at).text);
}

static enum error_code check_history(const struct pg_server *server, const struct piece_head *head,
                                     struct error *err)
{
    struct position_timeline end = history_end(&head->from);
    enum position_order order = position_compare(&server->position, &head->from);

    if (head->mark != server->system_identifier)
        return error_set(err, ERR_CORRUPT,
                         "the server's system identifier is %" PRIu64 ", but the archive's is %" PRIu64,
                         server->system_identifier, head->mark);
    if (order == POSITION_EQUAL || order == POSITION_AHEAD)
        return ERR_OK;
    /* One that is merely behind has been replaced, or is still replaying: that ends no line. */
    return error_set(err, order == POSITION_BEHIND ? ERR_REFUSED : ERR_CORRUPT,
                     "the server's history does not include %" PRIu32 "@%s, where the archive ends",
                     end.timeline, lsn_text(end.lsn).text);
}

static enum error_code fill_piece(struct round *round, const struct position *settled, struct error *err)
{
    struct pg_server *server = round->server;
    struct piece_head *head = round->head;
    struct wal_walk *walk = &round->walk;
    uint64_t end = history_end(settled).lsn;

    TRY(identify_server(server, settled, err));
    TRY(check_history(server, head, err));
    TRY(wal_walk_begin(walk, &server->format, round->from, take_record, round, err));
    round->entries.major = server->format.major;
    round->entries.visit = count_entry;
    round->entries.context = head;
    head->transactions = head->latest_us = 0;
    while (walk->at < end && !walk->stopped) {
        struct position_timeline until =
            history_file_at(&server->position, walk->at, server->format.segment_bytes);

        until.lsn = MIN(until.lsn, end);
        TRY(stream_wal(round, until, err));
        if (!server->sender.connection && walk->at < end)
            TRY(identify_server(server, settled, err));
    }
    wal_entries_flush(&round->entries, clock_wall_us());
    history_cut(&server->position, walk->whole, &head->to);
    head->bytes = walk->whole - round->from;
    if (ftruncate(round->out, (off_t)head->bytes) != 0)
        return error_set(err, ERR_IO, "cannot write the piece: %s", strerror(errno));
    return ERR_OK;
}

static enum error_code write_detail(const struct log_source *source, struct piece_head *head,
                                    struct error *err)
{
    struct text detail = {0};

    fields_write(&detail, "", wal_format_fields, &source->server.format);
    if (source->open[0])
        text_add(&detail, " " PG_PIECE_OPEN "=%s", source->open);
    snprintf(head->detail, sizeof head->detail, "%s", detail.failed ? "" : detail.data + 1);
    text_free(&detail);
    return head->detail[0] ? ERR_OK : error_set(err, ERR_NO_MEMORY, "no memory for a piece");
}

static enum error_code fetch_piece(struct log_source *source, const struct position *settled,
                                   struct piece_head *head, int out, struct error *err)
{
    struct round *round = calloc(1, sizeof *round);
    enum error_code code;

    if (!round)
        return error_set(err, ERR_NO_MEMORY, "no memory for a piece");
    round->server = &source->server;
    round->head = head;
    round->out = out;
    round->from = history_end(&head->from).lsn;
    if (source->open_at != round->from)
        source->open[0] = '\0';
    wal_entries_load(&round->entries, source->open);
    code = fill_piece(round, settled, err);
    pg_server_disconnect(&source->server);
    if (code == ERR_OK && (code = write_detail(source, head, err)) == ERR_OK) {
        wal_entries_save(&round->entries, source->open);
        source->open_at = round->walk.whole;
    }
    free(round);
    return code;
}

const struct log_kind log_postgresql = {
    .open = open_source,
    .close = close_source,
    .begin = begin_line,
    .fetch = fetch_piece,
    .release = release_log,
    .scan = pg_piece_scan,
    .names = &names_postgresql,
    .holds = pg_position_holds,
};
