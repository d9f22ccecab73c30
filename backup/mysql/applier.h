/* applier.h - the restoring server's applier, which takes the log in batches.
 *
 * All batches go through one channel, so what the applier holds between transactions, such as temporary tables,
 * lasts from one to the next. The server removes those that it has applied. */
#ifndef MHA_BACKUP_MYSQL_APPLIER_H
#define MHA_BACKUP_MYSQL_APPLIER_H

#include "backup/mysql/scratch.h"

/* Zeroed at first, but for the first two. The server is connected. */
struct applier {
    struct scratch *scratch;
    const struct position *until; /* where the whole replay ends */
    bool attached;                /* it has had a batch */
    bool busy;                    /* it has not been seen at `goal` */

    struct position goal;
    char file[NAME_MAX + 1]; /* the batch's */
    uint64_t bytes, done_bytes;
    uint64_t idle_since_us; /* 0: it was working at the last look */
};

/* While it is not busy. Takes over the whole relay log file `path`, after which the server holds `goal`. */
enum error_code applier_give(struct applier *applier, const char *path, uint64_t bytes,
                             const struct position *goal, struct error *err);
/* Updates `busy`, and shows the progress. Fails as stop_explain does if the applier has stopped, and with ERR_CORRUPT
 * if it has long been idle before its goal. */
enum error_code applier_look(struct applier *applier, struct error *err);
/* Looks until it is not busy. */
enum error_code applier_wait(struct applier *applier, struct error *err);
/* If it has had a batch: waits for `until`, and removes the channel. */
enum error_code applier_finish(struct applier *applier, struct error *err);
/* ERR_CORRUPT: the server holds more or less than `until`. */
enum error_code applier_check_position(const struct applier *applier, struct error *err);

#endif
