#include "common/base/text.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define KEY_BYTES 128

/* ---- writing ---- */

static bool reserve_room(struct text *text, size_t more)
{
    if (text->failed)
        return false;
    if (text->size + more + 1 <= text->room)
        return true;
    size_t room = 2 * (text->size + more) + 256;
    char *data = realloc(text->data, room);
    if (data == NULL) {
        text->failed = true;
        return false;
    }
    text->data = data;
    text->room = room;
    return true;
}

int text_hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    if (c >= 'a' && c <= 'f')
        return c - 'a' + 10;
    if (c >= 'A' && c <= 'F')
        return c - 'A' + 10;
    return -1;
}

size_t text_mark_size(const char *text)
{
    static const char mark[] = "\xef\xbb\xbf";

    return strncmp(text, mark, strlen(mark)) == 0 ? strlen(mark) : 0;
}

void text_clear(struct text *text)
{
    text->size = 0;
    text->failed = false;
    if (text->data != NULL)
        text->data[0] = '\0';
}

void text_free(struct text *text)
{
    free(text->data);
    *text = (struct text){0};
}

void text_add_bytes(struct text *text, const char *bytes, size_t size)
{
    if (!reserve_room(text, size))
        return;
    memcpy(text->data + text->size, bytes, size);
    text->size += size;
    text->data[text->size] = '\0';
}

void text_add(struct text *text, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(NULL, 0, format, arguments);
    va_end(arguments);
    if (length < 0 || !reserve_room(text, (size_t)length))
        return;
    va_start(arguments, format);
    vsnprintf(text->data + text->size, (size_t)length + 1, format, arguments);
    va_end(arguments);
    text->size += (size_t)length;
}

void text_append(char *buffer, size_t size, const char *format, ...)
{
    size_t used = strlen(buffer);
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(buffer + used, size - used, format, arguments);
    va_end(arguments);
}

char *text_print(char out[SPRINTF_BYTES], const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(out, SPRINTF_BYTES, format, arguments);
    va_end(arguments);
    return out;
}

bool text_refuse(char *why, size_t size, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(why, size, format, arguments);
    va_end(arguments);
    return false;
}

void text_to_hex(char *out, const void *data, size_t size)
{
    static const char digits[] = "0123456789abcdef";
    const unsigned char *bytes = data;
    for (size_t i = 0; i < size; i++) {
        *out++ = digits[bytes[i] >> 4];
        *out++ = digits[bytes[i] & 15];
    }
    *out = '\0';
}

void text_add_hex(struct text *text, const void *data, size_t size)
{
    if (!reserve_room(text, 2 * size))
        return;
    text_to_hex(text->data + text->size, data, size);
    text->size += 2 * size;
}

void text_make_printable(char *text, char replacement)
{
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            *text = replacement;
}

static bool is_plain(char c)
{
    return c > ' ' && c <= '~' && c != '"' && c != '\\';
}

void text_add_value(struct text *text, const char *value)
{
    size_t length = 0;
    while (is_plain(value[length]))
        length++;
    if (length > 0 && value[length] == '\0') {
        text_add_bytes(text, value, length);
        return;
    }
    text_add_bytes(text, "\"", 1);
    for (; *value != '\0'; value++) {
        if (is_plain(*value) || *value == ' ')
            text_add_bytes(text, value, 1);
        else if (*value == '"' || *value == '\\')
            text_add(text, "\\%c", *value);
        else
            text_add(text, "\\x%02x", (unsigned char)*value);
    }
    text_add_bytes(text, "\"", 1);
}

/* ---- reading ---- */

