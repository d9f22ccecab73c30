#include "common/store/store.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/store/internal.h"
#include "common/store/reserve.h"
#include "common/store/spare.h"

#define COPIED_ENTRY_BYTES 32 /* at most, around the data of an entry that shares its record */

static enum error_code lock_folder(struct store *store, struct error *err)
{
    const struct files *files = store->folder.files;
    const char *dir = store->folder.path;
    char path[FILEIO_PATH_BYTES];
    int result;

    folder_join(&store->folder, LOCK_FILE, path);
    store->lock = files->open(files->context, path, O_RDWR | O_CREAT, 0600);
    if (store->lock < 0)
        return error_set(err, ERR_IO, "%s: cannot be opened: %s", path, strerror(-store->lock));
    result = files->lock(files->context, store->lock);
    if (result == -EWOULDBLOCK)
        return error_set(err, ERR_BUSY, "%s: another process uses this directory; stop it first", dir);
    if (result != 0)
        return error_set(err, ERR_IO, "%s: cannot be locked: %s", path, strerror(-result));
    return ERR_OK;
}

/* Gives the lock's descriptor back. Locking again is a safeguard: if the pin does not hold, that lock stays. */
static enum error_code pin_lock(struct store *store, struct error *err)
{
    const struct files *files = store->folder.files;
    enum error_code code;

    store->pinned_lock = files->pin ? files->pin(files->context, store->lock) : NULL;
    if (!store->pinned_lock)
        return ERR_OK;
    files->close(files->context, store->lock);
    code = lock_folder(store, err);
    if (code != ERR_BUSY)
        return code;
    files->close(files->context, store->lock);
    store->lock = -1;
    return ERR_OK;
}

static enum error_code open_folder(struct store *store, const char *dir, struct error *err)
{
    const struct files *files = store->folder.files;
    int result;

    if (strlen(dir) >= sizeof store->folder.path)
        return error_set(err, ERR_INVALID, "%s: the path is too long", dir);
    strcpy(store->folder.path, dir);
    result = files->make_dir(files->context, dir);
    if (result != 0)
        return error_set(err, ERR_IO, "%s: cannot be created: %s", dir, strerror(-result));
    TRY(lock_folder(store, err));
    return !store->wal.fitted ? ERR_OK : pin_lock(store, err);
}

static size_t data_bytes(const struct raft_entry *entries, unsigned entry_count)
{
    size_t bytes = 0;

    for (unsigned i = 0; i < entry_count; i++)
        bytes += entries[i].size;
    return bytes;
}

/* What a restart of the log is for. */
struct restart {
    unsigned entry_count; /* of a batch that is to follow */
    size_t bytes;
    bool optional; /* not on a full disk, where it would be repeated for every batch */
};

/* Sizes a small store's next segment. ERR_BUSY: there is no room for it and its spare; the size stays. */
static enum error_code fit_segment(struct store *store, const struct recovered_log *log, struct restart why,
                                   struct error *err)
{
    uint64_t size =
        wal_fitting_bytes(why.entry_count, why.bytes + data_bytes(log->entries, log->entry_count) +
                                               log->entry_count * COPIED_ENTRY_BYTES);
    enum error_code code;

    if (!store->wal.fitted || (size == store->wal.segment_bytes && !why.optional))
        return ERR_OK;
    code = snapshot_reserve(&store->folder, 2 * size, err);
    if (!code)
        store->wal.segment_bytes = size;
    return code == ERR_BUSY && !why.optional ? ERR_OK : code;
}

static enum error_code resume_log(struct store *store, struct error *err)
{
    const struct recovered_log *log = &store->contents.log;

    TRY(wal_resume(&store->wal, log->last_number, log->last_sequence, log->end_offset, log->segment_bytes,
                   err));
    spare_provide(&store->folder, log->first_number, store->wal.segment_bytes);
    return recover_remove_old(&store->folder, log->first_number, err);
}

/* All that recovery read is made durable under this process's own eyes before it is told to anybody. */
static enum error_code restart_log(struct store *store, struct error *err)
{
    struct recovered_log *log = &store->contents.log;

