/* restore_note.h - the files in the agent's data_dir by which `mhactl restore --over` tells the agent of
 * its host how far it is. */
#ifndef MHA_DB_RESTORE_NOTE_H
#define MHA_DB_RESTORE_NOTE_H

/* Locked (F_OFD_SETLK) from before the request until the server runs on the restored files. */
#define RESTORE_LOCK_FILE "restore.lock"
/* The restore's id, synced before the first file is replaced. It stays until the cluster has adopted this
 * data, or the node has been rebuilt. */
#define RESTORE_NOTE_FILE "restore.placed"
/* What the host keeps for an undo (backup/restore/kept.h): a line of words for each KeptData, by its fields' names. */
#define RESTORE_KEPT_FILE "restore.kept"
#define RESTORE_KEPT_MAX 8
#define RESTORE_KEPT_PATH_BYTES 600

#endif
