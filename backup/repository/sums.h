/* sums.h - tells whether the layers of a copy have a block already.
 *
 * Beside each part lies a sealed file of extents with a sum for each block that the part writes to. Applied in the
 * order of the parts, they describe what a restore of those layers would have on its disk. That description takes
 * 0.2 % of the data's size, so it is kept in the state directory, and not in memory.
 *
 * A sum is AES-GMAC under a key that is derived from the backups' own. Sums are only stored encrypted, so nobody who
 * writes rows can aim at one. */
#ifndef MHA_BACKUP_REPOSITORY_SUMS_H
#define MHA_BACKUP_REPOSITORY_SUMS_H

#include "backup/repository/extents.h"
#include "backup/repository/internal.h"

#define SUM_BLOCK_BYTES 8192

/* All zeros: not known. */
struct block_sum {
    uint8_t bytes[16];
};

struct sums;

/* Reads those of the manifest's layers. One process at a time may do that on a host. Free *out in every case. */
enum error_code sums_load(struct repository *repository, struct line_name line,
                          const struct manifest *manifest, struct sums **out, struct error *err);
/* `block` begins at a multiple of SUM_BLOCK_BYTES, and is no longer than that. *stored: the layers have it so. */
enum error_code sums_compare(struct sums *sums, const struct extent *block, struct block_sum *sum,
                             bool *stored, struct error *err);
void sums_free(struct sums *sums); /* NULL is allowed */

#endif
