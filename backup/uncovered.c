#include "backup/uncovered.h"

#include <stdarg.h>

#include "backup/base/printable.h"
#include "common/base/text.h"

#define MORE "; and "
#define MORE_BYTES 32

void uncovered_add(struct manifest *manifest, bool ordinary, const char *format, ...)
{
    char *text = manifest->uncovered, item[768];
    size_t size = sizeof manifest->uncovered, used = strlen(text);
    char *more = strrchr(text, ';');
    unsigned long count = 0;
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(item, sizeof item, format, arguments);
    va_end(arguments);
    printable_make(item);
    manifest->incomplete |= ordinary;
    if (more && used > size / 2 && sscanf(more, MORE "%lu more", &count) == 1)
        *more = '\0';
    if (count || used + strlen(item) + MORE_BYTES > size)
        text_append(text, size, MORE "%lu more", count + 1);
    else
        text_append(text, size, "%s%s", used ? "; " : "", item);
}

void uncovered_shorten(const struct manifest *manifest, char *out, size_t size)
{
    static const char rest[] = "; and more (see mhactl backup list)";
    const char *text = manifest->uncovered;
    size_t room = size - sizeof rest;

    if (strlen(text) < size)
        strcpy(out, text);
    else
        snprintf(out, size, "%.*s%s", (int)((const char *)(memrchr(text, ';', room) ?: text + room) - text),
                 text, rest);
}
