/* reserve.h - a large store's room for its next snapshot.
 *
 * Only a snapshot shortens the log, so a full disk must have room for one. The directory keeps that room as a
 * second file. A draft is written into it, and then the two exchange their names. Room that is needed is never
 * given back, since on a full disk others would take it at once. What the reserve holds means nothing. */
#ifndef MHA_STORE_RESERVE_H
#define MHA_STORE_RESERVE_H

#include "common/base/data_dir.h"
#include "common/store/fileio.h"
#include "common/store/store.h"

/* A handle, or -errno. */
int reserve_open(const struct folder *folder);
/* Room for a snapshot of `bytes` in the file `name`, whose size and contents stay. ERR_BUSY, ERR_IO. */
enum error_code reserve_hold(const struct folder *folder, const char *name, uint64_t bytes,
                             struct error *err);
/* What that file takes on the disk. */
uint64_t reserve_held(const struct folder *folder, const char *name);
/* Gives back what the reserve has beyond that. */
void reserve_cut(const struct folder *folder, uint64_t bytes);
/* As store_draft_write. */
enum error_code reserve_fill(const struct folder *folder, int handle, struct store_filling *filling,
                             const void *data, size_t size, struct error *err);
/* The reserve becomes the snapshot, durably. An error is final. */
enum error_code reserve_exchange(const struct folder *folder, struct error *err);
/* As store_map_snapshot. */
enum error_code reserve_map(const struct folder *folder, const char *name, struct raft_snapshot *out,
                            struct error *err);

#endif
