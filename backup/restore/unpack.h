/* unpack.h - writes the files of a copy that is stored by blocks, as the server's user.
 *
 * A note in the directory says how many parts are in place, so that a restore that was interrupted can go on from
 * there. It is removed before any server sees the files. */
#ifndef MHA_BACKUP_RESTORE_UNPACK_H
#define MHA_BACKUP_RESTORE_UNPACK_H

#include "backup/kind.h"

#define UNPACK_NOTE ".mha4rdb-unpacking"

struct unpack_places {
    /* For each of the manifest's streams: its folder, which exists, relative to the directory. NULL: the directory. */
    const char *folders[COPY_STREAMS_MAX];
    const char *const
        *left_out;    /* patterns for the name of a file or folder, with NULL at their end; may be NULL */
    bool keeps_modes; /* otherwise only this user has access */
};

enum error_code unpack_blocks(const struct restore_order *order, const struct unpack_places *places,
                              struct feed *feed, struct error *err);

enum unpacked { UNPACKED_NOTHING, UNPACKED_OTHER_COPY, UNPACKED_SOME };
/* What the open directory has of that copy. *bytes is roughly how much; may be NULL. */
enum unpacked unpack_look(int directory, const struct manifest *manifest, uint64_t *bytes);

#endif
