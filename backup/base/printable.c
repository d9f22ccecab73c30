#include "backup/base/printable.h"

#include <stdint.h>
#include <string.h>

/* The size of the character at `at`; 0: it is not UTF-8, or it steers a terminal or the text's direction. */
static size_t printable_size(const unsigned char *at)
{
    static const uint32_t lowest[] = {0, 0, 0xa0, 0x800, 0x10000};
    size_t size = at[0] >= 0xf0 ? 4 : at[0] >= 0xe0 ? 3 : 2;
    uint32_t point = at[0] & (0xffu >> size);

    if (at[0] < 0xc0)
        return at[0] >= ' ' && at[0] < 0x7f;
    for (size_t i = 1; i < size; i++) {
        if ((at[i] & 0xc0) != 0x80)
            return 0;
        point = point << 6 | (at[i] & 0x3f);
    }
    if (point < lowest[size] || point > 0x10ffff || (point >= 0xd800 && point <= 0xdfff))
        return 0;
    return (point >= 0x2028 && point <= 0x202e) || (point >= 0x2066 && point <= 0x2069) ? 0 : size;
}

void printable_make(char *text)
{
    char *out = text;

    for (const char *at = text; *at;) {
        size_t blanks = strspn(at, " \t\r\n"), size = printable_size((const unsigned char *)at);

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
