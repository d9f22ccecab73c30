/* leave.c - a store leaves its history for another, and keeps a copy. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "common/store/internal.h"
#include "common/store/parts.h"

#define PART_BYTES (64 * 1024)

struct copying {
    const struct folder *from;
    struct folder to;
    enum error_code code;
    struct error *err;
};

/* -errno, or 0. */
static int copy_bytes(const struct files *files, int from, int to)
{
    uint8_t part[PART_BYTES];
    uint64_t offset = 0;
    ssize_t size;

    while ((size = files->read_at(files->context, from, part, sizeof part, offset)) > 0) {
        int result = fileio_write(files, to, part, (size_t)size, offset);

        if (result != 0)
            return result;
        offset += (uint64_t)size;
    }
    return size < 0 ? (int)size : files->sync_data(files->context, to);
}

static enum error_code copy_file(const struct copying *copying, const char *name, struct error *err)
{
    const struct files *files = copying->from->files;
    char path[FILEIO_PATH_BYTES];
    int from, to, result;

    folder_join(copying->from, name, path);
    from = files->open(files->context, path, O_RDONLY, 0);
    if (from < 0)
        return fileio_error(err, "cannot be opened", path, from);
    folder_join(&copying->to, name, path);
    result = to = files->open(files->context, path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    if (to >= 0) {
        result = copy_bytes(files, from, to);
        files->close(files->context, to);
    }
    files->close(files->context, from);
    return result == 0 ? ERR_OK : fileio_error(err, "cannot be written", path, result);
}

static int copy_if_needed(void *context, const char *name)
{
    struct copying *copying = context;
    uint64_t number;

    if (strcmp(name, IDENTITY_FILE) == 0 || strcmp(name, SNAPSHOT_FILE) == 0 || wal_parse_name(name, &number))
        copying->code = copy_file(copying, name, copying->err);
    return copying->code != ERR_OK;
}

enum error_code store_copy(struct store *store, const char *name, struct error *err)
{
    struct copying copying = {.from = &store->folder, .to.files = store->folder.files, .err = err};
    const struct files *files = store->folder.files;
    int result;

    TRY(store_sync(store, err));
    if (snprintf(copying.to.path, sizeof copying.to.path, "%s/%s", store->folder.path, name) >=
        (int)sizeof copying.to.path)
        return error_set(err, ERR_INVALID, "%s: the path is too long", store->folder.path);
    if ((result = files->make_dir(files->context, copying.to.path)) != 0)
        return fileio_error(err, "cannot be created", copying.to.path, result);
    if ((result = files->list(files->context, store->folder.path, copy_if_needed, &copying)) < 0)
        return fileio_error(err, "cannot be listed", store->folder.path, result);
    return copying.code != ERR_OK ? copying.code : fileio_sync_dir(&copying.to, err);
}

enum error_code store_leave_history(struct store *store, const struct store_snapshot *snapshot,
                                    struct store_recovered *out, struct error *err)
{
    struct raft_hard_state next = {.term = store->hard_state.term + 1,
                                   .promised_us = store->hard_state.promised_us};

    TRY(store_append(store, &next, NULL, 0, err));
    TRY(store_save_snapshot(store, snapshot, err));
    *out = (struct store_recovered){.id = store->recovered.id,
                                    .had_state = true,
                                    .has_snapshot = true,
                                    .snapshot = *snapshot,
                                    .hard_state = next};
    return ERR_OK;
}
