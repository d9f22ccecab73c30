/* container.h - takes the files out of a tar archive or an xbstream as it goes by. Pure, but for its callback.
 *
 * The list ends up with what tar or mbstream would have left in a directory. ERR_INVALID: it is neither, or has
 * something that only those programs could unpack. */
#ifndef MHA_BACKUP_REPOSITORY_CONTAINER_H
#define MHA_BACKUP_REPOSITORY_CONTAINER_H

#include <limits.h>

#include "backup/base/tar.h"
#include "backup/repository/file_list.h"

/* `again`: those bytes of the file have come before. Every byte up to a file's size comes at least once. */
typedef enum error_code container_take(void *context, const struct extent *extent, bool again,
                                       struct error *err);

/* Zeroed at first, but for the first four. */
struct container {
    struct file_list *list;
    const char *stream;
    container_take *take;
    void *context;

    enum { CONTAINER_UNKNOWN, CONTAINER_TAR, CONTAINER_XBSTREAM } format;
    uint8_t header[TAR_BLOCK_BYTES + PATH_MAX];
    size_t held;              /* of `header` */
    char long_name[PATH_MAX]; /* of the next entry */
    struct listed_file *file; /* whose bytes come next */
    uint64_t offset, left_bytes, padding_bytes;
};

enum error_code container_add(struct container *container, const void *data, size_t size, struct error *err);
/* ERR_INVALID: it ends inside an entry. */
enum error_code container_finish(const struct container *container, struct error *err);

#endif
