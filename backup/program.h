/* program.h - the main of mha4rdb-backup: the service, and the commands behind `mhactl backup` and `restore`.
 *
 * There is one program for each client library, so that no host needs both: mysql/ and postgres/. */
#ifndef MHA_BACKUP_PROGRAM_H
#define MHA_BACKUP_PROGRAM_H

#include "backup/kind.h"

/* Returns the exit status. `kinds` ends with NULL; another kind is handed to its own program. */
int backup_main(int argc, char **argv, const struct backup_kind *const *kinds);

#endif
