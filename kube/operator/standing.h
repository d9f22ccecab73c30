/* standing.h - how a pod fares with the spec that it has, and for how long it has done so. Pure. */
#ifndef MHA_KUBE_OPERATOR_STANDING_H
#define MHA_KUBE_OPERATOR_STANDING_H

#include "kube/operator/cluster.h"

enum standing {
    STANDING_UNDECIDED, /* it starts or catches up, is not planned, or there is no primary to judge it by */
    STANDING_TERMINATING,
    STANDING_MISSING,
    STANDING_UNSCHEDULED,
    STANDING_CANNOT_START,
    STANDING_DISCONNECTED, /* its server is up, and receives nothing from the primary */
    STANDING_UNFIT,        /* it is ready, but the application cannot log in, or it could not take over */
    STANDING_WORKS,
};

enum standing standing_of(const struct cluster *cluster, const struct instance *instance);
/* The leader finds a fault in its health, and not just something to note. */
bool standing_has_fault(const struct instance *instance);
/* The application cannot log in there, or its health has a fault. */
bool standing_is_troubled(const struct instance *instance);

/* For how many seconds this operator has seen `state`, which it takes, under that key in cluster->memory.
 * A change is noticed only if it is called in each turn. */
unsigned standing_age_of(const struct cluster *cluster, const char *key, json_t *state);
/* The same for that pod's standing. */
unsigned standing_age_s(const struct cluster *cluster, const struct instance *instance);

#endif
