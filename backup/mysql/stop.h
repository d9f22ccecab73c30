/* stop.h - why a replay has stopped, and what can be restored all the same. */
#ifndef MHA_BACKUP_MYSQL_STOP_H
#define MHA_BACKUP_MYSQL_STOP_H

#include "backup/mysql/scratch.h"

struct stop_failure {
    struct position gtid; /* empty: none was found */
    const char *cause;    /* in the log */
    size_t length;
};

/* The first transaction that the server's log blames, of those in `until` and not in `applied`. Pure. */
struct stop_failure stop_find(const char *log, bool mariadb, const struct position *applied,
                              const struct position *until);
/* Always an error: ERR_CORRUPT if a transaction is to blame, else ERR_IO. `number` and `status` are the applier's
 * Last_SQL_Errno and Last_SQL_Error. The server's words can quote rows and passwords, so a trial, whose error goes into
 * the status and the repository, leaves them out. */
enum error_code stop_explain(struct scratch *scratch, const struct position *applied, const char *number,
                             const char *status, struct error *err);

#endif
