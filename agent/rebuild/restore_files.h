/* restore_files.h - the agent's side of db/restore_note.h. */
#ifndef MHA_REBUILD_RESTORE_FILES_H
#define MHA_REBUILD_RESTORE_FILES_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

#include "db/restore_note.h"
#include "rebuild.pb-c.h"

/* Call it first: what the command wrote before it unlocked is then seen by the other calls. */
bool restore_files_locked(const char *data_dir);
/* 0: there is no note. One that says 0, or cannot be read, gives an id that no restore has. */
uint64_t restore_files_read_note(const char *data_dir);
void restore_files_remove_note(const char *data_dir);
/* After a command that ended half-way on Galera. Only an SST can mend the files, and that needs the worker which
 * rebuild.unfinished keeps away. So the note takes over, with the id of no restore. */
void restore_files_abandon(const char *data_dir);

/* Zeroed at first, and never copied. */
struct restore_kept {
    Mha__KeptData *list[RESTORE_KEPT_MAX];
    size_t count;
    Mha__KeptData items[RESTORE_KEPT_MAX];
    char paths[RESTORE_KEPT_MAX][RESTORE_KEPT_PATH_BYTES];
    struct stat seen; /* the file, when it was read */
    bool seen_restored;
};

/* Reads the file again if it has changed. Without `restored`, the cluster has adopted whatever was in place. */
void restore_files_read_kept(const char *data_dir, bool restored, struct restore_kept *kept);

#endif
