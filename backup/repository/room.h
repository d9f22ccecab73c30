/* room.h - backups leave a reserve on every disk, since even a share may hold some server's data or log. */
#ifndef MHA_BACKUP_REPOSITORY_ROOM_H
#define MHA_BACKUP_REPOSITORY_ROOM_H

#include "backup/base/settings.h"

/* What backups and restores leave free on the disk of `folder`: 5 % of it or 1 GB, whichever is less. 0: unknown. */
uint64_t room_reserve_bytes(const char *folder);
/* ERR_IO, with no_room: this is a database host, and `bytes` more in `folder` would leave less than that. */
enum error_code room_check(const struct backup_settings *settings, const char *folder, uint64_t bytes,
                           struct error *err);
/* Returns `code`. If that is ERR_IO, err->no_room becomes `is_full`. */
enum error_code room_mark_error(enum error_code code, bool is_full, struct error *err);

#endif
