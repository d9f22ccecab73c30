/* tool.h - a program that a backup runs: zstd, age, rclone, tar, a server or one of its tools.
 *
 * Its environment has only PATH and LC_ALL=C. It dies with this process. What it writes to standard error
 * becomes part of the error if it fails. */
#ifndef MHA_BACKUP_BASE_TOOL_H
#define MHA_BACKUP_BASE_TOOL_H

#include <stdint.h>

#include "common/base/child.h"

struct tool {
    struct child child;
    int messages; /* its standard error: a file in memory */
    char name[32];
};

#define TOOL_NONE ((struct tool){.child = CHILD_NONE, .messages = -1})

/* Descriptors stay the caller's, and 0 means none. */
struct tool_order {
    const char *const *argv;
    int in;                 /* none: empty */
    int out;                /* none: joined with standard error */
    int third;              /* becomes its descriptor 3, for secrets */
    const char *const *env; /* further "NAME=value"; may be NULL */
};

/* ERR_IO: it is not installed, or cannot be started. */
enum error_code tool_start(struct tool *tool, const struct tool_order *order, struct error *err);
/* Waits for its end; it is gone afterwards in every case. ERR_IO: it failed, and the text has its name and
 * last words. ERR_TIMEOUT; ERR_BUSY: cancelled. */
enum error_code tool_finish(struct tool *tool, uint64_t until_us, struct error *err);
/* Both. */
enum error_code tool_run(const struct tool_order *order, uint64_t until_us, struct error *err);
bool tool_has_ended(const struct tool *tool);
/* Kills it with all that it has started. Allowed for one that is gone. */
void tool_stop(struct tool *tool);
/* A large pipe, closed on exec. */
enum error_code tool_pipe(int ends[2], struct error *err);

#endif
