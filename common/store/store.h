/* store.h - a member's durable memory: identity, snapshot, write-ahead log.
 *
 * A directory holds
 * - identity: written once (temporary file, fdatasync, rename, fsync of the directory), with a CRC32C
 * - snapshot: the newest snapshot, replaced the same way
 * - wal-<number>: segments of the log, preallocated; record.h describes their bytes
 * - spare: room of a segment's size for a start on a full disk; spare.h
 * - reserve: a large store's room for its next snapshot; reserve.h
 * - lock: flock(2), one process per directory
 * - *.new: unfinished; the next start removes it
 *
 * One thread, one process. The calls block: a hung disk hangs the caller, and thereby its heartbeats.
 *
 * FAILURES
 *
 * A failed write or fdatasync is final: every further call fails with ERR_IO, and the process must exit. The
 * next store_open copies what it can read to a new segment, syncs that and the directory, and only then
 * removes the old ones and reports what it read: the kernel may have dropped the dirty pages of a file whose
 * fdatasync failed while it still shows them to readers (Rebello et al., "Can Applications Recover from fsync
 * Failures?", USENIX ATC 2020). Every open does so, but that of a large store writes its last
 * segment again instead.
 *
 * A full disk is not final. Segments are preallocated, and each keeps a quarter of its size, at most 128 KiB, for records
 * without entries, and for no-ops (a vote, a promise, a new leader's first entry). Other entries that find no
 * room and no disk for a further segment get ERR_BUSY and nothing of them is written: ask with store_reserve
 * before Raft is given what it will want written. ERR_BUSY without entries means that this quarter too is
 * used up (thousands of votes on a full disk).
 *
 * A member starts on a full disk, too: the new segment takes the spare's room, and the old one's becomes the
 * next spare. Only a first start needs free room, and one whose log is larger than three quarters of a
 * segment.
 *
 * TORN OR DAMAGED
 *
 * Only unsynced bytes may be lost by a crash, any part of them and in any order; synced ones never. So
 * recovery takes the records up to the first one that is not whole, and then looks for evidence that more had
 * been synced: each record says up to where the log was durable when it was written, a mark of this kind
 * follows each sync (unsynced itself, unless a store_close syncs it), and a segment is only made once all
 * before it is durable. With such evidence in this or a later segment the log is damaged: ERR_CORRUPT,
 * nothing is changed on disk, and the member comes back only as a new one (an empty directory). Without it
 * the tail was torn, was never acknowledged, and is cut. Left undecided is only damage to the very last
 * sync's records when no mark after it reached the disk: nothing tells it from a torn tail. */
#ifndef MHA_STORE_STORE_H
#define MHA_STORE_STORE_H

#include "common/base/error.h"
#include "common/raft/raft.h"
#include "common/store/files.h"

#define STORE_SNAPSHOT_BYTES_MAX RAFT_SNAPSHOT_BYTES_MAX

struct store;

struct store_snapshot {
    uint64_t last_index;
    uint64_t last_term;
    const uint8_t *data; /* a packed Snapshot of log.proto, whole; says the same index and term */
    size_t size;
};

/* What the directory held. Owned by the store, valid until store_release_recovered. */
struct store_recovered {
    uint64_t id;    /* the identity; made by this open if there was none; never 0 */
    bool had_state; /* false: nothing was ever promised or stored by this identity */
    bool has_snapshot;
    struct store_snapshot snapshot;
    struct raft_hard_state hard_state;
    const struct raft_entry *entries; /* those after the snapshot, ascending, without gaps */
    unsigned entry_count;
    bool torn_tail_cut; /* for the log */
};

/* Opens or makes `dir` (0700; its parent must exist). `cluster` and `name` are bound to the identity: a
 * directory of another cluster or node is ERR_REFUSED. ERR_BUSY: another process has it. ERR_CORRUPT: see
 * above. ERR_IO (a full disk without a spare too), ERR_NO_MEMORY. `files` must outlive the store. */
enum error_code store_open(const struct files *files, const char *dir, const char *cluster, const char *name,
                           struct store **out, struct error *err);
/* The same, for one of thousands in a process; either call opens what the other wrote. The store holds one
 * descriptor, and its segment and spare grow and shrink with the log, from 32 KiB each. A full disk leaves it
 * at least 8 KiB for entries, and any number of votes: the log restarts in the spare when they fill it. */
enum error_code store_open_small(const struct files *files, const char *dir, const char *cluster,
                                 const char *name, struct store **out, struct error *err);
/* The same, for a log that grows by megabytes a second, on a disk that others need too. On a full disk it starts
 * with a log of any length, and goes on for ever if its snapshots fit into what store_hold has set aside.
 * `floor_bytes`: see struct store_room; 0: a fifth of the disk, and at most 1 GiB. */
enum error_code store_open_large(const struct files *files, const char *dir, const char *cluster,
                                 const char *name, uint64_t floor_bytes, struct store **out,
                                 struct error *err);
const struct store_recovered *store_recovered(const struct store *store);
void store_release_recovered(struct store *store);

/* One batch: the hard state (NULL: unchanged), then entries, buffered in the file. Not durable before
 * store_sync. The first entry supersedes all at and after its index: recovery never brings those back. After
 * a crash before the sync a prefix of what was appended may be there, the hard state before the entries of
 * its batch, and never a part of a hard state or of an entry. ERR_BUSY: see above, nothing was written.
 * ERR_NO_MEMORY: likewise. ERR_IO: final. */
