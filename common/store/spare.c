#include "common/store/spare.h"

#include <errno.h>
#include <fcntl.h>

#include "common/store/recover.h"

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

static void make(const struct folder *folder, const char *path, uint64_t size)
{
    const struct files *files = folder->files;
    int handle = files->open(files->context, path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    int result;

    if (handle < 0)
        return;
    result = files->allocate(files->context, handle, size);
    if (result == 0)
        result = files->sync_data(files->context, handle);
    files->close(files->context, handle);
    if (result != 0)
        fileio_remove(folder, SPARE_FILE, NULL);
}

void spare_provide(const struct folder *folder, uint64_t number, uint64_t size)
{
    const struct files *files = folder->files;
    struct search search = {.folder = folder, .number = number, .size = size};
    char path[FILEIO_PATH_BYTES];

    if (size_of(folder, SPARE_FILE) == (int64_t)size)
        return;
    folder_join(folder, SPARE_FILE, path);
    if (files->list(files->context, folder->path, find_leftover, &search) <= 0)
        make(folder, path, size);
    else if (fileio_sync_dir(folder, NULL) == ERR_OK) /* the log that took its place keeps its name */
        files->rename(files->context, search.path, path);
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

int spare_take(const struct folder *folder, const char *path, uint64_t size)
{
    const struct files *files = folder->files;
    char spare[FILEIO_PATH_BYTES];
    int handle, result;

    if (size_of(folder, SPARE_FILE) != (int64_t)size)
        return -ENOSPC;
    folder_join(folder, SPARE_FILE, spare);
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
