#include "db/tuple.h"

void tuple_add(struct text *tuple, const void *value, size_t size)
{
    text_add(tuple, ".");
    text_add_hex(tuple, value, size);
}

bool tuple_take(const char **tuple, struct text *value)
{
    const char *at = *tuple;

    text_clear(value);
    text_add_bytes(value, "", 0);
    if (*at++ != '.')
        return false;
    for (; text_hex_digit(at[0]) >= 0 && text_hex_digit(at[1]) >= 0; at += 2)
        text_add_bytes(value, &(char){(char)(text_hex_digit(at[0]) << 4 | text_hex_digit(at[1]))}, 1);
    *tuple = at;
    return !value->failed;
}

static bool is_printable(const struct text *value)
{
    for (size_t i = 0; i < value->size; i++)
        if (value->data[i] < ' ' || value->data[i] > '~')
            return false;
    return true;
}

void tuple_describe(const char *tuple, bool is_name, char *out, size_t size)
{
    struct text value = {0};

    out[0] = '\0';
    for (const char *first = tuple, *at = tuple; tuple_take(&tuple, &value); at = tuple) {
        text_append(out, size, "%s", at == first ? "" : is_name ? "." : ", ");
        if (is_name || is_printable(&value))
            text_append(out, size, "%s", value.data);
        else
            text_append(out, size, "0x%.*s", (int)(tuple - at - 1), at + 1);
    }
    text_make_printable(out, '?');
    text_free(&value);
}
