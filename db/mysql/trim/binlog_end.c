#include "db/mysql/trim/binlog_end.h"

#include <endian.h>
#include <errno.h>
#include <inttypes.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

#define MAGIC "\xfe\x62\x69\x6e"
#define MAGIC_BYTES 4
#define HEADER_BYTES 19
#define CHECKSUM_BYTES 4
#define FLAG_IN_USE 0x1       /* of the first event's header, until the server has closed the file */
#define GTID_BYTES_MIN 38     /* of a GTID event, without its checksum */
#define GTID_BYTES_MAX 65536u /* since 11.7 one fills what a large transaction has left free before it */
/* of a GTID event */
#define GTID_STANDALONE 0x01   /* no COMMIT ends the transaction: it is one statement */
#define GTID_COMPLETED_XA 0x80 /* one XA COMMIT or XA ROLLBACK */
/* What is looked at of an event: a statement's text stands behind 64 KiB of its session's settings at most.
 */
#define READ_MAX (72u * 1024)
#define WINDOW_BYTES (1024u * 1024)

enum event_type {
    EVENT_QUERY = 2,
    EVENT_STOP = 3,
    EVENT_ROTATE = 4,
    EVENT_INTVAR = 5,
    EVENT_APPEND_BLOCK = 9,
    EVENT_RAND = 13,
    EVENT_USER_VAR = 14,
    EVENT_FORMAT_DESCRIPTION = 15,
    EVENT_XID = 16,
    EVENT_BEGIN_LOAD_QUERY = 17,
    EVENT_TABLE_MAP = 19,
    EVENT_INCIDENT = 26,
    EVENT_XA_PREPARE = 38,
    EVENT_ANNOTATE_ROWS = 160,
    EVENT_BINLOG_CHECKPOINT = 161,
    EVENT_GTID = 162,
    EVENT_GTID_LIST = 163,
    EVENT_START_ENCRYPTION = 164,
    EVENT_LAST_KNOWN = 171,
};

struct log {
    int fd;
    uint64_t size;  /* of the file */
    bool encrypted; /* from where it is read on: of an event's header only the size is to be seen */
    bool checksums;
    uint64_t at; /* of the window, in the file */
    size_t have; /* bytes in it */
    uint8_t window[WINDOW_BYTES];
};

struct event {
    uint32_t size;
    uint8_t type;
    const uint8_t *bytes; /* of the whole event, READ_MAX at most; until the next event is read */
    size_t known;         /* how many */
};

static uint32_t read_le32(const uint8_t *bytes)
{
    uint32_t value;

    memcpy(&value, bytes, sizeof value);
    return le32toh(value);
}

/* At least `size` bytes at `at`, which the file has. */
static enum error_code read_at_offset(struct log *log, uint64_t at, size_t size, const uint8_t **out,
                                      struct error *err)
{
    if (at < log->at || at + size > log->at + log->have) {
        log->at = at;
        log->have = 0;
        while (log->have < size) {
            ssize_t got = pread(log->fd, log->window + log->have, sizeof log->window - log->have,
                                (off_t)(at + log->have));
            if (got < 0 && errno == EINTR)
                continue;
            if (got <= 0)
                return error_set(err, ERR_IO, "it cannot be read at %" PRIu64 ": %s", at,
                                 got ? strerror(errno) : "it has become shorter; is the server running?");
            log->have += (size_t)got;
        }
    }
    *out = log->window + (at - log->at);
    return ERR_OK;
}

static enum error_code no_event(uint64_t at, struct error *err)
{
    return error_set(err, ERR_CORRUPT, "the data at %" PRIu64 " is not an event", at);
}

/* Whether there is nothing but zeros from `at` to the file's end: what a power cut can leave of bytes that
 * were not synced. */
static bool is_blank(struct log *log, uint64_t at)
{
    while (at < log->size) {
        uint64_t left = log->size - at;
        size_t part = left < READ_MAX ? (size_t)left : READ_MAX;
        const uint8_t *bytes;

        if (read_at_offset(log, at, part, &bytes, NULL) != ERR_OK || bytes[0] ||
            memcmp(bytes, bytes + 1, part - 1) != 0)
            return false;
        at += part;
    }
    return true;
}

