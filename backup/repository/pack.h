/* pack.h - zstd and age, and the room that they work in. Descriptors stay the caller's. */
#ifndef MHA_BACKUP_REPOSITORY_PACK_H
#define MHA_BACKUP_REPOSITORY_PACK_H

#include "backup/base/tool.h"
#include "backup/repository/age.h"
#include "backup/repository/codec.h"

struct pack_key {
    char secret[KEY_BYTES], public[KEY_BYTES];
    struct age_identity identity; /* the same secret */
    unsigned threads;             /* for PACK_COMPRESS_IN_PARALLEL */
    bool signed_only; /* its file says that no unsigned backup was made with it, except those on record */
    bool proven;      /* it is the repository's, so a file that it does not open is damaged */
};

enum error_code pack_read_key(const char *path, struct pack_key *out, struct error *err);

enum pack_step { PACK_COMPRESS, PACK_COMPRESS_IN_PARALLEL, PACK_ENCRYPT, PACK_DECRYPT, PACK_EXPAND };

enum error_code pack_start(struct run *tool, enum pack_step step, const struct pack_key *key, int in, int out,
                           struct error *err);
/* As tool_finish, but ERR_CORRUPT or ERR_REFUSED if age has rejected its input. */
enum error_code pack_finish(struct run *tool, const struct pack_key *key, struct error *err);

/* A skippable zstd frame (RFC 8878, section 3.1.2) has this before its text. */
struct pack_frame {
    uint32_t magic, bytes; /* little-endian */
};

struct pack_frame pack_frame_of(size_t bytes);
/* Frees `text`; NULL is an error. */
enum error_code pack_write_frame(int out, char *text, struct error *err);

/* The state directory if this user can write there, else $TMPDIR or /var/tmp. */
const char *pack_scratch_folder(const struct backup_settings *settings);
/* A file there without a name. */
enum error_code pack_scratch_file(const struct backup_settings *settings, int *file, struct error *err);

#endif
