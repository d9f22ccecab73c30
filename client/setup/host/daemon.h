/* daemon.h - one of our programs, put into force with a new text of its file: all of it, or nothing. For root, who
 * holds file_lock(FILES_CONFIGURATION). */
#ifndef MHA_CLIENT_SETUP_HOST_DAEMON_H
#define MHA_CLIENT_SETUP_HOST_DAEMON_H

#include <stdbool.h>

#include "common/base/error.h"

struct daemon {
    const char *file, *unit;
    const char *user;           /* who runs it, and so checks the file */
    const char *program, *flag; /* `flag` NULL: none */
    const char *key;            /* a second file that it reads only as it starts; NULL: none */
};

/* It runs, and is enabled. */
bool daemon_is_up(const struct daemon *daemon);
/* That, and it was started after the last change of its files. */
bool daemon_is_current(const struct daemon *daemon);
/* Starts and enables the unit, and restarts nothing. ERR_REFUSED has the program's own cause. */
enum error_code daemon_start(const struct daemon *daemon, struct error *err);

/* Writes and checks the file, and starts and enables the unit. One that already runs with this text is not
 * restarted. `old` NULL: there is no file, and `text` takes the place of any FILE.off. After an error, which has the program's own cause, the file and the
 * unit are as they were. */
enum error_code daemon_put_into_force(const struct daemon *daemon, const char *old, const char *text,
                                      struct error *err);

#endif
