/* table_name.h - the names in a restore of one table or database: as typed, as found, and as given anew. Pure. */
#ifndef MHA_BACKUP_RESTORE_TABLE_NAME_H
#define MHA_BACKUP_RESTORE_TABLE_NAME_H

#include "common/base/error.h"
#include "common/base/quote.h"

#define TABLE_NAME_BYTES 260
#define TABLE_SHOWN_BYTES 1024
/* Of what is being loaded. Users' names may not begin with it. */
#define TABLE_WORK_PREFIX "mha4rdb_restoring_"

/* Without `table` it is a database. Only PostgreSQL has `schema`. */
struct table_name {
    char database[TABLE_NAME_BYTES], schema[TABLE_NAME_BYTES], table[TABLE_NAME_BYTES];
};

/* How a kind of server names things. */
struct table_naming {
    enum quoting quoting;
    bool has_schemas;     /* it also folds names without quotes to lower case */
    unsigned length_max;  /* in bytes if it has schemas, else in characters of up to three bytes */
    unsigned derived_max; /* in bytes, of a name that we make up */
    const char *own_databases, *own_schemas; /* the server's and ours, with spaces between them */
};

struct table_wish {
    struct table_name exact, folded;
    char as[TABLE_NAME_BYTES]; /* the last part of --as; "": none */
};

/* Zeroed at first. Also the values of a result, row by row. */
struct name_list {
    char **names;
    size_t count, room;
    bool failed; /* no memory: it is not complete */
};

void name_list_add(struct name_list *list, const char *name);
bool name_list_has(const struct name_list *list, const char *name);
/* It is empty afterwards. */
void name_list_free(struct name_list *list);

/* From --table or else --database, and --as (may be NULL). A part may stand in backticks or double quotes, which
 * are doubled inside. ERR_INVALID: malformed or too long. ERR_REFUSED: it is the server's own, or ours. */
enum error_code table_name_read(const struct table_naming *naming, const char *table, const char *database,
                                const char *as, struct table_wish *out, struct error *err);
/* The parts with dots between them and without their quotes, as the log has them. */
void table_name_unquote(const char *typed, char *out, size_t size);
bool table_name_is_reserved(const struct table_naming *naming, const char *database, const char *schema,
                            const char *table);
/* `catalogue` has three names for each entry, as in struct table_name. Two typed parts are a database and a table in
 * any schema, `public` first; failing that, a schema and a table in any database. ERR_REFUSED: several fit, or none
 * does, and the text has the most similar ones. */
enum error_code table_name_find(const struct table_naming *naming, const struct table_wish *wish,
                                const struct name_list *catalogue, struct table_name *out, struct error *err);
/* BASE_SUFFIX, BASE_SUFFIX2 and so on: the first that is not taken in any case of letters. BASE is cut to fit. */
void table_name_derive(const struct table_naming *naming, const char *base, const char *suffix,
                       const struct name_list *taken, char out[TABLE_NAME_BYTES]);

struct table_shown {
    char text[TABLE_SHOWN_BYTES];
};

/* For people, in the form that --table takes. */
struct table_shown table_name_show(const struct table_naming *naming, const struct table_name *name);

#endif
