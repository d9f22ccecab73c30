/* metrics.h - the cluster and the node in Prometheus' text format, version 0.0.4.
 *
 * The names are an interface: they are added to, never renamed. mha4rdb-metrics(7) documents them; `make
 * lint` compares both with the rules and the dashboard in packaging/monitoring. Each series has the labels
 * `scope`, the cluster, and `name`, the node. */
#ifndef MHA_GATE_METRICS_H
#define MHA_GATE_METRICS_H

#include "gate/answer.h"

#define METRICS_TYPE "text/plain; version=0.0.4; charset=utf-8" /* Prometheus 3 refuses what has none */

/* Wants a status. The caller's, of *size bytes; NULL: no memory. */
char *metrics_write(const struct status_view *view, size_t *size);

#endif
