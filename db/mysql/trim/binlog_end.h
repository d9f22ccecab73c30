/* binlog_end.h - where the last whole transaction of a MariaDB server's binary log ends.
 *
 * A server that is killed while it writes its log, or while it waits there for room on a full disk, leaves a
 * part of a transaction at the log's end. At its next start it leaves that there and goes on in a new file,
 * and no replica that was behind gets past the place (MySQL cuts it off). No client was told "committed" for
 * that transaction, no replica has received any of it, and recovery takes it out of the tables.
 *
 * Format: https://mariadb.com/kb/en/2-binlog-event-header/ and the pages beside it. */
#ifndef MHA_DB_MYSQL_TRIM_BINLOG_END_H
#define MHA_DB_MYSQL_TRIM_BINLOG_END_H

#include <stdint.h>

#include "common/base/error.h"

/* The end in bytes; the file's size if all of it is whole, or the server has closed it, or it is another
 * server's. What is not known to be the middle of a transaction counts as its end: rather a remainder stays
 * than a commit goes.
 *
 * ERR_REFUSED: it is torn, and encrypted. ERR_CORRUPT: it holds something else than events. */
enum error_code binlog_end_find(int fd, uint64_t *end, struct error *err);

#endif
