/* layers.h - which stored blocks a copy is made of.
 *
 * A copy stores only the blocks that differ from what its earlier layers give. A layer is the first so many parts in
 * some copy's folder of the same line: a whole copy's, or those that an interrupted one got to store. Any layers are
 * correct, because the sums (sums.h) describe exactly their result. */
#ifndef MHA_BACKUP_REPOSITORY_LAYERS_H
#define MHA_BACKUP_REPOSITORY_LAYERS_H

#include "backup/repository/names.h"

#define LAYER_PARTS "parts"
#define LAYER_SUMS "sums"
#define LAYER_FILES "files"
#define LAYER_PARTS_MAX 10000000
#define PART_CONTENT_BYTES (32u << 20)

/* ---- pure ---- */

size_t layers_count_parts(const struct manifest *manifest);
uint64_t layers_stored_bytes(const struct manifest *manifest);
/* `folder` is LAYER_PARTS or LAYER_SUMS. */
struct path layer_path(struct line_name line, const char *copy, const char *folder, size_t number);
/* The same of the part with that index among all the layers'. */
struct path layers_path(struct line_name line, const struct manifest *manifest, const char *folder,
                        size_t index);

/* ---- with the repository ---- */

/* Lowers layer->parts to the first number that `folder` lacks, and adds up the sizes before it. */
enum error_code layer_measure(struct repository *repository, struct line_name line, const char *folder,
                              struct copy_layer *layer, struct error *err);
/* From listings. ERR_CORRUPT: a part or the list of files is missing, or has the wrong size. */
enum error_code layers_check(struct repository *repository, struct line_name line,
                             const struct manifest *manifest, struct error *err);

#endif
