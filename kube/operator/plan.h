/* plan.h - which pods there should be, and whether they may form a group (contract.h). Pure.
 *
 * The volumes outlive the resource, and say enough to make the plan again (volumes.h). Its field "kept" is for the
 * operator alone: the group is being formed again, and a volume has data. */
#ifndef MHA_KUBE_OPERATOR_PLAN_H
#define MHA_KUBE_OPERATOR_PLAN_H

#include "kube/operator/cluster.h"

#define PLAN_REFORM_WORD "accept-data-loss"
#define PLAN_RESTARTED(arbiter) ((arbiter) ? "arbiterRestarted" : "restarted") /* keys for KUBE_RESTARTED */
/* The plan's "defaults": the edition of the default images that the cluster was created with. It never changes, because a
 * volume cannot go back to an earlier series. 0.3.0 wrote none, which counts as 0. From 2 on, TLS is on by default. */
#define PLAN_DEFAULTS_NEWEST 2

/* New, without an order. It begins a new formation if the user asks for one and nothing speaks against it. */
json_t *plan_make(const struct cluster *cluster);
bool plan_has_one_pod(const json_t *plan);
/* The volumes that are left cannot make a quorum. */
bool plan_majority_is_lost(const struct cluster *cluster);
/* Why the group is not formed again now; NULL: it is. */
const char *plan_why_no_reform(const struct cluster *cluster);

#endif
