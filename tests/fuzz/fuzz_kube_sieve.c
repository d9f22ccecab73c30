/* The API server's lists and watches (kube/api/sieve.h). fuzz: runs=5000 max_len=1500
 *
 * Any input gives the same whole and in pieces, within the memory allowed. As far as it is JSON, what is kept is
 * also compared with what jansson reads. */
#include <fnmatch.h>
#include <malloc.h>
#include <string.h>
#include <sys/param.h>

#include "kube/api/sieve.h"
#include "tests/fuzz/fuzz.h"

/* Limits that a short input reaches. */
#undef SIEVE_FIELD_MAX
#undef SIEVE_OBJECT_MAX
#define SIEVE_FIELD_MAX 2048
#define SIEVE_OBJECT_MAX 4096
#include "kube/api/sieve.c"

#define PATHS "metadata.name metadata.annotations.mha4rdb.io/ spec.ports data"
#define PATTERNS(top) \
    top ".metadata.name", top ".metadata.annotations.mha4rdb.io/*", top ".spec.ports", top ".data"
#define PATH_BYTES sizeof((struct sieve){0}.path)
#define BYTES_PER_WEIGHT_MAX 3 /* an object of empty strings takes about 2.3 */

static const char *const document_patterns[] = {
    "type",        "metadata.continue", "metadata.resourceVersion",
    "object.code", "object.message",    PATTERNS("object"),
    NULL};
static const char *const item_patterns[] = {PATTERNS("items"), NULL};

/* ---- any input ---- */

static size_t jansson_bytes;

static void *allocate_counted(size_t size)
{
    void *block = malloc(size);

    jansson_bytes += malloc_usable_size(block);
    return block;
}

static void free_counted(void *block)
{
    jansson_bytes -= malloc_usable_size(block);
    free(block);
}

static void check_memory(const json_t *object)
{
    size_t weight = (size_t)json_integer_value(json_object_get(object, SIEVE_WEIGHT)), before = jansson_bytes;
    json_t *copy = json_deep_copy(object);
    size_t bytes = jansson_bytes - before;

    FUZZ_CHECK(weight > 0, "each object is weighed");
    FUZZ_CHECK(bytes <= BYTES_PER_WEIGHT_MAX * weight, "an object weighs roughly its bytes in memory");
    /* Twice, because small fields come on top of the limit. */
    FUZZ_CHECK(bytes <= BYTES_PER_WEIGHT_MAX * 2 * SIEVE_OBJECT_MAX, "an object's memory is limited");
    json_decref(copy);
}

static void take_item(void *taken, json_t *object)
{
    check_memory(object);
    json_array_append_new(taken, json_pack("{s:O}", "item", object));
}

static void take_document(void *taken, json_t *document)
{
    if (json_object_get(document, "object"))
        check_memory(json_object_get(document, "object"));
    json_array_append_new(taken, json_pack("{s:O}", "document", document));
}

/* A new array of {item} and {document}, and then whether all was accepted. The bytes choose the cuts, so that a
 * seed is plain JSON. */
static json_t *sift_text(struct sieve *sieve, const char *text, size_t size, bool in_pieces)
{
    json_t *taken = sieve->context = json_array();
    bool accepted = true;

    for (size_t at = 0, piece; accepted && at < size; at += piece) {
        piece = in_pieces ? MIN(size - at, 1 + ((uint8_t)text[at] + at) % 4) : size;
        accepted = sieve_feed(sieve, text + at, piece);
        FUZZ_CHECK(sieve->value.size <= SIEVE_FIELD_MAX, "no more of a field is stored than its limit");
    }
    sieve_reset(sieve);
    json_array_append_new(taken, json_boolean(accepted));
    return taken;
}

/* ---- valid JSON ---- */

struct comparison {
    const char *const *patterns;
    size_t slack; /* by how much a field's text may be longer than jansson writes it */
};

/* Of one object. The weights are upper bounds. */
struct tally {
    size_t weight, heaviest_field;
    bool incomplete;
};

static void compare_field(const struct comparison *comparison, const json_t *read, const json_t *kept,
                          const char *path, bool is_named, struct tally *tally)
{
    char *text = json_dumps(read, JSON_COMPACT | JSON_ENCODE_ANY);
    size_t value_weight = sieve_weigh(text) + comparison->slack;
    size_t weight = value_weight + strlen(path) + 2 * MEMBER_WEIGHT;

    free_counted(text);
    tally->weight += weight;
    tally->heaviest_field = MAX(tally->heaviest_field, value_weight);
    if (json_is_null(read)) {
        FUZZ_CHECK(!kept, "null is left out");
    } else if (kept) {
        FUZZ_CHECK(json_equal(read, kept), "a field that is kept is what jansson reads");
    } else {
        FUZZ_CHECK(!is_named || weight > SMALL_WEIGHT, "a small field always has room");
        tally->incomplete = true;
    }
}

static void compare_object(const struct comparison *comparison, json_t *read, json_t *kept, const char *path);

