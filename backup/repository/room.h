/* room.h - backups leave a reserve on the disks that a database host needs for itself. */
#ifndef MHA_BACKUP_REPOSITORY_ROOM_H
#define MHA_BACKUP_REPOSITORY_ROOM_H

#include "backup/base/settings.h"

/* ERR_IO: the file or folder `fd` is on the file system of data_dir or state_dir, and `bytes` more would leave less
 * than 5 % of that or 1 GB, whichever is smaller. */
enum error_code room_check(const struct backup_settings *settings, int fd, uint64_t bytes, struct error *err);

#endif
