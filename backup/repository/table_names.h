/* table_names.h - the file beside a copy that has the names of its tables, for a log that has only numbers. It is
 * signed and encrypted, and no restore needs it. Errors are those of repository.h. */
#ifndef MHA_BACKUP_REPOSITORY_TABLE_NAMES_H
#define MHA_BACKUP_REPOSITORY_TABLE_NAMES_H

#include "backup/repository/repository.h"
#include "common/base/text.h"

enum error_code table_names_put(struct repository *repository, struct line_name line, const char *copy,
                                const struct text *names, struct error *err);
/* Free `names` in every case. ERR_CORRUPT also for a copy without that file, as those of release 0.3.0. */
enum error_code table_names_get(struct repository *repository, struct line_name line, const char *copy,
                                struct text *names, struct error *err);

#endif
