#include "backup/repository/layers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/internal.h"

size_t layers_count_parts(const struct manifest *manifest)
{
    size_t count = 0;

    for (unsigned i = 0; i < manifest->layer_count; i++)
        count += manifest->layers[i].parts;
    return count;
}

uint64_t layers_stored_bytes(const struct manifest *manifest)
{
    uint64_t bytes = 0;

    for (unsigned i = 0; i < manifest->layer_count; i++)
        bytes += manifest->layers[i].stored_bytes;
    return bytes;
}

struct path layer_path(struct line_name line, const char *copy, const char *folder, size_t number)
{
    return path_in_copy(line, copy, path_format("%s/%06zu", folder, number).text);
}

struct path layers_path(struct line_name line, const struct manifest *manifest, const char *folder,
                        size_t index)
{
    const struct copy_layer *layer = manifest->layers;

    while (index >= layer->parts)
        index -= layer++->parts;
    return layer_path(line, layer->copy, folder, index);
}

/* ---- what a folder has ---- */

struct holdings {
    uint64_t *bytes; /* of each part; 0: it is missing */
    size_t count;
    bool failed;
};

static void see_numbered(void *context, const char *name, uint64_t bytes)
{
    struct holdings *holdings = context;
    uint64_t number;

    if (!text_parse_number(name, LAYER_PARTS_MAX, &number) ||
        strcmp(name, path_format("%06zu", (size_t)number).text) != 0)
        return;
    if (number >= holdings->count) {
        size_t count = 2 * (size_t)number + 1;
        uint64_t *more = realloc(holdings->bytes, count * sizeof *more);

        holdings->failed |= !more;
        if (!more)
            return;
        memset(more + holdings->count, 0, (count - holdings->count) * sizeof *more);
        holdings->bytes = more;
        holdings->count = count;
    }
    holdings->bytes[number] = bytes;
}

enum error_code layer_measure(struct repository *repository, struct line_name line, const char *folder,
                              struct copy_layer *layer, struct error *err)
{
    struct holdings holdings = {0};
    enum error_code code = storage_list(&repository->storage, path_in_copy(line, layer->copy, folder).text, 1,
                                        see_numbered, &holdings, err);
    unsigned parts = 0;

    for (layer->stored_bytes = 0; parts < MIN(layer->parts, holdings.count) && holdings.bytes[parts]; parts++)
        layer->stored_bytes += holdings.bytes[parts];
    layer->parts = parts;
    free(holdings.bytes);
    return holdings.failed ? error_set(err, ERR_NO_MEMORY, "out of memory") : code;
}

static void see_files(void *context, const char *name, uint64_t bytes)
{
    if (strcmp(name, LAYER_FILES) == 0)
        *(uint64_t *)context = bytes;
}

enum error_code layers_check(struct repository *repository, struct line_name line,
                             const struct manifest *manifest, struct error *err)
{
    const char *root = repository->storage.root.text;
    struct path folder = path_in_copy(line, manifest->name, "");
    uint64_t bytes = 0;

    TRY(storage_list(&repository->storage, folder.text, 1, see_files, &bytes, err));
    if (bytes != manifest->files_bytes)
        return error_set(err, ERR_CORRUPT, "%s/%s/" LAYER_FILES ": it is missing or has the wrong size", root,
                         folder.text);
    for (const struct copy_layer *layer = manifest->layers; layer < manifest->layers + manifest->layer_count;
         layer++) {
        struct copy_layer found = *layer;
        struct text *known = repository->whole_layers;
        struct path row = path_format("<%s %u %" PRIu64 ">", path_in_copy(line, layer->copy, "").text,
                                      layer->parts, layer->stored_bytes);

        if (known && known->size && strstr(known->data, row.text))
            continue;
        TRY(layer_measure(repository, line, LAYER_PARTS, &found, err));
        if (found.parts != layer->parts || found.stored_bytes != layer->stored_bytes)
            return error_set(err, ERR_CORRUPT, "%s/%s/*: a part is missing or has the wrong size", root,
                             path_in_copy(line, layer->copy, LAYER_PARTS).text);
        if (known)
            text_add(known, "%s", row.text);
    }
    return ERR_OK;
}
