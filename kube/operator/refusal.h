/* refusal.h - which specs are refused for a reason that the schema cannot see, and what stands in for one. Pure. */
#ifndef MHA_KUBE_OPERATOR_REFUSAL_H
#define MHA_KUBE_OPERATOR_REFUSAL_H

#include "kube/operator/cluster.h"

/* `plan` is plan_make()'s. ERR_INVALID: the spec is refused. */
enum error_code refusal_check(const struct cluster *cluster, json_t *plan, struct error *err);
/* New: the spec by which a cluster is repaired meanwhile. What can be refused is as it last worked. NULL: there is none. */
json_t *refusal_stand_in(const struct cluster *cluster);

#endif
