/* egress.h - the NetworkPolicy's rule that keeps the servers from dialling a database outside their cluster. Pure.
 *
 * A replica keeps dialling its old primary's address, which Kubernetes gives to another pod. But a policy can only
 * allow: to close a few ports it must open all others, even those that the site had closed. So the rule has to be
 * asked for. With TLS, which is the default, a replica verifies the server before it logs in. */
#ifndef MHA_KUBE_OPERATOR_EGRESS_H
#define MHA_KUBE_OPERATOR_EGRESS_H

#include "kube/operator/cluster.h"

/* New: the ports that the pods may dial anywhere, if the server has that one. NULL: there is to be no rule. */
json_t *egress_open_ports(const struct cluster *cluster, int server_port);

#endif
