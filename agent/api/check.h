/* check.h - `mhactl check`, and the look before a switchover: several nodes are asked for their local checks,
 * and what they say is put together.
 *
 * Every agent answers a local check (local_check.h) to whoever asks it. The agent that an operator asks for
 * all sends that question to each member and adds what concerns several (compare.h). The leader, before it
 * agrees to a switchover, asks itself and the target for what would stand in the way now. The rounds of the
 * regular check (regular.h) are made here too. */
#ifndef MHA_API_CHECK_H
#define MHA_API_CHECK_H

#include "agent/api/findings.h"
#include "agent/api/forward.h"
#include "agent/api/requester.h"

struct checks;

/* The look before a switchover is over. `error` not empty: it could not be made; `findings` may have fatal
 * ones. `asked` is valid until this returns; the requester is still to be answered. */
typedef void (*check_switchover_done)(void *context, const struct requester *requester,
                                      const Mha__ControlRequest *asked, const char *error,
                                      const struct findings *findings);

/* `forwards` must outlive it. NULL: no memory. */
struct checks *checks_new(struct agent *agent, struct forwards *forwards, check_switchover_done done,
                          void *context);
void checks_free(struct checks *checks); /* who still waits is told that the agent stops */

/* The requester is answered, sooner or later, with findings and facts. */
void checks_local(struct checks *checks, const struct requester *requester, bool switchover);
/* The same at once, with what the regular check found last. */
void checks_kept(struct checks *checks, const struct requester *requester);
/* The requester is answered with the findings of all. */
void checks_all(struct checks *checks, const struct requester *requester);
/* The same for those whom anybody may be: one look serves all who ask until CHECKS_FRESH_US after it. */
#define CHECKS_FRESH_US 5000000u
void checks_observe(struct checks *checks, const struct requester *requester);
/* On the leader: looks at this node and at `target`, then calls `done`. `asked` is copied. */
void checks_switchover(struct checks *checks, const struct requester *requester,
                       const Mha__ControlRequest *asked, uint64_t target);
/* After each step of the agent. */
void checks_step(struct checks *checks);

#endif
