/* seed.h - the commands that mhactl runs to give the local server its data from a backup. */
#ifndef MHA_BACKUP_RESTORE_SEED_H
#define MHA_BACKUP_RESTORE_SEED_H

#include "backup/base/command.h"

/* mhactl setup --from: replaces the files of a stopped server, whose kind is the argument. --check only prints
 * the plan. */
command_run seed_for_setup;
/* mhactl rebuild --from-backup: the argument is this node's name. It replicates until the files are staged. */
command_run seed_for_rebuild;
/* mhactl join --from: likewise, but it waits to be admitted, and the rebuild begins at once. */
command_run seed_for_join;

#endif
