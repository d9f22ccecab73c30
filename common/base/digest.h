/* digest.h - a number that differs when any of the texts and numbers put into it does (FNV-1a). Pure; no
 * protection against deliberate collisions. */
#ifndef MHA_BASE_DIGEST_H
#define MHA_BASE_DIGEST_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#define DIGEST_BEGIN 14695981039346656037u

static inline uint64_t digest_bytes(uint64_t digest, const void *data, size_t size)
{
    for (const uint8_t *at = data; size > 0; size--)
        digest = (digest ^ *at++) * 1099511628211u;
    return digest;
}

/* With its end, so that "a", "bc" is not "ab", "c". */
static inline uint64_t digest_text(uint64_t digest, const char *text)
{
    return digest_bytes(digest, text, strlen(text) + 1);
}

static inline uint64_t digest_number(uint64_t digest, uint64_t number)
{
    return digest_bytes(digest, &number, sizeof number);
}

#endif
