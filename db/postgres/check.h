/* check.h - the preflight of a PostgreSQL server: what in its settings, accounts and tables stands in the way
 * of the promise, or of a switchover at this moment, each with its remedy. It changes nothing. */
#ifndef MHA_DB_POSTGRES_CHECK_H
#define MHA_DB_POSTGRES_CHECK_H

#include "db/adapter.h"
#include "db/postgres/check_needs.h"
#include "db/postgres/session.h"

/* Logs in afresh by `session`, with the password that its file has now, then at request->source_host, and
 * leaves the session closed. A login that is refused is a finding. Errors are those of
 * session.h: the server could not be checked. */
enum error_code pg_check(struct pg_session *session, struct pg_databases *databases,
                         const struct check_request *request, struct findings *out, struct error *err);

#endif
