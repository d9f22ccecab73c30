/* cut.h - what copies and restores need of the binary log.
 *
 * MariaDB's positions are whole states, as the agent reports them: one item for each domain and server, and
 * nothing that mha4rdb.unchanged notes. */
#ifndef MHA_BACKUP_MYSQL_CUT_H
#define MHA_BACKUP_MYSQL_CUT_H

#include "backup/repository/records.h"
#include "common/base/text.h"

struct query;

/* Chooses the transactions that `until` holds and `from` does not, except those in `skip`. */
struct cut {
    struct position from;
    const struct position *until;
    const char *skip;

    /* So far: */
    uint64_t transactions;
    struct text skipped;     /* a list like `skip`, for the caller to free */
    struct position written; /* only on MariaDB, and with `skip` */
};

/* Appends those of the unpacked piece `plain` to the file `relay`. Before the first it writes the piece's format
 * event, what else an applier needs at a new file of its source's and, in an empty file, all that a relay log begins
 * with. Without any it writes nothing. ERR_CORRUPT, ERR_IO. */
enum error_code cut_piece(struct cut *cut, const struct piece_head *head, int plain, int relay,
                          struct error *err);

/* The server's mark (row 2 of mha4rdb.probe); 0 if it has none. */
enum error_code cut_read_mark(struct query *own, uint64_t *mark, struct error *err);

#endif
