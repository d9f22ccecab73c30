/* arrival.h - the last step of a command that promotes: whether clients get to the new primary through each of its
 * addresses. Each is tried again for some seconds, since the network may be slow to learn where it is. */
#ifndef MHA_API_TRIES_ARRIVAL_H
#define MHA_API_TRIES_ARRIVAL_H

#include "agent/api/tries/approach.h"

struct arrival;

/* After agent_gather. `input` and `visits` are the agent's, and outlive it. NULL: no memory. */
struct arrival *arrival_new(const struct policy_input *input, struct visits *visits, uint64_t primary);
/* After each step of the agent. NULL: it is not over. Else what is wrong, valid until it is freed; "": they do,
 * or the primary is of a release that cannot try. */
const char *arrival_step(struct arrival *arrival);
void arrival_free(struct arrival *arrival); /* NULL is allowed */

#endif
