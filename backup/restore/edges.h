/* edges.h - the transactions on either side of a target, by which the operator can check it. */
#ifndef MHA_BACKUP_RESTORE_EDGES_H
#define MHA_BACKUP_RESTORE_EDGES_H

#include "backup/restore/restore.h"

/* Fills plan->kept and plan->removed, as far as the log can be read. */
void edges_find(struct repository *repository, struct restore_plan *plan);

#endif