const char *text_after(const char *text, const char *prefix)
{
    return text && strncmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

bool text_ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

bool text_has_any(const char *text, const char *const *parts)
{
    while (*parts && !strstr(text, *parts))
        parts++;
    return *parts != NULL;
}

bool text_has_word(const char *words, const char *word)
{
    while (words && *(words += strspn(words, " \t,"))) {
        size_t length = strcspn(words, " \t,");

        if (length == strlen(word) && memcmp(words, word, length) == 0)
            return true;
        words += length;
    }
    return false;
}

const char *text_next_line(const char *line)
{
    line += strcspn(line, "\n");
    return line + (*line == '\n');
}

bool text_find_value(const char *lines, const char *name, char separator, char *value, size_t size)
{
    for (; lines && *lines; lines = text_next_line(lines)) {
        const char *rest = text_after(lines, name);
        if (rest && *rest == separator) {
            snprintf(value, size, "%.*s", (int)strcspn(rest + 1, "\n"), rest + 1);
            return true;
        }
    }
    return false;
}

bool text_parse_number(const char *text, uint64_t max, uint64_t *out)
{
    if (!text || !*text || text[strspn(text, "0123456789")])
        return false;
    errno = 0;
    *out = strtoull(text, NULL, 10);
    return errno == 0 && *out <= max;
}

static int hex_digit(char c)
{
    return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Takes the quotes and escapes out in place; NULL: they do not end. */
static char *unquote_string(char *from, char **out)
{
    char *to = from;
    *out = to;
    for (from++; *from != '"'; from++) {
        if (*from == '\0')
            return NULL;
        if (*from != '\\') {
            *to++ = *from;
        } else if (from[1] == 'x' && from[2] != '\0' && hex_digit(from[2]) >= 0 && hex_digit(from[3]) >= 0) {
            *to++ = (char)(hex_digit(from[2]) * 16 + hex_digit(from[3]));
            from += 3;
        } else if (from[1] != '\0') {
            *to++ = *++from;
        }
    }
    *to = '\0';
    return from + 1;
}

static bool add_word(struct words *words, const char *key, const char *value)
{
    if (words->count == words->room) {
        unsigned room = words->room == 0 ? 32 : 2 * words->room;
        struct word *list = realloc(words->list, room * sizeof *list);
        if (list == NULL)
            return false;
        words->list = list;
        words->room = room;
    }
    words->list[words->count++] = (struct word){key, value};
    return true;
}

bool words_read(struct words *words, const char *line)
{
    *words = (struct words){.line = strdup(line)};
    if (words->line == NULL)
        return false;
    char *at = words->line;
    for (;;) {
        while (*at == ' ')
            at++;
        if (*at == '\0')
            return true;
        char *key = at, *value = NULL;
        at += strcspn(at, " =");
        if (*at == '=') {
            *at++ = '\0';
            value = at;
            if (*at == '"')
                at = unquote_string(at, &value);
            else
                at += strcspn(at, " ");
        }
        if (at == NULL || (*at != ' ' && *at != '\0'))
            return false;
        if (*at == ' ')
            *at++ = '\0';
        if (!add_word(words, key, value))
            return false;
    }
}

void words_free(struct words *words)
{
    free(words->line);
    free(words->list);
    *words = (struct words){0};
}

const char *words_find(const struct words *words, const char *key)
{
    for (unsigned i = 0; i < words->count; i++) {
        if (strcmp(words->list[i].key, key) == 0)
            return words->list[i].value == NULL ? "" : words->list[i].value;
    }
    return NULL;
}

uint64_t words_number(const struct words *words, const char *key)
{
    const char *value = words_find(words, key);
    return value == NULL ? 0 : strtoull(value, NULL, 10);
}

/* ---- fields ---- */

static void write_enum(struct text *text, const char *prefix, const struct field *field, unsigned value)
{
    if (value < field->name_count && field->names[value] != NULL)
        text_add(text, " %s%s=%s", prefix, field->name, field->names[value]);
    else
        text_add(text, " %s%s=%u", prefix, field->name, value);
}

void fields_write(struct text *text, const char *prefix, const struct field *fields, const void *record)
{
    for (const struct field *field = fields; field->name != NULL; field++) {
        const void *at = (const char *)record + field->offset;
        const char *string = NULL;
        switch (field->kind) {
        case FIELD_U64:
            if (*(const uint64_t *)at != 0)
                text_add(text, " %s%s=%" PRIu64, prefix, field->name, *(const uint64_t *)at);
            break;
        case FIELD_UNSIGNED:
            if (*(const unsigned *)at != 0)
                text_add(text, " %s%s=%u", prefix, field->name, *(const unsigned *)at);
            break;
        case FIELD_BOOL:
            if (*(const bool *)at)
                text_add(text, " %s%s", prefix, field->name);
            break;
        case FIELD_ENUM:
            if (*(const unsigned *)at != 0)
                write_enum(text, prefix, field, *(const unsigned *)at);
            break;
        case FIELD_TEXT:
            string = *(const char *const *)at;
            break;
        case FIELD_CHARS:
            string = at;
            break;
        }
        if (string != NULL && string[0] != '\0') {
            text_add(text, " %s%s=", prefix, field->name);
            text_add_value(text, string);
        }
    }
}

static unsigned read_enum(const struct field *field, const char *value)
{
    for (unsigned i = 0; i < field->name_count; i++) {
        if (field->names[i] != NULL && strcmp(field->names[i], value) == 0)
            return i;
    }
    return (unsigned)strtoul(value, NULL, 10);
}

void fields_read(const struct words *words, const char *prefix, const struct field *fields, void *record)
{
    for (const struct field *field = fields; field->name != NULL; field++) {
        void *at = (char *)record + field->offset;
        char key[KEY_BYTES];
        snprintf(key, sizeof key, "%s%s", prefix, field->name);
        const char *value = words_find(words, key);
        switch (field->kind) {
        case FIELD_U64:
            *(uint64_t *)at = words_number(words, key);
            break;
        case FIELD_UNSIGNED:
            *(unsigned *)at = (unsigned)words_number(words, key);
            break;
        case FIELD_BOOL:
            *(bool *)at = value != NULL;
            break;
        case FIELD_ENUM:
            *(unsigned *)at = value == NULL ? 0 : read_enum(field, value);
            break;
        case FIELD_TEXT:
            *(const char **)at = value == NULL ? "" : value;
            break;
        case FIELD_CHARS:
            snprintf(at, field->size, "%s", value == NULL ? "" : value);
            break;
        }
    }
}
