/* egress.h - the NetworkPolicy's rule that keeps the servers from dialling a database outside their cluster. Pure.
 *
 * A replica keeps dialling its old primary's address, which Kubernetes gives to another pod. But a policy can only
 * allow: to close a few ports it must open all others, even those that another policy had closed. So the rule is
 * left out by default where the namespace has policies for egress, and where 0.3.0's pods may have relied on its
 * absence. */
#ifndef MHA_KUBE_OPERATOR_EGRESS_H
#define MHA_KUBE_OPERATOR_EGRESS_H

#include "kube/operator/cluster.h"

#define EGRESS_GOVERNED "egressGoverned" /* in cluster->memory: the namespace has such a policy */

/* Whether EGRESS_GOVERNED matters. */
bool egress_is_left_to_namespace(const struct cluster *cluster, const json_t *plan);
/* New: the ports that the pods may dial anywhere, if the server has that one. NULL: there is to be no rule. */
json_t *egress_open_ports(const struct cluster *cluster, const json_t *plan, int server_port);

#endif
