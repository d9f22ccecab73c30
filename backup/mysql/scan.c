#include "backup/mysql/scan.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "backup/base/task.h"
#include "backup/mysql/cut.h"
#include "backup/mysql/describe.h"
#include "backup/mysql/gtid.h"

#define FLAG_IGNORABLE 0x80

/* A piece, one transaction at a time. */
struct walk {
    int fd;
    uint64_t size, at;
    uint64_t format_end;
    struct event_parser parser;
    struct position before, after;
    const char *why_no_replay;
    struct description *description; /* may be NULL */
    uint64_t window_at, window_end;
    uint8_t window[4 * EVENT_KNOWN_BYTES];
};

static enum error_code damage_error(const struct walk *walk, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "a piece of the binary log is damaged at offset %" PRIu64, walk->at);
}

/* The bytes from `at` to `end`, or the first EVENT_KNOWN_BYTES of them. */
static enum error_code peek_bytes(struct walk *walk, uint64_t at, uint64_t end, struct span *out,
                                  struct error *err)
{
    size_t size = (size_t)MIN(end - at, EVENT_KNOWN_BYTES);

    if (at < walk->window_at || at + size > walk->window_end) {
        ssize_t got = pread(walk->fd, walk->window, sizeof walk->window, (off_t)at);

        if (got < 0)
            return error_set(err, ERR_IO, "cannot read a piece of the binary log: %s", strerror(errno));
        if ((size_t)got < size)
            return damage_error(walk, err);
        if (task_check(err) != ERR_OK)
            return ERR_BUSY;
        walk->window_at = at;
        walk->window_end = at + (uint64_t)got;
    }
    *out = (struct span){walk->window + (at - walk->window_at), size, false};
    return ERR_OK;
}

static enum error_code describe_next_event(struct walk *walk, const struct event *event, struct error *err)
{
    uint64_t end = walk->at + event->size - (walk->parser.checksums ? EVENT_CHECKSUM_BYTES : 0);
    struct span part = {0};

    describe_event(walk->description, event);
    if (event->type != EVENT_PAYLOAD)
        return ERR_OK;
    for (uint64_t at = walk->at + EVENT_HEADER_BYTES + event->body.size; at < end; at += part.size) {
        TRY(peek_bytes(walk, at, end, &part, err));
        describe_more_payload(walk->description, part);
    }
    return ERR_OK;
}

/* The next event has `role`, where ROLE_INSIDE also stands for ROLE_ENDS. */
static enum error_code walk_event(struct walk *walk, enum event_role role, struct error *err)
{
    struct span bytes = {0};
    struct event event;
    enum event_role found;
    enum error_code code = ERR_OK;

    TRY(peek_bytes(walk, walk->at, walk->size, &bytes, err));
    found = event_parse(&walk->parser, bytes.data, bytes.size, &event);
    if ((found == ROLE_ENDS ? ROLE_INSIDE : found) != role || event.size > walk->size - walk->at)
        return damage_error(walk, err);
    walk->why_no_replay = role == ROLE_INSIDE ? walk->why_no_replay ?: describe_why_no_replay(&event) : NULL;
    if (walk->description)
        code = describe_next_event(walk, &event, err);
    walk->at += event.size;
    return code;
}

static enum error_code walk_begin(struct walk *walk, const struct piece_head *head, int plain,
                                  struct error *err)
{
    struct span magic = {0};
    enum error_code code = ERR_OK;

    walk->fd = plain;
    walk->size = head->bytes;
    walk->before = walk->after = head->from;
    if (walk->size == 0)
        return ERR_OK;
    TRY(peek_bytes(walk, 0, walk->size, &magic, err));
    if (magic.size < BINLOG_MAGIC_BYTES || memcmp(magic.data, BINLOG_MAGIC, BINLOG_MAGIC_BYTES) != 0)
        return damage_error(walk, err);
    walk->at = BINLOG_MAGIC_BYTES;
    if (walk->at < walk->size)
        code = walk_event(walk, ROLE_FORMAT, err);
    walk->format_end = walk->at;
    return code;
}

static enum error_code walk_transaction(struct walk *walk, struct error *err)
{
    position_merge(&walk->before, &walk->parser.gtid);
    TRY(walk_event(walk, ROLE_BEGINS, err));
    while (walk->parser.open)
        TRY(walk_event(walk, ROLE_INSIDE, err));
    if (!position_merge(&walk->after, &walk->parser.gtid))
        return damage_error(walk, err);
    return ERR_OK;
}

static bool visit_last(struct walk *walk, log_visit *visit, void *context)
{
    struct gtid_text id = gtid_format(&walk->parser.gtid);
    struct log_entry entry = {.id = id.text,
                              .before = &walk->before,
                              .after = &walk->after,
                              .time_us = walk->parser.time_us,
                              .bytes = walk->parser.bytes,
                              .why_no_replay = walk->why_no_replay};

    if (walk->description)
        describe_finish(walk->description, &entry);
    return visit(context, &entry);
}

