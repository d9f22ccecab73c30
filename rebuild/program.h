/* program.h - the main of mha4rdb-rebuild, which the agent starts; see rebuild_run.h and mha4rdb-rebuild(8).
 *
 * There is one program for each client library, so that no host needs both: mysql/ and postgres/. */
#ifndef MHA_REBUILD_PROGRAM_H
#define MHA_REBUILD_PROGRAM_H

#include "rebuild/kind.h"

/* Returns the exit status. `kinds` ends with NULL; another kind is handed to its own program (db_kind_exec).
 */
int rebuild_main(int argc, char **argv, const struct rebuild_kind *const *kinds);

#endif
