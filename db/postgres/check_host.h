/* check_host.h - the preflight: what replicates without an error, but fails clients once this host serves: a
 * missing locale, or a setting that the server has now and would lose at its next start. */
#ifndef MHA_DB_POSTGRES_CHECK_HOST_H
#define MHA_DB_POSTGRES_CHECK_HOST_H

#include "db/postgres/check_parts.h"

enum error_code pg_check_host(struct pg_check *check);

#endif