/* The event at `at`, as far as the file has it. `*whole`: all of it. */
static enum error_code read_event(struct log *log, uint64_t at, struct event *event, bool *whole,
                                  struct error *err)
{
    uint64_t left = log->size - at;
    size_t known = left < HEADER_BYTES ? (size_t)left : HEADER_BYTES;
    const uint8_t *bytes;
    enum error_code code = read_at_offset(log, at, known, &bytes, err);
    uint32_t next; /* where it says that it ends, the lower 32 bits; since 11.8 0 within a transaction */

    *event = (struct event){0};
    *whole = false;
    if (code != ERR_OK)
        return code;
    event->type = known > 4 ? bytes[4] : 0;
    if (known < HEADER_BYTES)
        return ERR_OK;
    event->size = read_le32(bytes + 9);
    next = read_le32(bytes + 13);
    if (event->size < HEADER_BYTES)
        return is_blank(log, at) ? ERR_OK : no_event(at, err);
    *whole = event->size <= left;
    if (!*whole)
        return log->encrypted || !next || next == (uint32_t)(at + event->size) ? ERR_OK : no_event(at, err);
    event->known = event->size < READ_MAX ? event->size : READ_MAX;
    return read_at_offset(log, at, event->known, &event->bytes, err);
}

/* Whether the bytes, `size` of them, begin with an event that begins a transaction. */
static bool is_gtid(const struct log *log, const uint8_t *bytes, size_t size)
{
    uint32_t length = size >= HEADER_BYTES ? read_le32(bytes + 9) : 0;
    uint32_t checked = length - CHECKSUM_BYTES;

    return length >= GTID_BYTES_MIN && length <= GTID_BYTES_MAX && length <= size && bytes[4] == EVENT_GTID &&
           (!log->checksums || crc32(0, bytes, checked) == read_le32(bytes + checked));
}

/* Whether a transaction begins anywhere from `at` on. */
static enum error_code find_gtid(struct log *log, uint64_t at, bool *found, struct error *err)
{
    *found = false;
    while (!*found && at + GTID_BYTES_MIN <= log->size) {
        uint64_t left = log->size - at;
        size_t part = left < READ_MAX ? (size_t)left : READ_MAX;
        const uint8_t *bytes, *type;

        TRY(read_at_offset(log, at, part, &bytes, err));
        type = memchr(bytes + 4, EVENT_GTID, part - 4);
        if (!type) {
            at += part - 4;
        } else if (type > bytes + 4) {
            at += (uint64_t)(type - bytes) - 4;
        } else {
            *found = is_gtid(log, bytes, part);
            at++;
        }
    }
    return ERR_OK;
}

/* Whether it stands between transactions, or begins one. */
static bool is_outside(uint8_t type)
{
    return type == EVENT_GTID || type == EVENT_BINLOG_CHECKPOINT || type == EVENT_GTID_LIST ||
           type == EVENT_START_ENCRYPTION || type == EVENT_FORMAT_DESCRIPTION || type == EVENT_ROTATE ||
           type == EVENT_STOP || type == EVENT_INCIDENT;
}

static bool statement_is(const struct event *event, size_t text, const char *word)
{
    size_t length = strlen(word);

    return (event->size == text + length || event->size == text + length + CHECKSUM_BYTES) &&
           text + length <= event->known && memcmp(event->bytes + text, word, length) == 0;
}

/* How the server ends a transaction without an engine that can take part in a two-phase commit. */
static bool is_commit(const struct event *event)
{
    const uint8_t *fixed =
        event->bytes + HEADER_BYTES; /* thread 4, seconds 4, schema's length 1, error 2, settings' length 2 */
    size_t text;

    if (event->known < HEADER_BYTES + 13)
        return false;
    text = HEADER_BYTES + 13 + (size_t)(fixed[11] | fixed[12] << 8) + fixed[8] + 1;
    return statement_is(event, text, "COMMIT") || statement_is(event, text, "ROLLBACK");
}

