/* restore_note.h - the files in the agent's data_dir by which `mhactl restore --over` tells the agent of
 * its host how far it is.
 *
 * RESTORE_LOCK_FILE is locked (F_OFD_SETLK) from before the request until the server runs on the restored files.
 * RESTORE_NOTE_FILE has the restore's id, synced before the first file is replaced. It stays until the cluster has
 * adopted this data, or the node has been rebuilt. RESTORE_KEPT_FILE says what the host keeps for an undo
 * (backup/restore/kept.h): a line of words for each KeptData, by its fields' names. */
#ifndef MHA_DB_RESTORE_NOTE_H
#define MHA_DB_RESTORE_NOTE_H

#include "common/base/data_dir.h"

#define RESTORE_KEPT_MAX 8
#define RESTORE_KEPT_PATH_BYTES 600

#endif
