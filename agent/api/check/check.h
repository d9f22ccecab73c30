/* check.h - `mhactl check`, and the check before a switchover: several nodes are asked for their local
 * checks, and their replies are combined.
 *
 * Every agent answers a local check (local_check.h) on request. The agent that gets a cluster-wide request
 * sends that one to each member and adds what concerns several (compare.h). The leader, before it agrees to a
 * switchover, asks itself and the target for what would stand in the way now. The rounds of the regular check
 * (regular.h) are made here too. */
#ifndef MHA_API_CHECK_CHECK_H
#define MHA_API_CHECK_CHECK_H

#include "agent/api/forward.h"
#include "agent/api/requester.h"
#include "common/status/finding.h"

struct checks;

/* The check before a switchover is over. `error` not empty: it could not be made; `findings` may have fatal
 * ones. `asked` is valid until this returns; the requester is still to be answered. */
typedef void (*check_switchover_done)(void *context, const struct requester *requester,
                                      const Mha__ControlRequest *asked, const char *error,
                                      const struct findings *findings);

/* `forwards` must outlive it. NULL: no memory. */
struct checks *checks_new(struct agent *agent, struct forwards *forwards, check_switchover_done done,
                          void *context);
void checks_free(struct checks *checks); /* waiting requesters get an error: the agent is stopping */

/* The requester is answered, sooner or later, with findings and facts. */
void checks_local(struct checks *checks, const struct requester *requester, bool switchover);
/* Replies at once, with what the regular check found last. */
void checks_kept(struct checks *checks, const struct requester *requester);
/* server_check_configuration, for this agent and for another member. */
void checks_configuration(struct checks *checks, Mha__ControlReply *reply);
void checks_give_configuration(struct checks *checks, const struct requester *requester);
/* The requester is answered with the findings of all. */
void checks_all(struct checks *checks, const struct requester *requester);
/* The requester is answered with the CAs of the other database hosts. */
void checks_gather_trust(struct checks *checks, const struct requester *requester);
/* For unprivileged requesters: one check serves all requests until CHECKS_FRESH_US after it. */
#define CHECKS_FRESH_US 5000000u
void checks_observe(struct checks *checks, const struct requester *requester);
/* On the leader: checks this node and at `target`, then calls `done`. `asked` is copied. */
void checks_switchover(struct checks *checks, const struct requester *requester,
                       const Mha__ControlRequest *asked, uint64_t target);
/* After each step of the agent. */
void checks_step(struct checks *checks);

#endif
