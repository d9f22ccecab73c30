/* data_dir.h - the name of every file in the agent's data_dir. Several programs share them, and other releases
 * read them, so none may change. */
#ifndef MHA_BASE_DATA_DIR_H
#define MHA_BASE_DATA_DIR_H

#define AGENT_DATA_DIR "/var/lib/mha4rdb/agent" /* the default, and the samples' */

/* The store's (common/store/store.h). Those of an arbiter and of the job queue have the same names. */
#define IDENTITY_FILE "identity"
#define SNAPSHOT_FILE "snapshot"
#define SEGMENT_PREFIX "wal-"
#define RESERVE_FILE "reserve"
#define LOCK_FILE "lock"
#define GENERATION_PREFIX "generation-" /* common/group/generation.h */

#define RECEIVED_FILE "received" /* db/received_note.h */
#define UNSYNCED_FILE "unsynced" /* likewise, but it survives a power cut */
#define EVIDENCE_FILE "doubt"    /* agent/cluster/evidence.h */
#define VERIFY_FILE "promotion"  /* agent/cluster/verify.h */

#define VERIFY_RECORD_FILE "compared" /* agent/api/tries/verify_record.h */

/* Held by the dbworker, or by a rebuild instead. The dbworker's notes have its path and a suffix. */
#define WORKER_LOCK_FILE "dbworker.lock"
#define WORKER_START_SUFFIX ".start" /* dbworker/start_note.h */
#define WORKER_PAUSE_SUFFIX ".pause" /* dbworker/pause_note.h */
#define WORKER_BRAKE_SUFFIX ".brake" /* db/mysql/sql_brake.h */
#define WORKER_EPOCH_SUFFIX ".epoch" /* db/postgres/record.h */
#define WORKER_VIEW_SUFFIX ".view"   /* the last view of Galera's */

#define REBUILD_CHILD_MARKER "rebuild.unfinished"  /* see rebuild_child_unfinished */
#define REBUILD_BRANCHED_FILE "rebuild.branched"   /* see compare_branch */
#define REBUILD_UNCHECKED_FILE "rebuild.unchecked" /* why the donor could not check the last copy */
#define REBUILD_LOG_FILE "rebuild.log"
#define DONATE_LOG_FILE "donate.log"
#define SET_ASIDE_FOLDER "set-aside" /* rebuild/save.h */

#define RESTORE_LOCK_FILE "restore.lock" /* db/restore_note.h explains these three */
#define RESTORE_NOTE_FILE "restore.placed"
#define RESTORE_KEPT_FILE "restore.kept"
#define RESTORE_PLACES_FILE "restore.places" /* the server's folders: with half of its files it cannot say */
#define RESTORE_TURN_FILE "restore.turn"     /* locked instead of a data directory that a launcher holds */
#define RESTORE_SOCKET "restore.sock"        /* db/restore_socket.h */

#endif
