/* keep.h - retention: what a repository must keep. Pure. mha4rdb-backup(8) has the rules. */
#ifndef MHA_BACKUP_REPOSITORY_KEEP_H
#define MHA_BACKUP_REPOSITORY_KEEP_H

#include "backup/repository/inventory.h"

enum keep {
    KEEP_NOT,
    KEEP_ALONE,    /* with the pieces that it needs to start */
    KEEP_WITH_LOG, /* and the rest of its line */
};

struct retention {
    const struct inventory *inventory;
    uint64_t horizon_us; /* every moment since then stays */
    enum keep *copies;   /* for each of the inventory's */
    size_t *log_from;    /* for each line: the index from which all its pieces stay */
};

/* `inventory` outlives it. false: no memory. Free it in every case. */
bool keep_decide(const struct inventory *inventory, uint64_t now_us, unsigned days, unsigned monthly,
                 struct retention *out);
/* Also for a piece that is off the chain, or newer than the inventory. `line` is one of the inventory's. */
bool keep_piece(const struct retention *retention, const struct line *line, const struct piece_name *piece);
void keep_free(struct retention *retention);

#endif