enum error_code scan_binlog(const struct piece_head *head, int plain, bool describe, log_visit *visit,
                            void *context, struct error *err)
{
    struct walk *walk = calloc(1, sizeof *walk);
    enum error_code code;

    if (!walk || (describe && !(walk->description = describe_new()))) {
        free(walk);
        return error_set(err, ERR_NO_MEMORY, "no memory to read the binary log");
    }
    code = walk_begin(walk, head, plain, err);
    while (code == ERR_OK && walk->at < walk->size) {
        code = walk_transaction(walk, err);
        if (code == ERR_OK && !visit_last(walk, visit, context))
            break;
    }
    describe_free(walk->description);
    free(walk);
    return code;
}

/* ---- cut.h ---- */

static enum error_code write_relay_log(int relay, const void *data, size_t size, struct error *err)
{
    return task_write(relay, data, size, err) == ERR_OK ? ERR_OK
                                                        : error_prefix(err, "cannot write a relay log");
}

static enum error_code put_range(struct walk *walk, uint64_t at, uint64_t end, int relay, struct error *err)
{
    struct span part = {0};

    for (; at < end; at += part.size) {
        TRY(peek_bytes(walk, at, end, &part, err));
        TRY(write_relay_log(relay, part.data, part.size, err));
    }
    return ERR_OK;
}

/* `event` is complete but for its size and checksum, for which it has room. */
static enum error_code put_event(const struct walk *walk, uint8_t *event, uint32_t room, int relay,
                                 struct error *err)
{
    uint32_t size = room - (walk->parser.checksums ? 0 : EVENT_CHECKSUM_BYTES);

    event_put(event + EVENT_AT_SIZE, size);
    if (walk->parser.checksums)
        event_set_checksum(event);
    return write_relay_log(relay, event, size, err);
}

/* The logical clock starts again in each of the source's files, and MySQL 8.0 allows that only after the source's
 * rotate event. */
static enum error_code put_rotation(struct walk *walk, int relay, struct error *err)
{
    static const char name[] = "archive.000001";
    uint8_t rotate[EVENT_HEADER_BYTES + 8 + sizeof name - 1 + EVENT_CHECKSUM_BYTES] = {
        [EVENT_AT_TYPE] = EVENT_ROTATE, [EVENT_HEADER_BYTES] = BINLOG_MAGIC_BYTES};
    struct span format = {0};

    TRY(peek_bytes(walk, BINLOG_MAGIC_BYTES, walk->format_end, &format, err));
    event_put(rotate + EVENT_AT_SERVER, event_get(format.data + EVENT_AT_SERVER));
    memcpy(rotate + EVENT_HEADER_BYTES + 8, name, sizeof name - 1);
    return put_event(walk, rotate, sizeof rotate, relay, err);
}

static enum error_code put_head(struct walk *walk, int relay, struct error *err)
{
    uint8_t previous[EVENT_HEADER_BYTES + 8 + EVENT_CHECKSUM_BYTES] = {
        [EVENT_AT_TYPE] = EVENT_PREVIOUS_GTIDS, [EVENT_AT_SERVER] = 1, [EVENT_AT_FLAGS] = FLAG_IGNORABLE};
    bool empty = lseek(relay, 0, SEEK_END) == 0;

    TRY(put_range(walk, empty ? 0 : BINLOG_MAGIC_BYTES, walk->format_end, relay, err));
    if (walk->parser.mariadb)
        return ERR_OK;
    if (empty) /* MySQL wants a set of previous GTIDs in each file. An empty one will do. */
        TRY(put_event(walk, previous, sizeof previous, relay, err));
    return put_rotation(walk, relay, err);
}

enum error_code cut_piece(struct cut *cut, const struct piece_head *head, int plain, int relay,
                          struct error *err)
{
    struct walk *walk = calloc(1, sizeof *walk);
    uint64_t run = 0, run_end = 0; /* neighbours that are yet to be written */
    enum error_code code;

    if (!walk)
        return error_set(err, ERR_NO_MEMORY, "no memory to read the binary log");
    code = walk_begin(walk, head, plain, err);
    while (code == ERR_OK && walk->at < walk->size) {
        uint64_t start = walk->at;

        code = walk_transaction(walk, err);
        if (code != ERR_OK || !position_contains(cut->until, &walk->parser.gtid) ||
            gtid_locate(&cut->from, &walk->before, &walk->parser.gtid) == GTID_PASSED)
            continue;
        if (cut->skip && ids_have(cut->skip, gtid_format(&walk->parser.gtid).text)) {
            text_add(&cut->skipped, "%s,", gtid_format(&walk->parser.gtid).text);
            continue;
        }
        if (start != run_end) {
            code = run_end ? put_range(walk, run, run_end, relay, err) : put_head(walk, relay, err);
            run = start;
        }
        run_end = walk->at;
        cut->transactions++;
        if (cut->skip && walk->parser.mariadb)
            position_merge(&cut->written, &walk->parser.gtid);
    }
    if (code == ERR_OK)
        code = put_range(walk, run, run_end, relay, err);
    free(walk);
    return code;
}
