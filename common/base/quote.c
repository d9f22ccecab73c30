#include "common/base/quote.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "common/base/private.h"

#define ALPHANUMERIC "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
#define PLAIN_IN_SHELL ALPHANUMERIC "/._-+:=,@"

static const struct language {
    char quote;
    const char *doubled; /* the characters that are written twice */
    const char *escaped; /* those that get a backslash; newline and return become \n and \r */
} languages[] = {
    [QUOTE_MYSQL_NAME] = {'`', "`", ""},
    [QUOTE_MYSQL_ACCOUNT] = {'\'', "'", ""},
    [QUOTE_MYSQL_GRANTED] = {'`', "`", "_%\\"},
    [QUOTE_MYSQL_STRING] = {'\'', "'\\", "\n\r"},
    [QUOTE_MYSQL_OPTION] = {'"', "", "\"\\\n\r"},
    [QUOTE_PG_NAME] = {'"', "\"", ""},
    [QUOTE_PG_STRING] = {'\'', "'\\", "\n\r"},
    [QUOTE_PG_SETTING] = {'\'', "'\\", "\n\r"},
    [QUOTE_PG_HBA] = {'"', "\"", ""},
    [QUOTE_SHELL] = {'\'', "", ""},
    [QUOTE_CONFIG] = {'"', "", "\"\\\n\r"},
    [QUOTE_UNIT] = {'"', "%", "\"\\\n\r"},
    [QUOTE_ENVIRONMENT] = {'"', "", "\"\\`$"},
};

/* ---- characters ---- */

/* Its size; 0: it is not UTF-8. */
static size_t read_character(const char *text, uint32_t *point)
{
    static const uint32_t lowest[] = {0, 0, 0x80, 0x800, 0x10000};
    const unsigned char *at = (const unsigned char *)text;
    size_t size = at[0] >= 0xf0 ? 4 : at[0] >= 0xe0 ? 3 : 2;

    *point = at[0];
    if (at[0] < 0xc0)
        return at[0] < 0x80;
    *point &= 0xffu >> size;
    for (size_t i = 1; i < size; i++) {
        if ((at[i] & 0xc0) != 0x80)
            return 0;
        *point = *point << 6 | (at[i] & 0x3f);
    }
    return *point < lowest[size] || *point > 0x10ffff || (*point >= 0xd800 && *point <= 0xdfff) ? 0 : size;
}

size_t quote_printable_size(const char *at)
{
    uint32_t point;
    size_t size = read_character(at, &point);

    return point < ' ' || (point >= 0x7f && point < 0xa0) || (point >= 0x2028 && point <= 0x202e) ||
                   (point >= 0x2066 && point <= 0x2069)
               ? 0
               : size;
}

bool quote_can_be_pasted(const char *remedy)
{
    const char *at = remedy;

    while (quote_printable_size(at))
        at += quote_printable_size(at);
    return !*at && !strstr(remedy, QUOTE_UNPRINTABLE);
}

/* Whether the character at `at` would be lost or misread on its way to a person's terminal. */
static bool needs_spelling(const char *at)
{
    return !quote_printable_size(at) || text_after(at, "   ") || private_begins_here(at);
}

static bool any_needs_spelling(const char *value)
{
    while (*value && !needs_spelling(value))
        value += quote_printable_size(value);
    return *value != '\0';
}

/* ---- for programs ---- */

static void add_byte(struct text *out, enum quoting language, char byte)
{
    if (language == QUOTE_SHELL && byte == '\'')
        text_add(out, "'\\''");
    else if (strchr(languages[language].escaped, byte))
        text_add(out, "\\%c", byte == '\n' ? 'n' : byte == '\r' ? 'r' : byte);
    else
        text_add_bytes(out, (char[]){byte, byte}, strchr(languages[language].doubled, byte) ? 2 : 1);
}

static void add_percent_encoded(struct text *out, const char *value, const char *plain)
{
    text_add(out, "%s", ""); /* an empty value makes a text too */
    for (; *value; value++)
        text_add(out, strchr(plain, *value) ? "%c" : "%%%02X", (unsigned char)*value);
}

