/* This server's errant transactions: the rows that those transactions have left, read from the server itself,
 * and its WAL from the fork on, which has everything else. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"
#include "common/base/quote.h"
#include "rebuild/postgres/command.h"
#include "rebuild/postgres/rebuild.h"

#define POLL_US 20000u
#define CHUNK_BYTES (1u << 20)    /* the smallest WAL file */
#define SPARE_BYTES (64ull << 20) /* the agent's own log is on the same disk */

/* ---- finding ---- */

static enum error_code cannot_save(const struct rebuild_run *run, struct save_parts *parts, const char *why,
                                   struct error *err)
{
    if (run->order.discard) {
        log_notice("as the operator chose, some of this node's errant transactions are discarded: %s", why);
        text_append(parts->incomplete, sizeof parts->incomplete, "%s%s", parts->incomplete[0] ? ", and " : "",
                    why);
        return ERR_OK;
    }
    return error_set(err, ERR_REFUSED,
                     "cannot save this node's errant transactions: %s; dump what you need, then run: "
                     "mhactl rebuild --node %s --discard",
                     why, run->settings->database.node);
}

/* No query shows what has not been replayed. Readers can hold replay up. */
static enum error_code replay_received_wal(struct rebuild_run *run, struct save_parts *parts,
                                           struct error *err)
{
    struct query *own = parts->own;
    enum error_code code = ERR_OK;
    char end[20];

    TRY(pg_query_probe(own, err));
    if (own->probe.drained)
        return ERR_OK;
    if (own->known.recovery_target[0]) /* to resume replay at it would end recovery */
        return error_set(err, ERR_REFUSED,
                         "%s is set, so the server cannot replay its errant transactions; remove that "
                         "setting, and restart the server",
                         own->known.recovery_target);
    if (own->probe.delay_ms > 0) {
        log_notice("recovery_min_apply_delay is set to 0, to find this server's errant transactions");
        code = pg_run(pg_query_session(own), "ALTER SYSTEM SET recovery_min_apply_delay = 0", NULL, err);
    }
    if (code == ERR_OK)
        code = pg_run(pg_query_session(own),
                      "SELECT pg_reload_conf(), pg_wal_replay_resume(), mha4rdb.end_sessions()", NULL, err);
    while (code == ERR_OK && !own->probe.drained) {
        uint64_t replayed = own->probe.replayed;

        if (own->probe.damaged) {
            lsn_format(replayed, end, sizeof end);
            return cannot_save(run, parts, SPRINTF("the WAL that it has received is damaged after %s", end),
                               err);
        }
        code = rebuild_run_pause(run, POLL_US, err);
        if (code == ERR_OK)
            code = pg_query_probe(own, err);
        if (own->probe.replayed != replayed)
            rebuild_run_lives(run);
    }
    return code == ERR_TIMEOUT ? error_prefix(err, "the server does not replay its errant transactions")
                               : code;
}

/* From where on the server has all of its WAL. */
static enum error_code find_oldest(struct query *own, uint64_t *oldest, struct error *err)
{
    uint64_t size = own->known.segment_bytes, end = own->probe.replayed;
    PGresult *files;
    int row = 0;

    TRY(pg_query(pg_query_session(own), "SELECT name FROM pg_ls_waldir() ORDER BY name COLLATE \"C\" DESC",
                 NULL, &files, err));
    for (*oldest = end; *oldest > 0; *oldest = (*oldest - 1) / size * size) {
        char name[TIMELINE_FILE_BYTES];

        pg_query_wal_file(own, *oldest - 1, name);
        while (row < PQntuples(files) && strcmp(PQgetvalue(files, row, 0), name) != 0)
            row++;
        if (row == PQntuples(files))
            break;
    }
    PQclear(files);
    return ERR_OK;
}

struct reading {
    struct tail *tail;
    void (*see)(struct tail *tail, const char *line);
};

static enum error_code hear_reading(void *context, const char *line, struct error *err)
{
    const struct reading *reading = context;

    if (line[0] == '>')
        reading->see(reading->tail, line + 1);
    return reading->tail->failed ? error_set(err, ERR_NO_MEMORY, "no memory") : ERR_OK;
}