    store->wal.snapshot_next = store->snapshot.exists ? store->snapshot.last_index + 1 : 0;
    if (store->folder.large && log->entry_count > 0) /* they follow the snapshot, so it is of their history */
        return resume_log(store, err);
    if (store->wal.fitted && log->segment_count > 0) /* the size of the spare that is there */
        store->wal.segment_bytes =
            log->segment_bytes < WAL_SEGMENT_BYTES ? log->segment_bytes : WAL_SEGMENT_BYTES;
    TRY(fit_segment(store, log, (struct restart){0}, err));
    /* a start that was cut short may have left the spare's room under another name */
    spare_provide(&store->folder, log->first_number, store->wal.segment_bytes);
    TRY(wal_start(&store->wal, log->last_number + 1, log->last_sequence + 1, &log->hard_state, log->entries,
                  log->entry_count, err));
    spare_provide(&store->folder, store->wal.number, store->wal.segment_bytes);
    TRY(recover_remove_old(&store->folder, store->wal.number, err));
    /* of the room that this has freed, if no old segment had the right size */
    spare_provide(&store->folder, store->wal.number, store->wal.segment_bytes);
    return ERR_OK;
}

static enum error_code open_contents(struct store *store, const char *cluster, const char *name,
                                     struct error *err)
{
    struct store_recovered *found = &store->recovered;
    struct contents *contents = &store->contents;
    struct recovered_log *log = &contents->log;
    bool first_start;
    enum error_code code = ERR_OK;

    TRY(contents_read(&store->folder, cluster, name, contents, err));
    store->snapshot = contents->covered;
    found->id = contents->identity.id;
    found->has_snapshot = contents->snapshot.data != NULL;
    found->snapshot = contents->snapshot;
    first_start = found->id == 0;
    if (first_start)
        code = identity_make(&found->id, err);
    store->wal.id = found->id;
    if (code == ERR_OK)
        code = restart_log(store, err);
    if (code == ERR_OK && first_start) /* after the log: see contents_read */
        code = identity_write(&store->folder, cluster, name, found->id, err);
    if (code != ERR_OK)
        return code;
    found->had_state = contents->something;
    found->hard_state = log->hard_state;
    found->entries = log->entries;
    found->entry_count = log->entry_count;
    found->torn_tail_cut = log->torn_tail;
    store->hard_state = log->hard_state;
    store->has_entries = log->entry_count > 0;
    store->last_index =
        log->entry_count ? log->entries[log->entry_count - 1].index : store->snapshot.last_index;
    return ERR_OK;
}

static enum error_code open_store(struct folder folder, const char *dir, const char *cluster,
                                  const char *name, uint64_t segment_bytes, bool small, struct store **out,
                                  struct error *err)
{
    struct store *store = calloc(1, sizeof *store);
    enum error_code code;

    *out = NULL;
    if (!store)
        return error_set(err, ERR_NO_MEMORY, "no memory for a store");
    store->folder = folder;
    store->lock = store->draft = -1;
    wal_init(&store->wal, &store->folder, segment_bytes);
    store->wal.fitted = small;
    store->wal.spares_kept = SPARES_KEPT;
    code = open_folder(store, dir, err);
    if (!code) {
        code = open_contents(store, cluster, name, err);
        if (code == ERR_BUSY) { /* a full disk; BUSY is for a directory in use */
            code = ERR_IO;
            if (err)
                err->code = code;
        }
    }
    if (code) {
        store_close(store);
        return code;
    }
    *out = store;
    return ERR_OK;
}

enum error_code store_open_sized(const struct files *files, const char *dir, const char *cluster,
                                 const char *name, uint64_t segment_bytes, struct store **out,
                                 struct error *err)
{
    return open_store((struct folder){.files = files}, dir, cluster, name, segment_bytes, false, out, err);
}

enum error_code store_open_small(const struct files *files, const char *dir, const char *cluster,
                                 const char *name, struct store **out, struct error *err)
{
    return open_store((struct folder){.files = files}, dir, cluster, name, wal_fitting_bytes(0, 0), true, out,
                      err);
}

enum error_code store_open_large_sized(const struct files *files, const char *dir, const char *cluster,
                                       const char *name, uint64_t segment_bytes, uint64_t floor_bytes,
                                       struct store **out, struct error *err)
{
    return open_store((struct folder){.files = files, .large = true, .floor_bytes = floor_bytes}, dir,
                      cluster, name, segment_bytes, false, out, err);
}

enum error_code store_open_large(const struct files *files, const char *dir, const char *cluster,
                                 const char *name, uint64_t floor_bytes, struct store **out,
                                 struct error *err)
{
    return store_open_large_sized(files, dir, cluster, name, STORE_LARGE_SEGMENT_BYTES, floor_bytes, out,
                                  err);
}

enum error_code store_open(const struct files *files, const char *dir, const char *cluster, const char *name,
                           struct store **out, struct error *err)
{
    return store_open_sized(files, dir, cluster, name, WAL_SEGMENT_BYTES, out, err);
}

