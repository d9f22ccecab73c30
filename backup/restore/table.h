/* table.h - mhactl restore --table and --database: a part of a backup comes back into the running cluster.
 *
 * The whole target is built in a work directory, as for a trial. From a server on that, the part is written to the
 * primary as any client would write it, so it is replicated and archived. table_job.h has each server's share. */
#ifndef MHA_BACKUP_RESTORE_TABLE_H
#define MHA_BACKUP_RESTORE_TABLE_H

#include "backup/base/command.h"

/* ERR_INVALID: the options contradict each other. ERR_BUSY: another is running on this host, or it was cancelled.
 * After an error it has printed what the cluster is left with. */
command_run restore_table;
/* In a pod, removes the work directory of one that was killed, which nobody else would find on the volume. */
void restore_table_tidy(const struct command *command);

#endif
