#include "kube/api/object.h"

#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/digest.h"

#define PATH_BYTES 256

/* Copies the first part of *text and moves past its separator. */
static void take_part(const char **text, const char *separator, char part[PATH_BYTES])
{
    size_t length = strcspn(*text, separator);

    snprintf(part, PATH_BYTES, "%.*s", (int)length, *text);
    *text += length + ((*text)[length] != '\0');
}

json_t *object_at(const json_t *object, const char *path)
{
    while (object && *path) {
        char key[PATH_BYTES];

        take_part(&path, ".", key);
        object = json_is_array(object) ? json_array_get(object, strtoul(key, NULL, 10))
                                       : json_object_get(object, key);
    }
    return json_is_null(object) ? NULL : (json_t *)object;
}

const char *object_text(const json_t *object, const char *path)
{
    const char *text = json_string_value(object_at(object, path));

    return text ? text : "";
}

long long object_number(const json_t *object, const char *path)
{
    return json_integer_value(object_at(object, path));
}

bool object_flag(const json_t *object, const char *path)
{
    return json_is_true(object_at(object, path));
}

bool object_is(const json_t *object, const char *path, const char *text)
{
    return strcmp(object_text(object, path), text) == 0;
}

void object_put(json_t *object, const char *path, json_t *value)
{
    char key[PATH_BYTES];

    if (!value)
        return;
    for (take_part(&path, ".", key); *path; take_part(&path, ".", key)) {
        if (!json_is_object(json_object_get(object, key)))
            json_object_set_new(object, key, json_object());
        object = json_object_get(object, key);
    }
    json_object_set_new(object, key, value);
}

json_t *object_pick(const json_t *object, const char *paths)
{
    json_t *picked = json_object();

    while (*paths) {
        char path[PATH_BYTES];

        take_part(&paths, " ", path);
        object_put(picked, path, json_incref(object_at(object, path)));
    }
    return picked;
}

json_t *object_find(const json_t *array, const char *path, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (object_is(json_array_get(array, i), path, text))
            return json_array_get(array, i);
    return NULL;
}

const char *object_name(const json_t *object)
{
    return object_text(object, "metadata.name");
}

const char *object_label(const json_t *object, const char *key)
{
    return object_text(json_object_get(object_at(object, "metadata.labels"), key), "");
}

const char *object_annotation(const json_t *object, const char *key)
{
    return object_text(json_object_get(object_at(object, "metadata.annotations"), key), "");
}

json_t *object_condition(const json_t *object, const char *type)
{
    return object_find(object_at(object, "status.conditions"), "type", type);
}

bool object_is_terminating(const json_t *object)
{
    return object_at(object, "metadata.deletionTimestamp") != NULL;
}

json_t *object_dump(const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS | JSON_ENCODE_ANY);
    json_t *string = json_string(text ? text : "");

    free(text);
    return string;
}

json_t *object_decode(const json_t *secret, const char *key)
{
    const char *coded = object_text(json_object_get(object_at(secret, "data"), key), "");
    size_t length = strlen(coded);
    uint8_t *bytes = calloc(length + 1, 1);
    int size = bytes ? EVP_DecodeBlock(bytes, (const uint8_t *)coded, (int)length) : 0;
    json_t *string;

    size -= (int)(length - strcspn(coded, "=")); /* OpenSSL counts the padding */
    string = size > 0 ? json_stringn_nocheck((char *)bytes, (size_t)size) : json_string("");
    free(bytes);
    return string;
}

json_t *object_digest(const json_t *value)
{
    json_auto_t *text = object_dump(value);

    return json_sprintf("%016" PRIx64, digest_text(DIGEST_BEGIN, json_string_value(text)));
}

double object_quantity(const json_t *object, const char *path)
{
    static const char units[] = "kMGTPE";
    const json_t *value = object_at(object, path);
    const char *unit;
    char *suffix;
    double number;

    if (!json_is_string(value))
        return json_number_value(value);
    number = strtod(json_string_value(value), &suffix);
    if (!suffix[0] || suffix[0] == 'm')
        return suffix[0] ? number / 1000 : number;
    if (!(unit = strchr(units, suffix[0] == 'K' ? 'k' : suffix[0])))
        return 0;
    for (const char *at = units; at <= unit; at++)
        number *= suffix[1] == 'i' ? 1024 : 1000;
    return number;
}
