/* The WAL from the copy to the target, as the files that a standby would have. Zeros follow the target, so no
 * server can go beyond it. A segment is released to the early server once all records that touch it have been seen. */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/postgres/history.h"
#include "backup/postgres/restore.h"
#include "common/base/io.h"
#include "db/postgres/timeline.h"

#define FOLDER "pg_wal/"
#define FILE_PATH_BYTES 64

/* A byte of the WAL, as it was. */
struct patch {
    uint64_t lsn;
    uint8_t value;
};

struct segments {
    struct pg_restore *restore;
    struct error *err; /* why the walk has stopped */
    uint64_t released;
    int file;
    char path[FILE_PATH_BYTES];
    struct piece_head head;
    struct wal_walk walk;
};

/* `timeline` 0: the one that has the byte at `lsn`. */
static void name_segment(const struct pg_restore *restore, uint32_t timeline, uint64_t lsn,
                         char path[FILE_PATH_BYTES])
{
    unsigned size = restore->format.segment_bytes;

    timeline_wal_file(timeline ?: history_file_at(&restore->order->until, lsn, size).timeline, lsn, size,
                      stpcpy(path, FOLDER));
}

/* Those that begin before `end`. The mark is also for an operator's own archive, which has the file already, and would
 * refuse one that was cut. */
static enum error_code release_segments(struct segments *segments, uint64_t end, struct error *err)
{
    for (; segments->released < end; segments->released += segments->restore->format.segment_bytes) {
        char path[FILE_PATH_BYTES];

        name_segment(segments->restore, 0, segments->released, path);
        TRY(pg_restore_write(SPRINTF(FOLDER "archive_status/%s.done", path + strlen(FOLDER)),
                             &(struct text){0}, err));
    }
    return ERR_OK;
}

static uint64_t segment_begin(const struct pg_restore *restore, uint64_t lsn)
{
    return lsn - lsn % restore->format.segment_bytes;
}

/* ---- CREATE TABLESPACE ---- */

static enum error_code put_byte(const struct pg_restore *restore, uint32_t timeline, struct patch patch,
                                bool may_be_gone, struct error *err)
{
    enum error_code code = ERR_OK;
    char path[FILE_PATH_BYTES];
    int fd;

    name_segment(restore, timeline, patch.lsn, path);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 ? errno != ENOENT || !may_be_gone
               : pwrite(fd, &patch.value, 1, (off_t)(patch.lsn % restore->format.segment_bytes)) != 1)
        code = pg_restore_failed("write", path, err);
    io_close(&fd);
    return code;
}

static enum error_code patch_record(struct pg_restore *restore, const struct wal_record *record,
                                    const uint8_t *wanted, struct error *err)
{
    const struct wal_format *format = &restore->format;

    for (uint32_t i = 0; i < record->length; i++) {
        struct patch old = {wal_record_end(record->begin, i + 1, format->page_bytes, format->segment_bytes) -
                                1,
                            record->bytes.data[i]};

        if (old.value == wanted[i])
            continue;
        text_add_bytes(&restore->patches, (const char *)&old, sizeof old);
        TRY(put_byte(restore, 0, (struct patch){old.lsn, wanted[i]}, false, err));
    }
    return restore->patches.failed ? error_set(err, ERR_NO_MEMORY, "no memory for the WAL") : ERR_OK;
}

/* Replaying this record would link to the live server's tablespace, and overwrite its files. With an empty
 * location the server uses whatever pg_tblspc/OID already is. */
static enum error_code divert_tablespace(struct pg_restore *restore, const struct wal_record *record,
                                         struct error *err)
{
    struct span location = wal_record_parts(record).main;
    unsigned oid = (unsigned)wal_take_number(&location, 4);
    uint8_t wanted[PATH_MAX];
    uint32_t crc;

    if (record->length > sizeof wanted || location.size == 0 || location.data[location.size - 1] != '\0')
        return error_set(err, ERR_CORRUPT, "the CREATE TABLESPACE at %s is not understood",
                         lsn_text(record->begin).text);
    memcpy(wanted, record->bytes.data, record->length);
    wanted[location.data - record->bytes.data] = '\0';
    crc = wal_record_crc(wanted, record->length);
    memcpy(wanted + WAL_CRC_OFFSET, &crc, sizeof crc);
    TRY(pg_places_add_tablespace(restore, oid, (const char *)location.data, err));
    return patch_record(restore, record, wanted, err);
}

enum error_code pg_segments_unpatch(const struct pg_restore *restore, struct error *err)
{
    struct patch old;

    for (size_t at = 0; at < restore->patches.size; at += sizeof old) {
        memcpy(&old, restore->patches.data + at, sizeof old);
        TRY(put_byte(restore, 0, old, true, err));
        TRY(put_byte(restore, restore->timeline, old, true, err));
    }
    return ERR_OK;
}

/* ---- records that change what a server reads as it starts, so that the early one must start again ---- */

static enum error_code take_parameters(struct pg_restore *restore, struct span values, struct error *err)
{
    for (unsigned i = 0; i < PG_PARAMETER_COUNT; i++) {
        unsigned value = (unsigned)wal_take_number(&values, i < PG_LOG_HINTS ? 4 : 1);

        restore->parameters[i] = i == PG_PREPARED ? MAX(restore->parameters[i], value) : value;
    }
    return pg_replay_stop_early(restore, err);
}

/* A checkpoint during the copy may have left the transaction's file in it. Since version 17 the server then
 * loses the transaction; see drop_future_prepared in postgresql-before-start. */
