/* address_check.h - `mhactl check` of the additional and the reader addresses, as one node sees them: whether its
 * vipd could take each, and whether the database can be reached at those that some node holds. */
#ifndef MHA_API_CHECK_ADDRESS_CHECK_H
#define MHA_API_CHECK_ADDRESS_CHECK_H

#include "agent/agent.h"
#include "agent/api/reach.h"
#include "common/status/finding.h"

/* Zeroed at first. */
struct address_check {
    struct address_attempt {
        struct agent *agent;
        struct reach *reach; /* NULL: not tried, or over */
        unsigned port;
        char failed[128];          /* why; "": it did not */
    } attempts[VIP_ADDRESSES_MAX]; /* as agent.addresses */
};

/* After agent_gather. The end of each attempt wakes the agent. */
void address_check_start(struct address_check *check, struct agent *agent, uint64_t timeout_us);
bool address_check_is_done(const struct address_check *check);
/* Also without a start. Before a `switchover` only the primary's addresses count. */
void address_check_report(const struct address_check *check, const struct agent *agent, bool switchover,
                          struct findings *out);
/* Whether the routers can learn of any address of this host. It asks only the kernel. */
void address_check_bgp(const struct agent *agent, struct findings *out);
void address_check_end(struct address_check *check);

#endif
