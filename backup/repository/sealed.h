/* sealed.h - the form of pieces and parts: age(a skippable zstd frame with a signed head, then zstd(the content)).
 *
 * These calls do not touch the storage, and their errors do not name the file. Descriptors are regular files, and
 * stay the caller's. */
#ifndef MHA_BACKUP_REPOSITORY_SEALED_H
#define MHA_BACKUP_REPOSITORY_SEALED_H

#include "backup/repository/internal.h"

/* Packs the whole file `plain` into the empty file `packed`, which will be stored at `path`. */
enum error_code sealed_pack(const struct repository *repository, const char *path, const char *head,
                            int plain, int packed, struct error *err);

/* Gets the head without its signature, before any of the content is expanded. It may overwrite `head`. It sets
 * *plain to the file for the content, or leaves it at -1, and the content is then only authenticated. */
typedef enum error_code sealed_take(void *context, char *head, bool is_signed, int *plain, struct error *err);
/* ERR_CORRUPT; ERR_REFUSED: another key, unless ours is known to be the repository's. */
enum error_code sealed_unpack(const struct repository *repository, const char *path, int packed,
                              sealed_take *take, void *context, struct error *err);

/* The same for a file whose head says nothing but must be signed. `plain` is empty, and is left at offset 0. */
#define SEALED_BARE_HEAD "part\n"
enum error_code sealed_unpack_bare(const struct repository *repository, const char *path, int packed,
                                   int plain, struct error *err);

#endif
