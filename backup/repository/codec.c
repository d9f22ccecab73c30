#include "backup/repository/codec.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "backup/base/printable.h"
#include "backup/repository/names.h"

#define POSITION_BYTES (POSITION_ITEMS_MAX * 128)
#define KEY_PREFIX "AGE-SECRET-KEY-1"
#define KEY_LENGTH 74

static bool copy_text(char *to, size_t size, const char *text)
{
    return text && (size_t)snprintf(to, size, "%s", text) < size;
}

static enum error_code damage_error(struct error *err)
{
    return error_set(err, ERR_CORRUPT, "damaged: a field is missing or invalid");
}

static enum error_code check_format(uint64_t format, int newest, struct error *err)
{
    if (format > (uint64_t)newest)
        return error_set(err, ERR_NEWER,
                         "it has format %" PRIu64 ", but this release reads only format %d; upgrade mha4rdb",
                         format, newest);
    return format ? ERR_OK : damage_error(err);
}

char *codec_format_head(const struct piece_head *head)
{
    char from[POSITION_BYTES], to[POSITION_BYTES], *text;

    if (!position_format(&head->from, from, sizeof from) || !position_format(&head->to, to, sizeof to) ||
        strchr(head->detail, '\n') ||
        asprintf(&text,
                 "format %d\nfrom %s\nto %s\ntime_us %" PRIu64 "\nlatest_us %" PRIu64 "\nmark %" PRIu64
                 "\nbytes %" PRIu64 "\ntransactions %" PRIu64 "\ntoken %" PRIu64 "\nfollows %" PRIu64
                 "\ndetail %s\n",
                 REPOSITORY_FORMAT, from, to, head->time_us, head->latest_us, head->mark, head->bytes,
                 head->transactions, head->token, head->follows, head->detail) < 0)
        return NULL;
    return text;
}

/* Each line up to `end` is a string. */
static const char *value_of(const char *line, const char *end, const char *key)
{
    size_t length = strlen(key);

    for (; line < end; line += strlen(line) + 1)
        if (strncmp(line, key, length) == 0 && line[length] == ' ')
            return line + length + 1;
    return NULL;
}

enum error_code codec_parse_head(char *text, struct piece_head *out, struct error *err)
{
    const char *end = text + strlen(text), *from, *to;
    uint64_t format = 0;
    bool sound;

    for (char *rest = text; rest;)
        strsep(&rest, "\n");
    text_parse_number(value_of(text, end, "format"), UINT64_MAX, &format);
    out->token = out->follows = 0;
    text_parse_number(value_of(text, end, "token"), UINT64_MAX, &out->token);
    text_parse_number(value_of(text, end, "follows"), UINT64_MAX, &out->follows);
    from = value_of(text, end, "from");
    to = value_of(text, end, "to");
    sound = from && to && position_parse(from, &out->from) && position_parse(to, &out->to) &&
            text_parse_number(value_of(text, end, "time_us"), UINT64_MAX, &out->time_us) &&
            text_parse_number(value_of(text, end, "latest_us"), UINT64_MAX, &out->latest_us) &&
            text_parse_number(value_of(text, end, "mark"), UINT64_MAX, &out->mark) &&
            text_parse_number(value_of(text, end, "bytes"), UINT64_MAX, &out->bytes) &&
            text_parse_number(value_of(text, end, "transactions"), UINT64_MAX, &out->transactions) &&
            copy_text(out->detail, sizeof out->detail, value_of(text, end, "detail"));
    TRY(check_format(format, REPOSITORY_FORMAT, err));
    return sound ? ERR_OK : damage_error(err);
}

static char *dump_json(json_t *object)
{
    char *bare = json_dumps(object, JSON_INDENT(2)), *text = NULL;

    if (bare && asprintf(&text, "%s\n", bare) < 0)
        text = NULL;
    free(bare);
    json_decref(object);
    return text;
}

static enum error_code load_json(const char *text, int newest, json_t **object, struct error *err)
{
    json_error_t problem;

    *object = json_loads(text, JSON_REJECT_DUPLICATES, &problem);
    if (!*object)
        return error_set(err, ERR_CORRUPT, "damaged: line %d is not valid JSON", problem.line);
    return check_format((uint64_t)json_integer_value(json_object_get(*object, "format")), newest, err);
}

static bool get_text(const json_t *object, const char *key, char *to, size_t size)
{
    return copy_text(to, size, json_string_value(json_object_get(object, key)));
}

static bool get_number(const json_t *object, const char *key, uint64_t *out)
{
    const json_t *value = json_object_get(object, key);

    *out = (uint64_t)json_integer_value(value);
    return json_is_integer(value) && *out <= INT64_MAX;
}

