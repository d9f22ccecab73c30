#include "backup/base/printable.h"

#include <string.h>

#include "common/base/quote.h"

void printable_make(char *text)
{
    char *out = text;

    for (const char *at = text; *at;) {
        size_t blanks = strspn(at, " \t\r\n"), size = quote_printable_size(at);

        if (blanks || !size) {
            *out++ = blanks ? ' ' : '?';
            at += blanks ? blanks : 1;
        } else {
            while (size--)
                *out++ = *at++;
        }
    }
    *out = '\0';
}