enum error_code store_append(struct store *store, const struct raft_hard_state *hard_state,
                             const struct raft_entry *entries, unsigned entry_count, struct error *err);
/* Makes sure that a batch of `entry_count` entries with together `bytes` of data can be appended next.
 * ERR_BUSY: the disk is full; refuse the proposal, drop the message. ERR_IO: final. */
enum error_code store_reserve(struct store *store, unsigned entry_count, size_t bytes, struct error *err);
/* One fdatasync covers all appended so far; none if nothing was. ERR_IO: final. */
enum error_code store_sync(struct store *store, struct error *err);
/* Durable when it returns, with all that was appended before it. The log then restarts in a new segment,
 * without the entries that the snapshot covers. If the log's entry at last_index has another term, all
 * entries go. ERR_INVALID: older than the snapshot that is there, too large, or not what its data says.
 * ERR_BUSY: the disk is full; the old one stays. ERR_IO: final. */
enum error_code store_save_snapshot(struct store *store, const struct store_snapshot *snapshot,
                                    struct error *err);
/* Is there room now for a snapshot of this size, and for the segment in which the log restarts after it?
 * ERR_BUSY: no; do without it, or refuse it before Raft has taken it: a log that has not restarted takes no
 * entries, not even a leader's first one. ERR_IO: final. */
enum error_code store_reserve_snapshot(struct store *store, size_t bytes, struct error *err);

/* ---- a large store ---- */

#define STORE_LARGE_SEGMENT_BYTES (2 * 1024 * 1024)
#define STORE_SLACK_BYTES (6 * 1024 * 1024) /* the room that a snapshot's file keeps for a larger one */

struct store_room {
    uint64_t disk_bytes, free_bytes;
    uint64_t floor_bytes;    /* the owner is to leave so much free; with less, the disk is *tight* */
    uint64_t least_bytes;    /* the store takes nothing that would leave less: half of that, at most 64 MiB */
    uint64_t taken_bytes;    /* by the log and the two snapshots' files */
    uint64_t reserved_bytes; /* snapshots of this size need no more room; 0 after a draft, until store_hold */
};
struct store_room store_room(const struct store *store);
/* Sets room aside for snapshots of `bytes`, and replaces missing spares, as far as it can. */
void store_hold(struct store *store, size_t bytes);
/* Gives back the room for larger ones. Not during a draft. */
void store_give_back(struct store *store, size_t bytes);
/* While the owner can make no snapshot before more entries are committed, the log may use one more spare. */
void store_set_last_resort(struct store *store, bool on);

/* Its snapshots are too large to be held in memory or written in the caller's loop. They are written in parts, as
 * a *draft*, while the log goes on. There is one draft at a time. It counts for nothing until it is committed.
 *
 * Begins one of about `bytes`. `handle` stays the store's. ERR_BUSY, ERR_IO: neither is final. */
enum error_code store_draft_begin(struct store *store, size_t bytes, int *handle, struct error *err);
/* The caller sets `size`, of the packed Snapshot, may set `room_bytes`, and zeroes the rest. */
struct store_filling {
    size_t size, done;
    uint32_t crc;
    bool padded;
    size_t room_bytes; /* what its file keeps on a tight disk, as for store_hold; 0: all that it has */
};
/* Writes the next part, and syncs after the last. Changes nothing in `store` and uses no other handle, so a forked
 * process can do it. ERR_INVALID: too large. ERR_BUSY, ERR_IO: neither is final. */
enum error_code store_draft_write(const struct store *store, struct store_filling *filling, const void *data,
                                  size_t size, struct error *err);
/* Sets `data`, `size` and `release` to a mapping of the snapshot, or of the whole draft. It stays valid until the
 * snapshot after that one is committed. Needs the real files. ERR_NO_MEMORY. */
enum error_code store_map_snapshot(const struct store *store, bool draft, struct raft_snapshot *out,
                                   struct error *err);
/* Once it is whole: like store_save_snapshot. Ends the draft. ERR_IO: final. */
enum error_code store_draft_save(struct store *store, uint64_t last_index, uint64_t last_term,
                                 struct error *err);
/* The same for a snapshot of this store's own log. `entries` are all that were appended after `last_index`, so
 * that the log need not be read back. If there is no room to copy them, the log stays as long as it is. */
enum error_code store_draft_commit(struct store *store, uint64_t last_index, uint64_t last_term,
                                   const struct raft_entry *entries, unsigned entry_count, struct error *err);
/* Without a draft it does nothing. */
void store_draft_discard(struct store *store);

/* ---- any store ---- */

/* Copies identity, snapshot and log durably into the folder `name` below its own. The store goes on whatever comes of
 * it, unless its own sync fails. ERR_BUSY: the disk is full. ERR_IO, ERR_INVALID. */
enum error_code store_copy(struct store *store, const char *name, struct error *err);
/* Raises the term by one, and then saves a snapshot that lies beyond the whole log. `out` is what a start would find,
 * and points into `snapshot`. Errors as for store_save_snapshot. */
enum error_code store_leave_history(struct store *store, const struct store_snapshot *snapshot,
                                    struct store_recovered *out, struct error *err);

/* The log's size since it was last restarted: the caller bounds it by taking snapshots. */
uint64_t store_log_bytes(const struct store *store);
void store_close(struct store *store); /* NULL is allowed */

#endif
