/* orphans.h - processes that have outlived the first process of a PostgreSQL server.
 *
 * They stay attached to the System V segment that it created, and no server starts on those files while that is
 * so ("pre-existing shared memory block is still in use"). So while there are orphans, nobody can have started a
 * server that the kill command would hit. */
#ifndef MHA_DB_ORPHANS_H
#define MHA_DB_ORPHANS_H

#include <stdbool.h>
#include <sys/types.h>

/* `pid`: of the first process. false also where it still runs, is 0, or nothing can be found out. Reads only /proc. */
bool orphans_remain(pid_t pid);

#endif
