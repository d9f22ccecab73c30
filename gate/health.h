/* health.h - the routes that balancers ask: 200 or 503, by what the node is now.
 *
 * Names and meaning are Patroni's, so that configurations written for it work. A balancer sends clients where
 * it gets 200, so each "yes" here is something that was measured, and recently. */
#ifndef MHA_GATE_HEALTH_H
#define MHA_GATE_HEALTH_H

#include "gate/query.h"

#define HEALTH_CLUSTERCHECK "/clustercheck"

struct health {
    int code;        /* 200, 503; 400 for a parameter that cannot be answered; 404: no route of health */
    const char *why; /* "" with 200 */
    bool with_body;  /* where Patroni answers with the node's description, too */
};
void health_judge(const struct status_view *view, const struct query *query, struct health *out);

#endif
