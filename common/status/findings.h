/* findings.h - what `mhactl check` finds, for the status page.
 *
 * A check costs each server of the cluster dozens of queries. So one is requested only while the page is
 * viewed, and FINDINGS_PACE_MS after the last one at the earliest. */
#ifndef MHA_STATUS_FINDINGS_H
#define MHA_STATUS_FINDINGS_H

#include <event2/event.h>

#include "common/status/view.h"

#define FINDINGS_PACE_MS 15000
#define FINDINGS_WAIT_MS 30000 /* as mhactl waits */

struct status_findings;

/* `socket_path` and `base` outlive it. NULL: no memory. */
struct status_findings *status_findings_new(struct event_base *base, const char *socket_path);
void status_findings_free(struct status_findings *findings); /* NULL is allowed */
/* The page is being viewed: asks the agent, if it is time. */
void status_findings_want(struct status_findings *findings);
/* Fills in what the view has of the last check. */
void status_findings_view(const struct status_findings *findings, struct status_view *out);

#endif
