#include "backup/repository/room.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define RESERVE_BYTES_MAX 1000000000u

enum error_code room_check(const struct backup_settings *settings, int fd, uint64_t bytes, struct error *err)
{
    const char *const folders[] = {settings->data_dir, settings->state_dir};

    for (size_t i = 0; settings->member && i < sizeof folders / sizeof *folders; i++) {
        struct stat file, folder;
        struct statvfs disk;
        uint64_t reserve;

        if (fstat(fd, &file) != 0 || stat(folders[i], &folder) != 0 || file.st_dev != folder.st_dev ||
            fstatvfs(fd, &disk) != 0)
            continue;
        reserve = MIN((uint64_t)disk.f_blocks * disk.f_frsize / 20, RESERVE_BYTES_MAX);
        if (reserve && (uint64_t)disk.f_bavail * disk.f_frsize < reserve + bytes)
            return error_set(err, ERR_IO,
                             "the disk that also holds %s is nearly full, and backups leave its last %.0f MB "
                             "alone; make room there",
                             folders[i], reserve / 1e6);
    }
    return ERR_OK;
}