/* Frees `request`. */
static enum error_code run_command(struct rebuild_run *run, const struct query *own, struct text *request,
                                   const char *verb, const struct command_listener *listener,
                                   struct error *err)
{
    enum error_code code;

    text_add(request, "directory %s\n", own->known.data_directory);
    code = own->tail.failed ? error_set(err, ERR_NO_MEMORY, "no memory")
                            : pg_command_run(run, request, verb, listener, err);
    text_free(request);
    return code == ERR_IO ? error_prefix(err, "cannot save this node's errant transactions") : code;
}

static enum error_code choose_zone(struct tail *tail, struct error *err)
{
    unsigned char random[TAIL_ZONE_BYTES - 1];

    if (getrandom(random, sizeof random, 0) != sizeof random)
        return error_set(err, ERR_IO, "getrandom: %s", strerror(errno));
    for (size_t i = 0; i < sizeof random; i++)
        tail->zone[i] = (char)('a' + random[i] % 26);
    return ERR_OK;
}

static enum error_code read_records(struct rebuild_run *run, struct query *own, uint64_t from,
                                    void (*see)(struct tail *, const char *), struct error *err)
{
    struct reading reading = {&own->tail, see};
    struct text request = {0};
    uint64_t size = own->known.segment_bytes;
    char name[TIMELINE_FILE_BYTES], first[20], last[20];

    TRY(choose_zone(&own->tail, err));
    for (uint64_t at = from - from % size; at < own->probe.replayed; at += size) {
        pg_query_wal_file(own, at, name);
        text_add(&request, "file %s\n", name);
    }
    lsn_format(from, first, sizeof first);
    lsn_format(own->probe.replayed, last, sizeof last);
    text_add(&request, "from %s\nto %s\nzone %s\n", first, last, own->tail.zone);
    TRY(run_command(run, own, &request, "records", &(struct command_listener){&reading, hear_reading, NULL},
                    err));
    return own->tail.in_name ? error_set(err, ERR_IO,
                                         "cannot save this node's errant transactions: pg_waldump's "
                                         "record of a prepared transaction has no time in the zone of TZ")
                             : ERR_OK;
}

/* From further and further back, until no transaction of the tail can have begun earlier. */
static enum error_code read_changes(struct rebuild_run *run, struct query *own, uint64_t fork,
                                    uint64_t oldest, struct error *err)
{
    uint64_t size = own->known.segment_bytes, start = fork - fork % size;

    for (uint64_t back = 0;; back = 4 * back + size) {
        uint64_t from = start - oldest > back ? start - back : oldest;

        tail_forget_changes(&own->tail);
        TRY(read_records(run, own, own->tail.has_oldest ? from : fork, tail_see_change, err));
        if (own->tail.far_enough || from == oldest)
            return ERR_OK;
    }
}

static void add_relation(struct text *request, struct tail_relation *relation)
{
    text_add(request, "relation %" PRIu32 " %" PRIu32 " %" PRIu32 " ", relation->database,
             relation->tablespace, relation->file);
    tail_write_set(&relation->blocks, request);
    text_add(request, "\n");
}

static enum error_code read_names(struct rebuild_run *run, struct query *own, struct error *err)
{
    struct reading reading = {&own->tail, tail_see_name};
    struct text request = {0};

    for (size_t i = 0; i < own->tail.relation_count; i++)
        add_relation(&request, &own->tail.relations[i]);
    return run_command(run, own, &request, "names", &(struct command_listener){&reading, hear_reading, NULL},
                       err);
}

enum error_code save_rows_find(struct rebuild_run *run, struct query *own, const struct errant *errant,
                               struct save_parts *parts, struct error *err)
{
    struct tail *tail = &own->tail;
    uint64_t fork = errant->ranges[0].first, oldest = 0;
    enum error_code code;

