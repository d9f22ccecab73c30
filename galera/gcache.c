#include "galera/gcache.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/log.h"

#define PREAMBLE_BYTES 1024
#define RING_START "offset: 1280\n\n" /* in version 2 */
#define SAMPLES 64

/* By samples of its last 1/32. */
static bool end_is_unused(int fd)
{
    static const char zeros[4096];
    off_t size = lseek(fd, 0, SEEK_END);

    for (int i = 1; i <= SAMPLES; i++) {
        char page[sizeof zeros];

        if (pread(fd, page, sizeof page, size - size / 32 / SAMPLES * i) != sizeof page ||
            memcmp(page, zeros, sizeof page) != 0)
            return false;
    }
    return true;
}

void gcache_shorten_recovery(const char *path)
{
    char preamble[PREAMBLE_BYTES - sizeof RING_START] = "";
    int fd = open(path, O_RDWR | O_CLOEXEC), end = 0;

    if (fd < 0)
        return;
    if (read(fd, preamble, sizeof preamble - 1) > 0)
        sscanf(preamble, "Version: 2 GID: %*36[0-9a-f-] synced: 0%n", &end);
    if (end && strcmp(preamble + end, "\n\n") == 0 && end_is_unused(fd) &&
        pwrite(fd, RING_START, sizeof RING_START, end + 1) < 0)
        log_warning("cannot write %s: %s", path, strerror(errno));
    close(fd);
}