static bool get_position(const json_t *object, const char *key, struct position *out)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text && position_parse(text, out);
}

/* Takes `object` over. */
static json_t *with_layers(json_t *object, const struct manifest *manifest)
{
    json_t *layers = json_array();
    int failed = 0;

    for (const struct copy_layer *layer = manifest->layers; layer < manifest->layers + manifest->layer_count;
         layer++)
        failed |= json_array_append_new(layers, json_pack("{ss sI sI}", "copy", layer->copy, "count",
                                                          (json_int_t)layer->parts, "stored_bytes",
                                                          (json_int_t)layer->stored_bytes));
    if (manifest->layer_count)
        failed |= json_object_update_new(
            object, json_pack("{si ss sI sI sO}", "format", LAYERS_FORMAT, "base", manifest->base,
                              "full_bytes", (json_int_t)manifest->full_bytes, "files_bytes",
                              (json_int_t)manifest->files_bytes, "layers", layers));
    json_decref(layers);
    if (failed)
        json_decref(object);
    return failed ? NULL : object;
}

char *codec_format_manifest(const struct manifest *manifest)
{
    char from[POSITION_BYTES], to[POSITION_BYTES];
    json_t *streams;

    if (!position_format(&manifest->from, from, sizeof from) ||
        !position_format(&manifest->to, to, sizeof to))
        return NULL;
    streams = json_array();
    for (unsigned i = 0; i < manifest->stream_count; i++) {
        const struct copy_stream *stream = &manifest->streams[i];

        if (json_array_append_new(streams,
                                  json_pack("{ss sI sI sI}", "name", stream->name, "parts",
                                            (json_int_t)stream->parts, "bytes", (json_int_t)stream->bytes,
                                            "stored_bytes", (json_int_t)stream->stored_bytes)) != 0) {
            json_decref(streams);
            return NULL;
        }
    }
    /* The mark may need all 64 bits, which JSON's numbers lack. */
    return dump_json(with_layers(
        json_pack("{si ss ss sI sI ss ss ss ss ss sb si si so}", "format", REPOSITORY_FORMAT, "node",
                  manifest->node, "server_version", manifest->server_version, "began_us",
                  (json_int_t)manifest->began_us, "ended_us", (json_int_t)manifest->ended_us, "from", from,
                  "to", to, "mark", path_format("%" PRIu64, manifest->mark).text, "detail", manifest->detail,
                  "uncovered", manifest->uncovered, "incomplete", manifest->incomplete, "keep_days",
                  (int)manifest->keep_days, "keep_monthly", (int)manifest->keep_monthly, "streams", streams),
        manifest));
}

static bool get_layers(const json_t *object, struct manifest *out)
{
    const json_t *layers = json_object_get(object, "layers");

    if (json_integer_value(json_object_get(object, "format")) < LAYERS_FORMAT)
        return true;
    for (; out->layer_count < json_array_size(layers); out->layer_count++) {
        const json_t *item = json_array_get(layers, out->layer_count);
        struct copy_layer *layer = &out->layers[out->layer_count];
        uint64_t parts, began_us;

        if (out->layer_count == COPY_LAYERS_MAX || !get_text(item, "copy", layer->copy, sizeof layer->copy) ||
            !name_parse_copy(layer->copy, &began_us) || !get_number(item, "count", &parts) ||
            parts > INT32_MAX || !get_number(item, "stored_bytes", &layer->stored_bytes))
            return false;
        layer->parts = (unsigned)parts;
    }
    return out->layer_count && get_text(object, "base", out->base, sizeof out->base) &&
           get_number(object, "full_bytes", &out->full_bytes) &&
           get_number(object, "files_bytes", &out->files_bytes);
}

static bool get_streams(const json_t *streams, struct manifest *out)
{
    if (!json_is_array(streams) || json_array_size(streams) > COPY_STREAMS_MAX)
        return false;
    for (; out->stream_count < json_array_size(streams); out->stream_count++) {
        const json_t *object = json_array_get(streams, out->stream_count);
        struct copy_stream *stream = &out->streams[out->stream_count];
        uint64_t parts;

        if (!get_text(object, "name", stream->name, sizeof stream->name) || !name_is_stream(stream->name) ||
            !get_number(object, "parts", &parts) || (parts == 0) != (out->layer_count > 0) ||
            parts > INT32_MAX || !get_number(object, "bytes", &stream->bytes) ||
            !get_number(object, "stored_bytes", &stream->stored_bytes))
            return false;
        stream->parts = (unsigned)parts;
    }
    return true;
}

enum error_code codec_parse_manifest(const char *text, struct manifest *out, struct error *err)
{
    json_t *object;
    enum error_code code = load_json(text, LAYERS_FORMAT, &object, err);

