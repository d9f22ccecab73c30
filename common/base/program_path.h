/* program_path.h - whether a program is installed, and where. */
#ifndef MHA_BASE_PROGRAM_PATH_H
#define MHA_BASE_PROGRAM_PATH_H

#include <limits.h>
#include <stdbool.h>

/* The PATH of systemd's services. */
#define PROGRAM_PATH_SERVICES "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin"

/* A regular file with an execute bit: `name` itself if it has a slash, else the first in `folders`, which is
 * written as PATH is; NULL: this program's own. `path` may be NULL. */
bool program_path_find(const char *folders, const char *name, char path[PATH_MAX]);

#endif
