/* accounts.h - our accounts on one server, as SQL. Pure.
 *
 * They come from the profile's accounts_sample, which an operator can also edit and run by hand. So the holes of
 * that template are its example values, such as 'password one'; accounts.c names them all. */
#ifndef MHA_DB_ACCOUNTS_H
#define MHA_DB_ACCOUNTS_H

#include "common/base/quote.h"

#define ACCOUNTS_SYSTEM_USER "'mysql'" /* the hole for system_user */

/* A hole without a value keeps its example. */
struct db_accounts {
    enum quoting quoting; /* of strings */
    const char *agent_password, *replication_password;
    const char *hosts;        /* where replicas may come from: "192.0.2.%" */
    const char *system_user;  /* the server's, as which Galera's donor logs in */
    const char *const *nodes; /* the names of the database hosts; NULL at the end */
};

/* Adds `size` bytes of a sample, in whole lines, with the holes filled. Lines for the first example's node are
 * repeated for each of `nodes`. PostgreSQL's roles are altered, so the caller must create them first. */
void db_accounts_render(const struct db_accounts *accounts, const char *sample, size_t size,
                        struct text *out);

#endif
