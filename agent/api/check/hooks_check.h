/* hooks_check.h - hooks that are configured on this host, and that nobody would run.
 *
 * hooks.conf is looked for beside agent.conf. mha4rdb-hooks holds a shared lock on the file that it has read
 * for as long as it runs, so one that was replaced since then counts as not read. A file that the agent may
 * not read is skipped. */
#ifndef MHA_API_CHECK_HOOKS_CHECK_H
#define MHA_API_CHECK_HOOKS_CHECK_H

#include "common/status/finding.h"

/* Adds at most one finding, a warning without a node's name. `agent_config`: the path of agent.conf. */
void hooks_check(const char *agent_config, struct findings *out);

#endif