void quote_add(struct text *out, enum quoting language, const char *value)
{
    if (language == QUOTE_URL) {
        add_percent_encoded(out, value, ALPHANUMERIC "._-");
        return;
    }
    if (language == QUOTE_SHELL && value[0] && !value[strspn(value, PLAIN_IN_SHELL)]) {
        text_add(out, "%s", value);
        return;
    }
    if (language == QUOTE_MYSQL_ACCOUNT && strchr(value, '\\'))
        language = QUOTE_MYSQL_NAME;
    text_add(out, "%s%c", language == QUOTE_PG_STRING && strpbrk(value, "\\\n\r") ? "E" : "",
             languages[language].quote);
    for (; *value; value++)
        add_byte(out, language, *value);
    text_add(out, "%c", languages[language].quote);
}

/* ---- for people ---- */

static void add_unprintable(struct text *out, const char *value)
{
    text_add(out, QUOTE_UNPRINTABLE);
    add_percent_encoded(out, value, ALPHANUMERIC "_");
    text_add(out, ")");
}

/* U&"a\000Ab" and E'a\u000Ab'. false: it is not UTF-8. */
static bool add_pg_escapes(struct text *out, enum quoting language, const char *value)
{
    bool is_name = language == QUOTE_PG_NAME;
    uint32_t point;
    size_t size;

    for (const char *at = value; *at; at += size)
        if (!(size = read_character(at, &point)))
            return false;
    text_add(out, is_name ? "U&\"" : "E'");
    for (; *value; value += size) {
        size = read_character(value, &point);
        if (needs_spelling(value) || *value == '\\')
            text_add(out, "\\%s%04X", is_name ? "" : "u", (unsigned)point);
        else
            for (size_t i = 0; i < size; i++)
                add_byte(out, language, value[i]);
    }
    text_add(out, "%c", languages[language].quote);
    return true;
}

void quote_add_pasted(struct text *out, enum quoting language, const char *value)
{
    bool has_escapes = language == QUOTE_PG_NAME || language == QUOTE_PG_STRING;

    /* The sql_mode of the person's session is not known. */
    if (!any_needs_spelling(value) && !(language == QUOTE_MYSQL_STRING && strchr(value, '\\')))
        quote_add(out, language, value);
    else if (!has_escapes || !add_pg_escapes(out, language, value))
        add_unprintable(out, value);
}

const char *quote_print(char out[QUOTE_BYTES], void (*add)(struct text *, enum quoting, const char *),
                        enum quoting language, const char *value)
{
    struct text text = {0};

    add(&text, language, value);
    snprintf(out, QUOTE_BYTES, "%s",
             text.failed || text.size >= QUOTE_BYTES ? QUOTE_UNPRINTABLE "too_long)" : text.data);
    if (text.data)
        explicit_bzero(text.data, text.size); /* it can be a password */
    text_free(&text);
    return out;
}

/* Adds what stands between the quote at `at` and its partner. Returns what follows that; NULL: there is none. */
static const char *unquote_value(const char *at, struct text *value)
{
    const char quote = *at;

    text_add(value, "%s", "");
    for (at++; *at; at++) {
        if (*at == quote && *++at != quote)
            return at;
        text_add_bytes(value, at, 1);
    }
    return NULL;
}

void quote_respell_pg_names(struct text *out, const char *remedy)
{
    bool in_command = true; /* in the notes behind it, an apostrophe begins no string */

    text_add(out, "%s", "");
    while (*remedy) {
        struct text value = {0};
        const char *end =
            *remedy == '"' || (*remedy == '\'' && in_command) ? unquote_value(remedy, &value) : NULL;

        in_command = in_command && !text_after(remedy, "   ");
        out->failed |= value.failed;
        if (end && *remedy == '"' && !value.failed)
            quote_add_pasted(out, QUOTE_PG_NAME, value.data);
        else
            text_add_bytes(out, remedy, end ? (size_t)(end - remedy) : 1);
        remedy = end ? end : remedy + 1;
        text_free(&value);
    }
}
