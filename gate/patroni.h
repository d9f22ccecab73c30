/* patroni.h - the node, the cluster, its history and its settings, in the JSON of Patroni's REST API.
 *
 * The names are those that patronictl, exporters and checks for monitoring read. What has no counterpart here
 * is left out rather than made up; lag in bytes is "unknown", which Patroni says, too. All return NULL
 * without memory. */
#ifndef MHA_GATE_PATRONI_H
#define MHA_GATE_PATRONI_H

#include <jansson.h>

#include "gate/answer.h"

json_t *patroni_node(const struct status_view *view); /* also when nothing was heard yet */
/* These want a status. */
json_t *patroni_cluster(const struct status_view *view);
json_t *patroni_history(const struct status_view *view);
json_t *patroni_config(const struct status_view *view);

#endif
