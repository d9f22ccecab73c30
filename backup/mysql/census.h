/* census.h - which of the server's tables a copy covers.
 *
 * On MariaDB this is judged by the files that were in the stream: mariadb-backup leaves out engines that it does not
 * know, and whatever an option file excludes, without an error. */
#ifndef MHA_BACKUP_MYSQL_CENSUS_H
#define MHA_BACKUP_MYSQL_CENSUS_H

#include "backup/repository/records.h"
#include "common/base/text.h"

/* Zeroed at first. */
struct census {
    struct text marks;  /* an array of digests: what is known of each table */
    struct error error; /* the tables could not be listed; that does not fail the copy */
};

/* MariaDB, before the copy: a table that is created meanwhile need not be in it. */
void census_begin(struct census *census, const struct db_settings *database);
/* The next `size` bytes of an xbstream, after which `more` can be read. */
void census_see(struct census *census, const char *bytes, size_t size, size_t more);
/* Fills manifest->uncovered. MySQL needs only this call, as it refuses to clone what it would lose. */
void census_finish(struct census *census, const struct db_settings *database, struct manifest *manifest);
void census_free(struct census *census);

#endif
