/* receiver.h - stopping a standby's WAL receiver for good. For the dbworker and for rebuilds. */
#ifndef MHA_DB_POSTGRES_RECEIVER_H
#define MHA_DB_POSTGRES_RECEIVER_H

#include "db/postgres/probe.h"

/* Pauses, and renews `probe`. An error ends the waiting. */
typedef enum error_code pg_next_probe(void *context, struct pg_probe *probe, struct error *err);

/* Empties primary_conninfo, and returns once the receiver is gone and no new one is asked for, or the server
 * is no standby. `probe`: a recent one; it is the last one afterwards. Errors: the session's, and
 * `next`'s. */
enum error_code pg_end_receiver(struct pg_session *session, struct pg_probe *probe, pg_next_probe *next,
                                void *context, struct error *err);

#endif
