/* jobs.h - the agent's link to mha4rdb-jobs on its host. It passes requests on, so that roles, remote access
 * and the audit trail are the same as for other commands, and asks for a summary every second. No decision of
 * the agent's depends on it. */
#ifndef MHA_API_LINKS_JOBS_H
#define MHA_API_LINKS_JOBS_H

#include "agent/agent.h"
#include "agent/api/access/role.h"
#include "common/net/control.h"

struct jobs_link *jobs_link_new(struct agent *agent); /* NULL: no memory */
void jobs_link_free(struct jobs_link *link);          /* answers what is still open; NULL is allowed */

/* Answers `request`, now or later. */
void jobs_link_ask(struct jobs_link *link, struct control_request *request, enum role role,
                   const Mha__ControlRequest *asked);
/* Valid until the loop goes on. NULL: jobs are off on this host. */
Mha__JobsSummary *jobs_link_summary(struct jobs_link *link);

#endif
