#include "backup/mysql/event.h"

#include <ctype.h>
#include <string.h>
#include <zlib.h>

#define VERSION_BYTES 50
#define FORMAT_AT_STARTED (EVENT_HEADER_BYTES + 52)
#define FLAG_IN_USE 0x1
#define GTID_STANDALONE 0x01
#define GTID_COMPLETED_XA 0x80
#define ORIGINAL_TIME_FOLLOWS (1ull << 55)
#define GTID_LIST_COUNT_MASK 0x0fffffffu

uint64_t span_packed(struct span *span)
{
    uint64_t first = span_number(span, 1);

    return first < 252 ? first : span_number(span, first == 252 ? 2 : first == 253 ? 3 : 8);
}

/* MySQL's serialisation library: the first byte's low bits that are set count the bytes that follow. */
static uint64_t span_variable(struct span *span)
{
    unsigned first = (unsigned)span_number(span, 1), more = (unsigned)__builtin_ctz(~first);
    uint64_t rest = span_number(span, more);

    return more == 8 ? rest : (rest << 8 | first) >> (more + 1);
}

uint32_t event_get(const uint8_t *bytes)
{
    return (uint32_t)span_number(&(struct span){bytes, 4, false}, 4);
}

void event_put(uint8_t *bytes, uint32_t value)
{
    for (unsigned i = 0; i < 4; i++)
        bytes[i] = (uint8_t)(value >> 8 * i);
}

bool event_open(const uint8_t *bytes, size_t known, bool checksums, struct event *out)
{
    uint32_t trailer = checksums ? EVENT_CHECKSUM_BYTES : 0;
    uint32_t size = known < EVENT_HEADER_BYTES ? 0 : event_get(bytes + EVENT_AT_SIZE);

    if (size < EVENT_HEADER_BYTES + trailer)
        return false;
    if (known > size - trailer)
        known = size - trailer;
    *out = (struct event){
        bytes, size, bytes[EVENT_AT_TYPE], {bytes + EVENT_HEADER_BYTES, known - EVENT_HEADER_BYTES, false}};
    return true;
}

void event_set_checksum(uint8_t *bytes)
{
    uint32_t covered = event_get(bytes + EVENT_AT_SIZE) - EVENT_CHECKSUM_BYTES;

    event_put(bytes + covered, (uint32_t)crc32(0, bytes, covered));
}

uint64_t event_end(const struct event *event, uint64_t offset)
{
    /* The lower half of the offset; 0 within a transaction since MariaDB 11.4. */
    uint32_t end = event_get(event->bytes + EVENT_AT_END);

    return offset + (end ? (uint32_t)(end - offset) : event->size);
}

void event_copy_format(const struct event *event, uint8_t out[EVENT_FORMAT_BYTES_MAX])
{
    memcpy(out, event->bytes, event->size);
    out[EVENT_AT_FLAGS] &= (uint8_t)~FLAG_IN_USE;
    event_put(out + EVENT_AT_END, BINLOG_MAGIC_BYTES + event->size);
    /* Or each piece of the file would tell an applier that the server had restarted. */
    event_put(out + FORMAT_AT_STARTED, 0);
    event_set_checksum(out);
}

struct span event_statement(const struct event *event, struct span *database)
{
    struct span body = event->body;
    uint64_t database_bytes;

    span_take(&body, 8); /* thread, duration */
    database_bytes = span_number(&body, 1);
    span_take(&body, 2);                     /* error */
    span_take(&body, span_number(&body, 2)); /* the session's settings */
    *database = span_take(&body, database_bytes);
    span_take(&body, 1);
    return body;
}

bool event_gtid_list(const struct event *event, struct position *out)
{
    struct span body = event->body;
    struct position one = {.count = 1};

    *out = (struct position){0};
    for (uint64_t left = span_number(&body, 4) & GTID_LIST_COUNT_MASK; left && !body.overrun; left--) {
        one.items[0].domain = (uint32_t)span_number(&body, 4);
        one.items[0].server = (uint32_t)span_number(&body, 4);
        one.items[0].sequence = span_number(&body, 8);
        if (!position_merge(out, &one))
            return false;
    }
    return !body.overrun;
}

/* It ends with the algorithm and room for a checksum, even if there are none. */
static enum event_role read_format(struct event_parser *parser, const struct event *event)
{
    if (event->size > EVENT_FORMAT_BYTES_MAX ||
        event->size < EVENT_HEADER_BYTES + 2 + VERSION_BYTES + 4 + 2 + EVENT_CHECKSUM_BYTES)
        return ROLE_DAMAGED;
    parser->has_format = true;
    parser->mariadb = memmem(event->body.data + 2, VERSION_BYTES, "MariaDB", 7) != NULL;
    parser->checksums = event->bytes[event->size - EVENT_CHECKSUM_BYTES - 1] == 1;
    parser->open = false;
    return ROLE_FORMAT;
}

static bool read_mariadb_gtid(struct event_parser *parser, const struct event *event)
{
    struct position_item *item = &parser->gtid.items[0];
    struct span body = event->body;

    parser->gtid.kind = POSITION_GTID_LIST;
    item->server = event_get(event->bytes + EVENT_AT_SERVER);
    item->sequence = span_number(&body, 8);
    item->domain = (uint32_t)span_number(&body, 4);
    parser->standalone = span_number(&body, 1) & (GTID_STANDALONE | GTID_COMPLETED_XA);
    parser->time_us = event_get(event->bytes) * 1000000ull;
    return !body.overrun;
}

