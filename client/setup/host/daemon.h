/* daemon.h - one of our programs, put into force with a new text of its file: all of it, or nothing. For root, who
 * holds file_lock(FILES_CONFIGURATION). */
#ifndef MHA_CLIENT_SETUP_HOST_DAEMON_H
#define MHA_CLIENT_SETUP_HOST_DAEMON_H

#include "common/base/error.h"

struct daemon {
    const char *file, *unit;
    const char *user;           /* who runs it, and so checks the file */
    const char *program, *flag; /* `flag` NULL: none */
};

/* Writes and checks the file, and starts and enables the unit. One that already runs with this text is not
 * restarted. `old` NULL: there is no file, and `text` takes the place of any FILE.off. After an error, which has the program's own cause, the file and the
 * unit are as they were. */
enum error_code daemon_put_into_force(const struct daemon *daemon, const char *old, const char *text,
                                      struct error *err);

#endif
