/* from_backup.h - `mhactl setup --from` and `mhactl join --from`. mha4rdb-backup does the restoring. */
#ifndef MHA_CLIENT_SETUP_FROM_BACKUP_H
#define MHA_CLIENT_SETUP_FROM_BACKUP_H

#include "client/setup/setup.h"
#include "common/base/run.h"

/* From the command line; NULL: not given. */
struct backup_source {
    const char *from, *key, *rclone_config, *to, *line;
};

/* ERR_INVALID: these options do not go together. */
enum error_code source_check_options(const struct backup_source *source, struct error *err);
/* Whether the target can be reached, for this kind of server. `out` (may be NULL) gets the plan. */
enum error_code source_check(const struct backup_source *source, const struct setup_spec *spec,
                             const struct setup_host *host, FILE *out, struct error *err);

/* For a setup without --from. ERR_REFUSED: one with it was interrupted. The server is not asked, as it may have
 * the backup's accounts by now. */
enum error_code source_check_none_begun(const struct setup_host *host, struct error *err);
/* Needs source->from. Before setup_plan: the empty server gets the backup's data, and runs without the old
 * cluster's accounts. An interrupted attempt is continued. Updates host->runs. */
enum error_code source_restore(const struct backup_source *source, const struct setup_spec *spec,
                               struct setup_host *host, bool dry_run, FILE *out, struct error *err);
/* The host is set up, or has left: there is nothing to continue. */
void source_forget(void);

/* For a host that is set up, before it is admitted: from now on its first copy comes from the backup. */
enum error_code source_start_seeding(const struct backup_source *source, const struct setup_spec *spec,
                                     const struct setup_host *host, struct run *restore, struct error *err);
/* ERR_TIMEOUT: it still runs; -1 waits for ever. ERR_REFUSED: it has failed, and has printed why. */
enum error_code source_wait(struct run *restore, int timeout_ms, struct error *err);

#endif
