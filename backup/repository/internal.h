/* internal.h - what the files that implement repository.h share. */
#ifndef MHA_BACKUP_REPOSITORY_INTERNAL_H
#define MHA_BACKUP_REPOSITORY_INTERNAL_H

#include "backup/repository/pack.h"
#include "backup/repository/signature.h"
#include "backup/repository/storage.h"

struct repository {
    struct storage storage;
    struct pack_key key;
    struct signer signer;
    uint64_t part_bytes;             /* of a stream that is stored as it came */
    size_t part_content_bytes;       /* of a copy with layers */
    struct part_writer *part_writer; /* NULL: streams are stored as they come */
    struct text *whole_layers;       /* found whole during one inventory; NULL: each check lists them */
    copy_pace *pace;
    copy_rate *rate;
    void *pace_context;
    bool sifts; /* repository_sift_chains */

    /* trust.h */
    bool signed_only; /* it never goes back */
    bool owner_read;  /* until then, that may only be unknown */
    struct path list_path;
    char *list; /* NULL: there is none at that path */

    /* The owner's record as it was last read; a record never changes. */
    struct path owner_file;
    unsigned owner_number;
    struct repository_owner owner;
    bool owner_unsigned; /* there are records, but none counts */
    uint64_t renewed_us; /* 0: never */
    struct claims claims;
};

/* In the owner's record. */
enum error_code repository_mark_signed_only(struct repository *repository, struct error *err);
/* The README and the script. */
enum error_code repository_put_texts(struct repository *repository, struct error *err);
/* Puts the file's full name before the error, if `code` is one. */
enum error_code repository_blame(const struct repository *repository, const char *path, enum error_code code,
                                 struct error *err);

#endif
