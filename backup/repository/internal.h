/* internal.h - what the files that implement repository.h share. */
#ifndef MHA_BACKUP_REPOSITORY_INTERNAL_H
#define MHA_BACKUP_REPOSITORY_INTERNAL_H

#include "backup/repository/pack.h"
#include "backup/repository/storage.h"

struct repository {
    struct storage storage;
    struct pack_key key;
    uint64_t part_bytes;

    /* The owner's record as it was last read; a record never changes. */
    struct path owner_file;
    unsigned owner_number;
    struct repository_owner owner;
    uint64_t renewed_us; /* 0: never */
    struct claims claims;
};

/* Frees `text`, which is a result of codec.h. */
enum error_code repository_put_record(struct repository *repository, const char *path, char *text,
                                      struct error *err);
/* Puts the file's full name before the error, if `code` is one. */
enum error_code repository_blame(const struct repository *repository, const char *path, enum error_code code,
                                 struct error *err);

#endif
