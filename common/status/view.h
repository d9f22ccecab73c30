/* view.h - the local agent's last status with its age, and the role that this node has by it. Pure. */
#ifndef MHA_STATUS_VIEW_H
#define MHA_STATUS_VIEW_H

#include <stdbool.h>
#include <stdint.h>

#include "common/status/hook_state.h"
#include "control.pb-c.h"

struct since;

/* An agent that is well answers each second at least, though there is no news. */
#define STATUS_STALE_US 5000000u

struct status_view {
    const Mha__StatusReply *status;  /* NULL: nothing was heard yet */
    uint64_t now_us, heard_us;       /* CLOCK_BOOTTIME; heard_us: when `status` came */
    uint64_t wall_us;                /* CLOCK_REALTIME at now_us */
    uint64_t lag_peak_ms;            /* the largest of the last 5 s */
    uint64_t loop_us;                /* when the agent's loop is known to have run last */
    const struct hook_counts *hooks; /* of mha4rdb-hooks; NULL: it has never run here */
    const struct since *since;       /* for how long things have been as they are; NULL: not known */
    const Mha__ControlReply *check;  /* the last answer to `mhactl check`; NULL: none yet */
    uint64_t checked_us;             /* when it came */
    /* The HTTP request that is answered from it; zero outside the gate. */
    const char *const *tags; /* "KEY=VALUE", NULL at the end */
    bool codes_only;         /* routes = "health": empty bodies, no information */
    unsigned port;           /* of the listener that is asked; 0: not known */
    bool is_https;           /* that listener has a certificate */
    bool wants_page;         /* a browser asks: "/" has the page as its body */
};

/* This host's node; NULL: nothing was heard of it yet. */
const Mha__NodeStatus *status_view_self(const struct status_view *view);
/* The agent has spoken within STATUS_STALE_US. */
bool status_view_is_fresh(const struct status_view *view);

/* Each is NULL when the node is that, else why not, in a few words. */
const char *status_view_not_primary(const struct status_view *view); /* open for writes, with a valid lease */
const char *status_view_not_replica(const struct status_view *view); /* receives and applies */
const char *status_view_not_up(const struct status_view *view);      /* its database answers */

#endif
