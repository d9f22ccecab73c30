/* api.h - operators' requests: the control socket of this agent, and what other agents forward.
 *
 *   api.c               which request goes where; commands, from the request to their outcome
 *   accept.c            the leader's decision on a command
 *   check.c             `mhactl check` and the check before a switchover: several nodes' answers, combined
 *   switchover_hooks.c  the hooks of this host, asked before a switchover
 *   local_check.c       what this node finds about itself
 *   regular.c           the check that the agent makes by itself; server_check.c is its own server's part
 *   lasting.c           which findings of that have lasted; pure
 *   compare.c           what concerns several nodes; pure
 *   outcome.c           what became of a command
 *   donor.c             two agents about one rebuild
 *   forward.c           requests to other members, with deadlines
 *   backups.c           what mha4rdb-backup reports on each host
 *   status.c            the current status
 *   watch.c             changes to it
 *   listeners.c         the sockets, and who may ask what on them; role.c is the table, audit.c the log
 *
 * Any agent answers status, check and version itself. A command (switchover, failover, pause, resume) goes to
 * the leader, which checks it and proposes it (accept); the agent that was asked then waits until the
 * replicated state shows the outcome, so that the answer comes even when the leadership moved meanwhile. */
#ifndef MHA_API_API_H
#define MHA_API_API_H

#include "agent/agent.h"
#include "common/net/control.h"

struct api;

enum error_code api_start(struct agent *agent, struct api **out, struct error *err);
void api_free(struct api *api);

/* ---- status.c ---- */

/* A StatusReply of what this agent knows; free with api_status_free. NULL: no memory.
 * `asked_us`: when the replicas were asked to probe for it (fresh_status.h); 0: they were not. */
Mha__StatusReply *api_status_make(struct agent *agent, uint64_t asked_us);
void api_status_free(Mha__StatusReply *status);

#endif
