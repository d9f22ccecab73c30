/* volumes.h - what the pods have found on their volumes (contract.h). Pure.
 *
 * A claim's mark speaks for a volume only while its pod does not: one that has not started, or has 0.3.0's programs. */
#ifndef MHA_KUBE_OPERATOR_VOLUMES_H
#define MHA_KUBE_OPERATOR_VOLUMES_H

#include "kube/operator/cluster.h"

/* It has this member's Raft state, of the plan's formation. */
bool volumes_holds_member(const struct cluster *cluster, const struct instance *instance);
/* It has a database that was a member's, in whichever group. */
bool volumes_holds_data(const struct cluster *cluster, const struct instance *instance);
/* Its pod has found that a group exists, so that empty volumes must not form another. */
bool volumes_shows_group(const struct instance *instance);
/* Its pod has only just become a member, or is about to lose its claim, so the others' reports may be behind. */
bool volumes_is_changing(const struct cluster *cluster, const struct instance *instance);
/* A planned pod that has not said what its volume holds; NULL: all have. */
const struct instance *volumes_find_untold(const struct cluster *cluster);
/* The same, unless some claims have marks. Then one without is a new one. */
const struct instance *volumes_find_unknown(const struct cluster *cluster);
/* The highest formation that a volume is stamped with. A restored one can be ahead of a new plan. */
long long volumes_last_formation(const struct cluster *cluster);

#endif
