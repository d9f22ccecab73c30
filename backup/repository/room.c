#include "backup/repository/room.h"

#include <sys/param.h>
#include <sys/statvfs.h>

#define RESERVE_BYTES_MAX 1000000000u

enum error_code room_check(const struct backup_settings *settings, const char *folder, uint64_t bytes,
                           struct error *err)
{
    struct statvfs disk;
    uint64_t reserve;

    if (!settings->member || statvfs(folder, &disk) != 0)
        return ERR_OK;
    reserve = MIN((uint64_t)disk.f_blocks * disk.f_frsize / 20, RESERVE_BYTES_MAX);
    if (!reserve || (uint64_t)disk.f_bavail * disk.f_frsize >= reserve + bytes)
        return ERR_OK;
    error_set(
        err, ERR_IO,
        "the disk that holds %s is nearly full, and backups leave its last %.0f MB alone; make room there",
        folder, reserve / 1e6);
    return room_mark_error(ERR_IO, true, err);
}

enum error_code room_mark_error(enum error_code code, bool is_full, struct error *err)
{
    if (code == ERR_IO && err)
        err->no_room = is_full;
    return code;
}
