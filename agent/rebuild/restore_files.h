/* restore_files.h - the agent's side of db/restore_note.h. */
#ifndef MHA_REBUILD_RESTORE_FILES_H
#define MHA_REBUILD_RESTORE_FILES_H

#include <stdbool.h>
#include <stdint.h>

/* Call it first: what the command wrote before it unlocked is then seen by the other calls. */
bool restore_files_locked(const char *data_dir);
/* 0: there is no note. One that says 0, or cannot be read, gives an id that no restore has. */
uint64_t restore_files_read_note(const char *data_dir);
void restore_files_remove_note(const char *data_dir);
/* After a command that ended half-way on Galera. Only an SST can mend the files, and that needs the worker which
 * rebuild.unfinished keeps away. So the note takes over, with the id of no restore. */
void restore_files_abandon(const char *data_dir);

#endif
