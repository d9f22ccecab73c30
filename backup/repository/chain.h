/* chain.h - which of a line's pieces follow each other, from their names alone. Pure. */
#ifndef MHA_BACKUP_REPOSITORY_CHAIN_H
#define MHA_BACKUP_REPOSITORY_CHAIN_H

#include "backup/repository/records.h"

/* Into the order of a chain, in which chain_find searches. `count` is not 0. */
void chain_sort(struct piece_name *pieces, size_t count);
/* Reduces `pieces` to the chain, ascending, and returns its length. The chain runs backwards from the last piece of
 * the highest epoch. Two neighbours have consecutive numbers only if the second follows the first. */
size_t chain_select(struct piece_name *pieces, size_t count);

/* Whether the piece `index` begins the chain, or the one before it is missing. */
bool chain_follows_gap(const struct piece_name *chain, size_t index);

/* Indices, both included. */
struct piece_range {
    size_t first, last;
};

/* The part without a gap that has the piece `index`. */
struct piece_range chain_run(const struct piece_name *chain, size_t count, size_t index);
/* The first piece that is not older than the second of `time_us`, or else the last. `count` is not 0.
 * A wrong clock can take the chain past that time more than once. Then the first pass without a jump counts, or
 * else the one with the smallest. */
size_t chain_at_time(const struct piece_name *chain, size_t count, uint64_t time_us);
/* Its index; `count` if it is not on the chain. */
size_t chain_find(const struct piece_name *chain, size_t count, const struct piece_name *piece);

#endif
