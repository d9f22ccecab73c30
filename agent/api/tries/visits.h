/* visits.h - has a member's dbworker connect through an address as a client would (DbVisit of dbworker.proto), and
 * does the same for other members. */
#ifndef MHA_API_TRIES_VISITS_H
#define MHA_API_TRIES_VISITS_H

#include "agent/api/forward.h"
#include "agent/api/requester.h"

/* One that is asked for, with its result. Zeroed at first; it stays where it is while it `waits`. */
struct visit {
    struct agent *agent;
    bool waits;
    /* as DbVisitResult */
    bool made, answered;
    char failure[TRY_TEXT_BYTES], identity[128];
};

struct visits;

/* `forwards` must outlive it. NULL: no memory. */
struct visits *visits_new(struct agent *agent, struct forwards *forwards);
void visits_free(struct visits *visits); /* once none of this agent's own waits; NULL is allowed */

/* `by`: the member that is to make it, which may be this one. The end of the wait wakes the agent. One that cannot
 * be asked for, or gets no answer within some seconds, was not `made`. */
void visits_ask(struct visits *visits, const struct policy_node *by, const Mha__DbVisit *asked,
                struct visit *out);
void visits_cancel(struct visits *visits, struct visit *visit);
/* For another member, which is answered sooner or later. */
void visits_serve(struct visits *visits, const struct requester *requester, const Mha__DbVisit *asked);
void visits_step(struct visits *visits); /* after each step of the agent */

#endif
