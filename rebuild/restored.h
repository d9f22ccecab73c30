/* restored.h - a rebuild whose data come from a backup instead of the donor.
 *
 * Restoring needs root, so an operator's mha4rdb-backup does it. A rebuild that finds it listening still
 * compares, saves, stops and starts as usual, and lets it replace the files (db/restore_socket.h). */
#ifndef MHA_REBUILD_RESTORED_H
#define MHA_REBUILD_RESTORED_H

#include "rebuild/receive.h"

/* Waits until the restore is ready, and fills receive->restored; its fd stays -1 if there is no restore. */
enum error_code restored_find(struct receive *receive, struct error *err);
/* In the place of the kind's `copy`. */
enum error_code restored_copy(struct receive *receive, struct error *err);
/* Tells it the outcome; `why` NULL: success. */
void restored_finish(struct receive *receive, const char *why);

#endif
