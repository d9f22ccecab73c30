/* log_mariadb and log_mysql: where the local server's binary log continues the archive.
 *
 * No session outlasts a round. An idle dump thread would keep the server from purging its log. */
#include <errno.h>
#include <fcntl.h>
#include <mysqld_error.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/mysql/cut.h"
#include "backup/mysql/dump.h"
#include "backup/mysql/gtid.h"
#include "backup/mysql/plugins.h"
#include "backup/mysql/scan.h"
#include "common/base/io.h"
#include "common/base/text.h"
#include "db/mysql/log_files.h"

#define READ_S 30
/* MariaDB counts a transaction before it has synced it, and sends it only afterwards. */
#define SYNC_PAUSE_US 100000
#define SYNC_PAUSES 20

struct log_source {
    const struct db_settings *database;
    /* What the last round ended with, if it succeeded. */
    bool known;
    struct position end;
    uint64_t mark;
    struct log_place place;
};

struct fetch {
    struct log_source *source;
    const struct position *settled;
    struct piece_head *head;
    FILE *out;
    struct query own;
    char newest[LOG_NAME_BYTES]; /* the server's current file; "" unless the place was sought */
    struct gather gather;
};

static struct log_source *open_source(const struct backup_settings *settings)
{
    struct log_source *source = calloc(1, sizeof *source);

    if (source)
        source->database = &settings->database;
    return source;
}

enum error_code cut_read_mark(struct query *own, uint64_t *mark, struct error *err)
{
    char text[32];
    enum error_code code =
        query_text(own, text, sizeof text, err, "SELECT written_us FROM mha4rdb.probe WHERE id = 2");

    *mark = strtoull(text, NULL, 10);
    return own->last_errno == ER_NO_SUCH_TABLE || own->last_errno == ER_BAD_DB_ERROR ? ERR_OK : code;
}

/* A copy needs the log only from its own end on, by when a replica has applied what is settled now. */
static enum error_code begin_line(struct log_source *source, const struct position *settled,
                                  struct position *from, uint64_t *mark, struct error *err)
{
    struct query own;
    enum error_code code = query_connect_own(&own, source->database, READ_S, err);

    if (code == ERR_OK)
        code = cut_read_mark(&own, mark, err);
    query_close(&own);
    *from = *settled;
    return code;
}

static enum error_code out_of_reach(const struct fetch *fetch, struct error *err)
{
    return error_set(err, ERR_CORRUPT,
                     "this server's binary log does not reach back to %s, where the archive ends",
                     gtid_format(&fetch->head->from).text);
}

/* What the server holds without having it in its log, the archive must have already. */
static enum error_code check_logged(struct fetch *fetch, struct error *err)
{
    const char *variable = fetch->own.mariadb ? "gtid_binlog_state" : "gtid_purged";
    const struct position *from = &fetch->head->from;
    char text[QUERY_TEXT_BYTES];
    struct position value;

    TRY(query_text(&fetch->own, text, sizeof text, err, "SELECT @@global.%s", variable));
    if (!position_parse(text, &value))
        return error_set(err, ERR_INVALID, "%s has more than %d parts", variable, POSITION_ITEMS_MAX);
    if (fetch->own.mariadb ? position_merge(&value, from) && gtid_covers(&value, fetch->settled)
                           : position_contains(from, &value))
        return ERR_OK;
    return out_of_reach(fetch, err);
}

static enum error_code check_history(struct fetch *fetch, struct error *err)
{
    struct position held;
    uint64_t mark = 0;

    TRY(cut_read_mark(&fetch->own, &mark, err));
    TRY(query_position(&fetch->own, &held, err));
    if (mark != fetch->head->mark)
        return error_set(err, ERR_CORRUPT, "this server's GTIDs were reset, or its data was restored");
    /* MySQL counts a transaction only once its acknowledgement has arrived. */
    position_merge(&held, fetch->settled);
    if (!gtid_covers(&held, &fetch->head->from))
        return error_set(err, ERR_CORRUPT,
                         "the archive ends at %s, which this server does not hold: it is at %s",
                         gtid_format(&fetch->head->from).text, gtid_format(&held).text);
    return check_logged(fetch, err);
}

/* The newest file that begins within the archive. */
static enum error_code find_first_file(struct fetch *fetch, struct log_place *place, struct error *err)
{
    char(*files)[LOG_FILE_BYTES] = NULL, history[QUERY_TEXT_BYTES];
    struct position before;
    unsigned count = 0;
    bool found = false;
    enum error_code code = log_files_list(&fetch->own, &files, &count, err);

