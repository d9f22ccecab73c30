/* coverage.h - which of the server's tables a copy covers.
 *
 * On MariaDB this is judged by a census of the stream: mariadb-backup also leaves out engines that it does not know, and
 * whatever an option file excludes. If the tables cannot be listed, that does not fail the copy. */
#ifndef MHA_BACKUP_MYSQL_COVERAGE_H
#define MHA_BACKUP_MYSQL_COVERAGE_H

#include "backup/repository/records.h"
#include "db/mysql/census.h"

/* MariaDB, before the copy: a table that is created meanwhile need not be in it. */
void coverage_begin(struct census *census, const struct db_settings *database);
/* Fills manifest->uncovered. MySQL needs only this call, as it refuses to clone what it would lose. */
void coverage_finish(struct census *census, const struct db_settings *database, struct manifest *manifest);
/* An engine of that copy whose tables pass their changes on to another server; NULL: it names none. */
const char *coverage_find_remote_engine(const struct manifest *manifest);

#endif
