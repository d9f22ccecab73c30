/* piece.h - unpacking one piece. */
#ifndef MHA_BACKUP_REPOSITORY_PIECE_H
#define MHA_BACKUP_REPOSITORY_PIECE_H

#include "backup/repository/internal.h"

/* `packed` is a local copy of the file at `path`; -1: it is missing. *plain is as from piece_reader_next, also after
 * an error; `plain` is NULL for the head alone. */
enum error_code piece_unpack(struct repository *repository, const char *path, int packed,
                             struct piece_head *head, int *plain, struct error *err);

#endif
