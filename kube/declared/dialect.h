/* dialect.h - each server's SQL for what a resource declares.
 *
 * The server keeps a ledger with a row for each item that was declared: kind (account, database or grant), account,
 * database and access. It travels with the data, so any primary knows what to take back, and takes back nothing else.
 *
 * configure_fill puts an item's fields into a statement.
 * Every statement may be repeated. */
#ifndef MHA_KUBE_DECLARED_DIALECT_H
#define MHA_KUBE_DECLARED_DIALECT_H

#include <jansson.h>

#include "common/base/text.h"
#include "db/profile.h"

struct dialect {
    const char *const *client;         /* the arguments of `mha4rdb-kube sql` for these statements */
    const char *const *script_client;  /* ... and for a user's script */
    const char *const *private_server; /* runs on NEW_DATA, for the socket alone */

    const char *session;
    /* Prints each row of the ledger as a JSON object. Its `found` is null unless the server has that item. Then it is
     * the privileges that a grant has, with commas between them; an account's {proof} if its password and lock are
     * as set_password left them; or "". */
    const char *survey;
    /* Runs {survey}, if there is one. Where grants are on patterns, it also prints a row of the kind "held" for each
     * grant that the server has, declared or not, with the pattern as its database. */
    const char *if_ledger;
    const char *create_ledger, *add_row, *remove_row;
    const char *create_account; /* locked */
    const char *set_password;   /* also unlocks */
    const char *lock_account, *create_database;
    const char *grant, *revoke;     /* {privileges}, or else membership of the role {role} */
    const char *give, *take_back;   /* ownership; NULL: that is a grant of all privileges */
    const char *read, *write, *all; /* privileges, as in `found`; NULL: roles have them */

    /* Inside a database, and they write only what is missing. NULL: there is no such thing. */
    const char *fill_role, *create_extension;
    const char *owner_role; /* whose member is whoever owns the database */

    const char *before_scripts, *after_scripts; /* {account} is the application's */
    const char *
        uncounted; /* NULL, or a database with which the server still counts as empty (STATEMENT_USER_SCHEMAS) */
};

extern const struct dialect dialect_mariadb, dialect_mysql, dialect_postgresql;

const struct dialect *dialect_of(const struct db_profile *engine);
/* Appends what every session begins with. On a closed server it fails. */
void dialect_begin(const struct db_profile *engine, struct text *out);

#endif
