#include "backup/repository/layer_choice.h"

#include <string.h>
#include <sys/param.h>

#include "backup/repository/internal.h"

#define SLACK_US \
    (DAY_US / 24) /* a scheduled copy can begin a little earlier in its day than the full one did */

/* NULL: the next copy may build on `base`. */
static const char *why_full_after(const struct line *line, const struct manifest *base, uint64_t now_us,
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

static enum error_code adopt_base(struct repository *repository, const struct line *line, const char *name,
                                  struct manifest *manifest, const char **why_full, struct error *err)
{
    struct manifest base;
    enum error_code code = repository_read_manifest(repository, line->name, name, &base, err);

    if (code == ERR_OK && (*why_full = why_full_after(line, &base, manifest->began_us,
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
    struct copy_layer layer = {.parts = LAYER_PARTS_MAX};

    strcpy(layer.copy, name);
    TRY(layer_measure(repository, line, LAYER_SUMS, &layer, err));
    if (layer.parts)
        TRY(layer_measure(repository, line, LAYER_PARTS, &layer, err));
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
