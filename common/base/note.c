#include "common/base/note.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/file.h"
#include "common/base/log.h"

bool note_write(const char *path, const char *text)
{
    const struct file_order order = {.data = text, .size = strlen(text), .mode = 0600, .unsynced = true};

    return file_replace(path, &order, NULL) == ERR_OK;
}

static bool write_synced_note(const char *path, const char *text, mode_t mode)
{
    const struct file_order order = {.data = text, .size = strlen(text), .mode = mode};

    return file_replace(path, &order, NULL) == ERR_OK;
}

bool note_write_public(const char *path, const char *text)
{
    return write_synced_note(path, text, 0644);
}

/* Whoever wrote it may have ended before the folder was synced. */
bool note_mark(const char *path, const char *text, mode_t mode)
{
    return access(path, F_OK) == 0 ? file_sync_folder_of(path) : write_synced_note(path, text, mode);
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
