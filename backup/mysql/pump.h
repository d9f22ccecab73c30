/* pump.h - keeps mariadb-backup's locks from depending on the repository's speed.
 *
 * A thread passes the stream on at its reader's pace. While a session waits for the backup's lock, it takes the
 * stream as fast as it comes, into a bounded file in state_dir. If that does not free the session, or another
 * backup such as a rebuild's is waiting, it gives the copy up. */
#ifndef MHA_BACKUP_MYSQL_PUMP_H
#define MHA_BACKUP_MYSQL_PUMP_H

#include "backup/base/settings.h"
#include "common/base/child.h"

struct pump;

/* Takes over the pipe *stream, and replaces it with another. It kills `producer` when it gives up, so that must
 * not be reaped before pump_finish. */
enum error_code pump_start(const struct backup_settings *settings, const struct child *producer, int *stream,
                           struct pump **out, struct error *err);
/* Close the stream first. Frees the pump; NULL is allowed. The error is why it gave up. */
enum error_code pump_finish(struct pump *pump, struct error *err);

#endif
