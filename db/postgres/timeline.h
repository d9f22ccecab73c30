/* timeline.h - timelines and WAL positions as values. Pure.
 *
 * PostgreSQL numbers a new timeline one above the newest that it knows. Two standbys that are promoted
 * without hearing of each other take the same number; pg_rewind then finds nothing to do, and a standby that
 * changes over has its WAL overwritten. So the number comes from the epoch instead, which no two primaries
 * share: it is epoch + base, and the base is stored in every epoch record. Numbers in between are skipped by
 * a history file that has only a comment.
 *
 * A promoted standby names the newest timeline whose history it has as its parent, even if it never got that
 * far. Its history file then has a fork at a lower LSN than the one before it, and so has every later file. */
#ifndef MHA_DB_POSTGRES_TIMELINE_H
#define MHA_DB_POSTGRES_TIMELINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "db/position/position.h"

/* So many timelines that were left are kept; a standby that is further behind is rebuilt. */
#define TIMELINE_HISTORY_MAX 32
#define TIMELINE_FILE_BYTES 25

struct timeline_history {
    uint32_t timeline; /* whose history it is */
    /* The last fork that the file gives to a parent that was never reached. It misleads pg_rewind. 0: none. */
    uint64_t misstated;
    unsigned count;
    struct position_timeline left[TIMELINE_HISTORY_MAX]; /* each up to its fork; the oldest first */
};

/* "16/B374D848". false: none. */
bool lsn_parse(const char *text, uint64_t *lsn);
void lsn_format(uint64_t lsn, char *text, size_t size);

/* Reads the newest `max` forks from the history file of `timeline`, without the timelines that were never
 * reached. Returns their number, or -1 if the file is damaged. `misstated`: see struct timeline_history. */
int timeline_read_forks(uint32_t timeline, const char *text, struct position_timeline *forks, int max,
                        uint64_t *misstated);
/* Parses the text of a history file. false: it names no timeline, as that of a skipped one; or it is damaged. */
bool timeline_parse_history(uint32_t timeline, const char *text, struct timeline_history *out);
/* Makes it the history of its parent. false: there is none. */
bool timeline_leave_last(struct timeline_history *history);
/* Where its own timeline begins; 0: at the beginning. */
uint64_t timeline_begin(const struct timeline_history *history);
/* The timeline that the byte before `lsn` is on. */
uint32_t timeline_at(const struct timeline_history *history, uint64_t lsn);
/* A server that has reached `lsn` by that history, as db/position/position.h reads it. */
void timeline_position(const struct timeline_history *history, uint64_t lsn, char *text, size_t size);

/* The timeline that a promotion for `epoch` is to begin. `newest`: the highest that the server has a history
 * of; `base`: of the newest epoch record, NULL where there is none: `newest` stands in for it then,
 * which is the same on all copies of a server. */
uint32_t timeline_for_epoch(uint64_t epoch, const int64_t *base, uint32_t newest);
/* What becomes of `wanted` on a server that was made to forget the timeline `forgotten` (0: none). Others still
 * know that one, and promotions by hand may have put it above the epoch's. The epochs since the server's last
 * record, which is of `recorded`, then keep two servers apart that have both forgotten it. */
uint32_t timeline_above_forgotten(uint32_t wanted, uint32_t forgotten, uint64_t epoch, uint64_t recorded);
/* For the record of `epoch`, written on `timeline`. It never shrinks, and grows if a server was promoted by
 * hand. */
int64_t timeline_base(uint64_t epoch, const int64_t *base, uint32_t timeline);

/* The name of the WAL file with the byte at `lsn`. */
void timeline_wal_file(uint32_t timeline, uint64_t lsn, uint64_t segment_bytes,
                       char name[TIMELINE_FILE_BYTES]);
/* Where the record begins that follows one ending at `lsn`, and where one of `length` bytes that begins at
 * `begin` ends: both allow for the headers of pages (src/include/access/xlog_internal.h). */
uint64_t wal_record_begin(uint64_t lsn, uint64_t page_bytes, uint64_t segment_bytes);
uint64_t wal_record_end(uint64_t begin, uint32_t length, uint64_t page_bytes, uint64_t segment_bytes);

#endif
