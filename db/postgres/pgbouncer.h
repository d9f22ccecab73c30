/* pgbouncer.h - commands on PgBouncer's admin console. They block until the session's deadline, and their errors
 * are those of session.h. */
#ifndef MHA_DB_POSTGRES_PGBOUNCER_H
#define MHA_DB_POSTGRES_PGBOUNCER_H

#include "db/pooler_list.h"
#include "db/postgres/session.h"

typedef enum error_code pgbouncer_command(struct pg_session *session, struct error *err);

/* Changes nothing. ERR_REFUSED: our account may not give the other two. */
pgbouncer_command pgbouncer_try;
/* Returns once no transaction is open. After an error the pooler may be paused all the same. */
pgbouncer_command pgbouncer_pause;
/* ERR_OK also if it was not paused. */
pgbouncer_command pgbouncer_resume;

/* Logs in with the password that pooler_password_file has now, gives the command, and logs out. */
enum error_code pgbouncer_run(struct pg_session *session, const struct pooler_address *address,
                              pgbouncer_command *command, struct error *err);

#endif
