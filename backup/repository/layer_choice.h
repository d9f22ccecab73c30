/* layer_choice.h - which layers (layers.h) the next copy builds on. It only decides how much is stored. */
#ifndef MHA_BACKUP_REPOSITORY_LAYER_CHOICE_H
#define MHA_BACKUP_REPOSITORY_LAYER_CHOICE_H

#include "backup/repository/layers.h"

struct layer_wishes {
    bool full;     /* it must not need another whole copy */
    bool any_node; /* the nodes' files are the same, block for block */
};

/* Fills the manifest's layers, base and full_bytes, for its node and time. *why_full is a literal; NULL: it has a
 * base, or there is none to be had. */
enum error_code layers_choose(struct repository *repository, const struct line *line,
                              struct layer_wishes wishes, struct manifest *manifest, const char **why_full,
                              struct error *err);

#endif
