/* The formats are in MySQL's documentation of Table_map_event and Rows_event, and MariaDB's of ROWS_EVENT. */
#include "backup/mysql/rows.h"

#include <zlib.h>

#define HAS_PARTIAL_JSON 1
#define TABLE_COLUMNS_MAX 4096 /* as in the servers */

enum column_type {
    TYPE_TINY = 1,
    TYPE_SHORT,
    TYPE_LONG,
    TYPE_FLOAT,
    TYPE_DOUBLE,
    TYPE_NULL,
    TYPE_OLD_TIMESTAMP,
    TYPE_LONGLONG,
    TYPE_INT24,
    TYPE_DATE,
    TYPE_OLD_TIME,
    TYPE_OLD_DATETIME,
    TYPE_YEAR,
    TYPE_NEWDATE,
    TYPE_VARCHAR,
    TYPE_BIT,
    TYPE_TIMESTAMP,
    TYPE_DATETIME,
    TYPE_TIME,
    TYPE_ARRAY, /* of a multi-valued index */
    TYPE_COMPRESSED_BLOB = 140,
    TYPE_COMPRESSED_VARCHAR,
    TYPE_VECTOR = 242,
    TYPE_JSON = 245,
    TYPE_DECIMAL,
    TYPE_ENUM,
    TYPE_SET,
    TYPE_BLOB = 252,
    TYPE_STRING = 254,
    TYPE_GEOMETRY,
};

static bool set_column(struct row_column *column, uint64_t bytes, bool is_length)
{
    *column = (struct row_column){(uint8_t)bytes, is_length, false};
    return bytes <= (is_length ? 4 : UINT8_MAX);
}

/* Nine digits take four bytes. */
static uint64_t decimal_bytes(uint64_t digits)
{
    return digits / 9 * 4 + (digits % 9 + 1) / 2;
}

static bool read_column(unsigned type, struct span *details, struct row_column *column)
{
    static const uint8_t fixed[] = {
        [TYPE_TINY] = 1,     [TYPE_SHORT] = 2,        [TYPE_LONG] = 4,   [TYPE_OLD_TIMESTAMP] = 4,
        [TYPE_LONGLONG] = 8, [TYPE_INT24] = 3,        [TYPE_DATE] = 3,   [TYPE_OLD_TIME] = 3,
        [TYPE_YEAR] = 1,     [TYPE_OLD_DATETIME] = 8, [TYPE_NEWDATE] = 3};
    uint64_t first, second;

    if (type == TYPE_NULL || (type < sizeof fixed && fixed[type]))
        return set_column(column, fixed[type], false);
    first = span_number(details, 1);
    switch (type) {
    case TYPE_FLOAT:
    case TYPE_DOUBLE:
        return set_column(column, first, false);
    case TYPE_TIME:
    case TYPE_TIMESTAMP:
    case TYPE_DATETIME:
        return set_column(column,
                          (type == TYPE_TIME        ? 3
                           : type == TYPE_TIMESTAMP ? 4
                                                    : 5) +
                              (first + 1) / 2,
                          false);
    case TYPE_BLOB:
    case TYPE_COMPRESSED_BLOB:
    case TYPE_GEOMETRY:
    case TYPE_VECTOR:
    case TYPE_JSON:
        return set_column(column, first, true);
    case TYPE_ARRAY: /* the details of its elements follow their type */
        span_take(details, first == TYPE_VARCHAR   ? 3
                           : first == TYPE_DECIMAL ? 2
                                                   : first >= TYPE_TIMESTAMP && first <= TYPE_TIME);
        return set_column(column, 4, true);
    }
    second = span_number(details, 1);
    switch (type) {
    case TYPE_VARCHAR:
    case TYPE_COMPRESSED_VARCHAR:
        return set_column(column, second ? 2 : 1, true);
    case TYPE_BIT:
        return set_column(column, second + (first > 0), false);
    case TYPE_DECIMAL:
        return first >= second &&
               set_column(column, decimal_bytes(first - second) + decimal_bytes(second), false);
    case TYPE_STRING: /* `first` is the real type, with two bits inverted for a length above 255 */
        if (first == TYPE_ENUM || first == TYPE_SET)
            return set_column(column, second, false);
        return set_column(column, (first & 0x30) == 0x30 ? 1 : 2, true);
    }
    return false;
}

size_t rows_read_columns(struct span map, struct row_column *columns, size_t room)
{
    struct span types = span_take(&map, span_packed(&map)), details = span_take(&map, span_packed(&map));

    if (map.overrun || types.size > room || types.size > TABLE_COLUMNS_MAX)
        return 0;
    for (size_t i = 0; i < types.size; i++) {
        if (!read_column(types.data[i], &details, &columns[i]))
            return 0;
        columns[i].is_json = types.data[i] == TYPE_JSON;
    }
    return details.overrun ? 0 : types.size;
}

static bool has_bit(struct span bits, size_t index)
{
    return index / 8 < bits.size && bits.data[index / 8] >> index % 8 & 1;
}

static void skip_image(struct span *rows, struct span present, const struct row_column *columns, size_t count)
{
    size_t values = 0;
    struct span nulls;

    for (size_t i = 0; i < count; i++)
        values += has_bit(present, i);
    nulls = span_take(rows, (values + 7) / 8);
    for (size_t i = 0, value = 0; i < count; i++)
        if (has_bit(present, i) && !has_bit(nulls, value++))
            span_take(rows, columns[i].is_length ? span_number(rows, columns[i].bytes) : columns[i].bytes);
}

static void skip_options(struct span *rows, const struct row_column *columns, size_t count)
{
    size_t documents = 0;

    for (size_t i = 0; i < count; i++)
        documents += columns[i].is_json;
    if (span_packed(rows) & HAS_PARTIAL_JSON)
        span_take(rows, (documents + 7) / 8);
}

uint64_t rows_count(const struct event *event, bool updates, const struct row_column *columns, size_t count,
                    bool *exact)
{
    bool compressed = event->type >= EVENT_COMPRESSED_WRITE_V1;
    bool whole = event->size <= EVENT_KNOWN_BYTES;
    struct span rest = event->body, before, after;
    uint8_t room[EVENT_KNOWN_BYTES];
    uint64_t rows = 0;

    span_take(&rest, 8); /* the table's id, flags */
    if (event->type >= (compressed ? EVENT_COMPRESSED_WRITE : EVENT_WRITE))
        span_take(&rest, span_number(&rest, 2) - 2);
    if (span_packed(&rest) != count || count == 0) {
        *exact = false;
        return 1;
    }
    before = span_take(&rest, (count + 7) / 8);
    after = span_take(&rest, updates ? (count + 7) / 8 : 0);
    if (compressed) {
        uLongf size = sizeof room;

        span_take(&rest, span_number(&rest, 1) & 7); /* its length */
        whole = uncompress(room, &size, rest.data, rest.size) == Z_OK;
        rest = (struct span){room, size, false};
    }
    for (size_t left = SIZE_MAX; rest.size > 0 && rest.size < left; rows++) {
        left = rest.size;
        skip_image(&rest, before, columns, count);
        if (event->type == EVENT_PARTIAL_UPDATE)
            skip_options(&rest, columns, count);
        skip_image(&rest, after, columns, count);
    }
    /* A row that is larger than what is known has its event to itself. */
    if (rows == 0 || (whole ? rest.overrun || rest.size > 0 : rows > 1))
        *exact = false;
    return rows ?: 1;
}
