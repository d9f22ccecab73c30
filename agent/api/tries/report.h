/* report.h - the results of all tries that this member makes (common/status/tries.h), for its part of a check. */
#ifndef MHA_API_TRIES_REPORT_H
#define MHA_API_TRIES_REPORT_H

#include "agent/agent.h"
#include "common/status/tries.h"

/* After agent_gather. It starts no try and waits for none. */
void tries_report(struct agent *agent, struct tries *out);

#endif
