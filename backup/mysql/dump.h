/* dump.h - a server's binary log, from a place to its present end, as mysqlbinlog asks for it.
 *
 * The request has server id 0 and no UUID, so it displaces no replica, and it does not ask for semi-sync. The
 * server decrypts an encrypted log. Memory is that of the largest event. */
#ifndef MHA_BACKUP_MYSQL_DUMP_H
#define MHA_BACKUP_MYSQL_DUMP_H

#include "backup/mysql/gather.h"

struct query;

/* Feeds `gather` from its place until it is done or the log ends; the session is of no use afterwards. Errors
 * as gather_event; ERR_REFUSED also when the server cannot read its log there. */
enum error_code dump_read(struct query *session, struct gather *gather, struct error *err);

#endif
