#include "common/store/fileio.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/crc32c.h"

#define FLOOR_BYTES_MAX ((uint64_t)1 << 30) /* by default */
#define LEAST_BYTES_MAX ((uint64_t)64 << 20)

void folder_join(const struct folder *folder, const char *name, char path[FILEIO_PATH_BYTES])
{
    snprintf(path, FILEIO_PATH_BYTES, "%s/%s", folder->path, name);
}

struct fileio_space fileio_space(const struct folder *folder)
{
    const struct files *files = folder->files;
    struct fileio_space space = {0};

    if (!folder->large ||
        files->space(files->context, folder->path, &space.disk_bytes, &space.free_bytes) != 0 ||
        space.disk_bytes == 0)
        return (struct fileio_space){.disk_bytes = INT64_MAX, .free_bytes = INT64_MAX};
    space.floor_bytes = folder->floor_bytes ?: MIN(space.disk_bytes / 5, FLOOR_BYTES_MAX);
    space.least_bytes = MIN(space.floor_bytes / 2, LEAST_BYTES_MAX);
    return space;
}

bool fileio_may_take(const struct folder *folder, uint64_t bytes)
{
    struct fileio_space space = fileio_space(folder);

    return space.free_bytes >= space.least_bytes + bytes;
}

bool fileio_is_full(int result)
{
    return result == -ENOSPC || result == -EDQUOT;
}

enum error_code fileio_error(struct error *err, const char *action, const char *path, int result)
{
    bool full = fileio_is_full(result);

    return error_set(err, full ? ERR_BUSY : ERR_IO, "%s: %s: %s%s", path, action, strerror(-result),
                     full ? "; free some disk space" : "");
}

int fileio_write(const struct files *files, int handle, const void *bytes, size_t size, uint64_t offset)
{
    const uint8_t *from = bytes;

    while (size > 0) {
        ssize_t count = files->write_at(files->context, handle, from, size, offset);
        if (count < 0)
            return (int)count;
        if (count == 0)
            return -EIO;
        from += count;
        size -= (size_t)count;
        offset += (uint64_t)count;
    }
    return 0;
}

static enum error_code read_open_file(const struct files *files, int handle, const char *path, size_t most,
                                      uint8_t **out, size_t *size, struct error *err)
{
    int64_t length = files->size(files->context, handle);
    size_t done = 0;

    if (length < 0)
        return fileio_error(err, "cannot be examined", path, (int)length);
    if ((uint64_t)length > most)
        return error_set(err, ERR_CORRUPT, "%s: is larger than allowed", path);
    *out = malloc(length ? (size_t)length : 1);
    if (!*out)
        return error_set(err, ERR_NO_MEMORY, "%s: no memory for its %lld bytes", path, (long long)length);
    while (done < (size_t)length) {
        ssize_t count = files->read_at(files->context, handle, *out + done, (size_t)length - done, done);
        if (count <= 0) {
            free(*out);
            *out = NULL;
            return fileio_error(err, "cannot be read", path, count < 0 ? (int)count : -EIO);
        }
        done += (size_t)count;
    }
    *size = done;
    return ERR_OK;
}

enum error_code fileio_read_whole(const struct folder *folder, const char *name, size_t most, uint8_t **out,
                                  size_t *size, struct error *err)
{
    const struct files *files = folder->files;
    char path[FILEIO_PATH_BYTES];
    enum error_code code;
    int handle;

    *out = NULL;
    *size = 0;
    folder_join(folder, name, path);
    handle = files->open(files->context, path, O_RDONLY, 0);
    if (handle == -ENOENT)
        return ERR_OK;
    if (handle < 0)
        return fileio_error(err, "cannot be opened", path, handle);
    code = read_open_file(files, handle, path, most, out, size, err);
    files->close(files->context, handle);
    return code;
}

enum error_code fileio_remove(const struct folder *folder, const char *name, struct error *err)
{
    char path[FILEIO_PATH_BYTES];
    int result;

    folder_join(folder, name, path);
    result = folder->files->remove(folder->files->context, path);
    return result == 0 || result == -ENOENT ? ERR_OK : fileio_error(err, "cannot be removed", path, result);
}

enum error_code fileio_sync_dir(const struct folder *folder, struct error *err)
{
    int result = folder->files->sync_dir(folder->files->context, folder->path);

    return result == 0 ? ERR_OK
                       : error_set(err, ERR_IO, "%s: cannot be synced: %s", folder->path, strerror(-result));
}

enum error_code fileio_rename(const struct folder *folder, const char *old_name, const char *name,
                              struct error *err)
{
    char from[FILEIO_PATH_BYTES], to[FILEIO_PATH_BYTES];
    int result;

    folder_join(folder, old_name, from);
    folder_join(folder, name, to);
    result = folder->files->rename(folder->files->context, from, to);
    if (result != 0)
        return error_set(err, ERR_IO, "%s: cannot be renamed: %s", from, strerror(-result));
    return fileio_sync_dir(folder, err);
}

enum error_code fileio_commit(const struct folder *folder, const char *name, struct error *err)
{
    char new_name[64];

