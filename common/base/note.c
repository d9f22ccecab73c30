#include "common/base/note.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/log.h"

static bool write_whole(const char *path, const char *text, mode_t mode, bool sync)
{
    char temporary[PATH_MAX];
    size_t size = strlen(text);
    bool written;
    int fd;

    if (snprintf(temporary, sizeof temporary, "%s.new", path) >= (int)sizeof temporary) {
        errno = ENAMETOOLONG;
        return false;
    }
    fd = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return false;
    written = fchmod(fd, mode) == 0 && write(fd, text, size) == (ssize_t)size && (!sync || fsync(fd) == 0);
    return close(fd) == 0 && written && rename(temporary, path) == 0;
}

bool note_write(const char *path, const char *text)
{
    return write_whole(path, text, 0600, false);
}

bool note_write_public(const char *path, const char *text)
{
    return write_whole(path, text, 0644, true) && io_sync_folder_of(path);
}

void note_read(const char *path, char *text, size_t size)
{
    FILE *file = fopen(path, "re");

    text[0] = '\0';
    if (!file) {
        if (errno != ENOENT)
            log_warning("%s cannot be read: %s", path, strerror(errno));
        return;
    }
    text[fread(text, 1, size - 1, file)] = '\0';
    fclose(file);
}
