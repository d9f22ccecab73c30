/* statement.h - what a logged statement does, judged by its first words. Pure. */
#ifndef MHA_BACKUP_MYSQL_STATEMENT_H
#define MHA_BACKUP_MYSQL_STATEMENT_H

#include "backup/mysql/event.h"

#define SQL_NAME_BYTES 256

enum statement_effect {
    EFFECT_OTHER,
    EFFECT_MAINTAINS,   /* FLUSH, ANALYZE, OPTIMIZE, REPAIR */
    EFFECT_REWRITES,    /* DELETE, UPDATE, ALTER TABLE, RENAME TABLE, DROP INDEX */
    EFFECT_UPDATES_ALL, /* without WHERE or LIMIT */
    EFFECT_DELETES_ALL,
    EFFECT_DESTROYS, /* DROP, TRUNCATE, CREATE OR REPLACE, an ALTER TABLE that removes data */
};

/* `database` is "" where the statement names none, and `table` is "*" for a whole database. */
typedef void statement_table(void *context, const char *database, const char *table);

/* Calls `found`, which may be NULL, for the tables that it rewrites or destroys. */
enum statement_effect statement_read(struct span text, statement_table *found, void *context);
/* As log_entry's `why_no_replay`. */
const char *statement_why_no_replay(struct span text);

#endif
