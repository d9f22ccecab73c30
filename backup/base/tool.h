/* tool.h - how a backup runs a program (common/base/run.h): zstd, age, rclone, tar, a server or one of its tools.
 *
 * Its environment has only PATH, LC_ALL=C and up to TOOL_VARIABLES_MAX from `env`.
 * It dies with this process. Its standard error is kept, and becomes
 * part of the error if it fails. Waiting for it can be cancelled (task.h). */
#ifndef MHA_BACKUP_BASE_TOOL_H
#define MHA_BACKUP_BASE_TOOL_H

#include "common/base/run.h"

#define TOOL_VARIABLES_MAX 16

/* Our own variables that begin with one of `prefixes`, such as "HOME=". Both lists end with NULL. */
void tool_pick_variables(const char *const *prefixes, const char *env[TOOL_VARIABLES_MAX + 1]);
/* Without `in` its input is empty, and without `out` its output is kept too. ERR_IO: it is not installed, or
 * cannot be started. */
enum error_code tool_start(struct run *tool, const struct run_order *order, struct error *err);
/* Waits for its end, and calls run_stop in every case. ERR_IO: it failed, and the text has its name and last
 * words. ERR_TIMEOUT; ERR_BUSY: cancelled. */
enum error_code tool_finish(struct run *tool, uint64_t until_us, struct error *err);
/* Both. */
enum error_code tool_run(const struct run_order *order, uint64_t until_us, struct error *err);
/* A large pipe, closed on exec. */
enum error_code tool_pipe(int ends[2], struct error *err);

#endif
