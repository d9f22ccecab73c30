/* inventory.h - all lines and copies of a repository, and the part of the log that each copy needs. */
#ifndef MHA_BACKUP_REPOSITORY_INVENTORY_H
#define MHA_BACKUP_REPOSITORY_INVENTORY_H

#include "backup/repository/chain.h"
#include "backup/repository/repository.h"

enum copy_state {
    COPY_UNFINISHED,
    COPY_DAMAGED,
    COPY_WITHOUT_LOG, /* the chain does not cover it */
    COPY_USABLE,
};

struct listed_copy {
    const struct line *line;
    const struct copy_entry *entry;
    enum copy_state state;
    uint64_t ended_us; /* without a manifest: when it began */
    uint64_t bytes, stored_bytes;
    struct piece_range needs;        /* of a usable one: the pieces without which it cannot start */
    char (*layers)[COPY_NAME_BYTES]; /* the folders of its line that have its blocks, oldest first */
    unsigned layer_count;
};

/* Oldest first, by line. */
struct inventory {
    struct line *lines;
    size_t line_count;
    struct listed_copy *copies;
    size_t copy_count;
};

/* Reads each manifest and a few heads. Free it in every case. */
enum error_code inventory_read(struct repository *repository, struct inventory *out, struct error *err);
void inventory_free(struct inventory *inventory);
/* For people: a copy on a damaged base counts as damaged. Retention goes by `state`, since it may still work. Pure. */
enum copy_state inventory_shown_state(const struct listed_copy *copy);
/* Whether some of the blocks of `copy` are in the folder of `other`. Pure. */
bool inventory_uses(const struct listed_copy *copy, const struct listed_copy *other);

struct found_piece {
    bool exists;
    size_t index;
    struct piece_head head;
};

/* Finds the last piece in `range` whose beginning passes `test`, which must pass up to some place in the log and
 * fail after it. Quickest near range.last. Damaged pieces are skipped, so that they spoil only what needs them.
 * ERR_CORRUPT: none passes, and the first is damaged. */
typedef bool piece_test(const void *context, const struct position *from);
enum error_code inventory_search(struct repository *repository, const struct line *line,
                                 struct piece_range range, piece_test *test, const void *context,
                                 struct found_piece *out, struct error *err);
/* That search for the piece where the copy's log begins, back from the piece `last` to the nearest gap. */
enum error_code inventory_first_piece(struct repository *repository, const struct line *line,
                                      const struct manifest *manifest, size_t last, struct found_piece *out,
                                      struct error *err);
/* Finds pieces that cover the copy, and at least the time that it took. ERR_CORRUPT: there are none. */
enum error_code inventory_locate(struct repository *repository, const struct line *line,
                                 const struct manifest *manifest, struct piece_range *out, struct error *err);
/* Whether the files are there to restore the end of the line from that copy. Lists the whole line, and reads the
 * manifest and a few heads. ERR_CORRUPT: they are not, and *verdict says which part is affected. */
enum error_code inventory_check_latest(struct repository *repository, struct line_name name, const char *copy,
                                       enum verdict *verdict, struct error *err);

#endif
