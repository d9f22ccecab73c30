/* A large store's room, and its drafts until they are whole. */
#include <assert.h>
#include <sys/param.h>

#include "common/store/internal.h"
#include "common/store/reserve.h"
#include "common/store/spare.h"

struct store_room store_room(const struct store *store)
{
    struct fileio_space space = fileio_space(&store->folder);

    return (struct store_room){.disk_bytes = space.disk_bytes,
                               .free_bytes = space.free_bytes,
                               .floor_bytes = space.floor_bytes,
                               .least_bytes = space.least_bytes,
                               .taken_bytes = store->wal.total_bytes + store->held_bytes,
                               .reserved_bytes = store->reserved_bytes};
}

void store_hold(struct store *store, size_t bytes)
{
    const struct folder *folder = &store->folder;
    uint64_t reserve, snapshot;
    enum error_code code;

    spare_provide(folder, 0, store->wal.segment_bytes);
    code = reserve_hold(folder, RESERVE_FILE, bytes, NULL);
    if (code == ERR_OK)
        code = reserve_hold(folder, SNAPSHOT_FILE, bytes, NULL);
    reserve = reserve_held(folder, RESERVE_FILE);
    snapshot = reserve_held(folder, SNAPSHOT_FILE);
    store->held_bytes = reserve + snapshot;
    store->reserved_bytes = code ? MIN(reserve, snapshot) : bytes;
}

void store_give_back(struct store *store, size_t bytes)
{
    assert(store->draft < 0);
    reserve_cut(&store->folder, bytes);
    store->reserved_bytes = 0;
}

void store_set_last_resort(struct store *store, bool on)
{
    store->wal.spares_kept = SPARES_KEPT - on;
}

enum error_code store_draft_begin(struct store *store, size_t bytes, int *handle, struct error *err)
{
    enum error_code code = reserve_hold(&store->folder, RESERVE_FILE, bytes, err);

    assert(store->draft < 0);
    if (code)
        return code;
    *handle = reserve_open(&store->folder);
    if (*handle < 0)
        return fileio_error(err, RESERVE_FILE " cannot be opened", store->folder.path, *handle);
    store->draft = *handle;
    return ERR_OK;
}

enum error_code store_draft_write(const struct store *store, struct store_filling *filling, const void *data,
                                  size_t size, struct error *err)
{
    return reserve_fill(&store->folder, store->draft, filling, data, size, err);
}

enum error_code store_map_snapshot(const struct store *store, bool draft, struct raft_snapshot *out,
                                   struct error *err)
{
    return reserve_map(&store->folder, draft ? RESERVE_FILE : SNAPSHOT_FILE, out, err);
}
