/* site_failover.h - `mhactl failover --to-site`. Without a leader, this agent founds a new generation of the group, whose
 * first state has the forced failover in it. So nothing is left to do that a restart could forget. */
#ifndef MHA_API_REQUESTS_SITE_FAILOVER_H
#define MHA_API_REQUESTS_SITE_FAILOVER_H

#include "agent/api/requests/kind.h"

/* A request_kind's `accept`, for a failover that names a site. */
bool site_failover_accept(struct agent *agent, const Mha__ControlRequest *asked, struct proposal *out);

#endif
