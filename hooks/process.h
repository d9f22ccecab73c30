/* process.h - one program that is run for an event, from its start to its end.
 *
 * Without a shell, in a session of its own, as this program's user. Standard input is a text; each line that
 * it prints goes to the log. At the deadline it gets SIGTERM, and PROGRAM_KILL_MS later SIGKILL, each with
 * all that it has started. What it leaves running after its own end is left alone. */
#ifndef MHA_HOOKS_PROCESS_H
#define MHA_HOOKS_PROCESS_H

#include <event2/event.h>
#include <stdbool.h>

#include "common/base/error.h"

#define PROGRAM_KILL_MS 2000
#define PROGRAM_LINE_BYTES 1024

struct hook_process;

struct hook_process_spec {
    const char *name;        /* for the log: the event */
    const char *const *argv; /* argv[0]: the file to run */
    const char *const *env;
    const char *input;
    unsigned timeout_ms;
};

/* It has ended. `well`: by itself, with exit status 0. `why`: what it said last, and how it ended; valid
 * until this returns. The program is to be freed, here or later. */
typedef void (*hook_process_ended)(void *context, bool well, const char *why);

/* Nothing of the order is needed afterwards. ERR_IO. */
enum error_code hook_process_start(struct event_base *base, const struct hook_process_spec *order,
                                   hook_process_ended ended, void *context, struct hook_process **out,
                                   struct error *err);
/* Kills one that still runs. NULL is allowed. */
void hook_process_free(struct hook_process *program);

#endif
