/* stop.h - why a replay has stopped, and what can be restored all the same. */
#ifndef MHA_BACKUP_MYSQL_STOP_H
#define MHA_BACKUP_MYSQL_STOP_H

#include "backup/mysql/scratch.h"

/* Always an error: ERR_CORRUPT if a transaction is to blame, else ERR_IO. `status` is the applier's Last_SQL_Error. */
enum error_code stop_explain(struct scratch *scratch, const char *status, struct error *err);

#endif