    *parts = (struct save_parts){.own = own, .nothing = true};
    if (fork == 0) /* foreign data, which the operator has given up */
        return ERR_OK;
    TRY(replay_received_wal(run, parts, err));
    if (own->probe.replayed <= fork)
        return ERR_OK;
    code = find_oldest(own, &oldest, err);
    if (code == ERR_OK && oldest > fork)
        return cannot_save(run, parts, "its WAL from the fork on has been removed", err);
    if (code == ERR_OK)
        code = read_records(run, own, fork, tail_see_end, err);
    tail_ends_seen(tail);
    if (code == ERR_OK && tail->xid_count > 0) {
        code = read_changes(run, own, fork, oldest, err);
        if (code == ERR_OK && !tail->far_enough)
            code = cannot_save(run, parts, "one of those transactions may have begun before its oldest WAL",
                               err);
    }
    if (code == ERR_OK && tail->relation_count > 0)
        code = read_names(run, own, err);
    if (code != ERR_OK)
        return code;
    parts->transactions = tail_count(tail);
    parts->nothing = parts->transactions == 0;
    parts->list = calloc(1, sizeof *parts->list);
    if (!parts->list || tail->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    parts->count = 1;
    parts->list->first = tail->first_lsn && tail->first_lsn < fork ? tail->first_lsn : fork;
    parts->list->end = own->probe.replayed;
    pg_query_wal_file(own, parts->list->first, parts->list->file);
    return ERR_OK;
}

/* ---- writing ---- */

static enum error_code cannot_write(const char *path, struct error *err)
{
    return error_set(err, ERR_IO, "%s cannot be written: %s", path, strerror(errno));
}

static enum error_code copy_chunk(struct query *own, const char *name, uint64_t offset, FILE *to,
                                  struct error *err)
{
    char statement[128];
    PGresult *result;
    unsigned char *bytes;
    size_t size = 0;

    snprintf(statement, sizeof statement, "SELECT mha4rdb.read_wal(%s, %" PRIu64 ", %u)",
             QUOTED(PG_STRING, name), offset, CHUNK_BYTES);
    TRY(pg_query(pg_query_session(own), statement, NULL, &result, err));
    bytes = PQunescapeBytea((const unsigned char *)PQgetvalue(result, 0, 0), &size);
    PQclear(result);
    if (bytes)
        fwrite(bytes, 1, size, to);
    PQfreemem(bytes);
    return bytes && size == CHUNK_BYTES ? ERR_OK
                                        : error_set(err, ERR_IO, "the WAL file %s cannot be read", name);
}

/* What follows the end of the WAL is left a hole. */
static enum error_code copy_file(struct rebuild_run *run, struct query *own, const char *folder,
                                 uint64_t begin, struct error *err)
{
    uint64_t size = own->known.segment_bytes;
    char name[TIMELINE_FILE_BYTES], path[SAVE_PATH_BYTES + TIMELINE_FILE_BYTES];
    enum error_code code = ERR_OK;
    FILE *file;
    int fd;

    pg_query_wal_file(own, begin, name);
    snprintf(path, sizeof path, "%s/%s", folder, name);
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    file = fd < 0 ? NULL : fdopen(fd, "w");
    if (!file) {
        code = cannot_write(path, err);
        io_close(&fd);
        return code;
    }
    for (uint64_t at = 0; code == ERR_OK && at < size && begin + at < own->probe.replayed;
         at += CHUNK_BYTES) {
        rebuild_run_lives(run);
        code = rebuild_run_check(run, err);
        if (code == ERR_OK)
            code = copy_chunk(own, name, at, file, err);
    }
    if (code == ERR_OK &&
        (fflush(file) != 0 || ferror(file) || ftruncate(fd, (off_t)size) != 0 || fsync(fd) != 0))
        code = cannot_write(path, err);
    fclose(file);
    return code;
}

static enum error_code check_room(const char *folder, uint64_t bytes, struct error *err)
{
    struct statvfs space;

    if (statvfs(folder, &space) != 0 || (uint64_t)space.f_bavail * space.f_frsize >= bytes + SPARE_BYTES)
        return ERR_OK;
    return error_set(err, ERR_IO,
                     "cannot save this node's errant transactions: %s needs at least %" PRIu64
                     " MB free; make room and try again",
                     folder, (uint64_t)(bytes + SPARE_BYTES) >> 20);
}

struct writing {
    const struct save_place *place;
    struct text rows; /* not written yet */
};

static enum error_code flush_rows(struct writing *writing, struct error *err)
{
    const struct text *rows = &writing->rows;