    if (count)
        strcpy(fetch->newest, files[count - 1]);
    while (code == ERR_OK && count && !found) {
        code = log_files_read_history(&fetch->own, files[--count], history, sizeof history, &found, err);
        if (!fetch->own.mariadb && fetch->own.last_errno == ER_SPECIFIC_ACCESS_DENIED_ERROR)
            code = dump_lacks_privilege(fetch->source->database->user, err);
        found =
            found && log_files_parse_history(history, &before) && gtid_covers(&fetch->head->from, &before);
        task_advance(0);
    }
    if (found) {
        *place = (struct log_place){.offset = BINLOG_MAGIC_BYTES};
        strcpy(place->file, files[count]);
    }
    free(files);
    return code == ERR_OK && !found ? out_of_reach(fetch, err) : code;
}

/* A new line gets past the damage only if it can begin in a later file. */
static enum error_code classify_damage(const struct fetch *fetch, struct error *err)
{
    if (strcmp(fetch->gather.place.file, fetch->newest) != 0)
        return err->code = ERR_CORRUPT;
    text_append(err->text, sizeof err->text, "; run FLUSH BINARY LOGS on this server");
    return err->code = ERR_IO;
}

static enum error_code feed_gather(void *gather, bool begins, const uint8_t *bytes, size_t size,
                                   struct error *err)
{
    return (begins ? gather_event : gather_more)(gather, bytes, size, err);
}

/* Reads from the source's place, and moves it on. A place that led to an error is forgotten. */
static enum error_code read_from_place(struct fetch *fetch, struct error *err)
{
    struct log_place *place = &fetch->source->place;
    struct dump_reader reader = {&fetch->gather.place, &fetch->gather.done, feed_gather, &fetch->gather};
    bool seeks = !place->file[0] || place->offset > UINT32_MAX; /* a request has 32 bits for it */
    enum error_code code;

    if (seeks)
        TRY(find_first_file(fetch, place, err));
    gather_begin(&fetch->gather, place, fetch->settled, fetch->head, fetch->out);
    code = dump_read(fetch->source->database, &reader, err);
    *place = fetch->gather.place;
    if (code != ERR_OK) {
        place->file[0] = '\0';
        fetch->gather.done = false;
    }
    /* What precedes an error is kept, and an error counts only if seeking afresh does not avoid it. */
    if ((code == ERR_REFUSED || code == ERR_CORRUPT) && (fetch->head->transactions || !seeks))
        return ERR_OK;
    return code == ERR_REFUSED ? classify_damage(fetch, err) : code;
}

static enum error_code read_piece(struct fetch *fetch, struct error *err)
{
    enum error_code code = query_connect_own(&fetch->own, fetch->source->database, READ_S, err);

    if (code == ERR_OK)
        code = check_history(fetch, err);
    for (unsigned i = 0; code == ERR_OK && !fetch->gather.done && !fetch->head->transactions; i++) {
        if (i == SYNC_PAUSES)
            code = error_set(err, ERR_IO, "this server's binary log ends before %s",
                             gtid_format(fetch->settled).text);
        else if (i)
            code = task_pause(SYNC_PAUSE_US, err);
        if (code == ERR_OK)
            code = read_from_place(fetch, err);
    }
    if (code == ERR_OK)
        code = plugins_note(&fetch->own, fetch->head, err);
    query_close(&fetch->own);
    return code;
}

static enum error_code fetch_piece(struct log_source *source, const struct position *settled,
                                   struct piece_head *head, int out, struct error *err)
{
    bool continues = source->known && source->mark == head->mark &&
                     position_compare(&source->end, &head->from) == POSITION_EQUAL;
    struct fetch fetch = {.source = source, .settled = settled, .head = head};
    char buffer[1 << 16];
    int copy = fcntl(out, F_DUPFD_CLOEXEC, 0);
    enum error_code code = ERR_OK;

    fetch.out = copy < 0 ? NULL : fdopen(copy, "w");
    if (!fetch.out) {
        io_close(&copy);
        return error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
    }
    setvbuf(fetch.out, buffer, _IOFBF, sizeof buffer);
    if (!continues)
        source->place.file[0] = '\0';
    gather_begin(&fetch.gather, &source->place, settled, head, fetch.out);
    if (!continues || position_compare(settled, &head->from) != POSITION_EQUAL)
        code = read_piece(&fetch, err);
    if ((fclose(fetch.out) != 0 || ftruncate(out, (off_t)head->bytes) != 0) && code == ERR_OK)
        code = error_set(err, ERR_IO, "cannot write a piece of the log: %s", strerror(errno));
    source->known = code == ERR_OK;
    source->end = head->to;
    source->mark = head->mark;
    return code;
}

const struct log_kind log_mariadb = {
    .open = open_source,
    .begin = begin_line,
    .fetch = fetch_piece,
    .scan = scan_binlog,
    .holds = gtid_holds_mariadb,
    .rank = gtid_rank,
    .logical = true,
};

const struct log_kind log_mysql = {
    .open = open_source,
    .begin = begin_line,
    .fetch = fetch_piece,
    .scan = scan_binlog,
    .holds = gtid_holds_mysql,
    .logical = true,
};
