/* progress.h - whether a cluster is on its way to its spec, for Helm, Flux and others that read kstatus. Pure.
 *
 * Reconciling and Stalled are never both true, and both are false only if Ready and UpToDate are true. */
#ifndef MHA_KUBE_OPERATOR_PROGRESS_H
#define MHA_KUBE_OPERATOR_PROGRESS_H

#include "kube/operator/next.h"
#include "kube/operator/verdict.h"

struct progress {
    struct verdict reconciling, stalled;
};

/* Once in each turn. */
struct progress progress_judge(const struct cluster *cluster, const json_t *plan, const struct next *next,
                               const struct verdict *ready, const struct verdict *up_to_date);

#endif
