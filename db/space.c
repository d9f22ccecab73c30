#include "db/space.h"

#include <stdint.h>
#include <sys/statvfs.h>

#define MIN_BYTES 1048576u

enum space space_in(const char *folder)
{
    struct statvfs status;

    if (statvfs(folder, &status) != 0)
        return SPACE_UNKNOWN;
    return (uint64_t)status.f_bavail * status.f_frsize < MIN_BYTES ? SPACE_FULL : SPACE_ROOM;
}

uint64_t space_free_bytes(const char *folder)
{
    struct statvfs status;

    return statvfs(folder, &status) == 0 ? (uint64_t)status.f_bavail * status.f_frsize : 0;
}