static enum error_code remove_prepared_file(struct pg_restore *restore, uint32_t xid, struct error *err)
{
    enum error_code code = ERR_OK;
    glob_t found;

    if (glob(SPRINTF("pg_twophase/*%08" PRIX32, xid), 0, NULL, &found) == 0 &&
        (code = pg_replay_stop_early(restore, err)) == ERR_OK)
        unlink(found.gl_pathv[0]);
    globfree(&found);
    return code;
}

static bool take_record(void *context, const struct wal_record *record)
{
    struct segments *segments = context;
    struct pg_restore *restore = segments->restore;

    restore->last_record = record->begin;
    if (record->begin < restore->redo)
        return true;
    if (record->type == WAL_PARAMETERS)
        return take_parameters(restore, wal_record_parts(record).main, segments->err) == ERR_OK;
    if (record->type == WAL_PREPARE)
        return remove_prepared_file(restore, record->xid, segments->err) == ERR_OK;
    return record->type != WAL_CREATE_TABLESPACE ||
           divert_tablespace(restore, record, segments->err) == ERR_OK;
}

/* ---- files ---- */

static enum error_code open_segment(struct segments *segments, struct error *err)
{
    const struct pg_restore *restore = segments->restore;
    bool is_cut = restore->until.lsn - segments->walk.at < restore->format.segment_bytes;

    io_close(&segments->file);
    name_segment(restore, 0, segments->walk.at, segments->path);
    segments->file = open(segments->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (segments->file < 0 ||
        (is_cut && (errno = posix_fallocate(segments->file, 0, restore->format.segment_bytes)) != 0))
        return pg_restore_failed("create", segments->path, err);
    return ERR_OK;
}

static enum error_code take_bytes(void *context, const void *data, size_t size, struct error *err)
{
    struct segments *segments = context;
    unsigned segment_bytes = segments->restore->format.segment_bytes;

    for (struct span rest = {.data = data, .size = size}; rest.size > 0;) {
        uint64_t offset = segments->walk.at % segment_bytes;
        struct span part = span_take(&rest, segment_bytes - offset);

        if (offset == 0)
            TRY(open_segment(segments, err));
        if (task_write(segments->file, part.data, part.size, err) != ERR_OK)
            return error_prefix(err, "cannot write %s", segments->path);
        TRY(wal_walk_add(&segments->walk, part.data, part.size, err));
        if (segments->walk.stopped)
            return err->code;
    }
    task_advance(0);
    return ERR_OK;
}

static enum error_code add_piece(struct segments *segments, struct feed *feed, struct error *err)
{
    const struct piece_head *head = &segments->head;
    uint64_t at = segments->walk.at;
    int plain = -1;
    enum error_code code = feed_piece(feed, &segments->head, &plain, pg_replay_look, segments->restore, err);

    if (code == ERR_OK && (plain < 0 || history_end(&head->from).lsn > at))
        code = error_set(err, ERR_CORRUPT, "the archive lacks the WAL at %s", lsn_text(at).text);
    if (code == ERR_OK)
        code = pg_piece_read(head, plain, at, MIN(history_end(&head->to).lsn, segments->restore->until.lsn),
                             take_bytes, segments, &segments->walk.stopped, err);
    io_close(&plain);
    return code;
}

/* A standby asks its source for every number, and a promotion takes the first that has no file. */
static enum error_code write_histories(const struct pg_restore *restore, struct error *err)
{
    uint32_t last = restore->order->as_replica ? restore->timeline : restore->timeline - 1;
    enum error_code code = ERR_OK;
    struct text text = {0};

    for (uint32_t timeline = last; timeline > 1 && code == ERR_OK; timeline--) {
        text_clear(&text);
        history_write(&restore->order->until, timeline, &text);
        code = pg_restore_write(SPRINTF(FOLDER "%08" PRIX32 ".history", timeline), &text, err);
    }
    text_free(&text);
    return code;
}

static enum error_code write_segments(struct segments *segments, struct feed *feed, struct error *err)
{
    struct pg_restore *restore = segments->restore;
    uint64_t to = restore->until.lsn;

    TRY(write_histories(restore, err));
    TRY(wal_walk_begin(&segments->walk, &restore->format, segments->released, take_record, segments, err));
    while (segments->walk.at < to) {
        uint64_t whole = segment_begin(restore, segments->walk.whole);

        if (whole > segments->released) {
            TRY(release_segments(segments, whole, err));
            TRY(pg_replay_early(restore, whole, err));
        }
        TRY(add_piece(segments, feed, err));
    }
    if (segments->walk.whole != to)
        return error_set(err, ERR_CORRUPT, "the target %s lies inside a record", lsn_text(to).text);
    TRY(pg_replay_stop_early(restore, err));
    /* A replica will complete the last one. */
    return release_segments(segments, restore->order->as_replica ? segment_begin(restore, to) : to, err);
}

enum error_code pg_segments_write(struct pg_restore *restore, struct feed *feed, struct error *err)
{
    struct segments *segments = calloc(1, sizeof *segments);
    enum error_code code;

    if (!segments)
        return error_set(err, ERR_NO_MEMORY, "no memory for the WAL");
    segments->restore = restore;
    segments->err = err;
    segments->released = segment_begin(restore, restore->redo);
    segments->file = -1;
    task_phase("replaying the log", restore->until.lsn - restore->redo);
    code = write_segments(segments, feed, err);
    io_close(&segments->file);
    free(segments);
    return code;
}
