/* span.h - a length of time for a person: "45 s", "12 min", "5 h", "3 days". Pure. */
#ifndef MHA_STATUS_SPAN_H
#define MHA_STATUS_SPAN_H

#include <inttypes.h>
#include <stdio.h>

struct span {
    char text[32];
};

static inline struct span span(uint64_t seconds)
{
    struct span out;

    if (seconds < 100)
        snprintf(out.text, sizeof out.text, "%" PRIu64 " s", seconds);
    else if (seconds < 100 * 60)
        snprintf(out.text, sizeof out.text, "%" PRIu64 " min", seconds / 60);
    else if (seconds < 48 * 3600)
        snprintf(out.text, sizeof out.text, "%" PRIu64 " h", seconds / 3600);
    else
        snprintf(out.text, sizeof out.text, "%" PRIu64 " days", seconds / 86400);
    return out;
}

#endif
