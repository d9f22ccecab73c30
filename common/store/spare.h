/* spare.h - room for the next start.
 *
 * Each start copies the log to a new segment, and a full disk has no room for one. So the directory keeps a
 * file as large as a segment, which a start on a full disk turns into its new segment. The old segment is the
 * next spare: its room is never given back, as others wait for it. What a spare holds means nothing.
 *
 * A large store keeps several, and its log goes round in them while the disk is full. */
#ifndef MHA_STORE_SPARE_H
#define MHA_STORE_SPARE_H

#include "common/store/fileio.h"

#define SPARE_FILE "spare"
#define SPARES_LARGE 5 /* the others are "spare-1" and so on */

/* If there is no spare of `size` bytes: makes a leftover of that size one (recover_is_leftover, `number`), or
 * a new file if there is room. As good as can be: without a spare all goes on. Its name is durable with the
 * next sync of the directory. */
void spare_provide(const struct folder *folder, uint64_t number, uint64_t size);
/* Renames the spare to `path` and fills it with zeros. A handle, or -errno; -ENOSPC: there are no more than
 * `keep` of this size. */
int spare_take(const struct folder *folder, const char *path, uint64_t size, unsigned keep);

#endif
