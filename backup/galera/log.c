/* log_galera: where the writer's binary log continues the archive, in the numbers of sieve.h.
 *
 * Each round reads the new part of the log twice: for the number of its end, and then for the pieces. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/galera/node.h"
#include "backup/mysql/gtid.h"
#include "backup/mysql/plugins.h"
#include "backup/mysql/scan.h"
#include "common/base/clock.h"
#include "common/base/io.h"
#include "common/base/log.h"
#include "db/mysql/log_files.h"

#define WARNING_US 3600000000u

struct log_source {
    struct backup_node node;
    struct log_place searched;        /* the log's end when `end` was found */
    struct sieve_cursor end, fetched; /* number 0: not known */
    uint64_t warned_us;
};

static struct log_source *open_source(const struct backup_settings *settings)
{
    struct log_source *source = calloc(1, sizeof *source);

    if (source)
        source->node.database = &settings->database;
    return source;
}

static enum error_code connect_source(struct log_source *source, struct error *err)
{
    uint64_t mark = source->node.mark;
    enum error_code code = backup_node_open(&source->node, source->node.database, err);

    if (source->node.mark != mark)
        source->end.number = source->fetched.number = 0;
    return code;
}

/* ---- the log's end ---- */

static enum error_code search_end(struct log_source *source, struct error *err)
{
    struct log_place stop;
    enum error_code code;

    TRY(backup_node_log_end(&source->node, &stop, err));
    if (source->end.number && stop.offset == source->searched.offset &&
        strcmp(stop.file, source->searched.file) == 0)
        return ERR_OK;
    source->searched = stop;
    if (source->end.number && backup_node_search(&source->node, &stop, &source->end, err) == ERR_OK)
        return ERR_OK;
    source->end = backup_node_cursor(stop.file);
    code = backup_node_search(&source->node, &stop, &source->end, err);
    if (code == ERR_REFUSED)
        text_append(err->text, sizeof err->text, "; run FLUSH BINARY LOGS on this server");
    return code;
}

static enum error_code anchor_end(struct log_source *source, struct error *err)
{
    TRY(backup_node_anchor(&source->node, err));
    TRY(search_end(source, err));
    return backup_node_check_number(&source->node, source->end.number, err);
}

static enum error_code find_end(struct log_source *source, bool joined, struct position *end,
                                struct error *err)
{
    enum error_code code = connect_source(source, err);

    if (code == ERR_OK && !joined)
        code = search_end(source, err);
    if (code == ERR_OK && (joined || !source->end.number))
        code = anchor_end(source, err);
    query_close(&source->node.sql);
    *end = sieve_position(&source->node.server, source->end.number);
    return code;
}

static enum error_code begin_line(struct log_source *source, const struct position *settled,
                                  struct position *from, uint64_t *mark, struct error *err)
{
    (void)err;
    source->fetched = source->end;
    *from = *settled;
    *mark = source->node.mark;
    return ERR_OK;
}

/* ---- pieces ---- */

struct fetch {
    struct log_source *source;
    struct piece_head *head;
    uint32_t from_stamp;
    uint64_t until;
    FILE *out;
    struct sieve sieve;
};

/* What precedes an error is kept; the next round meets the error again. */
static enum error_code read_from_cursor(struct fetch *fetch, const struct sieve_cursor *cursor,
                                        struct error *err)
{
    enum error_code code;

    fetch->sieve = (struct sieve){.server = &fetch->source->node.server, .cursor = *cursor};
    sieve_begin_piece(&fetch->sieve, fetch->head, fetch->from_stamp, fetch->until, fetch->out);
    code = backup_node_read(&fetch->source->node, &fetch->sieve, err);
    if (code == ERR_REFUSED || code == ERR_CORRUPT)
        return fetch->head->transactions ? ERR_OK : (err->code = ERR_CORRUPT);
    return code;
}

