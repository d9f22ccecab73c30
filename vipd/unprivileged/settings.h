/* settings.h - the command line and vipd.conf, read once at the start, by a process of their own. */
#ifndef MHA_VIPD_UNPRIVILEGED_SETTINGS_H
#define MHA_VIPD_UNPRIVILEGED_SETTINGS_H

#include "vipd/settings.h"

/* ERR_IO: cannot be read; ERR_INVALID: "file:line: problem; remedy", also for a file that belongs to another
 * user than root (or the one that runs this) or that others may write. */
enum error_code vipd_settings_read(const char *path, struct vipd_settings *out, struct error *err);

/* That process: sends the settings to `keeper` if vipd is to run. Returns the exit status. */
int vipd_settings_deliver(int argc, char **argv, int keeper);

#endif
