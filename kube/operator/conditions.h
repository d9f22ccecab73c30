/* conditions.h - the resource's status, and the Events that tell its changes. Pure. */
#ifndef MHA_KUBE_OPERATOR_CONDITIONS_H
#define MHA_KUBE_OPERATOR_CONDITIONS_H

#include "kube/operator/next.h"

/* New. `failure`: why the last request for this cluster was refused; "": it was not. */
json_t *conditions_status(const struct cluster *cluster, const json_t *plan, const struct next *next,
                          const char *failure);
/* A new array of changes_event(). */
json_t *conditions_events(const struct cluster *cluster, const json_t *status);

#endif
