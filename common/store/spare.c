#include "common/store/spare.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>

#include "common/store/recover.h"

#define NAME_BYTES 32

/* -errno: there is none. */
static int64_t size_of(const struct folder *folder, const char *name)
{
    const struct files *files = folder->files;
    char path[FILEIO_PATH_BYTES];
    int64_t size;
    int handle;

    folder_join(folder, name, path);
    handle = files->open(files->context, path, O_RDONLY, 0);
    if (handle < 0)
        return handle;
    size = files->size(files->context, handle);
    files->close(files->context, handle);
    return size;
}

struct search {
    const struct folder *folder;
    uint64_t number;
    uint64_t size;
    char path[FILEIO_PATH_BYTES];
};

static int find_leftover(void *context, const char *name)
{
    struct search *search = context;

    if (!recover_is_leftover(name, search->number) || size_of(search->folder, name) != (int64_t)search->size)
        return 0;
    folder_join(search->folder, name, search->path);
    return 1;
}

static unsigned count_of(const struct folder *folder)
{
    return folder->large ? SPARES_LARGE : 1;
}

static void name_of(unsigned i, char name[NAME_BYTES])
{
    snprintf(name, NAME_BYTES, i ? SPARE_FILE "-%u" : SPARE_FILE, i);
}

static void make_spare(const struct folder *folder, const char *name, const char *path, uint64_t size)
{
    const struct files *files = folder->files;
    int handle, result;

    if (!fileio_may_take(folder, size) && size_of(folder, name) < (int64_t)size)
        return;
    handle = files->open(files->context, path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    if (handle < 0)
        return;
    result = files->allocate(files->context, handle, size);
    if (result == 0)
        result = files->sync_data(files->context, handle);
    files->close(files->context, handle);
    if (result != 0)
        fileio_remove(folder, name, NULL);
}

void spare_provide(const struct folder *folder, uint64_t number, uint64_t size)
{
    const struct files *files = folder->files;
    struct search search = {.folder = folder, .number = number, .size = size};
    char name[NAME_BYTES], path[FILEIO_PATH_BYTES];

    for (unsigned i = 0; i < count_of(folder); i++) {
        name_of(i, name);
        if (size_of(folder, name) == (int64_t)size)
            continue;
        folder_join(folder, name, path);
        if (files->list(files->context, folder->path, find_leftover, &search) <= 0)
            make_spare(folder, name, path, size);
        else if (fileio_sync_dir(folder, NULL) == ERR_OK) /* the log that took its place keeps its name */
            files->rename(files->context, search.path, path);
    }
}

static int fill_with_zeros(const struct files *files, int handle, uint64_t size)
{
    static const uint8_t zeros[16 * 1024];
    int result = 0;

    for (uint64_t offset = 0; result == 0 && offset < size; offset += sizeof zeros) {
        uint64_t left = size - offset;
        result = fileio_write(files, handle, zeros, left < sizeof zeros ? left : sizeof zeros, offset);
    }
    return result;
}

int spare_take(const struct folder *folder, const char *path, uint64_t size, unsigned keep)
{
    const struct files *files = folder->files;
    char name[NAME_BYTES], spare[FILEIO_PATH_BYTES];
    unsigned found = 0;
    int handle, result;

    for (unsigned i = 0; i < count_of(folder) && found <= keep; i++) {
        name_of(i, name);
        found += size_of(folder, name) == (int64_t)size;
    }
    if (found <= keep)
        return -ENOSPC;
    folder_join(folder, name, spare);
    result = files->rename(files->context, spare, path);
    if (result != 0)
        return result;
    handle = files->open(files->context, path, O_RDWR, 0);
    if (handle < 0)
        return handle;
    result = fill_with_zeros(files, handle, size);
    if (result == 0)
        return handle;
    files->close(files->context, handle);
    return result;
}