    snprintf(new_name, sizeof new_name, "%s" FILEIO_NEW_SUFFIX, name);
    return fileio_rename(folder, new_name, name, err);
}

#define SEALED_CRC_OFFSET (SEALED_MAGIC_BYTES + 4)

static uint32_t sealed_crc(const uint8_t *header, const void *payload, size_t size)
{
    return crc32c(crc32c(0, header, SEALED_CRC_OFFSET), payload, size);
}

uint32_t sealed_begin(uint8_t header[SEALED_HEADER_BYTES], const char magic[SEALED_MAGIC_BYTES], size_t size)
{
    uint32_t length = htole32((uint32_t)size);

    memcpy(header, magic, SEALED_MAGIC_BYTES);
    memcpy(header + SEALED_MAGIC_BYTES, &length, sizeof length);
    return crc32c(0, header, SEALED_CRC_OFFSET);
}

void sealed_end(uint8_t header[SEALED_HEADER_BYTES], uint32_t crc)
{
    crc = htole32(crc);
    memcpy(header + SEALED_CRC_OFFSET, &crc, sizeof crc);
}

uint32_t sealed_length(const uint8_t header[SEALED_HEADER_BYTES])
{
    uint32_t length;

    memcpy(&length, header + SEALED_MAGIC_BYTES, sizeof length);
    return le32toh(length);
}

static enum error_code sealed_fill(const struct folder *folder, const char *name, int handle,
                                   const char magic[SEALED_MAGIC_BYTES], const void *payload, size_t size,
                                   struct error *err)
{
    const struct files *files = folder->files;
    char path[FILEIO_PATH_BYTES];
    uint8_t header[SEALED_HEADER_BYTES];
    int result;

    sealed_end(header, crc32c(sealed_begin(header, magic, size), payload, size));
    result = fileio_write(files, handle, header, sizeof header, 0)
                 ?: fileio_write(files, handle, payload, size, sizeof header)
                 ?: files->sync_data(files->context, handle);
    folder_join(folder, name, path);
    return result ? fileio_error(err, "cannot be written", path, result) : ERR_OK;
}

enum error_code sealed_write(const struct folder *folder, const char *name,
                             const char magic[SEALED_MAGIC_BYTES], const void *payload, size_t size,
                             struct error *err)
{
    const struct files *files = folder->files;
    char new_name[64], path[FILEIO_PATH_BYTES];
    enum error_code code;
    int handle;

    snprintf(new_name, sizeof new_name, "%s" FILEIO_NEW_SUFFIX, name);
    folder_join(folder, new_name, path);
    handle = files->open(files->context, path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    if (handle < 0)
        return fileio_error(err, "cannot be created", path, handle);
    code = sealed_fill(folder, new_name, handle, magic, payload, size, err);
    files->close(files->context, handle);
    if (code) {
        fileio_remove(folder, new_name, NULL); /* if not now, then at the next start */
        return code;
    }
    return fileio_commit(folder, name, err);
}

enum error_code sealed_read(const struct folder *folder, const char *name,
                            const char magic[SEALED_MAGIC_BYTES], size_t most, uint8_t **payload,
                            size_t *size, struct error *err)
{
    uint8_t *bytes;
    uint32_t length, crc;
    bool padded;
    size_t whole, offset = 0;
    const char *what;
    enum error_code code = fileio_read_whole(folder, name, most + SEALED_HEADER_BYTES, &bytes, &whole, err);

    *payload = NULL;
    *size = 0;
    if (code || !bytes)
        return code;
    if (whole < SEALED_HEADER_BYTES) {
        offset = whole;
        what = "ends within its header";
        goto damaged;
    }
    length = sealed_length(bytes);
    padded = bytes[SEALED_MAGIC_BYTES - 1] == SEALED_PADDED;
    memcpy(&crc, bytes + SEALED_CRC_OFFSET, sizeof crc);
    if (memcmp(bytes, magic, SEALED_MAGIC_BYTES - padded) != 0) {
        what = "has an unknown header; is it from a newer version?";
        goto damaged;
    }
    if (padded && length < whole - SEALED_HEADER_BYTES)
        whole = SEALED_HEADER_BYTES + length;
    if (length != whole - SEALED_HEADER_BYTES) {
        offset = SEALED_MAGIC_BYTES;
        what = "the stored length does not match the file";
        goto damaged;
    }
    if (le32toh(crc) != sealed_crc(bytes, bytes + SEALED_HEADER_BYTES, whole - SEALED_HEADER_BYTES)) {
        offset = SEALED_CRC_OFFSET;
        what = "the stored checksum does not match the file";
        goto damaged;
    }
    *size = whole - SEALED_HEADER_BYTES;
    memmove(bytes, bytes + SEALED_HEADER_BYTES, *size);
    *payload = bytes;
    return ERR_OK;

damaged:
    free(bytes);
    return sealed_damaged(err, folder, name, offset, what);
}

enum error_code sealed_damaged(struct error *err, const struct folder *folder, const char *name,
                               size_t offset, const char *what)
{
    return error_set(err, ERR_CORRUPT,
                     "%s/%s is damaged: byte %zu: %s; restore the file, or " STORE_AS_NEW_MEMBER,
                     folder->path, name, offset, what);
}
