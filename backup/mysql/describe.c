#include "backup/mysql/describe.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <zlib.h>
#include <zstd.h>

#include "backup/changes.h"
#include "backup/mysql/rows.h"
#include "backup/mysql/statement.h"
#include "common/base/text.h"

#define TABLES_MAX 1024
#define SUMMARY_BYTES 400
#define STATEMENT_BYTES (32u << 10)
#define COLUMNS_MAX 65536 /* of the tables of one statement */
#define ENDS_STATEMENT 1
#define NO_TABLE_ID UINT64_MAX

enum change { INSERTS = 1, UPDATES = 2, DELETES = 4, NAMED = 8 /* by a statement that rewrites it */ };

struct table {
    uint64_t id; /* by which row events refer to it */
    unsigned changes;
    struct log_change updates, deletes;
    size_t first_column, column_count;
    char name[2 * SQL_NAME_BYTES];
};

struct description {
    enum statement_effect effect;  /* the gravest so far */
    char statement[SUMMARY_BYTES]; /* the first with that effect */
    struct span database;          /* of the statement that is being read */
    unsigned table_count;
    struct table tables[TABLES_MAX];
    struct table *named; /* first by that statement */
    size_t column_count;
    struct row_column columns[COLUMNS_MAX];

    ZSTD_DCtx *unpacker;
    bool unpacking;
    uint64_t unpacked;
    uint32_t inner_bytes; /* so far, of the event that is being unpacked */
    uint8_t inner[EVENT_KNOWN_BYTES];

    char summary[SUMMARY_BYTES];
    struct text touched, rewritten;
    struct log_change changes[2 * TABLES_MAX];
};

struct description *describe_new(void)
{
    struct description *description = calloc(1, sizeof *description);

    if (description && (description->unpacker = ZSTD_createDCtx()))
        return description;
    free(description);
    return NULL;
}

void describe_free(struct description *description)
{
    if (!description)
        return;
    ZSTD_freeDCtx(description->unpacker);
    text_free(&description->touched);
    text_free(&description->rewritten);
    free(description);
}

/* NULL: there are too many. */
static struct table *note_table(struct description *description, struct span database, struct span name)
{
    struct table table = {.id = NO_TABLE_ID, .deletes.deletes = true};
    unsigned i = 0;

    snprintf(table.name, sizeof table.name, "%.*s.%.*s", (int)database.size, database.data, (int)name.size,
             name.data);
    for (char *at = table.name; (at = strchr(at, '\n'));)
        *at = ' ';
    while (i < description->table_count && strcmp(description->tables[i].name, table.name) != 0)
        i++;
    if (i == TABLES_MAX)
        return NULL;
    if (i == description->table_count)
        description->tables[description->table_count++] = table;
    return &description->tables[i];
}

static struct span span_of(const char *text)
{
    return (struct span){(const uint8_t *)text, strlen(text), false};
}

static void note_named(void *context, const char *database, const char *table)
{
    struct description *description = context;
    struct table *named =
        note_table(description, database[0] ? span_of(database) : description->database, span_of(table));

    if (named)
        named->changes |= NAMED;
    description->named = description->named ?: named;
}

/* Other statements are never shown: some hold passwords. */
static void note_statement(struct description *description, struct span text, statement_table *found)
{
    enum statement_effect effect;

    description->named = NULL;
    effect = statement_read(text, found, description);
    if (description->named && text.size < STATEMENT_BYTES) { /* or its WHERE may be out of sight */
        if (effect == EFFECT_UPDATES_ALL)
            description->named->updates.count = ROWS_ALL;
        if (effect == EFFECT_DELETES_ALL)
            description->named->deletes.count = ROWS_ALL;
    }
    if (effect < EFFECT_REWRITES || effect <= description->effect)
        return;
    description->effect = effect;
    snprintf(description->statement, sizeof description->statement, "%.*s", (int)text.size, text.data);
}