    memset(out, 0, sizeof *out);
    if (code == ERR_OK &&
        !(get_text(object, "node", out->node, sizeof out->node) &&
          get_text(object, "server_version", out->server_version, sizeof out->server_version) &&
          get_number(object, "began_us", &out->began_us) && get_number(object, "ended_us", &out->ended_us) &&
          get_position(object, "from", &out->from) && get_position(object, "to", &out->to) &&
          text_parse_number(json_string_value(json_object_get(object, "mark")), UINT64_MAX, &out->mark) &&
          get_text(object, "detail", out->detail, sizeof out->detail) && get_layers(object, out) &&
          get_streams(json_object_get(object, "streams"), out)))
        code = damage_error(err);
    get_text(object, "uncovered", out->uncovered, sizeof out->uncovered);
    printable_make(out->uncovered);
    out->incomplete = json_is_true(json_object_get(object, "incomplete"));
    out->keep_days = (unsigned)json_integer_value(json_object_get(object, "keep_days"));
    out->keep_monthly = (unsigned)json_integer_value(json_object_get(object, "keep_monthly"));
    json_decref(object);
    return code;
}

char *codec_format_gap(const struct gap *gap)
{
    char before[POSITION_BYTES];

    if (!position_format(&gap->before, before, sizeof before))
        return NULL;
    return dump_json(json_pack("{si ss sI ss ss ss ss}", "format", REPOSITORY_FORMAT, "before", before,
                               "time_us", (json_int_t)gap->time_us, "first", gap->first, "last", gap->last,
                               "version", gap->version, "cause", gap->cause));
}

enum error_code codec_parse_gap(const char *text, struct gap *out, struct error *err)
{
    json_t *object;
    enum error_code code = load_json(text, REPOSITORY_FORMAT, &object, err);

    if (code == ERR_OK &&
        !(get_position(object, "before", &out->before) && get_number(object, "time_us", &out->time_us) &&
          get_text(object, "first", out->first, sizeof out->first) &&
          get_text(object, "last", out->last, sizeof out->last) &&
          get_text(object, "version", out->version, sizeof out->version) &&
          get_text(object, "cause", out->cause, sizeof out->cause)))
        code = damage_error(err);
    json_decref(object);
    return code;
}

char *codec_format_owner(const struct repository_owner *owner, const char *public_key)
{
    return dump_json(json_pack("{si ss ss ss sb}", "format", REPOSITORY_FORMAT, "identity", owner->identity,
                               "kind", owner->kind, "public_key", public_key, "signed_only",
                               owner->signed_only));
}

enum error_code codec_parse_owner(const char *text, struct repository_owner *out, char public_key[KEY_BYTES],
                                  struct error *err)
{
    json_t *object;
    enum error_code code = load_json(text, REPOSITORY_FORMAT, &object, err);

    if (code == ERR_OK && !(get_text(object, "identity", out->identity, sizeof out->identity) &&
                            out->identity[0] && get_text(object, "kind", out->kind, sizeof out->kind) &&
                            get_text(object, "public_key", public_key, KEY_BYTES)))
        code = damage_error(err);
    out->signed_only = json_is_true(json_object_get(object, "signed_only"));
    json_decref(object);
    return code;
}

enum error_code codec_parse_key(char *file, size_t size, char key[KEY_BYTES], bool *signed_only,
                                struct error *err)
{
    size_t kept = 0;
    const char *line;

    /* This drops byte-order marks, blanks, and the zeros of UTF-16. */
    for (size_t i = 0; i < size; i++)
        if (file[i] == '\n' || file[i] == '\r' || (file[i] > ' ' && file[i] <= '~'))
            file[kept++] = file[i];
    file[kept] = key[0] = '\0';
    *signed_only = false;
    while ((line = strsep(&file, "\r\n"))) {
        *signed_only |= line[0] == '#' && strcmp(line + 1, strchr(KEY_SIGNED_ONLY, ' ') + 1) == 0;
        if (strncmp(line, KEY_PREFIX, strlen(KEY_PREFIX)) != 0)
            continue;
        if (strlen(line) != KEY_LENGTH)
            return error_set(err, ERR_INVALID, "the key has %zu characters instead of %d", strlen(line),
                             KEY_LENGTH);
        if (key[0] && strcmp(key, line) != 0)
            return error_set(err, ERR_INVALID, "it holds several keys; keep only that of the backups");
        copy_text(key, KEY_BYTES, line);
    }
    return key[0] ? ERR_OK : error_set(err, ERR_INVALID, "it is not a key: no line begins with " KEY_PREFIX);
}
