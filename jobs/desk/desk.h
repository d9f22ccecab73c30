/* desk.h - where the agent hands in mhactl's requests (agent/api/links/jobs.h). What only reads is answered from this
 * member's state. A change goes through the log, and is answered once it is committed. */
#ifndef MHA_JOBS_DESK_DESK_H
#define MHA_JOBS_DESK_DESK_H

#include "jobs/cluster.h"

#define DESK_FIRST_TICKET 1 /* those of its commands */

struct desk;

/* Activates `work` when member_step has something to do. All arguments outlive it. The errors are those of
 * control_new. */
enum error_code desk_open(struct event_base *base, struct jobs_cluster *cluster, struct member *member,
                          struct event *work, struct desk **out, struct error *err);
void desk_close(struct desk *desk); /* NULL is allowed */

/* In each turn, before member_step. */
void desk_step(struct desk *desk);

/* The member's callbacks, for an ANSWER with one of its tickets and for a RESULT. */
void desk_replied(struct desk *desk, const struct reply *reply);
void desk_session_lost(struct desk *desk, const char *why);

#endif
