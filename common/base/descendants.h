/* descendants.h - the end of all that a program has started, whatever process group or session that has moved to.
 *
 * For a process with one thread that exists to supervise one child: unlike all others, it waits for "any child". */
#ifndef MHA_BASE_DESCENDANTS_H
#define MHA_BASE_DESCENDANTS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* Before that child is started: orphans become this process's children. false: see errno. */
bool descendants_adopt(void);
/* Reaps the orphans that have ended, but not `child`. */
void descendants_reap(pid_t child);
/* Once that child is reaped. They have until `until_us` to end by themselves, and are then killed. Returns when all
 * have gone, even those that this user may not kill. */
void descendants_end(uint64_t until_us);

#endif