const struct store_recovered *store_recovered(const struct store *store)
{
    return &store->recovered;
}

void store_release_recovered(struct store *store)
{
    contents_free(&store->contents);
    store->recovered.snapshot.data = NULL;
    store->recovered.entries = NULL;
    store->recovered.entry_count = 0;
}

/* Raft never forgets a vote, and never leaves a gap. */
static void check_batch(const struct store *store, const struct raft_hard_state *hard_state,
                        const struct raft_entry *entries, unsigned entry_count)
{
    if (hard_state) {
        assert(hard_state->term >= store->hard_state.term);
        assert(hard_state->term > store->hard_state.term || store->hard_state.vote == 0 ||
               hard_state->vote == store->hard_state.vote);
    }
    for (unsigned i = 0; i < entry_count; i++)
        assert(entries[i].index == entries[0].index + i);
    assert(entry_count == 0 ||
           (entries[0].index > store->snapshot.last_index && entries[0].index <= store->last_index + 1));
}

static enum error_code check_alive(const struct store *store, struct error *err)
{
    return store->failed ? error_set(err, ERR_IO, "%s: failed earlier; the process must be restarted",
                                     store->folder.path)
                         : ERR_OK;
}

static enum error_code note_if_fatal(struct store *store, enum error_code code)
{
    if (code == ERR_IO || code == ERR_CORRUPT)
        store->failed = true;
    return code;
}

/* Continues in a new segment that begins with `log`, and removes the older ones. */
static enum error_code restart_with_log(struct store *store, const struct recovered_log *log,
                                        struct restart why, struct error *err)
{
    uint64_t old_bytes = store->wal.segment_bytes;
    enum error_code code = fit_segment(store, log, why, err);

    if (!code)
        code = wal_start(&store->wal, log->last_number + 1, log->last_sequence + 1, &log->hard_state,
                         log->entries, log->entry_count, err);
    if (code) {
        store->wal.segment_bytes = old_bytes;
        return code;
    }
    spare_provide(&store->folder, store->wal.number, store->wal.segment_bytes);
    store->must_compact = false;
    store->has_entries = log->entry_count > 0;
    return recover_remove_old(&store->folder, store->wal.number, err);
}

/* Reads the log back, which is sound as long as no write has failed, and restarts it with what the
 * snapshot leaves. */
static enum error_code compact_log(struct store *store, struct restart why, struct error *err)
{
    struct recovered_log log;
    enum error_code code = recover_log(&store->folder, store->wal.id, &store->snapshot, &log, err);

    if (!code)
        code = restart_with_log(store, &log, why, err);
    recover_free(&log);
    return note_if_fatal(store, code);
}

/* Entries behind a snapshot that replaced another history must never meet that history's entries in the log:
 * the log restarts before the first of them. */
static enum error_code before_entries(struct store *store, struct error *err)
{
    return store->must_compact ? compact_log(store, (struct restart){0}, err) : ERR_OK;
}

static enum error_code sync_and_compact(struct store *store, struct restart why, struct error *err)
{
    TRY(store_sync(store, err));
    return compact_log(store, why, err);
}

/* A small store grows before it must, so that a full disk finds room in it. */
static enum error_code grow_if_tight(struct store *store, unsigned entry_count, size_t bytes,
                                     struct error *err)
{
    enum error_code code = ERR_OK;

    if (wal_is_tight(&store->wal, entry_count, bytes))
        code = sync_and_compact(store, (struct restart){entry_count, bytes, .optional = true}, err);
    return code == ERR_BUSY ? ERR_OK : code;
}

static enum error_code append_entries(struct store *store, const struct raft_hard_state *hard_state,
                                      const struct raft_entry *entries, unsigned entry_count,
                                      struct error *err)
{
    enum error_code code = grow_if_tight(store, entry_count, data_bytes(entries, entry_count), err);

    if (code == ERR_OK)
        code = wal_append(&store->wal, hard_state, entries, entry_count, err);
    if (code != ERR_BUSY || !wal_is_single(&store->wal) || !wal_may_use_reserve(entries, entry_count))
        return code;
    TRY(sync_and_compact(store, (struct restart){0}, err)); /* only the last vote is copied */
    return wal_append(&store->wal, hard_state, entries, entry_count, err);
}

