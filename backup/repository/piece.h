/* piece.h - unpacking one piece in the background. */
#ifndef MHA_BACKUP_REPOSITORY_PIECE_H
#define MHA_BACKUP_REPOSITORY_PIECE_H

#include "backup/repository/internal.h"

/* Zeroed: none. */
struct unpacking {
    struct repository *repository;
    const struct storage *source;
    struct path path;
    bool head_only;
    struct storage_job job;
    struct unpacked *result; /* shared with the job */
    int plain;
};

/* `source` is the repository's storage, or a local copy of some of its files. */
enum error_code unpacking_start(struct unpacking *unpacking, struct repository *repository,
                                const struct storage *source, const char *path, bool head_only,
                                struct error *err);
/* It is gone afterwards. `plain` is NULL for a head alone. */
enum error_code unpacking_finish(struct unpacking *unpacking, struct piece_head *head, int *plain,
                                 struct error *err);
void unpacking_stop(struct unpacking *unpacking);

#endif