    if (rows->failed)
        return error_set(err, ERR_NO_MEMORY, "no memory");
    TRY(check_room(writing->place->top, rows->size, err));
    for (size_t done = 0; done < rows->size;) {
        ssize_t n = write(writing->place->events_fd, rows->data + done, rows->size - done);

        if (n < 0 && errno != EINTR)
            return cannot_write(writing->place->events, err);
        done += n > 0 ? (size_t)n : 0;
    }
    text_clear(&writing->rows);
    return ERR_OK;
}

static enum error_code hear_rows(void *context, const char *line, struct error *err)
{
    struct writing *writing = context;

    if (line[0] == '>')
        text_add(&writing->rows, "%s\n", line + 1);
    return writing->rows.size >= CHUNK_BYTES ? flush_rows(writing, err) : ERR_OK;
}

static bool has_lost_file(const struct tail *tail, uint32_t database)
{
    for (size_t i = 0; i < tail->relation_count; i++)
        if (tail->relations[i].database == database && tail->relations[i].class == TAIL_GONE)
            return true;
    return false;
}

static enum error_code write_rows(struct rebuild_run *run, struct query *own, const struct save_place *place,
                                  struct error *err)
{
    struct tail *tail = &own->tail;
    struct writing writing = {.place = place};
    struct text request = {0};
    enum error_code code;

    text_add(&writing.rows, "-- The rows of the errant transactions of node %s; see README.\n",
             run->settings->group.node);
    tail_describe(tail, "-- ", &writing.rows);
    text_add(&request, "xids ");
    tail_write_xids(tail, &request);
    text_add(&request, "\n");
    for (size_t i = 0; i < tail->relation_count; i++) {
        struct tail_relation *relation = &tail->relations[i];

        if (relation->class == TAIL_TABLE && relation->blocks.count > 0)
            add_relation(&request, relation);
        if (relation->class != TAIL_IGNORED && relation->database != 0)
            text_add(&request, "database %" PRIu32 " %d\n", relation->database,
                     has_lost_file(tail, relation->database));
    }
    code =
        run_command(run, own, &request, "rows", &(struct command_listener){&writing, hear_rows, NULL}, err);
    if (code == ERR_OK)
        code = flush_rows(&writing, err);
    text_free(&writing.rows);
    return code;
}

enum error_code save_rows_write(struct rebuild_run *run, const struct save_parts *parts,
                                struct save_place *place, const struct errant *errant, uint64_t *written,
                                struct error *err)
{
    uint64_t size = parts->own->known.segment_bytes, begin = parts->list->first / size * size;
    enum error_code code = check_room(place->top, parts->list->end - begin, err);

    (void)errant;
    for (; code == ERR_OK && begin < parts->list->end; begin += size)
        code = copy_file(run, parts->own, place->dir, begin, err);
    *written = parts->transactions;
    return code == ERR_OK ? write_rows(run, parts->own, place, err) : code;
}

void save_rows_explain(struct text *text, const struct save_parts *parts, const struct errant *errant)
{
    char first[20], last[TIMELINE_FILE_BYTES];

    (void)errant;
    lsn_format(parts->list->first, first, sizeof first);
    pg_query_wal_file(parts->own, parts->list->end - 1, last);
    text_add(text, "\nWhat they changed, in rows:\n\n");
    tail_describe(&parts->own->tail, "    ", text);
    text_add(
        text,
        "\ntransactions.sql has the rows that they inserted or updated, as they stood in the end, as COPY "
        "statements for psql.\n"
        "Read it before you run any of it: the cluster has an older version of a row that was updated, and "
        "may have given\n"
        "a new row's key to another. Rows that were deleted are only counted: the cluster still has them.\n\n"
        "The files %s to %s are the server's WAL, with every change. To list the records:\n\n"
        "    pg_waldump --start=%s %s\n\n"
        "and so on for each further file, without --start.\n\n",
        parts->list->file, last, first, parts->list->file);
}
