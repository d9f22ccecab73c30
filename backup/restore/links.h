/* links.h - a second set of names for a stopped server's files: hard links, so it takes neither time nor room.
 *
 * A link cannot leave its file system. So what the server has outside its data directory is linked into a folder
 * beside itself, and the new tree leads there. For the server's user. */
#ifndef MHA_BACKUP_RESTORE_LINKS_H
#define MHA_BACKUP_RESTORE_LINKS_H

#include "backup/restore/local.h"

#define LINKS_STAGED "/.mha4rdb-new" /* as in the receive scripts */

struct links_order {
    const struct local_kind *kind;
    const char *datadir;
    const char *tree;  /* the kept one */
    const char *apart; /* the folder for each of its parts outside, such as "/.mha4rdb-kept/7" */
};

/* From the data directory to `tree`, which is missing. Synced. *bytes is the size of the files. */
enum error_code links_keep(const struct links_order *order, uint64_t *bytes, struct error *err);
/* From `tree` to where the receive scripts take restored files from, which is clear. */
enum error_code links_stage(const struct links_order *order, struct error *err);
/* Removes `tree` with its parts outside, however little of it there is. */
enum error_code links_remove(const struct links_order *order, struct error *err);

#endif
