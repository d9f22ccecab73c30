#include "agent/rebuild/restore_files.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "common/base/file.h"
#include "common/base/io.h"
#include "common/base/note.h"
#include "common/base/text.h"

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
        file_sync_folder_of(path);
}

static void add_kept(struct restore_kept *kept, const struct words *words, bool restored)
{
    Mha__KeptData *item = &kept->items[kept->count];

    mha__kept_data__init(item);
    item->path = kept->paths[kept->count];
    snprintf(item->path, RESTORE_KEPT_PATH_BYTES, "%s", words_find(words, "path") ?: "");
    item->number = words_number(words, "number");
    item->bytes = words_number(words, "bytes");
    item->time_us = words_number(words, "time_us");
    item->line = (uint32_t)words_number(words, "line");
    item->usable = words_find(words, "usable") != NULL;
    item->in_place = words_find(words, "in_place") != NULL;
    if (item->number && (restored || !item->in_place))
        kept->list[kept->count++] = item;
}

void restore_files_read_kept(const char *data_dir, bool restored, struct restore_kept *kept)
{
    char path[PATH_MAX], text[RESTORE_KEPT_MAX * 4 * RESTORE_KEPT_PATH_BYTES], *rest;
    struct stat now = {0};

    snprintf(path, sizeof path, "%s/" RESTORE_KEPT_FILE, data_dir);
    stat(path, &now);
    if (now.st_ino == kept->seen.st_ino && now.st_size == kept->seen.st_size &&
        now.st_ctim.tv_sec == kept->seen.st_ctim.tv_sec &&
        now.st_ctim.tv_nsec == kept->seen.st_ctim.tv_nsec && restored == kept->seen_restored)
        return;
    kept->seen = now;
    kept->seen_restored = restored;
    kept->count = 0;
    note_read(path, text, sizeof text);
    for (const char *line = strtok_r(text, "\n", &rest); line && kept->count < RESTORE_KEPT_MAX;
         line = strtok_r(NULL, "\n", &rest)) {
        struct words words;

        if (words_read(&words, line))
            add_kept(kept, &words, restored);
        words_free(&words);
    }
}
