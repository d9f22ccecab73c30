/* target.h - what a restore is to reach, and where that lies in one line. */
#ifndef MHA_BACKUP_RESTORE_TARGET_H
#define MHA_BACKUP_RESTORE_TARGET_H

#include "backup/restore/restore.h"

struct target {
    enum { TARGET_LATEST, TARGET_TIME, TARGET_BEFORE, TARGET_AFTER } kind;
    uint64_t time_us;
    const char *id; /* points into the text */
};

/* Pure. ERR_INVALID. */
enum error_code target_parse(const struct log_kind *log, const char *text, struct target *out,
                             struct error *err);
/* Fills the plan for plan->line. ERR_REFUSED or ERR_CORRUPT: it cannot be reached there, and the text says
 * why; plan->until_us is still about when it would be. */
enum error_code target_reach(struct repository *repository, const struct log_kind *log,
                             const struct target *target, struct restore_plan *plan, struct error *err);
/* The same target from the copy before the plan's. ERR_REFUSED: none leads there. */
enum error_code target_use_earlier_copy(struct repository *repository, struct restore_plan *plan,
                                        struct error *err);

#endif
