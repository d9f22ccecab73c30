#include "backup/repository/container.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "common/base/span.h"

#define CHUNK_MAGIC "XBSTCK01"
#define MAGIC_BYTES 8
#define CHUNK_MODE 0600
#define HOLE_BYTES_MAX (UINT64_C(1) << 40)

enum { TAR_FILE = '0', TAR_FOLDER = '5', TAR_LONG_NAME = 'L' };
enum { CHUNK_DATA = 'P', CHUNK_END = 'E', CHUNK_SEEK = 'S', CHUNK_REMOVE = 'D', CHUNK_RENAME = 'R' };

static enum error_code pass_bytes(struct container *container, const uint8_t *data, size_t size,
                                  struct error *err)
{
    struct listed_file *file = container->file;
    const struct extent extent = {file->key, container->offset, data, size};
    bool again = extent.offset < file->size;

    container->offset += size;
    file->size = MAX(file->size, container->offset);
    return container->take(container->context, &extent, again, err);
}

/* An earlier copy may have had something in the place of a hole. */
static enum error_code expect_bytes(struct container *container, struct listed_file *file, uint64_t offset,
                                    uint64_t size, struct error *err)
{
    static const uint8_t zeros[8192];

    if (offset > file->size + HOLE_BYTES_MAX)
        return error_set(err, ERR_INVALID, "%.200s has an impossible offset", file->path);
    container->file = file;
    container->left_bytes = size;
    for (container->offset = MIN(offset, file->size); size && container->offset < offset;)
        TRY(pass_bytes(container, zeros, (size_t)MIN(sizeof zeros, offset - container->offset), err));
    return ERR_OK;
}

/* ---- tar ---- */

static size_t tar_header_bytes(const struct container *container)
{
    const struct tar_header *header = (const struct tar_header *)container->header;
    uint64_t size = container->held >= TAR_BLOCK_BYTES && header->type == TAR_LONG_NAME
                        ? MIN(TAR_NUMBER(header->size), 2 * PATH_MAX)
                        : 0;

    return TAR_BLOCK_BYTES + (size_t)(size + tar_padding(size));
}

static enum error_code read_tar_header(struct container *container, struct error *err)
{
    const struct tar_header *header = (const struct tar_header *)container->header;
    uint64_t size = TAR_NUMBER(header->size), sum = 0, blanks = ' ' * sizeof header->checksum;
    char *name = container->long_name;
    struct listed_file *file;

    for (size_t i = 0; i < TAR_BLOCK_BYTES; i++)
        if (i < offsetof(struct tar_header, checksum) || i >= offsetof(struct tar_header, type))
            sum += container->header[i];
    if (sum == 0) /* the end, and its padding */
        return ERR_OK;
    if (sum + blanks != TAR_NUMBER(header->checksum))
        return error_set(err, ERR_INVALID, "it is neither a tar archive nor an xbstream");
    if (header->type == TAR_LONG_NAME) {
        snprintf(name, PATH_MAX, "%.*s", (int)size, (const char *)container->header + TAR_BLOCK_BYTES);
        return ERR_OK;
    }
    if (!name[0]) /* GNU's own format has other fields in the place of the prefix */
        snprintf(name, PATH_MAX, "%.*s/%.*s", header->magic[5] ? 0 : (int)sizeof header->prefix,
                 header->prefix, (int)sizeof header->name, header->name);
    TRY(file_list_enter(container->list, container->stream, name, &file, err));
    name[0] = '\0';
    if (header->type != TAR_FILE && header->type != TAR_FOLDER && header->type != '\0')
        return error_set(err, ERR_INVALID, "%.200s is neither a file nor a folder", file->path);
    TRY(file_list_begin(file, (unsigned)TAR_NUMBER(header->mode), err));
    if (header->type == TAR_FOLDER) {
        file->type = LISTED_FOLDER;
        return ERR_OK;
    }
    container->padding_bytes = tar_padding(size);
    return expect_bytes(container, file, 0, size, err);
}

/* ---- xbstream ---- */

struct chunk {
    size_t header_bytes; /* as far as that is known yet */
    bool has_magic;
    unsigned type;
    struct span path, new_path;
    uint64_t size, offset;
};

static struct span take_field(struct span *rest, struct chunk *chunk, uint64_t size)
{
    if (!rest->overrun)
        chunk->header_bytes += (size_t)size;
    return span_take(rest, size);
}

static uint64_t take_number(struct span *rest, struct chunk *chunk, size_t size)
{
    struct span field = take_field(rest, chunk, size);

    return span_number(&field, size);
}

