/* check_leftovers.h - the preflight: settings that are left over from a restore, or from a life as a
 * read-only copy, and that pg_settings need not show: a recovery target counts from the next start, and our
 * sessions override default_transaction_read_only. They are looked for in the server's files too, if the
 * agent's role may see those. */
#ifndef MHA_DB_POSTGRES_CHECK_LEFTOVERS_H
#define MHA_DB_POSTGRES_CHECK_LEFTOVERS_H

#include "db/postgres/check_parts.h"

/* `all`: else only what a switchover depends on. */
enum error_code pg_check_leftovers(struct pg_check *check, bool all);

#endif
