#include "backup/repository/extents.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

bool extents_have_room(const struct extents *extents, size_t size)
{
    return extents->size + EXTENT_LINE_BYTES + size <= extents->room;
}

void extents_close(struct extents *extents)
{
    const struct extent *last = &extents->last;
    char line[2 * EXTENT_LINE_BYTES];

    if (last->size == 0)
        return;
    snprintf(line, sizeof line, "%s %19" PRIu64 " %10zu\n", last->key.text, last->offset, last->size);
    memcpy(extents->bytes + extents->size - last->size - EXTENT_LINE_BYTES, line, EXTENT_LINE_BYTES);
    extents->last.size = 0;
}

void extents_add(struct extents *extents, const struct extent *extent)
{
    struct extent *last = &extents->last;

    if (last->size == 0 || last->offset + last->size != extent->offset ||
        strcmp(last->key.text, extent->key.text) != 0) {
        extents_close(extents);
        *last = (struct extent){extent->key, extent->offset, NULL, 0};
        extents->size += EXTENT_LINE_BYTES;
    }
    memcpy(extents->bytes + extents->size, extent->data, extent->size);
    extents->size += extent->size;
    last->size += extent->size;
}

enum error_code extents_parse(const uint8_t *bytes, size_t size, extent_visit *visit, void *context,
                              struct error *err)
{
    while (size > 0) {
        char line[EXTENT_LINE_BYTES + 1] = "";
        struct extent extent = {0};

        if (size > EXTENT_LINE_BYTES)
            memcpy(line, bytes, EXTENT_LINE_BYTES);
        if (sscanf(line, "%32[0-9a-f] %18" SCNu64 " %10zu", extent.key.text, &extent.offset, &extent.size) !=
                3 ||
            extent.size > size - EXTENT_LINE_BYTES || extent.offset > INT64_MAX - extent.size)
            return error_set(err, ERR_CORRUPT, "a part of the copy has an extent that is not understood");
        extent.data = bytes + EXTENT_LINE_BYTES;
        TRY(visit(context, &extent, err));
        bytes += EXTENT_LINE_BYTES + extent.size;
        size -= EXTENT_LINE_BYTES + extent.size;
    }
    return ERR_OK;
}

enum error_code extents_read(int file, extent_visit *visit, void *context, struct error *err)
{
    size_t size = (size_t)lseek(file, 0, SEEK_END);
    void *bytes = size ? mmap(NULL, size, PROT_READ, MAP_SHARED | MAP_POPULATE, file, 0) : NULL;
    enum error_code code;

    if (bytes == MAP_FAILED)
        return error_set(err, ERR_NO_MEMORY, "cannot map a part of the copy: %s", strerror(errno));
    code = extents_parse(bytes, size, visit, context, err);
    if (bytes)
        munmap(bytes, size);
    return code;
}
