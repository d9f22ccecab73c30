/* hex.h - bytes that text_add_hex has written, read back. */
#ifndef TESTS_UNIT_HEX_H
#define TESTS_UNIT_HEX_H

#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"

/* Into memory of the caller's to free; NULL, with size 0: no such word, empty, or no hexadecimal. */
static inline void *words_bytes(const char *hex, size_t *size)
{
    *size = 0;
    size_t length = hex == NULL ? 0 : strspn(hex, "0123456789abcdef") / 2;
    unsigned char *bytes = length == 0 ? NULL : malloc(length);
    if (bytes == NULL)
        return NULL;
    for (size_t i = 0; i < length; i++)
        bytes[i] = (unsigned char)(text_hex_digit(hex[2 * i]) * 16 + text_hex_digit(hex[2 * i + 1]));
    *size = length;
    return bytes;
}

#endif
