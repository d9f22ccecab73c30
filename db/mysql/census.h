/* census.h - which tables are in mariadb-backup's stream, judged by its files: the tool leaves things out without an
 * error. For backups and rebuilds.
 *
 * It takes an InnoDB table for dropped if its tablespace was discarded since the last checkpoint, though another has been
 * imported. The copy then has the table's definition without its rows. Definitions are copied while DDL is blocked, so
 * they tell which tables there were at the copy's position, whatever happened before and after. */
#ifndef MHA_DB_MYSQL_CENSUS_H
#define MHA_DB_MYSQL_CENSUS_H

#include "common/base/text.h"
#include "db/mysql/query.h"

/* What is known of a table. */
enum census_mark {
    CENSUS_LISTED,     /* by census_list */
    CENSUS_DEFINITION, /* the stream has that */
    CENSUS_ROWS,       /* the stream has a file with rows */
    CENSUS_LOST,       /* InnoDB: the prepared copy will lack its tablespace, or a partition's */
    CENSUS_MARKS,
};

/* Zeroed at first. */
struct census {
    struct text marks;  /* an array of digests */
    size_t sorted;      /* so many of them can be searched */
    struct text unread; /* the end of what has come */
    MYSQL_RES *before;  /* the server's tablespaces at census_begin */
    uint64_t skip_bytes;
    bool begun;
    char lost[256];     /* one such tablespace, as DATABASE/FILE without an extension; "": none */
    struct error error; /* nothing can be said about this copy */
};

/* Before the copy. The account needs PROCESS. */
void census_begin(struct census *census, struct query *own);
/* Marks the tables that `question` selects, as DATABASE/TABLE in the encoding of file names. */
void census_list(struct census *census, struct query *own, const char *question);
/* The next bytes of the stream. */
void census_see(struct census *census, const char *bytes, size_t size);
/* After the copy: fills `lost`. Returns the code of census->error. */
enum error_code census_finish(struct census *census, struct query *own);
/* After census_finish. `table` is as for census_list. */
bool census_has(const struct census *census, const char *table, enum census_mark mark);
void census_free(struct census *census);

#endif
