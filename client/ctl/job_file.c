#include "client/ctl/job_file.h"

#include <ctype.h>
#include <inttypes.h>
#include <jansson.h>

#include "client/ctl/json_scan.h"
#include "common/base/message.h"
#include "common/base/moment.h"

#define DELAY_MS_MAX (UINT64_C(3650) * 86400 * 1000)

enum { ID, PAYLOAD, TIMEOUT_MS, TUBE, PRIORITY, DELAY_MS, RUN_AT, TRIES, FIELDS };
static const char *const names[FIELDS] = {"id",       "payload",  "timeout_ms", "tube",
                                          "priority", "delay_ms", "run_at",     "tries"};

struct reader {
    struct json_scan scan;
    struct job_file *file;
    size_t room, bytes;
    const char *tube;
    uint64_t now_us;
    json_t *keys; /* with the line of each */
    struct text name, values[FIELDS];
};

static size_t size_in_request(const Mha__JobOrder *order)
{
    return mha__job_order__get_packed_size(order) + 4;
}

/* 5000.0 and 5e3 count: some programs write every number so. */
static bool read_number(struct reader *reader, unsigned field, bool quoted, uint64_t least, uint64_t most,
                        uint64_t *out)
{
    const char *text = reader->values[field].data;
    double value = !quoted && isdigit((uint8_t)text[0]) ? strtod(text, NULL) : -1;

    if (value < (double)least || value > (double)most || value != (double)(uint64_t)value)
        return json_scan_fail(&reader->scan,
                              "\"%s\" must be a whole number from %" PRIu64 " to %" PRIu64 "%s", names[field],
                              least, most, quoted ? ", without quotes" : "");
    *out = (uint64_t)value;
    return true;
}

static bool read_key(struct reader *reader, bool quoted, unsigned line)
{
    const struct text *key = &reader->values[ID];
    json_t *earlier = json_object_get(reader->keys, key->data);

    if (!quoted && key->data[strspn(key->data, "-0123456789")])
        return json_scan_fail(&reader->scan, "\"id\" must be a string or an integer");
    if (key->size == 0 || key->size > JOBS_KEY_BYTES_MAX)
        return json_scan_fail(&reader->scan, "\"id\" must have 1 to %d bytes", JOBS_KEY_BYTES_MAX);
    if (earlier)
        return json_scan_fail(&reader->scan, "the job on line %u has the id \"%s\" too",
                              (unsigned)json_integer_value(earlier), key->data);
    return json_object_set_new(reader->keys, key->data, json_integer(line)) == 0 ||
           json_scan_fail(&reader->scan, "out of memory");
}

/* The order points into reader->values. */
static bool set_field(struct reader *reader, unsigned field, bool quoted, unsigned line, Mha__JobOrder *order)
{
    struct json_scan *scan = &reader->scan;
    const struct text *value = &reader->values[field];
    uint64_t number = 0;
    struct error err;
    bool ok;

    if (field != PAYLOAD && strlen(value->data) != value->size)
        return json_scan_fail(scan, "\"%s\" has a zero byte", names[field]);
    if ((field == TUBE || field == RUN_AT) && !quoted)
        return json_scan_fail(scan, "\"%s\" must be a string", names[field]);
    if ((field == DELAY_MS || field == RUN_AT) && order->at_ms)
        return json_scan_fail(scan, "give \"delay_ms\" or \"run_at\", not both");
    switch (field) {
    case ID:
        order->key = value->data;
        return read_key(reader, quoted, line);
    case PAYLOAD:
        order->payload = (ProtobufCBinaryData){value->size, (uint8_t *)value->data};
        return value->size <= JOBS_PAYLOAD_BYTES_MAX ||
               json_scan_fail(scan, "the payload has %zu bytes; the limit is %d", value->size,
                              JOBS_PAYLOAD_BYTES_MAX);
    case TIMEOUT_MS:
        ok = read_number(reader, field, quoted, 1, JOBS_TIMEOUT_S_MAX * UINT64_C(1000), &number);
        order->timeout_s = (uint32_t)((number + 999) / 1000);
        return ok;
    case TUBE:
        order->tube = value->size ? value->data : order->tube;
        return true;
    case PRIORITY:
        ok = read_number(reader, field, quoted, 0, UINT32_MAX, &number);
        order->priority = (uint32_t)number;
        return ok;
    case DELAY_MS:
        ok = read_number(reader, field, quoted, 0, DELAY_MS_MAX, &number);
        order->at_ms = number ? reader->now_us / 1000 + number : 0;
        return ok;
    case RUN_AT:
        ok = moment_parse_future(value->data, reader->now_us, &number, &err) == ERR_OK;
        order->at_ms = number / 1000;
        return ok || json_scan_fail(scan, "\"run_at\": %s", err.text);
    default:
        ok = read_number(reader, field, quoted, 1, JOBS_TRIES_MAX, &number);
        order->tries = (uint32_t)number;
        return ok;
    }
}

