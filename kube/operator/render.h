/* render.h - the objects that a cluster should have, from objects.json. Pure. */
#ifndef MHA_KUBE_OPERATOR_RENDER_H
#define MHA_KUBE_OPERATOR_RENDER_H

#include "kube/operator/cluster.h"

#define SET_VOLUME_SIZE "spec.volumeClaimTemplates.0.spec.resources.requests.storage"

/* ERR_INVALID: a part of the user's templates is left out of the objects. */
enum error_code render_check_templates(const struct cluster *cluster, json_t *plan, struct error *err);
/* A new array, in the order of writing. A StatefulSet that exists keeps its volume size, which cannot change. */
json_t *render_objects(const struct cluster *cluster, json_t *plan);
/* New: those fields of the spec that restart pods, with programsImage filled in. */
json_t *render_choices(const struct cluster *cluster, const json_t *plan);
/* New: the spec with these choices in place of its own. */
json_t *render_spec_with(const json_t *spec, const json_t *choices);
/* Whether that instance's pod was started with these, and since the last request for a restart. */
bool render_has_choices(const json_t *choices, const json_t *plan, const struct instance *instance);
/* Whether that instance's pod was started with other choices than it would be now. The templates play no part in
 * this, so a new operator restarts nothing. */
bool render_is_outdated(const struct cluster *cluster, const json_t *plan, const struct instance *instance);

#endif
