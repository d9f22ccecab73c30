/* server_places.h - `mhactl check`, and the check before a switchover: does each node name its own server? */
#ifndef MHA_API_CHECK_SERVER_PLACES_H
#define MHA_API_CHECK_SERVER_PLACES_H

#include "agent/agent.h"
#include "common/status/finding.h"

/* `only`: the member with that id; 0: all. By what the nodes have reported, as far as this one has heard. */
void server_places_check(const struct agent *agent, uint64_t only, struct findings *out);

#endif
