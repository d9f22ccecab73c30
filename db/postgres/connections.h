/* connections.h - an adapter's sessions, one for each enum adapter_connection: what PostgreSQL and openGauss
 * do alike.
 *
 * The sweep and heartbeat write connections belong to the ops thread. Errors are those of session.h. */
#ifndef MHA_DB_POSTGRES_CONNECTIONS_H
#define MHA_DB_POSTGRES_CONNECTIONS_H

#include "db/adapter.h"
#include "db/postgres/session.h"

void pg_conns_end(struct pg_session conns[CONN_COUNT]);
/* From any thread, like adapter_kind's members of the same names. */
void pg_conns_interrupt(struct pg_session conns[CONN_COUNT], enum adapter_connection conn);
void pg_conns_renew(struct pg_session conns[CONN_COUNT]);

/* ERR_BUSY: the operation is to give way. `err` may be NULL. */
enum error_code pg_check_stop(struct adapter_call *call, struct error *err);
/* Gives the ops thread's connections the deadline of an operation that begins; then as pg_check_stop. */
enum error_code pg_conns_begin(struct pg_session conns[CONN_COUNT], struct adapter_call *call,
                               struct error *err);
/* Ends the sessions of earlier connections of `ops`, which is connected, and sees them gone. `swept` keeps
 * the connection for which that is done. */
enum error_code pg_end_earlier(struct pg_session *ops, uint64_t *swept, uint64_t poll_us, struct error *err);

#endif
