/* reconcile.h - one turn for one cluster: sends its changes, its status and its Events to the API server. */
#ifndef MHA_KUBE_OPERATOR_RECONCILE_H
#define MHA_KUBE_OPERATOR_RECONCILE_H

#include "kube/api/client.h"
#include "kube/operator/cluster.h"

/* `cluster` has been read. Returns how many milliseconds should pass before the next turn. */
unsigned reconcile(struct api_client *api, const struct cluster *cluster, bool refresh);

/* In place of that, if the cluster could not be read: tells the user `why`. */
unsigned reconcile_unread(struct api_client *api, struct cluster *cluster, const struct error *why);

#endif
