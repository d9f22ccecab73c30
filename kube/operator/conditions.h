/* conditions.h - the resource's status, and the Events that tell its changes. Pure. */
#ifndef MHA_KUBE_OPERATOR_CONDITIONS_H
#define MHA_KUBE_OPERATOR_CONDITIONS_H

#include "kube/operator/next.h"

/* New. `failure`: why the last request for this cluster was refused; "": it was not. */
json_t *conditions_status(const struct cluster *cluster, const json_t *plan, const struct next *next,
                          const char *failure);
/* The same for a cluster whose objects are too large to be read. It needs only the resource, and its name. */
json_t *conditions_status_unread(const struct cluster *cluster, const char *why);
/* A new array of changes_event(). */
json_t *conditions_events(const struct cluster *cluster, const json_t *status);

#endif
