/* tokens.h - pods that cannot reach the API server, and so could not move the Service after a failover. Pure.
 *
 * A pod's token names the UID of its ServiceAccount. If that is deleted and made again, the running pods are locked
 * out until the kubelet renews their tokens, up to an hour later. They send no reports meanwhile, so they are
 * replaced by what Kubernetes knows of them. That is safe in any order, because a primary hands over when it ends. */
#ifndef MHA_KUBE_OPERATOR_TOKENS_H
#define MHA_KUBE_OPERATOR_TOKENS_H

#include "kube/operator/next.h"
#include "kube/operator/progress.h"

/* Once in each turn, before the others. Chooses the restart of such a pod, if one may go now. */
bool tokens_choose_restart(const struct cluster *cluster, struct next *out);
/* Each takes back a verdict that is too good while pods are locked out, and says why. */
void tokens_judge_ready(const struct cluster *cluster, struct verdict *verdict);
void tokens_judge_up_to_date(const struct cluster *cluster, struct verdict *verdict);
/* This one also does so for a pod that has stopped reporting for any other cause. */
void tokens_judge_redundant(const struct cluster *cluster, struct verdict *verdict);

#endif