enum error_code store_append(struct store *store, const struct raft_hard_state *hard_state,
                             const struct raft_entry *entries, unsigned entry_count, struct error *err)
{
    TRY(check_alive(store, err));
    check_batch(store, hard_state, entries, entry_count);
    if (entry_count > 0)
        TRY(before_entries(store, err));
    TRY(note_if_fatal(store, append_entries(store, hard_state, entries, entry_count, err)));
    if (hard_state)
        store->hard_state = *hard_state;
    if (entry_count > 0) {
        store->last_index = entries[entry_count - 1].index;
        store->has_entries = true;
    }
    return ERR_OK;
}

enum error_code store_reserve(struct store *store, unsigned entry_count, size_t bytes, struct error *err)
{
    TRY(check_alive(store, err));
    TRY(before_entries(store, err));
    TRY(grow_if_tight(store, entry_count, bytes, err));
    return note_if_fatal(store, wal_reserve(&store->wal, entry_count, bytes, err));
}

enum error_code store_sync(struct store *store, struct error *err)
{
    TRY(check_alive(store, err));
    return note_if_fatal(store, wal_sync(&store->wal, err));
}

static void note_snapshot(struct store *store, uint64_t last_index, uint64_t last_term)
{
    store->snapshot = (struct recover_snapshot){true, last_index, last_term};
    store->wal.snapshot_next = last_index + 1;
    if (store->last_index < last_index)
        store->last_index = last_index;
    store->must_compact = store->has_entries;
}

/* The snapshot is saved: without room now, the log restarts before its next entry. */
static enum error_code after_snapshot(enum error_code restarted)
{
    return restarted == ERR_BUSY || restarted == ERR_NO_MEMORY ? ERR_OK : restarted;
}

enum error_code store_save_snapshot(struct store *store, const struct store_snapshot *snapshot,
                                    struct error *err)
{
    enum error_code code;

    TRY(check_alive(store, err));
    if (store->snapshot.exists && snapshot->last_index < store->snapshot.last_index)
        return error_set(err, ERR_INVALID, "a snapshot of index %" PRIu64 ", older than that of %" PRIu64,
                         snapshot->last_index, store->snapshot.last_index);
    store_draft_discard(store);
    /* First the log: what was appended before is durable with it. */
    code = wal_sync(&store->wal, err);
    if (code == ERR_OK)
        code = snapshot_write(&store->folder, snapshot, err);
    if (code != ERR_OK)
        return note_if_fatal(store, code);
    note_snapshot(store, snapshot->last_index, snapshot->last_term);
    return after_snapshot(before_entries(store, err));
}

static enum error_code name_draft(struct store *store, uint64_t last_index, uint64_t last_term,
                                  struct error *err)
{
    assert(store->draft >= 0 && last_index > store->snapshot.last_index);
    store_draft_discard(store);
    TRY(store_sync(store, err));
    TRY(note_if_fatal(store, reserve_exchange(&store->folder, err)));
    note_snapshot(store, last_index, last_term);
    return ERR_OK;
}

enum error_code store_draft_save(struct store *store, uint64_t last_index, uint64_t last_term,
                                 struct error *err)
{
    TRY(name_draft(store, last_index, last_term, err));
    return after_snapshot(before_entries(store, err));
}

enum error_code store_draft_commit(struct store *store, uint64_t last_index, uint64_t last_term,
                                   const struct raft_entry *entries, unsigned entry_count, struct error *err)
{
    struct recovered_log log = {
        .hard_state = store->hard_state, .entries = (struct raft_entry *)entries, .entry_count = entry_count};

    assert(last_index + entry_count == store->last_index);
    TRY(name_draft(store, last_index, last_term, err));
    store->must_compact = false;
    log.last_number = store->wal.number;
    log.last_sequence = store->wal.sequence;
    return after_snapshot(note_if_fatal(store, restart_with_log(store, &log, (struct restart){0}, err)));
}

void store_draft_discard(struct store *store)
{
    if (store->draft < 0)
        return;
    store->folder.files->close(store->folder.files->context, store->draft);
    store->draft = -1;
    store->reserved_bytes = 0;
}

enum error_code store_reserve_snapshot(struct store *store, size_t bytes, struct error *err)
{
    TRY(check_alive(store, err));
    return note_if_fatal(store, snapshot_reserve(&store->folder, bytes + store->wal.segment_bytes, err));
}

uint64_t store_log_bytes(const struct store *store)
{
    return wal_used_bytes(&store->wal);
}

void store_close(struct store *store)
{
    if (!store)
        return;
    store_release_recovered(store);
    store_draft_discard(store);
    wal_close(&store->wal);
    if (store->lock >= 0)
        store->folder.files->close(store->folder.files->context, store->lock);
    if (store->pinned_lock)
        store->folder.files->unpin(store->folder.files->context, store->pinned_lock);
    free(store);
}
