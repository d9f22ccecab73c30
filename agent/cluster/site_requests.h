/* site_requests.h - requests that name a site in place of a node (design, section 15). Pure. */
#ifndef MHA_CLUSTER_SITE_REQUESTS_H
#define MHA_CLUSTER_SITE_REQUESTS_H

#include "agent/cluster/policy.h"

/* On the leader: the host of that site which a switchover should go to. false: `error` says why there is none. */
bool policy_choose_in_site(const struct policy_input *input, const char *site, uint64_t *node, char *error,
                           size_t size);

/* A forced failover to the best host of a site. */
struct site_failover {
    const char *site;
    bool old_primary_is_off;
    bool others_are_off; /* the hosts of that site that cannot be reached */
};

struct site_failover_plan {
    unsigned lift_count;
    struct cluster_command lifts[2]; /* before `command`: they end what keeps its node from being promoted */
    struct cluster_command command;
    /* Of a new generation (common/group/generation.h); 0: the leader proposes the command. */
    unsigned voter_count;
    const char *voters[POLICY_NODES_MAX];
    char loss[2048]; /* in lines for a person; also after most refusals */
};

/* On the leader, or on a host of that site that knows none. There input->state must have all of its log applied. */
bool policy_plan_site_failover(const struct policy_input *input, const struct site_failover *asked,
                               struct site_failover_plan *plan, char *error, size_t size);

#endif
