/* switchover_hooks.h - the hooks of this host are asked before a planned switchover.
 *
 * On the leader, which is the primary and still takes writes: after the check of both sides (check.h), before
 * anything is proposed. mha4rdb-hooks listens at `hooks_socket` while it runs and has a hook for this; if
 * nothing listens, this is skipped. It says first how long it may take, and once that is over the switchover
 * is refused, like after a refusal. Failovers, and an agent that is being stopped, run no such hook. */
#ifndef MHA_API_LINKS_SWITCHOVER_HOOKS_H
#define MHA_API_LINKS_SWITCHOVER_HOOKS_H

#include "agent/api/requester.h"

/* For the first answer, by a program that has nothing to do but read its settings. */
#define SWITCHOVER_HOOKS_BEGIN_US 2000000u
/* No hooks may take longer. */
#define SWITCHOVER_HOOKS_US 30000000u

struct switchover_hooks;

/* `refusal` "": go on. `asked` is valid until this returns; the requester is still to be answered. */
typedef void (*switchover_hooks_done)(void *context, const struct requester *requester,
                                      const Mha__ControlRequest *asked, const char *refusal);

struct switchover_hooks *switchover_hooks_new(struct agent *agent, switchover_hooks_done done,
                                              void *context); /* NULL: no memory */
void switchover_hooks_free(struct switchover_hooks *hooks);   /* a waiting requester gets an error */

/* `done` comes, now or later. `asked` is copied; `to`: the target's name. */
void switchover_hooks_ask(struct switchover_hooks *hooks, const struct requester *asked_by,
                          const Mha__ControlRequest *asked, const char *to);

#endif
