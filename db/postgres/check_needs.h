/* check_needs.h - what a PostgreSQL server lists for db/needs.h.
 *
 * A standby has the primary's catalogues, so it knows by itself which libraries, collations and dictionaries its
 * databases need, and tries each. Entering a database costs a process, so a regular check enters only some, in
 * turn, and repeats what was last seen in the others. */
#ifndef MHA_DB_POSTGRES_CHECK_NEEDS_H
#define MHA_DB_POSTGRES_CHECK_NEEDS_H

#include <stdint.h>

#include "common/base/text.h"

#define PG_FAILOVER_SLOTS_VERSION 170000

/* What is remembered from check to check; the check's thread. Zeroed at first. */
struct pg_databases {
    struct pg_database *items; /* as of the last check, by their oids */
    size_t count;
    int64_t credit_us; /* how long regular checks may spend in databases */
    uint64_t credited_us;
    char loaded[48]; /* when the server last read its configuration, and so pg_hba.conf */
};

struct pg_check;

/* By the agent's own session in the database postgres. */
enum error_code pg_list_needs(struct pg_check *check);

/* check_databases.c. The first is a part of pg_list_needs; `unseen`: some database cannot be entered. The second
 * comes last in a check, and closes the session. */
enum error_code pg_list_databases(struct pg_check *check, bool *unseen);
void pg_try_databases(struct pg_check *check);

#endif