static struct span read_statement(const struct event *event, struct span *database,
                                  uint8_t room[STATEMENT_BYTES])
{
    struct span text = event_statement(event, database);
    uLongf size = STATEMENT_BYTES;

    if (event->type != EVENT_COMPRESSED_QUERY)
        return text;
    span_take(&text, span_number(&text, 1) & 7);   /* its length */
    uncompress(room, &size, text.data, text.size); /* as much as is known and fits */
    return (struct span){room, size, false};
}

bool describe_is_maintenance(const struct event *event)
{
    uint8_t room[STATEMENT_BYTES];
    struct span database;

    return statement_read(read_statement(event, &database, room), NULL, NULL) == EFFECT_MAINTAINS;
}

const char *describe_why_no_replay(const struct event *event)
{
    uint8_t room[STATEMENT_BYTES];
    struct span database;

    if (event->type != EVENT_QUERY && event->type != EVENT_COMPRESSED_QUERY)
        return NULL;
    return statement_why_no_replay(read_statement(event, &database, room));
}

static void note_map(struct description *description, struct span body)
{
    uint64_t id = span_number(&body, 6);
    struct span database, name;
    struct table *table;

    span_take(&body, 2); /* flags */
    database = span_take(&body, span_number(&body, 1));
    span_take(&body, 1);
    name = span_take(&body, span_number(&body, 1));
    if (body.overrun || !(table = note_table(description, database, name)))
        return;
    span_take(&body, 1);
    table->id = id;
    table->first_column = description->column_count;
    table->column_count = rows_read_columns(body, description->columns + table->first_column,
                                            COLUMNS_MAX - table->first_column);
    description->column_count += table->column_count;
}

static void count_rows(struct description *description, struct table *table, const struct event *event,
                       bool updates)
{
    struct log_change *change = updates ? &table->updates : &table->deletes;
    bool exact = true;

    change->rows +=
        rows_count(event, updates, description->columns + table->first_column, table->column_count, &exact);
    if (!exact && change->count == ROWS_EXACT)
        change->count = ROWS_AT_LEAST;
}

static void note_rows(struct description *description, const struct event *event, enum change change)
{
    struct span body = event->body;
    uint64_t id = span_number(&body, 6);

    for (struct table *table = description->tables; table < description->tables + description->table_count;
         table++) {
        if (table->id != id)
            continue;
        table->changes |= change;
        if (change != INSERTS)
            count_rows(description, table, event, change == UPDATES);
    }
    if (span_number(&body, 2) & ENDS_STATEMENT) /* the next maps its tables again */
        description->column_count = 0;
}

static void note_event(struct description *description, const struct event *event)
{
    uint8_t room[STATEMENT_BYTES];
    struct span body = event->body;

    switch (event->type) {
    case EVENT_QUERY:
    case EVENT_COMPRESSED_QUERY:
        note_statement(description, read_statement(event, &description->database, room), note_named);
        break;
    case EVENT_ROWS_QUERY:
    case EVENT_ANNOTATE_ROWS:
        span_take(&body, event->type == EVENT_ROWS_QUERY ? 1 : 0);
        note_statement(description, body, NULL);
        break;
    case EVENT_TABLE_MAP:
        note_map(description, body);
        break;
    case EVENT_WRITE:
    case EVENT_WRITE_V1:
    case EVENT_COMPRESSED_WRITE:
    case EVENT_COMPRESSED_WRITE_V1:
        note_rows(description, event, INSERTS);
        break;
    case EVENT_UPDATE:
    case EVENT_UPDATE_V1:
    case EVENT_PARTIAL_UPDATE:
    case EVENT_COMPRESSED_UPDATE:
    case EVENT_COMPRESSED_UPDATE_V1:
        note_rows(description, event, UPDATES);
        break;
    case EVENT_DELETE:
    case EVENT_DELETE_V1:
    case EVENT_COMPRESSED_DELETE:
    case EVENT_COMPRESSED_DELETE_V1:
        note_rows(description, event, DELETES);
        break;
    }
}

