/* trials.h - a database host's tries of the promise that jobs are accepted (common/status/tries.h).
 *
 * It passes a job through its own port, at the virtual IP while it has that. With the port closed it only commits
 * an entry. And since a firewall does not stop a host's connections to itself, a replica's host also connects to
 * the primary's port, if `allow` says that it may. */
#ifndef MHA_JOBS_TRY_TRIALS_H
#define MHA_JOBS_TRY_TRIALS_H

#include "jobs/beanstalk/port.h"
#include "jobs/cluster.h"

struct trials;

/* It keeps cluster->tried up to date. `port` NULL: closed. All arguments outlive it. */
struct trials *trials_new(struct jobs_cluster *cluster, struct member *member, struct port *port,
                          struct event *work);
void trials_free(struct trials *trials); /* NULL is allowed */

/* In each turn, before member_step. */
void trials_step(struct trials *trials);
/* The member's callback, for a TRIAL. NULL is allowed. */
void trials_replied(struct trials *trials, const struct reply *reply);

#endif
