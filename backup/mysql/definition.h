/* definition.h - reads what SHOW CREATE prints, as far as is needed to create it again under another name. Pure.
 *
 * A table's definition must have been printed with an empty sql_mode, so that names stand in backticks. */
#ifndef MHA_BACKUP_MYSQL_DEFINITION_H
#define MHA_BACKUP_MYSQL_DEFINITION_H

#include "backup/restore/table_name.h"

/* Adds the columns, indexes and constraints of a CREATE TABLE to `items`, and returns what follows their closing
 * bracket. NULL: it is not such a statement. */
const char *definition_split(const char *create, struct name_list *items);
/* What follows "CONSTRAINT `name` ". NULL: the item is no constraint. */
const char *definition_read_constraint(const char *item, char name[TABLE_NAME_BYTES]);

struct definition_key {
    char name[TABLE_NAME_BYTES];
    struct table_name parent; /* `database` is "" if that is the table's own */
    /* These point into the item. The lists are without their brackets. */
    const char *columns, *parent_columns, *actions;
    int columns_length, parent_columns_length;
};

/* false: the item is no foreign key. */
bool definition_read_key(const char *item, struct definition_key *out);
/* The first keyword of that spelling, in any case, outside quotes and comments. NULL: there is none. */
const char *definition_find_word(const char *statement, const char *word);
/* Adds `text`, with `to` wherever `from` begins outside quotes. */
void definition_add_replacing(struct text *out, const char *text, const char *from, const char *to);

#endif
