/* poolers.h - the PgBouncers of database.poolers hold their clients back during a planned switchover.
 *
 * PAUSE lets the open transactions end, closes the connections to the server, and makes new transactions wait.
 * It lasts until somebody says RESUME, whatever becomes of whoever said PAUSE. So two hosts owe that, and each
 * repeats it until the pooler has answered:
 *
 *   the one whose server is seen open, after every opening and every start of its dbworker;
 *   the one that has paused: at once if it stays the primary, else when it follows, or after a time.
 *
 * Neither comes before pooler_resume_ms have passed, by when clients should be routed to the new primary: after
 * one failed login PgBouncer turns new transactions away until another has succeeded.
 *
 * Each pooler has a thread, so one that hangs holds up nothing else, and no call here waits beyond its limit.
 * No connection is kept, since it would delay a pooler's own graceful shutdown. */
#ifndef MHA_DB_POSTGRES_POOLERS_H
#define MHA_DB_POSTGRES_POOLERS_H

#include "common/status/finding.h"
#include "db/adapter.h"
#include "db/postgres/session.h"

struct poolers;

enum poolers_server { POOLERS_SERVER_CLOSED, POOLERS_SERVER_OPEN, POOLERS_SERVER_FOLLOWS };

/* It lasts until the process ends, and so must `settings`. NULL: no memory, descriptor or thread. */
struct poolers *poolers_start(const struct db_settings *settings);
/* After each probe that was answered. */
void poolers_observe(struct poolers *poolers, enum poolers_server server);
/* Pauses those that answer, in at most half of what is left until the deadline of `waiter`, and only as long
 * as that is not interrupted. A failure is only logged: it costs that pooler's clients an error. */
void poolers_pause(struct poolers *poolers, struct pg_session *waiter);
/* The switchover will not happen. */
void poolers_give_up(struct poolers *poolers);
/* A warning for each one whose last RESUME has failed, or that could not be paused now. */
void poolers_check(struct poolers *poolers, const struct check_request *request, struct pg_session *waiter,
                   struct findings *out);

#endif
