#include "agent/rebuild/restore_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "common/base/io.h"
#include "common/base/note.h"
#include "db/rebuild_lines.h"
#include "db/restore_note.h"

bool restore_files_locked(const char *data_dir)
{
    struct flock lock = {.l_type = F_RDLCK};
    char path[PATH_MAX];
    bool locked;
    int fd;

    snprintf(path, sizeof path, "%s/" RESTORE_LOCK_FILE, data_dir);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    locked = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    io_close(&fd);
    return locked;
}

uint64_t restore_files_read_note(const char *data_dir)
{
    char path[PATH_MAX], text[32];
    uint64_t id;

    snprintf(path, sizeof path, "%s/" RESTORE_NOTE_FILE, data_dir);
    if (access(path, F_OK) != 0)
        return 0;
    note_read(path, text, sizeof text);
    id = strtoull(text, NULL, 10);
    return id ? id : UINT64_MAX;
}

void restore_files_abandon(const char *data_dir)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/" RESTORE_NOTE_FILE, data_dir);
    if (access(path, F_OK) == 0 && !note_write_public(path, "0\n"))
        return;
    snprintf(path, sizeof path, "%s/" REBUILD_CHILD_MARKER, data_dir);
    unlink(path);
}

void restore_files_remove_note(const char *data_dir)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/" RESTORE_NOTE_FILE, data_dir);
    if (unlink(path) == 0)
        io_sync_folder_of(path);
}