/* A file that begins too late is given up at its first Xid. */
static enum error_code seek_and_read(struct fetch *fetch, struct error *err)
{
    char(*files)[LOG_FILE_BYTES] = NULL;
    unsigned count = 0;
    enum error_code code = log_files_list(&fetch->source->node.sql, &files, &count, err);

    fetch->sieve = (struct sieve){0};
    while (code == ERR_OK && count && !fetch->sieve.joined && !fetch->sieve.began_before) {
        struct sieve_cursor cursor = backup_node_cursor(files[--count]);

        code = read_from_cursor(fetch, &cursor, err);
    }
    free(files);
    if (code != ERR_OK || fetch->sieve.joined)
        return code;
    return error_set(err, ERR_CORRUPT, "this server's binary log does not %s %s, where the archive ends",
                     fetch->sieve.began_before ? "have" : "reach back to",
                     gtid_format(&fetch->head->from).text);
}

static enum error_code read_piece(struct fetch *fetch, struct error *err)
{
    struct log_source *source = fetch->source;
    const struct piece_head *head = fetch->head;
    enum error_code code;

    if (head->mark != source->node.mark || head->from.count != 1 || !head->from.items[0].sequence)
        return error_set(err, ERR_CORRUPT, "Galera has begun a new history");
    if (source->fetched.number == head->from.items[0].sequence &&
        (code = read_from_cursor(fetch, &source->fetched, err)) != ERR_CORRUPT)
        return code;
    return seek_and_read(fetch, err);
}

static void warn_of_local_rows(struct log_source *source)
{
    if (source->warned_us && clock_now_us() < source->warned_us + WARNING_US)
        return;
    source->warned_us = clock_now_us();
    log_warning("%s has changes that Galera did not replicate, as to MyISAM tables or with wsrep_on = OFF; "
                "they are not archived",
                source->fetched.place.file);
}

static enum error_code fetch_piece(struct log_source *source, const struct position *settled,
                                   struct piece_head *head, int out, struct error *err)
{
    struct fetch fetch = {.source = source, .head = head, .until = settled->items[0].sequence};
    int copy = fcntl(out, F_DUPFD_CLOEXEC, 0);
    enum error_code code;

    fetch.out = copy < 0 ? NULL : fdopen(copy, "w");
    if (!fetch.out) {
        io_close(&copy);
        return error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
    }
    sscanf(head->detail, "stamp=%" SCNu32, &fetch.from_stamp);
    code = connect_source(source, err);
    if (code == ERR_OK)
        code = read_piece(&fetch, err);
    snprintf(head->detail, sizeof head->detail, "stamp=%" PRIu32, fetch.sieve.cursor.stamp);
    if (code == ERR_OK)
        code = plugins_note(&source->node.sql, head, err);
    query_close(&source->node.sql);
    if ((fclose(fetch.out) != 0 || ftruncate(out, (off_t)head->bytes) != 0) && code == ERR_OK)
        code = error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
    if (code != ERR_OK)
        return code;
    source->fetched = fetch.sieve.cursor;
    if (fetch.sieve.left_out)
        warn_of_local_rows(source);
    return ERR_OK;
}

static enum error_code holds_transaction(const struct position *position, const char *id, bool *held,
                                         struct error *err)
{
    if (strncmp(id, "0-", 2) == 0 && gtid_holds_mariadb(position, id, held, err) == ERR_OK)
        return ERR_OK;
    return error_set(
        err, ERR_INVALID,
        "\"%.100s\" is not a transaction as mhactl backup find shows it, such as 0-2556055554-84964000", id);
}

/* Galera's seqno. A transaction that logs none has used one all the same. */
static uint64_t position_rank(const struct position *position)
{
    return position->items[0].sequence / SIEVE_STEP + position->items[0].sequence % SIEVE_STEP;
}

const struct log_kind log_galera = {
    .open = open_source,
    .find_end = find_end,
    .begin = begin_line,
    .fetch = fetch_piece,
    .scan = scan_binlog,
    .holds = holds_transaction,
    .rank = position_rank,
    .logical = true,
};
