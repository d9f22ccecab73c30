/* trial.h - an update is a trial: one pod gets the new spec, and the others follow once it works there. Pure.
 *
 * A StatefulSet has one template. So that has the last spec that worked, except while the trial's pod is being
 * replaced. The plan has these fields for it, which the pods ignore:
 *   proven        render_choices() of the last spec that worked. Missing: none is known, and there is no trial
 *   provenBefore  the digest of the one before
 *   trying        the pod that is about to be created with the new spec */
#ifndef MHA_KUBE_OPERATOR_TRIAL_H
#define MHA_KUBE_OPERATOR_TRIAL_H

#include "kube/operator/cluster.h"

#define KUBE_SKIP_TRIAL KUBE_GROUP "/skip-trial" /* on the resource: trial_name() of a spec that needs none */

/* Adds those fields to a new plan. Once in each turn, before the other functions. */
void trial_judge(const struct cluster *cluster, json_t *plan);
/* Says which pod is restarted now. */
void trial_note_restart(const struct cluster *cluster, json_t *plan, const struct instance *instance);

/* New: the digest of the spec's choices. */
json_t *trial_name(const struct cluster *cluster, const json_t *plan);
bool trial_is_open(const struct cluster *cluster, const json_t *plan);
/* The pod that has the new spec in an open trial, or is about to; NULL: none. */
const struct instance *trial_subject(const struct cluster *cluster, const json_t *plan);
/* Whether a new pod in that one's place would have another spec, and may have it now. */
bool trial_wants_restart(const struct cluster *cluster, const json_t *plan, const struct instance *instance);
/* A pod whose old spec keeps others from following or copying it, so that waiting for them would never end. NULL:
 * none. It is the primary only if no replica is well. */
const struct instance *trial_source_to_restart(const struct cluster *cluster, const json_t *plan);

#endif
