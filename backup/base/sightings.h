/* sightings.h - by when transactions had committed, on servers whose log does not say. Pure.
 *
 * MariaDB stamps a transaction with the start of its last statement, which may then run or wait for hours. So the
 * service notes when the agent first reports each position as settled, and a piece's detail gets the sightings of
 * its transactions. Positions appear as ranks (log_kind's `rank`), and times are wall clock. */
#ifndef MHA_BACKUP_BASE_SIGHTINGS_H
#define MHA_BACKUP_BASE_SIGHTINGS_H

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#define SIGHTINGS_MAX 32768 /* at least two hours, for a repository that is away */

struct sighting {
    uint64_t time_us, rank;
};

/* A ring, zeroed at first. One process may read it while another adds to it. */
struct sightings {
    _Atomic uint64_t count;
    struct sighting ring[SIGHTINGS_MAX];
};

/* Call it often. A lower rank than the last is another history, and the others are forgotten. */
void sightings_add(struct sightings *sightings, struct sighting now);
/* Appends the words for a piece that follows the rank `from`, and ends at `end`. */
void sightings_write(const struct sightings *sightings, uint64_t from, struct sighting end, char *detail,
                     size_t size);
/* The time by which `rank` had committed. 0: the detail does not say. */
uint64_t sightings_committed_us(const char *detail, uint64_t rank);
/* Since when the service had been watching. UINT64_MAX: the detail does not say. */
uint64_t sightings_watched_us(const char *detail);

#endif
