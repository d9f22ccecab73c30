/* moment.h - times as people type and read them, in microseconds since 1970. Pure, but for the time zone. */
#ifndef MHA_BASE_MOMENT_H
#define MHA_BASE_MOMENT_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/error.h"

#define SECOND_US UINT64_C(1000000)
#define DAY_US (86400 * SECOND_US)

struct moment_text {
    char text[40];
};

/* "2026-12-26T13:15:00Z", with a fraction only if there is one; moment_parse reads it back. */
struct moment_text moment_format(uint64_t wall_us);
/* "2026-12-26 14:15[:00[.5]] +01:00", also with T, Z or UTC. ERR_INVALID, also without a zone. */
enum error_code moment_parse(const char *text, uint64_t *wall_us, struct error *err);
/* A time that is to come: as above, or without a zone in this process's; a time of day alone, which is the
 * next one; "+10m"; "now". ERR_INVALID, also for the past, and for a local time that a change of the clocks
 * skips or repeats. */
enum error_code moment_parse_future(const char *text, uint64_t now_us, uint64_t *wall_us, struct error *err);
/* "90s", "30m", "2h", "7d". */
bool moment_parse_span(const char *text, uint64_t *us);

#endif
