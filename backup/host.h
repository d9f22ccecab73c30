/* host.h - whether this host is ready to use settings->repository. */
#ifndef MHA_BACKUP_HOST_H
#define MHA_BACKUP_HOST_H

#include "backup/base/settings.h"

/* ERR_REFUSED, with the command that installs what `folders` lack. `folders` NULL: PATH. */
enum error_code host_check_tools(const struct backup_settings *settings, const char *folders,
                                 struct error *err);
/* ERR_REFUSED: /etc/fstab has a file system for the directory, and it is not mounted. */
enum error_code host_check_mounted(const struct backup_settings *settings, struct error *err);
/* Whether it is a directory on the file system of / or of the agent's data. */
bool host_holds_repository(const struct backup_settings *settings);

#endif
