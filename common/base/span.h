/* span.h - reads bytes from the front of a buffer, and never past its end. Pure. */
#ifndef MHA_BASE_SPAN_H
#define MHA_BASE_SPAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct span {
    const uint8_t *data;
    size_t size;
    bool overrun;
};

/* If fewer bytes are left, it takes those, and sets `overrun` in both the span and the result. */
static inline struct span span_take(struct span *span, uint64_t size)
{
    bool overrun = size > span->size;
    struct span front = {span->data, overrun ? span->size : (size_t)size, overrun};

    if (front.size > 0) /* `data` may be NULL */
        span->data += front.size;
    span->size -= front.size;
    span->overrun |= overrun;
    return front;
}

/* Takes a little-endian number of up to 8 bytes; 0 if it is cut short. */
static inline uint64_t span_number(struct span *span, size_t size)
{
    struct span front = span_take(span, size);
    uint64_t value = 0;

    while (!front.overrun && front.size > 0)
        value = value << 8 | front.data[--front.size];
    return value;
}

#endif
