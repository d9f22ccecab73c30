/* lines.h - an adapter's sessions, one for each enum adapter_line: what PostgreSQL and openGauss do alike.
 *
 * The sweep and nudge lines belong to the ops thread. Errors are those of session.h. */
#ifndef MHA_DB_POSTGRES_LINES_H
#define MHA_DB_POSTGRES_LINES_H

#include "db/adapter.h"
#include "db/postgres/session.h"

void pg_lines_end(struct pg_session lines[LINE_COUNT]);
/* From any thread, as adapter_kind's members of the same names. */
void pg_lines_interrupt(struct pg_session lines[LINE_COUNT], enum adapter_line line);
void pg_lines_renew(struct pg_session lines[LINE_COUNT]);

/* ERR_BUSY: the operation is to give way. `err` may be NULL. */
enum error_code pg_check_stop(struct adapter_call *call, struct error *err);
/* Gives the ops thread's lines the deadline of an operation that begins; then as pg_check_stop. */
enum error_code pg_lines_begin(struct pg_session lines[LINE_COUNT], struct adapter_call *call,
                               struct error *err);
/* Ends the sessions of earlier connections of `ops`, which is connected, and sees them gone. `swept` keeps
 * the connection for which that is done. */
enum error_code pg_end_earlier(struct pg_session *ops, uint64_t *swept, uint64_t poll_us, struct error *err);

#endif
