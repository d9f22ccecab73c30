/* gaps.h - places where a line's log is whole, but an earlier copy cannot replay it: a statement that depends on
 * something outside the log, or a later series of the server. Errors are those of repository.h.
 *
 * A gap's record is stored before its piece. Release 0.3.0 neither writes nor reads such records. */
#ifndef MHA_BACKUP_REPOSITORY_GAPS_H
#define MHA_BACKUP_REPOSITORY_GAPS_H

#include "backup/repository/repository.h"

#define GAPS_LAST UINT64_MAX

/* In the order of the log. */
struct gaps {
    struct gap *list;
    size_t count;
};

enum error_code gaps_put(struct repository *repository, struct line_name line, uint64_t piece,
                         const struct gap *gap, struct error *err);
/* Those in the pieces with the numbers `first` to `last`; if both are GAPS_LAST, the line's last. A damaged record is
 * left out, and the replay then fails at that gap. Free out->list in every case. */
enum error_code gaps_read(struct repository *repository, struct line_name line, uint64_t first, uint64_t last,
                          struct gaps *out, struct error *err);
/* Removes the records of the pieces that `picks` chooses by their numbers. */
typedef bool gap_pick(void *context, uint64_t piece);
enum error_code gaps_remove(struct repository *repository, struct line_name line, gap_pick *picks,
                            void *context, struct error *err);
/* ERR_REFUSED, with the cause: the line's last gap keeps that copy from reaching the end of the log. */
enum error_code gaps_check_end(struct repository *repository, struct line_name line,
                               const struct manifest *copy, struct error *err);

/* Pure. The first that this copy cannot get past; NULL: none. `skip` is as in restore_order, or NULL. */
const struct gap *gaps_first_for(const struct gaps *gaps, const struct manifest *copy, const char *skip);
/* Pure. ERR_REFUSED, with the gap's time and cause. */
enum error_code gap_refuse(const struct gap *gap, struct error *err);

#endif
