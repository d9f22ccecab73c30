#include "kube/operator/template.h"

#include <string.h>

#include "common/base/text.h"
#include "kube/api/object.h"

static json_t *fill_text(const char *pattern, const json_t *values)
{
    char text[512] = "", path[128]; /* only names are put together */

    for (const char *open, *at = pattern;; at++) {
        const json_t *value;

        if (!(open = strstr(at, "${")))
            return json_sprintf("%s%s", text, at);
        text_append(text, sizeof text, "%.*s", (int)(open - at), at);
        at = strchr(open, '}');
        snprintf(path, sizeof path, "%.*s", (int)(at - open - 2), open + 2);
        value = object_at(values, path);
        if (open == pattern && !at[1])
            return json_deep_copy(value);
        if (json_is_integer(value))
            text_append(text, sizeof text, "%lld", json_integer_value(value));
        else
            text_append(text, sizeof text, "%s", object_text(value, ""));
    }
}

static json_t *fill_object(json_t *pattern, const json_t *values)
{
    const json_t *condition = object_at(values, object_text(pattern, "$if"));
    json_t *filled, *part;
    const char *key;

    if (!condition || json_is_false(condition))
        return NULL;
    filled = json_object();
    json_object_foreach (pattern, key, part)
        if (key[0] != '$' && key[0] != '/')
            json_object_set_new(filled, key, template_fill(part, values));
    if (object_at(pattern, "$merge"))
        json_object_update_missing_new(filled,
                                       json_deep_copy(object_at(values, object_text(pattern, "$merge"))));
    return filled;
}

json_t *template_fill(json_t *pattern, const json_t *values)
{
    json_t *filled, *part;
    size_t i;

    if (json_is_string(pattern))
        return fill_text(json_string_value(pattern), values);
    if (json_is_object(pattern))
        return fill_object(pattern, values);
    if (!json_is_array(pattern))
        return json_copy(pattern);
    filled = json_array();
    json_array_foreach (pattern, i, part)
        json_array_append_new(filled, template_fill(part, values));
    return filled;
}
