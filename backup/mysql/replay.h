/* replay.h - the log between a copy and the target, applied as the restoring server's relay log. */
#ifndef MHA_BACKUP_MYSQL_REPLAY_H
#define MHA_BACKUP_MYSQL_REPLAY_H

#include "backup/mysql/scratch.h"

/* The server has been started. Afterwards it is connected, holds exactly the order's `until`, and has no source. */
enum error_code replay_log(struct scratch *scratch, struct feed *feed, struct error *err);
/* MariaDB: sets gtid_slave_pos. */
enum error_code replay_set_applied(struct scratch *scratch, const struct position *state, struct error *err);

#endif