static void compare_members(const struct comparison *comparison, json_t *read, const json_t *kept,
                            const char *parent, struct tally *tally)
{
    size_t wanted = 0;
    const char *key;
    json_t *value;

    FUZZ_CHECK(json_is_object(kept), "an object on the way to a field is kept");
    tally->weight += CONTAINER_WEIGHT;
    json_object_foreach (read, key, value) {
        json_auto_t *string = json_string(key);
        char quoted[2 * PATH_BYTES] = "", path[PATH_BYTES];
        size_t size = json_dumpb(string, quoted, sizeof quoted, JSON_ENCODE_ANY);
        const char *field = NULL, *rest;
        bool on_the_way = false;
        json_t *member;

        /* The sieve leaves a key's escapes as they are, and skips a path that fills its buffer. */
        if (size > sizeof quoted)
            continue;
        quoted[size - 1] = '\0';
        if (snprintf(path, sizeof path, "%s%s%s", parent, *parent ? "." : "", quoted + 1) >=
            (int)sizeof path - 1)
            continue;
        member = json_object_get(kept, quoted + 1);
        for (const char *const *pattern = comparison->patterns; *pattern; pattern++) {
            field = fnmatch(*pattern, path, 0) == 0 ? *pattern : field;
            on_the_way |= (rest = text_after(*pattern, path)) && *rest == '.';
        }
        if (field)
            compare_field(comparison, value, member, path, !strchr(field, '*'), tally);
        else if (!on_the_way || !json_is_object(value))
            continue;
        else if (*parent)
            compare_members(comparison, value, member, path, tally);
        else
            compare_object(comparison, value, member, path);
        wanted += member != NULL;
    }
    FUZZ_CHECK(json_object_size(kept) == wanted, "nothing is kept that is not wanted");
}

/* An item, or an object directly in a document: what has a weight. Removes that from `kept`. */
static void compare_object(const struct comparison *comparison, json_t *read, json_t *kept, const char *path)
{
    bool too_heavy = json_integer_value(json_object_get(kept, SIEVE_WEIGHT)) > SIEVE_OBJECT_MAX;
    struct tally tally = {0};

    json_object_del(kept, SIEVE_WEIGHT);
    compare_members(comparison, read, kept, path, &tally);
    FUZZ_CHECK(too_heavy || !tally.incomplete, "an object that lacks a field is too heavy");
    FUZZ_CHECK(!too_heavy || tally.weight > SIEVE_OBJECT_MAX || tally.heaviest_field > SIEVE_FIELD_MAX,
               "an object within the limits is not too heavy");
}

/* `text` spells the documents. */
static void compare_stream(struct sieve *sieve, const json_t *documents, const char *text, size_t size,
                           size_t slack)
{
    json_auto_t *taken = sift_text(sieve, text, size, false);
    size_t next = 0, i, j;
    json_t *document, *item;

    json_array_foreach (documents, i, document) {
        json_array_foreach (json_object_get(document, "items"), j, item)
            compare_object(&(struct comparison){item_patterns, slack}, item,
                           json_object_get(json_array_get(taken, next++), "item"), "items");
        compare_members(&(struct comparison){document_patterns, slack}, document,
                        json_object_get(json_array_get(taken, next++), "document"), "", &(struct tally){0});
    }
    FUZZ_CHECK(json_is_true(json_array_get(taken, next)),
               "valid documents are accepted, and nothing else comes out");
}

static bool has_servers_shape(const json_t *document)
{
    json_t *item;
    size_t i;

    json_array_foreach (json_object_get(document, "items"), i, item)
        if (!json_is_object(item))
            return false;
    return json_is_object(document);
}

/* Of the documents at the start of the input: as jansson writes them, and as they are unless a key may have an
 * escape that jansson would not write. */
static void compare_with_jansson(struct sieve *sieve, const char *text, size_t size)
{
    json_auto_t *documents = json_array();
    struct text compact = {0};
    size_t end = 0;

    for (json_error_t error;; end += (size_t)error.position) {
        json_auto_t *document = json_loadb(
            text + end, size - end, JSON_DISABLE_EOF_CHECK | JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &error);
        char *line;

        /* jansson overlooks a zero byte after a number or a word. */
        if (!has_servers_shape(document) || memchr(text + end, 0, (size_t)error.position))
            break;
        json_array_append(documents, document);
        line = json_dumps(document, JSON_COMPACT);
        text_add(&compact, "%s\n", line);
        free_counted(line);
    }
    compare_stream(sieve, documents, compact.data, compact.size, 0);
    if (!memchr(text, '\\', end))
        compare_stream(sieve, documents, text, end, end);
    text_free(&compact);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct sieve sieve = {.paths = PATHS, .take_item = take_item, .take_document = take_document};
    const char *text = (const char *)data;
    json_t *whole, *pieces;

    json_set_alloc_funcs(allocate_counted, free_counted);
    whole = sift_text(&sieve, text, size, false);
    pieces = sift_text(&sieve, text, size, true);
    FUZZ_CHECK(json_equal(whole, pieces),
               "the result depends neither on the cuts nor on what came before a reset");
    json_decref(whole);
    json_decref(pieces);
    compare_with_jansson(&sieve, text, size);
    FUZZ_CHECK(jansson_bytes == 0, "a reset frees everything");
    return 0;
}
