/* table_session.h - the two servers of table.h, reached by psql and pg_dump as the server's user.
 *
 * `mhactl setup` logs in to the live one likewise. Errors are those of tool.h, in the server's words where it has any. */
#ifndef MHA_BACKUP_POSTGRES_TABLE_SESSION_H
#define MHA_BACKUP_POSTGRES_TABLE_SESSION_H

#include <limits.h>

#include "backup/base/tool.h"
#include "backup/restore/table_job.h"

enum pg_side { PG_LIVE, PG_RESTORED };

struct pg_sides {
    struct table_job *job;
    char programs[PATH_MAX]; /* their folder */
    struct run server;       /* the restored one */
    struct text settings;    /* statements with which each session begins */
};

/* Finds the programs. Call pg_sides_close in every case; it stops the restored server. */
enum error_code pg_sides_open(struct pg_sides *sides, struct table_job *job, struct error *err);
void pg_sides_close(struct pg_sides *sides);
/* Changes into the work directory, and returns once its server is ready. */
enum error_code pg_sides_start(struct pg_sides *sides, struct error *err);
/* Later scripts get it by current_setting('restore.NAME'). */
void pg_sides_set(struct pg_sides *sides, const char *name, const char *value);
/* `script` is for psql, and stops at its first error. The values that it prints are added to `values`, which may be
 * NULL. */
enum error_code pg_sides_ask(struct pg_sides *sides, enum pg_side side, const char *database,
                             const char *script, struct name_list *values, struct error *err);

struct pg_transfer {
    const char *from, *to;      /* databases */
    const char *const *options; /* pg_dump's; at most 6 */
    const char *before;         /* scripts around the dump */
    const char *const *after;   /* runs only if the dump was whole; NULL at its end */
};

/* From the restored server to the live one. `values` gets what `after` has printed, also after an error. */
enum error_code pg_sides_transfer(struct pg_sides *sides, const struct pg_transfer *transfer,
                                  struct name_list *values, struct error *err);

#endif