/* Unpacks more of the current inner event, and keeps only its beginning. false: that needs more input. */
static bool unpack_inner_event(struct description *description, ZSTD_inBuffer *in)
{
    uint8_t discarded[STATEMENT_BYTES];
    uint32_t have = description->inner_bytes;
    size_t wanted =
        (have < EVENT_HEADER_BYTES ? EVENT_HEADER_BYTES : event_get(description->inner + EVENT_AT_SIZE)) -
        have;
    ZSTD_outBuffer out = {discarded, MIN(wanted, sizeof discarded), 0};

    if (have < EVENT_KNOWN_BYTES)
        out = (ZSTD_outBuffer){description->inner + have, MIN(wanted, EVENT_KNOWN_BYTES - have), 0};
    description->unpacking = !ZSTD_isError(ZSTD_decompressStream(description->unpacker, &out, in));
    description->inner_bytes += (uint32_t)out.pos;
    description->unpacked += out.pos;
    return description->unpacking && (out.pos || in->pos < in->size);
}

void describe_more_payload(struct description *description, struct span part)
{
    ZSTD_inBuffer in = {part.data, part.size, 0};

    while (description->unpacking && unpack_inner_event(description, &in)) {
        struct event event;

        if (description->inner_bytes < EVENT_HEADER_BYTES)
            continue;
        description->unpacking =
            event_open(description->inner, MIN(description->inner_bytes, EVENT_KNOWN_BYTES), false, &event);
        if (description->unpacking && description->inner_bytes == event.size) {
            note_event(description, &event);
            description->inner_bytes = 0;
        }
    }
}

void describe_event(struct description *description, const struct event *event)
{
    struct span body = event->body;

    if (event->type != EVENT_PAYLOAD) {
        note_event(description, event);
        return;
    }
    while (span_packed(&body)) /* fields of type, length and value, up to type 0 */
        span_take(&body, span_packed(&body));
    ZSTD_DCtx_reset(description->unpacker, ZSTD_reset_session_only);
    description->unpacking = true;
    description->inner_bytes = 0;
    describe_more_payload(description, body);
}

static void summarise_changes(struct description *description, struct log_entry *entry)
{
    const struct table *end = description->tables + description->table_count;
    size_t count = 0;

    for (const struct table *table = description->tables; table < end; table++) {
        const struct log_change both[] = {table->updates, table->deletes};

        for (unsigned i = 0; i < 2; i++)
            if (both[i].rows || both[i].count == ROWS_ALL) {
                description->changes[count] = both[i];
                description->changes[count++].table = table->name;
            }
    }
    changes_describe(description->changes, count, entry, description->summary, SUMMARY_BYTES);
    for (const struct table *table = description->tables; table < end; table++)
        if (table->changes & INSERTS)
            text_append(description->summary, SUMMARY_BYTES, "%sinserts into %s",
                        description->summary[0] ? ", " : "", table->name);
}

void describe_finish(struct description *description, struct log_entry *entry)
{
    text_clear(&description->touched);
    text_clear(&description->rewritten);
    for (const struct table *table = description->tables;
         table < description->tables + description->table_count; table++) {
        text_add(&description->touched, "%s\n", table->name);
        if (table->changes & (UPDATES | DELETES | NAMED))
            text_add(&description->rewritten, "%s\n", table->name);
    }
    description->summary[0] = '\0';
    summarise_changes(description, entry);
    if (description->effect)
        text_append(description->summary, SUMMARY_BYTES, "%s%s", description->summary[0] ? ": " : "",
                    description->statement);
    entry->bytes = MAX(entry->bytes, description->unpacked);
    entry->destroys = description->effect == EFFECT_DESTROYS;
    entry->summary = description->summary[0] ? description->summary : "other statements";
    entry->tables = description->touched.size ? description->touched.data : "";
    entry->rewritten = description->rewritten.size ? description->rewritten.data : "";
    description->effect = EFFECT_OTHER;
    description->table_count = 0;
    description->column_count = 0;
    description->unpacked = 0;
}
