#include "backup/repository/layers.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "backup/repository/internal.h"

#define PARTS_MAX 10000000
#define SLACK_US \
    (DAY_US / 24) /* a scheduled copy can begin a little earlier in its day than the full one did */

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

const char *layers_why_full(const struct line *line, const struct manifest *base, uint64_t now_us,
                            unsigned full_days)
{
    uint64_t first_us = 0;

    if (!base->layer_count || base->is_unsigned)
        return "the last copy is not stored by blocks";
    name_parse_copy(base->layers[0].copy, &first_us);
    for (const struct copy_entry *copy = line->copies; copy < line->copies + line->copy_count; copy++)
        if (copy->began_us >= first_us && (copy->failed_us || copy->damaged || copy->log_damaged))
            return "a verification has failed since the last full copy";
    if (first_us + full_days * DAY_US <= now_us + SLACK_US)
        return "the last full copy is as old as full_days";
    if (base->layer_count >= COPY_LAYERS_MAX / 2) /* the rest is for interruptions */
        return "the chain of copies is as long as it may be";
    if (layers_stored_bytes(base) > 2 * base->full_bytes)
        return "the changes since the last full copy take more room than it does";
    return NULL;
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

    if (!text_parse_number(name, PARTS_MAX, &number) ||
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

/* Lowers layer->parts to the first number that `folder` lacks, and adds up the sizes before it. */
static enum error_code measure_layer(struct repository *repository, struct line_name line, const char *folder,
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
        TRY(measure_layer(repository, line, LAYER_PARTS, &found, err));
        if (found.parts != layer->parts || found.stored_bytes != layer->stored_bytes)
            return error_set(err, ERR_CORRUPT, "%s/%s/*: a part is missing or has the wrong size", root,
                             path_in_copy(line, layer->copy, LAYER_PARTS).text);
        if (known)
            text_add(known, "%s", row.text);
    }
    return ERR_OK;
}

/* ---- choosing ---- */

static enum error_code adopt_base(struct repository *repository, const struct line *line, const char *name,
                                  struct manifest *manifest, const char **why_full, struct error *err)
{
    struct manifest base;
    enum error_code code = repository_read_manifest(repository, line->name, name, &base, err);

    if (code == ERR_OK && (*why_full = layers_why_full(line, &base, manifest->began_us,
                                                       repository->storage.settings->full_days)))
        return ERR_OK;
    if (code == ERR_OK)
        code = layers_check(repository, line->name, &base, err);
    if (code == ERR_CORRUPT || code == ERR_NEWER) {
        *why_full = "the last copy is damaged, or from a later release";
        return ERR_OK;
    }
    TRY(code);
    memcpy(manifest->layers, base.layers, sizeof base.layers);
    manifest->layer_count = base.layer_count;
    manifest->full_bytes = base.full_bytes;
    strcpy(manifest->base, base.name);
    return ERR_OK;
}

/* A part's sums are stored after it. */
static enum error_code adopt_interrupted(struct repository *repository, struct line_name line,
                                         const char *name, struct manifest *manifest, struct error *err)
{
    struct copy_layer layer = {.parts = PARTS_MAX};

    strcpy(layer.copy, name);
    TRY(measure_layer(repository, line, LAYER_SUMS, &layer, err));
    if (layer.parts)
        TRY(measure_layer(repository, line, LAYER_PARTS, &layer, err));
    if (layer.parts && manifest->layer_count + 1 < COPY_LAYERS_MAX)
        manifest->layers[manifest->layer_count++] = layer;
    return ERR_OK;
}

static bool is_candidate(const struct copy_entry *copy, struct layer_wishes wishes,
                         const struct manifest *manifest)
{
    return copy->began_us < manifest->began_us &&
           (wishes.any_node || strcmp(strchr(copy->name, '-') + 1, manifest->node) == 0);
}

enum error_code layers_choose(struct repository *repository, const struct line *line,
                              struct layer_wishes wishes, struct manifest *manifest, const char **why_full,
                              struct error *err)
{
    uint64_t oldest_us = manifest->began_us - MIN(manifest->began_us, COPY_RESUMABLE_US);
    size_t after = 0;

    *why_full = NULL;
    for (size_t i = 0; i < line->copy_count; i++)
        if (line->copies[i].whole && is_candidate(&line->copies[i], wishes, manifest))
            after = i + 1;
    if (after && !wishes.full)
        TRY(adopt_base(repository, line, line->copies[after - 1].name, manifest, why_full, err));
    for (const struct copy_entry *copy = line->copies + after; copy < line->copies + line->copy_count; copy++)
        if (is_candidate(copy, wishes, manifest) && copy->began_us > oldest_us)
            TRY(adopt_interrupted(repository, line->name, copy->name, manifest, err));
    return ERR_OK;
}
