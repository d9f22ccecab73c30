#include "db/mysql/dialect.h"

#include <stddef.h>

#include "db/mysql/dialect_rows.h"

/* `since`: the first version of each series that has a change, up to a 0. Series after 11.4 always had it. */
static bool mariadb_is_before(struct dialect dialect, const unsigned long *since)
{
    while (*since && *since / 100 != dialect.version / 100)
        since++;
    return dialect.kind == DIALECT_MARIADB && dialect.version < (*since ?: 110400);
}

bool dialect_cuts_when_acknowledging(struct dialect dialect)
{
    return mariadb_is_before(dialect, (const unsigned long[]){100619, 101109, 110106, 110205, 110403, 0});
}

bool dialect_takes_guard(struct dialect dialect)
{
    return !mariadb_is_before(dialect,
                              (const unsigned long[]){100618, 101108, 110006, 110105, 110204, 110402, 0});
}

const char *dialect_text(enum statement statement, struct dialect dialect)
{
    const struct dialect_row *row = dialect.kind == DIALECT_MARIADB ? mariadb_statements : mysqld_statements;
    const struct dialect_row *best = NULL;

    for (; row->text; row++)
        if (row->statement == statement &&
            (!best || (row->since <= dialect.version && row->since >= best->since)))
            best = row;
    return best ? best->text : NULL;
}
