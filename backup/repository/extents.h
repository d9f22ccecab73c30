/* extents.h - the content of a part: bytes, each run with the place where it belongs. Pure, but for extents_read.
 *
 * A line "KEY OFFSET LENGTH", padded with spaces, comes before each run. Of two for the same place, the later counts. */
#ifndef MHA_BACKUP_REPOSITORY_EXTENTS_H
#define MHA_BACKUP_REPOSITORY_EXTENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/error.h"

#define FILE_KEY_DIGITS 32
#define EXTENT_LINE_BYTES 64

/* In hexadecimal (file_list.h). */
struct file_key {
    char text[FILE_KEY_DIGITS + 1];
};

struct extent {
    struct file_key key;
    uint64_t offset;
    const uint8_t *data;
    size_t size;
};

/* Zeroed at first, but for the room, which is the caller's. */
struct extents {
    uint8_t *bytes;
    size_t room;

    size_t size;
    struct extent last; /* its line is not written yet */
};

bool extents_have_room(const struct extents *extents, size_t size);
/* It joins the last run if it continues that. */
void extents_add(struct extents *extents, const struct extent *extent);
/* Afterwards the first `size` bytes are complete. */
void extents_close(struct extents *extents);

typedef enum error_code extent_visit(void *context, const struct extent *extent, struct error *err);
/* ERR_CORRUPT, or the error of `visit`. */
enum error_code extents_parse(const uint8_t *bytes, size_t size, extent_visit *visit, void *context,
                              struct error *err);
/* The same for a whole file. */
enum error_code extents_read(int file, extent_visit *visit, void *context, struct error *err);

#endif