static struct chunk parse_chunk(const struct container *container)
{
    struct span rest = {container->header, container->held, false};
    struct chunk chunk = {.has_magic = memcmp(container->header, CHUNK_MAGIC, MAGIC_BYTES) == 0};

    take_field(&rest, &chunk, MAGIC_BYTES + 1); /* and the flags */
    chunk.type = (unsigned)take_number(&rest, &chunk, 1);
    chunk.path = take_field(&rest, &chunk, take_number(&rest, &chunk, 4));
    if (chunk.type == CHUNK_RENAME)
        chunk.new_path = take_field(&rest, &chunk, take_number(&rest, &chunk, 4));
    if (chunk.type == CHUNK_DATA)
        chunk.size = take_number(&rest, &chunk, 8);
    if (chunk.type == CHUNK_DATA || chunk.type == CHUNK_SEEK)
        chunk.offset = take_number(&rest, &chunk, 8);
    if (chunk.type == CHUNK_DATA)
        take_field(&rest, &chunk, 4); /* a checksum, which a pipe does not need */
    return chunk;
}

static enum error_code enter_path(struct container *container, struct span path, struct listed_file **out,
                                  struct error *err)
{
    return file_list_enter(container->list, container->stream,
                           SPRINTF("%.*s", (int)path.size, (const char *)path.data), out, err);
}

static enum error_code read_chunk(struct container *container, struct error *err)
{
    const struct chunk chunk = parse_chunk(container);
    struct listed_file *file, *to;

    if (!chunk.has_magic)
        return error_set(err, ERR_INVALID, "a chunk of the xbstream is out of place");
    TRY(enter_path(container, chunk.path, &file, err));
    switch (chunk.type) {
    case CHUNK_DATA:
    case CHUNK_SEEK:
    case CHUNK_END:
        if (!file->is_open)
            TRY(file_list_begin(file, CHUNK_MODE, err));
        file->is_open = chunk.type != CHUNK_END;
        return expect_bytes(container, file, chunk.offset, chunk.size, err);
    case CHUNK_REMOVE:
    case CHUNK_RENAME:
        to = file;
        if (chunk.type == CHUNK_RENAME)
            TRY(enter_path(container, chunk.new_path, &to, err));
        if (file->is_open || to->is_open)
            return error_set(err, ERR_INVALID, "%.200s is renamed or removed before its end", file->path);
        file_list_move(file, to);
        if (chunk.type == CHUNK_REMOVE)
            file->type = LISTED_NOTHING;
        return ERR_OK;
    default:
        return error_set(err, ERR_INVALID, "%.200s has a chunk of type %u", file->path, chunk.type);
    }
}

/* ---- both ---- */

/* It can grow as more of the header is seen. */
static size_t header_bytes(struct container *container)
{
    if (container->format == CONTAINER_UNKNOWN && container->held < MAGIC_BYTES)
        return MAGIC_BYTES;
    if (container->format == CONTAINER_UNKNOWN)
        container->format =
            memcmp(container->header, CHUNK_MAGIC, MAGIC_BYTES) == 0 ? CONTAINER_XBSTREAM : CONTAINER_TAR;
    return container->format == CONTAINER_TAR ? tar_header_bytes(container)
                                              : parse_chunk(container).header_bytes;
}

static enum error_code gather_header(struct container *container, struct span *rest, struct error *err)
{
    size_t wanted = header_bytes(container);
    struct span some;
    enum error_code code;

    if (wanted > sizeof container->header)
        return error_set(err, ERR_INVALID, "it has a path that is too long");
    some = span_take(rest, MIN(rest->size, wanted - container->held));
    memcpy(container->header + container->held, some.data, some.size);
    container->held += some.size;
    if (container->held < header_bytes(container))
        return ERR_OK;
    code = container->format == CONTAINER_TAR ? read_tar_header(container, err) : read_chunk(container, err);
    container->held = 0;
    return code;
}

enum error_code container_add(struct container *container, const void *data, size_t size, struct error *err)
{
    for (struct span rest = {data, size, false}; rest.size > 0;) {
        uint64_t *left = container->left_bytes ? &container->left_bytes : &container->padding_bytes;
        struct span some = span_take(&rest, MIN(rest.size, *left));

        *left -= some.size;
        if (some.size == 0)
            TRY(gather_header(container, &rest, err));
        else if (left == &container->left_bytes)
            TRY(pass_bytes(container, some.data, some.size, err));
    }
    return ERR_OK;
}

enum error_code container_finish(const struct container *container, struct error *err)
{
    return container->held || container->left_bytes ? error_set(err, ERR_INVALID, "it ends inside a file")
                                                    : ERR_OK;
}
