/* next.h - the one thing that brings the members closer to the spec. Pure.
 *
 * Members are admitted before any is removed, and pods are updated after that: one at a time, the primary
 * last, and the first as a trial (trial.h). The agents check every order themselves, and none can force a failover. */
#ifndef MHA_KUBE_OPERATOR_NEXT_H
#define MHA_KUBE_OPERATOR_NEXT_H

#include "kube/operator/cluster.h"

enum next_verb { NEXT_WAIT, NEXT_RESTART, NEXT_ADD, NEXT_REPLACE, NEXT_REMOVE, NEXT_SWITCHOVER, NEXT_INIT };

struct next {
    enum next_verb verb;
    const struct instance *instance; /* of a switchover its target, or NULL for the best one */
    const char *reason; /* for the condition UpToDate and the Event; NULL: nothing is left to do */
    char message[SENTENCE_BYTES];
    bool despite_budget; /* of a restart: the disruption budget would never allow it */
    bool needs_user;     /* of a wait: it will not end by itself */
};

/* Once in each turn. It adds `passwords` and the trial's fields to the plan. */
void next_choose(const struct cluster *cluster, json_t *plan, struct next *out);
/* The plan's order, new. NULL: the leader has nothing to do. */
json_t *next_order(const struct cluster *cluster, const struct next *next);

#endif
