#include "common/status/public_text.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "common/base/text.h"

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-"

static bool names_a_secret(const char *name, size_t length)
{
    static const char *const parts[] = {"key",        "pass", "secret", "token",
                                        "credential", "sig",  "sas",    "header"};
    char word[64];

    snprintf(word, sizeof word, "%.*s", (int)length, name);
    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++)
        if (strcasestr(word, parts[i]))
            return true;
    return false;
}

/* Within quotes a doubled quote stands for one. Where a message has escaped them, all the rest is hidden. */
static size_t value_length(const char *value, const char *ends)
{
    const char *at = value;

    if (*value == '\\')
        return strlen(value);
    while ((*value == '"' || *value == '\'') && *at == *value) {
        at = strchrnul(at + 1, *value);
        at += *at != '\0';
    }
    return (size_t)(at - value) + strcspn(at, ends);
}

/* The length of the first secret, which begins at *start; without one, *start is the end of the text. */
static size_t find_secret(const char *text, const char **start)
{
    for (; *text; text++) {
        size_t name = strchr(",?&", *text) ? strspn(text + 1, NAME_LETTERS) : 0;
        const char *host;
        if (name && text[name + 1] == '=' && names_a_secret(text + 1, name)) {
            *start = text + name + 2;
            return value_length(*start, *text == ',' ? ",:" : "&\" ");
        }
        if (strncmp(text, "://", 3) == 0 && (host = memrchr(text + 3, '@', strcspn(text + 3, "/ ")))) {
            *start = text + 3;
            return (size_t)(host - *start);
        }
    }
    *start = text;
    return 0;
}

void public_text(const char *text, char *out, size_t size)
{
    size_t used = 0;

    out[0] = '\0';
    while (*text && used < size) {
        const char *secret;
        size_t length = find_secret(text, &secret);
        used += (size_t)snprintf(out + used, size - used, "%.*s%s", (int)(secret - text), text,
                                 length ? "***" : "");
        text = secret + length;
    }
    if (used >= size) {
        used = size - 1;
        while (used > 0 && ((unsigned char)out[used - 1] & 0xc0) == 0x80)
            used--;
        out[used - (used > 0 && (unsigned char)out[used - 1] >= 0xc0)] = '\0';
    }
    text_make_printable(out, ' ');
}
