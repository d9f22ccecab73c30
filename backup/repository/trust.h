/* trust.h - which of a repository's files count as ours. Errors are those of repository.h.
 *
 * A signed file always does. Release 0.3.0 signs nothing, so an unsigned one does too while that release may still
 * write here. Then each folder gets a signed list of its unsigned files, and the owner's record says `signed_only`.
 * From then on an unsigned file counts only if the list beside it has a row with its hash and its name.
 *
 * The hash of an encrypted file is that of its opening (job.h), which fixes age's file key and so the rest. */
#ifndef MHA_BACKUP_REPOSITORY_TRUST_H
#define MHA_BACKUP_REPOSITORY_TRUST_H

#include "backup/repository/internal.h"

#define TRUST_LIST_FILE "unsigned.txt"
#define TRUST_ROW "%s  %s" /* the hash and the name */

/* ERR_CORRUPT unless it is good or missing. The text does not name the file. */
enum error_code trust_check_signature(enum signature signature, struct error *err);

/* Reads the list that trust_admit needs for that file. Only one is held at a time. */
enum error_code trust_prepare(struct repository *repository, const char *path, struct error *err);
/* repository->list is NULL afterwards if the one at `path` is missing or not ours. */
enum error_code trust_load_list(struct repository *repository, struct path path, struct error *err);
/* For an unsigned file. ERR_CORRUPT, with a text that does not name the file. */
enum error_code trust_admit(const struct repository *repository, const char *path, struct hash_text hash,
                            struct error *err);

/* Signs and stores `text`, and frees it. NULL, as from codec.h, is an error. */
enum error_code trust_put_record(struct repository *repository, const char *path, char *text,
                                 struct error *err);
/* A record that counts, without its signature. Free *text in every case. `is_unsigned` may be NULL. */
enum error_code trust_get_record(struct repository *repository, const char *path, char **text,
                                 bool *is_unsigned, struct error *err);

/* As storage_remove. A list goes once nothing else is left in its folder. */
enum error_code trust_remove(struct repository *repository, const char *folder, storage_pick *picks,
                             void *context, struct error *err);

#endif
