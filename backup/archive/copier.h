/* copier.h - makes one full copy of this host's server, in a worker. */
#ifndef MHA_BACKUP_ARCHIVE_COPIER_H
#define MHA_BACKUP_ARCHIVE_COPIER_H

#include "backup/archive/worker.h"
#include "backup/base/command.h"
#include "common/status/view.h"

/* Multiplies timeout_s: a server can be silent for a long time, for example during a checkpoint. */
#define COPIER_TIMEOUT_FACTOR 10

/* Waits for another copy on this host, if any. The manifest is written once the chain covers the copy; after an
 * error the copy is removed, or else left for pruning. */
command_run copier_run;
/* In the parent, at each status: cancels a copy that is in the cluster's way. `epoch`: next_own_epoch when it
 * began. */
void copier_supervise(struct backup_worker *worker, const struct status_view *view, uint64_t epoch);

#endif
