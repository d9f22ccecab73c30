/* next.h - the next event for this node's hooks: pure, from the last event that they got and the current
 * state.
 *
 * There is no queue of events. Each time that no hook runs, the two are compared, and the answer is one event
 * or none. So whatever happens while a slow hook runs, or while the program is away, is reported afterwards
 * if it is still so; a role that is over already is not reported any more; and an event whose end was not
 * written down comes again, the same. man/mha4rdb-hooks.8 says when each event comes. */
#ifndef MHA_HOOKS_NEXT_H
#define MHA_HOOKS_NEXT_H

#include "common/status/hook_state.h"
#include "common/status/view.h"

/* A new primary is reported once its address is announced and the outage is known, or after this. */
#define NEXT_ANNOUNCED_US 1000000u
/* How long no node has taken over from this one before the hooks get `fenced`: in most failovers one has by
 * then. */
#define NEXT_FENCED_US 500000u
/* ... and before the leader reports that the failover has failed. */
#define NEXT_FAILED_US 10000000u

/* When a condition began that is reported only if it lasts; zeroed at first. */
struct next_wait {
    enum hook_kind kind;
    uint64_t epoch, since_us;
};

struct next {
    enum hook_kind kind; /* HOOK_NONE: nothing; never HOOK_BEFORE_SWITCHOVER, which is asked for */
    uint64_t epoch;      /* promoted, demoted: of the new primary; else of the one that is lost */
    uint64_t again_us;   /* run again then, though nothing new is heard; 0: no need */
};

/* At the very first call, or if the node is now another member: the current state counts as reported. true:
 * `told` has changed.
 */
bool next_begin(struct hook_told *told, const struct status_view *view);
struct next next_decide(const struct hook_told *told, struct next_wait *wait, const struct status_view *view);
/* The hooks are about to run. Until next_done it is unknown what they believe, so whichever role the node has
 * after an interruption is reported. true: `told` has changed. */
bool next_begun(struct hook_told *told, const struct next *next);
/* The hooks have run. */
void next_done(struct hook_told *told, const struct next *next);

#endif
