/* server_program.h - the program that a running server was started from, run once more by the worker for
 * what it prints. It blocks; for the check connection. */
#ifndef MHA_DB_SERVER_PROGRAM_H
#define MHA_DB_SERVER_PROGRAM_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "common/base/text.h"
#include "db/adapter.h"

#define SERVER_ARGUMENTS_MAX 8

struct server_program {
    char path[PATH_MAX];
    uint64_t changed_s; /* of its file: another one after an upgrade */
    /* The first of its arguments, with NULL at the end; they point into `line`. */
    const char *arguments[SERVER_ARGUMENTS_MAX + 1];
    char line[2 * PATH_MAX];
};

/* By /proc/PID/cmdline, which the server's user can forge: so it must be called one of `names` (NULL at their
 * end), and be a file that only root or this user can change. false: there is no such program to be seen;
 * `err` says why. */
bool server_program_find(pid_t pid, const char *const *names, struct server_program *out, struct error *err);

/* Whether the file that the process was started from, `path`, has been replaced since. Of another user's
 * process the kernel does not say: then any change of that file after the start counts. false: not known. */
bool server_program_replaced(pid_t pid, char path[PATH_MAX]);

/* Runs `argv` without an environment. `third` as in child.h. `printed` gets its standard error, and with
 * `with_output` its standard output too; `well`: its exit status was 0. false: it could not be run, or was
 * killed because `call` has been stopped or it took more than a few seconds; `err` says which, or why not
 * `well`. */
bool server_program_run(const char *const *argv, int third, bool with_output, struct adapter_call *call,
                        struct text *printed, bool *well, struct error *err);

#endif
