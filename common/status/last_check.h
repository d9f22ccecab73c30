/* last_check.h - what `mhactl check` finds, for the status page.
 *
 * A check costs each server of the cluster dozens of queries. So one is requested only while the page is
 * viewed, and FINDINGS_PACE_MS after the last one at the earliest. */
#ifndef MHA_STATUS_LAST_CHECK_H
#define MHA_STATUS_LAST_CHECK_H

#include <event2/event.h>

#include "common/status/view.h"

#define FINDINGS_PACE_MS 15000
#define FINDINGS_WAIT_MS 30000 /* as mhactl waits */

/* Zeroed at first but for `base` and `path`, which outlives it. */
struct status_findings {
    struct event_base *base;
    const char *path;
    struct bufferevent *bev; /* NULL: nothing is asked now */
    uint64_t asked_us;       /* 0: never */
    Mha__ControlReply *reply;
    uint64_t heard_us;
};

void status_findings_end(struct status_findings *findings);
/* The page is being viewed: asks the agent, if it is time. */
void status_findings_want(struct status_findings *findings);
/* Fills in what the view has of the last check. */
void status_findings_view(const struct status_findings *findings, struct status_view *out);

#endif