/* Whether more must follow it within its transaction, which began with `gtid_flags`. */
static bool is_in_the_middle(const struct event *event, uint8_t gtid_flags)
{
    switch (event->type) {
    case EVENT_GTID:
    case EVENT_INTVAR:
    case EVENT_RAND:
    case EVENT_USER_VAR:
    case EVENT_TABLE_MAP:
    case EVENT_ANNOTATE_ROWS:
    case EVENT_BEGIN_LOAD_QUERY:
    case EVENT_APPEND_BLOCK:
        return true;
    case EVENT_XID:
    case EVENT_XA_PREPARE:
        return false;
    case EVENT_QUERY:
        return !(gtid_flags & (GTID_STANDALONE | GTID_COMPLETED_XA)) && !is_commit(event);
    default:
        return !is_outside(event->type) && !(gtid_flags & (GTID_STANDALONE | GTID_COMPLETED_XA)) &&
               event->type <= EVENT_LAST_KNOWN;
    }
}

/* Whether a server of MariaDB's has begun it and not closed it: the first event tells. */
static enum error_code read_head(struct log *log, bool *in_use, struct error *err)
{
    struct event event;
    bool whole;
    const uint8_t *magic;

    *in_use = false;
    if (log->size < MAGIC_BYTES + HEADER_BYTES)
        return ERR_OK; /* killed while it made it */
    TRY(read_at_offset(log, 0, MAGIC_BYTES, &magic, err));
    if (memcmp(magic, MAGIC, MAGIC_BYTES) != 0)
        return ERR_OK;
    TRY(read_event(log, MAGIC_BYTES, &event, &whole, err));
    if (!whole || event.type != EVENT_FORMAT_DESCRIPTION || event.size > event.known)
        return ERR_OK;
    log->checksums = event.bytes[event.size - CHECKSUM_BYTES - 1] != 0;
    *in_use = (event.bytes[17] & FLAG_IN_USE) && memmem(event.bytes, event.known, "MariaDB", 7);
    return ERR_OK;
}

/* `last`: where the last transaction begins that was found. */
static enum error_code walk_events(struct log *log, uint64_t *end, uint64_t *last, struct error *err)
{
    uint64_t at = MAGIC_BYTES;
    bool open = false; /* more must follow of the last one */
    uint8_t gtid_flags = 0;

    *last = at;
    while (at < log->size) {
        struct event event;
        bool whole;

        TRY(read_event(log, at, &event, &whole, err));
        if (!whole && log->encrypted)
            return error_set(
                err, ERR_REFUSED,
                "its last event is torn and encrypted: cannot find where that event's transaction begins");
        if (!whole) {
            *end = open && !is_outside(event.type) ? *last : at;
            return ERR_OK;
        }
        log->encrypted = log->encrypted || event.type == EVENT_START_ENCRYPTION;
        if (!log->encrypted && event.type == EVENT_GTID) {
            if (!is_gtid(log, event.bytes, event.known))
                return no_event(at, err);
            *last = at;
            gtid_flags = event.bytes[HEADER_BYTES + 12];
        }
        open = !log->encrypted && is_in_the_middle(&event, gtid_flags);
        at += event.size;
    }
    *end = open ? *last : log->size;
    return ERR_OK;
}

static enum error_code find_end(struct log *log, uint64_t *end, struct error *err)
{
    uint64_t last;
    bool in_use, goes_on;

    TRY(read_head(log, &in_use, err));
    if (!in_use)
        return ERR_OK;
    TRY(walk_events(log, end, &last, err));
    if (*end == log->size)
        return ERR_OK;
    /* A session that is killed while it waits for room leaves its part, and the server goes on behind it. */
    TRY(find_gtid(log, last + 1, &goes_on, err));
    if (goes_on)
        return error_set(err, ERR_CORRUPT,
                         "there is an incomplete transaction at %" PRIu64 ", and complete ones follow", *end);
    return ERR_OK;
}

enum error_code binlog_end_find(int fd, uint64_t *end, struct error *err)
{
    struct stat status;
    struct log *log;
    enum error_code code;

    if (fstat(fd, &status) != 0)
        return error_set(err, ERR_IO, "it cannot be examined: %s", strerror(errno));
    log = malloc(sizeof *log);
    if (!log)
        return error_set(err, ERR_NO_MEMORY, "no memory to read it");
    *log = (struct log){.fd = fd, .size = (uint64_t)status.st_size};
    *end = log->size;
    code = find_end(log, end, err);
    free(log);
    return code;
}