/* `seen` has a bit for each field; `line` is the job's. */
static bool read_field(struct reader *reader, unsigned *seen, unsigned line, Mha__JobOrder *order)
{
    struct json_scan *scan = &reader->scan;
    unsigned field = 0;
    struct text *value;
    bool quoted;

    text_clear(&reader->name);
    if (!json_scan_string(scan, &reader->name))
        return false;
    while (field < FIELDS &&
           (reader->name.size != strlen(names[field]) || strcmp(names[field], reader->name.data) != 0))
        field++;
    if (field == FIELDS)
        return json_scan_fail(scan,
                              "unknown field \"%.60s\"; a job has id, payload, timeout_ms, tube, priority, "
                              "delay_ms, run_at and tries",
                              reader->name.data);
    if (*seen & 1u << field)
        return json_scan_fail(scan, "\"%s\" is given twice", names[field]);
    *seen |= 1u << field;
    if (!json_scan_take(scan, ':'))
        return json_scan_expected(scan, "a colon");
    value = &reader->values[field];
    text_clear(value);
    quoted = json_scan_peek(scan) == '"';
    if (!(quoted ? json_scan_string : json_scan_value)(scan, value))
        return false;
    if (field != PAYLOAD && !quoted && strcmp(value->data, "null") == 0)
        return true;
    return set_field(reader, field, quoted, line, order);
}

static bool keep_order(struct reader *reader, const Mha__JobOrder *order, unsigned line)
{
    struct job_file *file = reader->file;

    if (file->count == reader->room) {
        size_t room = 2 * reader->room + 16;
        Mha__JobOrder **orders = reallocarray(file->orders, room, sizeof *orders);
        unsigned *lines;

        if (!orders)
            return false;
        file->orders = orders;
        if (!(lines = reallocarray(file->lines, room, sizeof *lines)))
            return false;
        file->lines = lines;
        reader->room = room;
    }
    if (!(file->orders[file->count] = message_copy(&order->base)))
        return false;
    file->lines[file->count++] = line;
    return true;
}

static bool read_job(struct reader *reader)
{
    struct json_scan *scan = &reader->scan;
    Mha__JobOrder order = MHA__JOB_ORDER__INIT;
    unsigned seen = 0, line;
    char refusal[128] = "";

    if (!json_scan_take(scan, '{'))
        return json_scan_expected(scan, "a job such as {\"payload\": ...}");
    line = scan->line;
    order.tube = (char *)reader->tube;
    order.priority = JOBS_PRIORITY;
    while (!json_scan_take(scan, '}'))
        if (!read_field(reader, &seen, line, &order) || !json_scan_comma(scan, '}'))
            return false;
    reader->bytes += size_in_request(&order);
    if (!(seen & 1u << PAYLOAD))
        text_append(refusal, sizeof refusal, "the job has no \"payload\"");
    else if (size_in_request(&order) > JOB_PART_BYTES_MAX)
        text_append(refusal, sizeof refusal, "the tube's name is too long");
    else if (reader->file->count == JOBS_UPLOAD_ORDERS_MAX)
        text_append(refusal, sizeof refusal, "more than %d jobs; split the file", JOBS_UPLOAD_ORDERS_MAX);
    else if (reader->bytes > JOBS_UPLOAD_BYTES_MAX)
        text_append(refusal, sizeof refusal, "more than %d MiB of jobs; split the file",
                    JOBS_UPLOAD_BYTES_MAX >> 20);
    else if (keep_order(reader, &order, line))
        return true;
    scan->line = line;
    return json_scan_fail(scan, "%s", refusal[0] ? refusal : "out of memory");
}

/* Jobs and arrays of jobs, one after another. */
static bool read_jobs(struct reader *reader)
{
    struct json_scan *scan = &reader->scan;

    for (; json_scan_peek(scan) >= 0; json_scan_take(scan, ',')) {
        if (!json_scan_take(scan, '[')) {
            if (!read_job(reader))
                return false;
            continue;
        }
        while (!json_scan_take(scan, ']'))
            if (!read_job(reader) || !json_scan_comma(scan, ']'))
                return false;
    }
    return true;
}

enum error_code job_file_parse(const char *bytes, size_t size, const char *tube, uint64_t now_us,
                               struct job_file *file, struct error *err)
{
    struct reader reader = {.file = file, .tube = tube, .now_us = now_us, .keys = json_object()};
    enum error_code code = ERR_OK;

    *file = (struct job_file){0};
    if (!json_scan_start(&reader.scan, bytes, size, err))
        code = ERR_INVALID;
    else if (json_scan_peek(&reader.scan) < 0) /* as when the program that should write it has failed */
        code = error_set(err, ERR_INVALID, "it is empty");
    else if (!read_jobs(&reader))
        code = ERR_INVALID;
    for (unsigned i = 0; i < FIELDS; i++)
        text_free(&reader.values[i]);
    text_free(&reader.name);
    text_free(&reader.scan.converted);
    json_decref(reader.keys);
    return code;
}

size_t job_file_count_part(const struct job_file *file, size_t first)
{
    size_t end = first, bytes = 0;

    while (end < file->count && (bytes += size_in_request(file->orders[end])) <= JOB_PART_BYTES_MAX)
        end++;
    return end - first;
}

void job_file_free(struct job_file *file)
{
    for (size_t i = 0; i < file->count; i++)
        mha__job_order__free_unpacked(file->orders[i], NULL);
    free(file->orders);
    free(file->lines);
    *file = (struct job_file){0};
}
