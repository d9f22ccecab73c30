/* save.h - saves the errant transactions where an operator finds them, before they are discarded.
 *
 * <data_dir>/set-aside/<UTC time>-<node>/ holds transactions.sql, statements that can be run again, with the
 * changed rows; whatever else the kind of server keeps; and README, which says what it is and how to look at
 * it. All these, and the folders that name them, are synced; a folder has its name once it is whole, and a
 * dot before it until then. */
#ifndef MHA_REBUILD_SAVE_H
#define MHA_REBUILD_SAVE_H

#include <stdbool.h>
#include <stdint.h>

#include "db/position/errant.h"
#include "rebuild/kind.h"
#include "rebuild/rebuild_run.h"

#define SAVE_PATH_BYTES 1024

/* The folder while it is written. */
struct save_place {
    char top[SAVE_PATH_BYTES / 2];
    char dir[SAVE_PATH_BYTES];   /* hidden until it is whole */
    char shown[SAVE_PATH_BYTES]; /* what it is called then */
    char events[SAVE_PATH_BYTES + 32];
    char readme[SAVE_PATH_BYTES + 32];
    char log[SAVE_PATH_BYTES];
    int events_fd, log_fd;
};

/* A piece of the own log, which the kind of server has found and reads. */
struct save_part {
    char file[128];
    uint64_t first, end;
    bool torn; /* what follows `end` is no whole event; reading on gives an error */
};

struct save_parts {
    struct save_part *list; /* freed by the caller */
    unsigned count;
    uint64_t transactions;
    bool nothing;         /* of any user's: no folder is made */
    bool raw;             /* saved as the log has them, not as statements */
    char incomplete[160]; /* why some could not be saved, and were discarded; "": all are */
    struct query *own;    /* for a kind that reads them by that session */
};

/* Reads this server's log. `theirs`, what the donor held, is for the README. ERR_REFUSED: the log does not
 * hold all of it any more; ERR_IO: it cannot be read or written. In every such case nothing may be given up;
 * what was written is removed. `folder` gets its name, if there is one. */
enum error_code save_errant(struct rebuild_run *run, struct query *own, const struct errant *errant,
                            const char *theirs, char folder[SAVE_PATH_BYTES], struct error *err);
/* The server has kept all of it. */
void save_remove(const char *folder);

/* Written bytes and directory, synced. */
enum error_code save_file(const char *path, const char *bytes, struct error *err);

#endif