static bool read_untagged(struct event_parser *parser, struct span body, struct position_interval *id)
{
    span_take(&body, 1); /* flags */
    for (unsigned i = 0; i < POSITION_UUID_BYTES; i++)
        id->uuid[i] = (uint8_t)span_number(&body, 1);
    id->first = span_number(&body, 8);
    span_take(&body, 17); /* the logical clock */
    parser->time_us = span_number(&body, 7);
    if (parser->time_us & ORIGINAL_TIME_FOLLOWS) {
        uint64_t original_us = span_number(&body, 7);

        parser->time_us = original_us ? original_us : parser->time_us & ~ORIGINAL_TIME_FOLLOWS;
    }
    parser->length = span_packed(&body);
    return !body.overrun;
}

static bool read_tag(struct span text, char tag[POSITION_TAG_BYTES])
{
    if (text.size >= POSITION_TAG_BYTES)
        return false;
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '_' && !islower(text.data[i]) && !(i && isdigit(text.data[i])))
            return false;
        tag[i] = (char)text.data[i];
    }
    return true;
}

static bool read_tagged(struct event_parser *parser, struct span body, struct position_interval *id)
{
    enum { UUID = 1, NUMBER = 2, TAG = 3, TIME = 6, ORIGINAL_TIME = 7, LENGTH = 8 };
    uint64_t field;

    for (unsigned i = 0; i < 3; i++) /* version, size, the last field that must be understood */
        span_variable(&body);
    do {
        uint64_t value;

        field = span_variable(&body);
        value = span_variable(&body);
        for (unsigned i = 0; field == UUID && i < POSITION_UUID_BYTES; i++)
            id->uuid[i] = (uint8_t)(i ? span_variable(&body) : value);
        if (field == NUMBER)
            id->first = value >> 1; /* the lowest bit is the sign */
        else if (field == TAG && !read_tag(span_take(&body, value), id->tag))
            return false;
        else if (field == TIME || (field == ORIGINAL_TIME && value))
            parser->time_us = value;
        else if (field == LENGTH)
            parser->length = value;
    } while (field < LENGTH && !body.overrun);
    return field == LENGTH && !body.overrun;
}

/* The time is that of the commit on the server that wrote it, so it is the same in every node's log. */
static bool read_mysql_gtid(struct event_parser *parser, const struct event *event)
{
    struct position_interval id = {0};
    bool read = (event->type == EVENT_TAGGED_GTID ? read_tagged : read_untagged)(parser, event->body, &id);

    id.last = id.first;
    parser->gtid.kind = POSITION_GTID_SET;
    parser->gtid.intervals[0] = id;
    return read && id.first > 0 && id.first <= INT64_MAX && parser->length > event->size;
}

static bool statement_is(const struct event *event, const char *word)
{
    struct span database, text = event_statement(event, &database);

    return text.size == strlen(word) && memcmp(text.data, word, text.size) == 0;
}

static enum event_role continue_transaction(struct event_parser *parser, const struct event *event)
{
    bool ends;

    parser->bytes += event->size;
    if (parser->gtid.kind == POSITION_GTID_SET) {
        if (parser->bytes > parser->length)
            return ROLE_DAMAGED;
        ends = parser->bytes == parser->length;
    } else if (event->type == EVENT_QUERY || event->type == EVENT_COMPRESSED_QUERY) {
        ends = parser->standalone || statement_is(event, "COMMIT") || statement_is(event, "ROLLBACK");
    } else {
        ends = event->type == EVENT_XID || event->type == EVENT_XA_PREPARE;
    }
    parser->open = !ends;
    return ends ? ROLE_ENDS : ROLE_INSIDE;
}

enum event_role event_parse(struct event_parser *parser, const uint8_t *bytes, size_t known,
                            struct event *out)
{
    if (!event_open(bytes, known, parser->checksums, out) || (known < out->size && known < EVENT_KNOWN_BYTES))
        return ROLE_DAMAGED;
    switch (out->type) {
    case EVENT_FORMAT:
        return read_format(parser, out);
    case EVENT_STOP:
    case EVENT_ROTATE:
    case EVENT_HEARTBEAT:
    case EVENT_HEARTBEAT_V2:
    case EVENT_PREVIOUS_GTIDS:
    case EVENT_CHECKPOINT:
    case EVENT_GTID_LIST:
    case EVENT_START_ENCRYPTION:
        return ROLE_BETWEEN;
    case EVENT_MARIADB_GTID:
    case EVENT_MYSQL_GTID:
    case EVENT_TAGGED_GTID:
        parser->gtid.count = 1;
        parser->bytes = out->size;
        parser->open = parser->has_format &&
                       (out->type == EVENT_MARIADB_GTID ? read_mariadb_gtid : read_mysql_gtid)(parser, out);
        return parser->open ? ROLE_BEGINS : ROLE_DAMAGED;
    case EVENT_INCIDENT:
        parser->open = false;
        return ROLE_STRAY;
    default:
        return parser->open ? continue_transaction(parser, out) : ROLE_STRAY;
    }
}
