/* stop.h - why a replay has stopped, and what can be restored all the same. */
#ifndef MHA_BACKUP_MYSQL_STOP_H
#define MHA_BACKUP_MYSQL_STOP_H

#include "backup/mysql/scratch.h"

/* Always an error: ERR_CORRUPT if a transaction is to blame, else ERR_IO. `number` and `status` are the applier's
 * Last_SQL_Errno and Last_SQL_Error. The server's words can quote rows and passwords, so a trial, whose error goes into
 * the status and the repository, leaves them out. */
enum error_code stop_explain(struct scratch *scratch, const char *number, const char *status,
                             struct error *err);

#endif
