#include "common/store/reserve.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "common/base/crc32c.h"
#include "common/store/parts.h"

static int open_file(const struct folder *folder, const char *name, char path[FILEIO_PATH_BYTES])
{
    folder_join(folder, name, path);
    return folder->files->open(folder->files->context, path,
                               O_RDWR | (strcmp(name, RESERVE_FILE) == 0 ? O_CREAT : 0), 0600);
}

int reserve_open(const struct folder *folder)
{
    char path[FILEIO_PATH_BYTES];

    return open_file(folder, RESERVE_FILE, path);
}

static uint64_t bytes_held(const struct files *files, int handle)
{
    int64_t bytes = files->held(files->context, handle);

    return (uint64_t)MAX(bytes, 0);
}

/* Asks first, since an allocation that fails has taken all that was free. */
static int hold_room(const struct folder *folder, int handle, uint64_t size)
{
    const struct files *files = folder->files;
    uint64_t has = bytes_held(files, handle);

    if (has >= size)
        return 0;
    return fileio_may_take(folder, size - has) ? files->hold(files->context, handle, size) : -ENOSPC;
}

enum error_code reserve_hold(const struct folder *folder, const char *name, uint64_t bytes, struct error *err)
{
    char path[FILEIO_PATH_BYTES];
    int handle = open_file(folder, name, path);
    int result = handle < 0 ? handle : hold_room(folder, handle, SEALED_HEADER_BYTES + bytes);

    if (handle >= 0)
        folder->files->close(folder->files->context, handle);
    return result ? fileio_error(err, "cannot grow", path, result) : ERR_OK;
}

uint64_t reserve_held(const struct folder *folder, const char *name)
{
    char path[FILEIO_PATH_BYTES];
    int handle = open_file(folder, name, path);
    uint64_t bytes;

    if (handle < 0)
        return 0;
    bytes = bytes_held(folder->files, handle);
    folder->files->close(folder->files->context, handle);
    return bytes;
}

/* Room behind a file's end is only freed when the file gets shorter, and then all of it. So the file first grows
 * over that room. */
static int cut_file(const struct files *files, int handle, uint64_t size)
{
    uint64_t has = bytes_held(files, handle);

    return files->resize(files->context, handle, MAX(has, size))
               ?: files->resize(files->context, handle, size);
}

void reserve_cut(const struct folder *folder, uint64_t bytes)
{
    int handle = reserve_open(folder);

    if (handle < 0)
        return;
    if (bytes_held(folder->files, handle) > SEALED_HEADER_BYTES + bytes)
        cut_file(folder->files, handle, SEALED_HEADER_BYTES + bytes);
    folder->files->close(folder->files->context, handle);
}

/* A snapshot ends with its file, which every release can read. Cutting the file gives its further room away for a
 * moment, though, so on a tight disk that room stays as padding. */
static int begin_filling(const struct folder *folder, int handle, struct store_filling *filling)
{
    const struct files *files = folder->files;
    struct fileio_space space = fileio_space(folder);
    uint64_t size = SEALED_HEADER_BYTES + filling->size, room = size + STORE_SLACK_BYTES;
    uint8_t header[SEALED_HEADER_BYTES];
    int result = hold_room(folder, handle, size);

    filling->padded = space.free_bytes < space.floor_bytes;
    filling->crc = sealed_begin(header, snapshot_magic(filling->padded), filling->size);
    if (filling->padded)
        room = filling->room_bytes ? MAX(room, SEALED_HEADER_BYTES + filling->room_bytes) : UINT64_MAX;
    room = MIN(room, bytes_held(files, handle));
    if (result == 0)
        result = cut_file(files, handle, filling->padded ? MAX(room, size) : size);
    if (result == 0)
        hold_room(folder, handle, room);
    return result;
}

static int end_filling(const struct files *files, int handle, const struct store_filling *filling)
{
    uint8_t header[SEALED_HEADER_BYTES];

    sealed_begin(header, snapshot_magic(filling->padded), filling->size);
    sealed_end(header, filling->crc);
    return fileio_write(files, handle, header, sizeof header, 0) ?: files->sync_data(files->context, handle);
}

enum error_code reserve_fill(const struct folder *folder, int handle, struct store_filling *filling,
                             const void *data, size_t size, struct error *err)
{
    char path[FILEIO_PATH_BYTES];
    int result;

    assert(size <= filling->size - filling->done);
    if (filling->size > STORE_SNAPSHOT_BYTES_MAX)
        return error_set(err, ERR_INVALID, "a snapshot of %zu bytes, more than %d", filling->size,
                         STORE_SNAPSHOT_BYTES_MAX);
    result = (filling->done ? 0 : begin_filling(folder, handle, filling))
                 ?: fileio_write(folder->files, handle, data, size, SEALED_HEADER_BYTES + filling->done);
    filling->crc = crc32c(filling->crc, data, size);
    filling->done += size;
    if (result == 0 && filling->done == filling->size)
        result = end_filling(folder->files, handle, filling);
    if (result == 0)
        return ERR_OK;
    folder_join(folder, RESERVE_FILE, path);
    return fileio_error(err, "cannot be written", path, result);
}

enum error_code reserve_exchange(const struct folder *folder, struct error *err)
{
    char reserve[FILEIO_PATH_BYTES], snapshot[FILEIO_PATH_BYTES];
    int result;

    folder_join(folder, RESERVE_FILE, reserve);
    folder_join(folder, SNAPSHOT_FILE, snapshot);
    result = folder->files->exchange(folder->files->context, reserve, snapshot);
    if (result == -EINVAL || result == -ENOENT) /* not on this file system, or there is no snapshot yet */
        return fileio_rename(folder, RESERVE_FILE, SNAPSHOT_FILE, err);
    if (result != 0)
        return error_set(err, ERR_IO, "%s: cannot be renamed: %s", reserve, strerror(-result));
    return fileio_sync_dir(folder, err);
}

static void unmap_snapshot(const void *data, size_t size)
{
    munmap((char *)data - SEALED_HEADER_BYTES, SEALED_HEADER_BYTES + size);
}

enum error_code reserve_map(const struct folder *folder, const char *name, struct raft_snapshot *out,
                            struct error *err)
{
    const struct files *files = folder->files;
    uint8_t header[SEALED_HEADER_BYTES];
    char path[FILEIO_PATH_BYTES];
    int handle = open_file(folder, name, path), cause = handle < 0 ? -handle : EIO;
    const char *file = MAP_FAILED;

    if (handle >= 0 && files->read_at(files->context, handle, header, sizeof header, 0) == sizeof header) {
        out->size = sealed_length(header);
        file = mmap(NULL, SEALED_HEADER_BYTES + out->size, PROT_READ, MAP_SHARED, handle, 0);
        cause = errno;
    }
    if (handle >= 0)
        files->close(files->context, handle);
    if (file == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "%s: cannot be mapped: %s", path, strerror(cause));
    out->data = file + SEALED_HEADER_BYTES;
    out->release = unmap_snapshot;
    return ERR_OK;
}
