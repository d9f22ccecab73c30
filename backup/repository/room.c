#include "backup/repository/room.h"

#include <sys/param.h>
#include <sys/statvfs.h>

#include "db/space.h"

#define RESERVE_BYTES_MAX 1000000000u

uint64_t room_reserve_bytes(const char *folder)
{
    struct statvfs disk;

    return statvfs(folder, &disk) == 0 ? MIN((uint64_t)disk.f_blocks * disk.f_frsize / 20, RESERVE_BYTES_MAX)
                                       : 0;
}

enum error_code room_check(const struct backup_settings *settings, const char *folder, uint64_t bytes,
                           struct error *err)
{
    uint64_t reserve = settings->member ? room_reserve_bytes(folder) : 0;

    if (!reserve || space_free_bytes(folder) >= reserve + bytes)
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
